// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.consensus.apply.AfterCommit;
import dev.stele.server.consensus.ratis.LogPurger.CopyHolds;
import dev.stele.server.consensus.ratis.transport.AppendReader;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.port.LogFeed;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.PeerQueries;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.RaftServer;

/**
 * Reads this node's log for relays. It keeps nothing for them in memory.
 *
 * @param wantCommits asks the leader to report commits at once
 */
record RaftLogFeed(
    String cluster,
    RaftServer.Division division,
    AfterCommit after,
    CopyHolds holds,
    Runnable wantCommits)
    implements LogFeed {
  @Override
  public long applied() {
    return after.applied().position().index();
  }

  @Override
  public long last() {
    return division.getRaftLog().getNextIndex() - 1;
  }

  @Override
  public long first() {
    return division.getRaftLog().getStartIndex();
  }

  @Override
  public CompletableFuture<?> await(long index, long deadlineNanos) {
    wantCommits.run();
    return after.applied().awaitIndex(index, deadlineNanos);
  }

  @Override
  public List<Entry> read(long first, long last, int maxBytes) throws IOException {
    List<Entry> entries = new ArrayList<>();
    int left = maxBytes;
    while (left > 0 && first + entries.size() <= last) {
      List<LogEntryProto> next =
          AppendReader.committed(division, first + entries.size(), last, left);
      if (next.isEmpty()) {
        break;
      }
      for (LogEntryProto entry : next) {
        if (left > 0 && (entries.isEmpty() || entry.getSerializedSize() <= maxBytes)) {
          entries.add(entry(entry));
        }
        left -= entry.getSerializedSize();
      }
    }
    return entries;
  }

  private Entry entry(LogEntryProto entry) {
    return new Entry(
        new LogPosition(entry.getTerm(), entry.getIndex()),
        entry.hasStateMachineLogEntry()
            ? Optional.of(Bytes.wrap(entry.getStateMachineLogEntry().getLogData().toByteArray()))
            : Optional.empty(),
        after.hashes().remembered(entry.getIndex()) instanceof PeerQueries.StateHash known
            ? OptionalLong.of(known.hash())
            : OptionalLong.empty());
  }

  @Override
  public void retain() {
    holds.retainForRelays();
  }
}
