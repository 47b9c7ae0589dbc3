// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.admission;

import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.model.Cause;
import dev.stele.server.core.model.Footprint;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.Ticker;
import java.util.List;
import java.util.Optional;
import java.util.function.LongSupplier;

/**
 * Keeps a burst of puts from filling a small disk between two checks of its free space. It counts
 * the puts of the last two periods, which the last check may not have seen. Thread-safe.
 */
final class BurstLimit {
  /** A value is written to the Raft log, to the facts and to history. */
  private static final int COPIES = 3;

  /** With this much spare space, no burst within two periods matters. */
  private static final long AMPLE_BYTES = 2L << 30;

  private final LongSupplier spareBytes;
  private final RecentBytes recent;

  BurstLimit(LongSupplier spareBytes, Ticker ticker) {
    this.spareBytes = spareBytes;
    recent = new RecentBytes(ticker);
  }

  /** Counts the command, or refuses it. */
  Optional<Refusal> refusal(Footprint footprint) {
    long spare = spareBytes.getAsLong();
    if (spare >= AMPLE_BYTES
        || !footprint.addsData()
        || take(COPIES * putBytes(footprint.all()), spare)) {
      return Optional.empty();
    }
    return Optional.of(
        Refusal.of(
                Reason.STORE_FULL,
                "",
                "DISK_LOW: the writes in flight would use up storage.reserve. Retry, or free disk space")
            .because(Cause.DISK_LOW));
  }

  private static long putBytes(List<Footprint.Step> steps) {
    long bytes = 0;
    for (int i = 0; i < steps.size(); i++) {
      if (steps.get(i) instanceof Footprint.PutStep put) {
        bytes += put.key().bytes().length() + put.body().length();
      }
    }
    return bytes;
  }

  private synchronized boolean take(long more, long spare) {
    long earlier = recent.bytes();
    // The first write always passes: the alarm decides about a disk that is low by itself.
    if (earlier > 0 && earlier + more > spare) {
      return false;
    }
    recent.add(more);
    return true;
  }
}
