// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.propose;

import dev.stele.server.core.model.Limits;
import java.util.concurrent.TimeUnit;

/**
 * Delays an entry to batch more commands while many clients are writing. Clients that write in a
 * loop send again right after each response. An entry for all of them costs little more than one
 * for the first few, because most of its cost is the path through the threads of all nodes. With
 * few writers there is no delay. Thread-safe.
 */
final class Linger {
  /** With fewer commands queued or in flight, entries are not delayed. */
  static final int MANY = 16;

  /** The longest wait, counted from when the last entry was sent or decided. */
  static final long MAX_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

  /**
   * The delay is also capped at this multiple of the commit latency, so it is short on fast nodes.
   */
  private static final int TIMES_COMMIT = 2;

  /** Each entry has a weight of 1/N in the average commit latency, where N is this value. */
  private static final int AVERAGE_PART = 8;

  /** The usual number of commands decays by 1/N with each entry, where N is this value. */
  private static final int FORGET_PART = 16;

  private int usual;
  private long commitNanos;
  private long lastNanos;

  /** An entry was sent, and {@code inFlight} commands wait or are in flight now. */
  synchronized void sent(int inFlight, long nowNanos) {
    usual = Math.max(inFlight, usual - (usual + FORGET_PART - 1) / FORGET_PART);
    lastNanos = nowNanos;
  }

  /** An entry was decided, {@code nanos} after it was sent. */
  synchronized void decided(long nowNanos, long nanos) {
    commitNanos += (nanos - commitNanos) / AVERAGE_PART;
    lastNanos = nowNanos;
  }

  /** How long the next entry should wait for more than the {@code waiting} commands. */
  synchronized long nanosLeft(int waiting, long nowNanos) {
    if (usual < MANY || waiting >= Math.min(usual, Limits.ENTRY_MAX_COMMANDS)) {
      return 0;
    }
    long longest = Math.min(MAX_NANOS, TIMES_COMMIT * commitNanos);
    return Math.max(0, longest - (nowNanos - lastNanos));
  }
}
