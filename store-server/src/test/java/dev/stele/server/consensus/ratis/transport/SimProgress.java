// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import java.time.Duration;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.util.Timestamp;

/** Models Ratis's {@code FollowerInfoImpl}, in simulated time. */
abstract class SimProgress implements FollowerInfo {
  /** Ratis's timestamps use the real clock, so {@link #heartbeatWaitMillis} decides instead. */
  private static final Timestamp NEVER =
      Timestamp.currentTime().addTimeMs(Duration.ofDays(365).toMillis());

  private final SimNode leader;
  private final SimNode follower;
  private long next;
  private long match = -1;
  private long commit = -1;
  private long sentMillis;
  private long heartbeatMillis;
  private long respondedMillis;

  SimProgress(SimNode leader, SimNode follower, long next) {
    this.leader = leader;
    this.follower = follower;
    this.next = next;
    this.respondedMillis = leader.time.millis();
  }

  long heartbeatWaitMillis() {
    int interval = SimNode.TIMEOUT_MILLIS / 2;
    long dueByRatis = Math.max(respondedMillis + interval, heartbeatMillis + interval / 2);
    return Math.min(dueByRatis, sentMillis + interval) - leader.time.millis();
  }

  boolean isResponsive() {
    return leader.time.millis() - respondedMillis <= 2L * SimNode.TIMEOUT_MILLIS;
  }

  @Override
  public boolean updateMatchIndex(long index) {
    if (index <= match) {
      return false;
    }
    match = index;
    leader.cluster.invariants.matched(leader, follower, leader.log.entries.get((int) index));
    return true;
  }

  @Override
  public void setSnapshotIndex(long index) {
    updateMatchIndex(index);
    match = index;
    next = index + 1;
  }

  @Override
  public boolean updateCommitIndex(long index) {
    boolean higher = index > commit;
    commit = Math.max(commit, index);
    return higher;
  }

  @Override
  public RaftPeerId getId() {
    return follower.getId();
  }

  @Override
  public long getMatchIndex() {
    return match;
  }

  @Override
  public long getCommitIndex() {
    return commit;
  }

  @Override
  public long getNextIndex() {
    return next;
  }

  @Override
  public void setNextIndex(long index) {
    next = index >= 0 ? index : next;
  }

  @Override
  public void updateNextIndex(long index) {
    next = Math.max(next, index);
  }

  @Override
  public boolean hasAttemptedToInstallSnapshot() {
    return true;
  }

  @Override
  public void setAttemptedToInstallSnapshot() {}

  @Override
  public Timestamp getLastRpcSendTime() {
    return NEVER;
  }

  @Override
  public void updateLastRpcSendTime(boolean heartbeat) {
    sentMillis = leader.time.millis();
    heartbeatMillis = heartbeat ? sentMillis : heartbeatMillis;
  }

  @Override
  public void updateLastRpcResponseTime() {
    respondedMillis = leader.time.millis();
  }

  @Override
  public void updateLastRespondedAppendEntriesSendTime(Timestamp sent) {}

  @Override
  public String toString() {
    return follower + " match " + match + " next " + next;
  }
}
