// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import java.util.Comparator;
import java.util.List;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftConfiguration;

/**
 * Says which followers a quorum can do without, so that their entries may be batched. They are the
 * last in id order. The first must have the longest log, because it is the first to campaign; see
 * {@link LeaderFailureDetector}.
 */
final class SpareRule {
  static final Comparator<RaftPeerId> ORDER = Comparator.comparing(RaftPeerId::toString);

  private SpareRule() {}

  /**
   * The followers that form a quorum with the leader. Empty if {@code follower} is one of them or a
   * learner, and during a membership change.
   */
  static List<RaftPeerId> quorumWithout(
      RaftPeerId follower, RaftPeerId leader, RaftConfiguration nodes) {
    List<RaftPeerId> voters = DirectCommit.otherVoters(nodes, leader);
    List<RaftPeerId> first = voters.stream().sorted(ORDER).limit((voters.size() + 1) / 2).toList();
    return voters.contains(follower) && !first.contains(follower) ? first : List.of();
  }
}
