// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import static org.apache.ratis.proto.RaftProtos.RaftPeerRole.FOLLOWER;
import static org.apache.ratis.proto.RaftProtos.RaftPeerRole.LISTENER;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Set;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.impl.ServerImplUtils;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class WinnerRuleTest {
  /** Each letter is a node. */
  @ParameterizedTest
  @CsvSource({
    "a, '', '', a, true",
    "a, '', b, a, true",
    "ab, '', '', a, false",
    "abc, '', '', ab, true",
    "abc, '', d, ad, false",
    "abcd, '', '', ab, false",
    "abcd, abc, '', ab, false",
    "abcd, abc, '', abd, true",
    "abc, abcd, '', ab, false",
    "ab, a, '', a, true",
    "ab, a, '', b, false",
    "a, ab, '', a, false"
  })
  void quorumIsAMajorityOfEachHalfOfTheConfiguration(
      String voters, String previous, String learners, String votes, boolean expected) {
    RaftConfiguration configuration =
        ServerImplUtils.newRaftConfiguration(
            peers(voters, FOLLOWER),
            peers(learners, LISTENER),
            1,
            peers(previous, FOLLOWER),
            List.of());
    assertThat(WinnerRule.isQuorum(Set.copyOf(ids(votes)), configuration)).isEqualTo(expected);
  }

  private static List<RaftPeer> peers(String letters, RaftPeerRole role) {
    return ids(letters).stream().map(id -> SimLeader.peer(id, role)).toList();
  }

  private static List<RaftPeerId> ids(String letters) {
    return letters.chars().mapToObj(Character::toString).map(RaftPeerId::valueOf).toList();
  }
}
