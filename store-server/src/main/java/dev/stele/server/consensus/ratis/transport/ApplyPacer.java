// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import dev.stele.server.port.Ticker;

/**
 * Decides whether a follower applies a commit at once. Without a client that waits, it applies
 * small entries in batches if they follow each other closely. The last batch waits for a heartbeat,
 * or for the timeout of Ratis's apply thread, which is 100 ms.
 */
final class ApplyPacer {
  /** A larger backlog would outlive the young generation, and delay the next client. */
  static final int BATCH_BYTES = 16 << 10;

  /** The next commit after this time ends a batch. */
  static final long BATCH_NANOS = 40_000_000;

  /** Longer than the interval of a spare follower's appends. */
  static final long PAUSE_NANOS = AppendPipeline.NOTICE_NANOS * 3 / 2;

  private final Ticker ticker;
  private volatile long wantedUntilNanos;
  private long receivedNanos;
  private long batchBeganNanos;
  private long batchBytes;

  ApplyPacer(Ticker ticker) {
    this.ticker = ticker;
    this.wantedUntilNanos = ticker.nanos();
    this.batchBeganNanos = wantedUntilNanos;
    this.receivedNanos = wantedUntilNanos;
  }

  /** A client waits for commits. Any thread. */
  void wanted() {
    wantedUntilNanos = ticker.nanos() + AppendPipeline.EAGER_NANOS;
  }

  /** An append has arrived. A heartbeat or a pause ends the batch. */
  void received(int bytes, boolean heartbeat) {
    long now = ticker.nanos();
    boolean ends = heartbeat || now - receivedNanos >= PAUSE_NANOS;
    batchBytes += ends ? BATCH_BYTES : bytes;
    receivedNanos = now;
  }

  /** Whether the latest commit may wait. For the thread that calls {@link #received}. */
  boolean defers() {
    long now = ticker.nanos();
    if (batchBytes < BATCH_BYTES
        && now - batchBeganNanos < BATCH_NANOS
        && now - wantedUntilNanos >= 0) {
      return true;
    }
    batchBytes = 0;
    batchBeganNanos = now;
    return false;
  }
}
