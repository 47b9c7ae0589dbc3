// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.port.LogPosition;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.statemachine.SnapshotInfo;

/**
 * Positions in this node's log or snapshot. Any thread. The methods throw {@link
 * IllegalStateException} once Ratis has closed the log.
 */
public final class LogPositions {
  private final RaftServer.Division division;

  LogPositions(RaftServer.Division division) {
    this.division = division;
  }

  public LogPosition last() {
    TermIndex entry = division.getRaftLog().getLastEntryTermIndex();
    LogPosition snapshot = snapshot();
    return entry == null || entry.getIndex() < snapshot.index()
        ? snapshot
        : new LogPosition(entry.getTerm(), entry.getIndex());
  }

  public LogPosition committed() {
    return committedAt(division.getRaftLog().getLastCommittedIndex());
  }

  /** With term 0 unless this node has the entry, and knows that it is committed. */
  public LogPosition committedAt(long index) {
    boolean isKnown = index <= division.getRaftLog().getLastCommittedIndex();
    return new LogPosition(isKnown ? termAt(index) : 0, index);
  }

  /** 0 if this node does not have the entry. */
  long termAt(long index) {
    TermIndex entry = index < 0 ? null : division.getRaftLog().getTermIndex(index);
    if (entry != null) {
      return entry.getTerm();
    }
    LogPosition snapshot = snapshot();
    return snapshot.index() == index ? snapshot.term() : 0;
  }

  private LogPosition snapshot() {
    SnapshotInfo snapshot = division.getStateMachine().getLatestSnapshot();
    return snapshot == null
        ? LogPosition.NONE
        : new LogPosition(snapshot.getTerm(), snapshot.getIndex());
  }
}
