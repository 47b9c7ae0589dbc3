// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.impl.ServerImplUtils;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Each letter is a node, and b leads. The node x is a learner. */
final class SpareRuleTest {
  @ParameterizedTest
  @CsvSource({
    "c, cba, '', a",
    "a, cba, '', ''",
    "a, ab, '', ''",
    "d, abcd, '', ac",
    "c, edcba, '', ''",
    "d, edcba, '', ac",
    "x, abc, '', ''",
    "d, abcd, abc, ''",
    "d, acd, '', ''"
  })
  void onlyTheLastVotersOfAStableClusterAreSpare(
      String follower, String voters, String previousVoters, String quorum) {
    List<RaftPeerId> found =
        SpareRule.quorumWithout(
            RaftPeerId.valueOf(follower),
            RaftPeerId.valueOf("b"),
            ServerImplUtils.newRaftConfiguration(
                peers(voters, RaftPeerRole.FOLLOWER),
                peers("x", RaftPeerRole.LISTENER),
                1,
                peers(previousVoters, RaftPeerRole.FOLLOWER),
                List.of()));

    assertThat(String.join("", found.stream().map(RaftPeerId::toString).toList()))
        .isEqualTo(quorum);
  }

  private static List<RaftPeer> peers(String ids, RaftPeerRole role) {
    return ids.chars()
        .mapToObj(Character::toString)
        .map(id -> RaftPeer.newBuilder().setId(id).setStartupRole(role).build())
        .toList();
  }
}
