// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import org.apache.ratis.server.raftlog.RaftLog;

/**
 * Commits at a follower what the leader has announced as synced, and this node has acknowledged to
 * that leader. The leader will commit on the same two facts, half a round trip later. Any thread.
 *
 * <p>An announcement cannot use Raft's commit field. Ratis commits that index as soon as the
 * entries are on disk, although this node may have voted against them meanwhile, or could still
 * forget their term. Only an acknowledgement rules both out.
 */
final class AnnouncedCommits {
  private long term;
  private long announced = Announcements.NONE;
  private long acknowledged = Announcements.NONE;

  /**
   * Call this when an announcement arrives, and when an append is acknowledged.
   *
   * @param synced the announced index, or {@link Announcements#NONE}
   * @param match the last entry of the append; negative without entries
   * @return whether the commit index has grown
   */
  boolean commit(RaftLog log, long leaderTerm, long synced, long match) {
    long index = committable(leaderTerm, synced, match);
    return index > log.getLastCommittedIndex() && log.updateCommitIndex(index, leaderTerm, false);
  }

  synchronized long committable(long leaderTerm, long synced, long match) {
    if (leaderTerm < term) {
      return Announcements.NONE;
    }
    if (leaderTerm > term) {
      term = leaderTerm;
      announced = Announcements.NONE;
      acknowledged = Announcements.NONE;
    }
    announced = Math.max(announced, synced);
    acknowledged = Math.max(acknowledged, match);
    return Math.min(announced, acknowledged);
  }
}
