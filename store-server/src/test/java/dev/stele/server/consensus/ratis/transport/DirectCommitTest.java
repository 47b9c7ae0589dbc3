// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Arrays;
import java.util.List;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.impl.ServerImplUtils;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

final class DirectCommitTest {
  private static final int INDEXES = 4;

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3, 4, 5, 6})
  void quorumIndexIsTheLastThatAMajorityHasForAllMatchIndexes(int followers) {
    for (int digits = 0; digits < Math.pow(INDEXES, followers); digits++) {
      long[] matches = new long[followers];
      for (int i = 0, rest = digits; i < followers; i++, rest /= INDEXES) {
        matches[i] = rest % INDEXES - 1L;
      }

      long index = DirectCommit.quorumIndex(matches.clone());

      assertThat(majorityHas(matches, index)).as(() -> Arrays.toString(matches)).isTrue();
      assertThat(majorityHas(matches, index + 1)).as(() -> Arrays.toString(matches)).isFalse();
    }
  }

  private static boolean majorityHas(long[] matches, long index) {
    long withLeader = 1 + Arrays.stream(matches).filter(match -> match >= index).count();
    return 2 * withLeader > matches.length + 1;
  }

  /** Each letter is a node. The leader is b, and x is a learner. */
  @ParameterizedTest
  @CsvSource({"abc, '', ac", "b, '', ''", "abcd, abc, ''", "acd, '', ''"})
  void onlyTheVotersOfAStableConfigurationCount(String voters, String previous, String counted) {
    List<RaftPeerId> found =
        DirectCommit.otherVoters(
            ServerImplUtils.newRaftConfiguration(
                peers(voters, RaftPeerRole.FOLLOWER),
                peers("x", RaftPeerRole.LISTENER),
                1,
                peers(previous, RaftPeerRole.FOLLOWER),
                List.of()),
            RaftPeerId.valueOf("b"));

    assertThat(String.join("", found.stream().map(RaftPeerId::toString).sorted().toList()))
        .isEqualTo(counted);
  }

  private static List<RaftPeer> peers(String ids, RaftPeerRole role) {
    return ids.chars()
        .mapToObj(Character::toString)
        .map(id -> RaftPeer.newBuilder().setId(id).setStartupRole(role).build())
        .toList();
  }
}
