// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.patch;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.function.Consumer;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.raftlog.RaftLog;

/**
 * Evicts applied entries from the log's cache while they are still in the young generation. Ratis
 * evicts only whole closed segments, so every write would be promoted. Runs on the apply thread.
 */
public final class AppliedEntryEvictor implements Consumer<LogEntryProto> {
  /** The newest entries stay, because learners get an entry only after its commit. */
  private static final int KEPT_BYTES = 128 << 10;

  /** The objects of a cached entry. */
  private static final int ENTRY_OVERHEAD_BYTES = 512;

  private final RatisInternals ratis = RatisInternals.get();
  private final RaftServer.Division division;
  private final Queue<LogEntryProto> kept = new ArrayDeque<>();
  private long keptBytes;

  public AppliedEntryEvictor(RaftServer.Division division) {
    this.division = division;
  }

  @Override
  public void accept(LogEntryProto applied) {
    kept.add(applied);
    keptBytes += weight(applied);
    RaftLog log = division.getRaftLog();
    // A leader can commit an entry before its own disk has it.
    while (keptBytes > KEPT_BYTES && kept.element().getIndex() <= log.getFlushIndex()) {
      LogEntryProto oldest = kept.remove();
      keptBytes -= weight(oldest);
      try {
        ratis.evict(log, oldest.getIndex());
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }

  private static int weight(LogEntryProto entry) {
    return ENTRY_OVERHEAD_BYTES + entry.getSerializedSize();
  }
}
