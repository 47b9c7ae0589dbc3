// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.propose;

import dev.stele.server.core.model.Limits;
import java.util.concurrent.TimeUnit;

/**
 * Limits the size of the next entry, so that large entries in flight don't delay other writes for
 * long. An entry that is slow, and also slower than usual on this machine, halves the limit. A fast
 * entry that fills more than half of the limit doubles it. Even the lowest limit fits {@value
 * Limits#ENTRY_MAX_COMMANDS} small commands, so only large bodies are affected. Thread-safe.
 */
final class EntrySize {
  /** The lowest limit, in bytes. */
  static final int MIN_BYTES = 128 << 10;

  /** An entry that is decided within this time is quick enough. */
  static final long QUICK_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

  /** One that is not decided within this time may be too large. */
  static final long SLOW_NANOS = TimeUnit.MILLISECONDS.toNanos(40);

  /**
   * An entry is slow only if it takes this many times longer than usual: smaller entries don't make
   * a slow disk or network any quicker.
   */
  private static final int TIMES_USUAL = 2;

  /**
   * The usual latency is that of the fastest recent entry. It grows by 1/N with each entry, where N
   * is this value, so that old samples age out.
   */
  private static final int FORGET_PART = 64;

  private int bytes = Limits.ENTRY_MAX_BYTES;
  private long usualNanos = Long.MAX_VALUE;

  /** Bytes that the next entry may have; a command that is larger goes alone. */
  synchronized int bytes() {
    return bytes;
  }

  /** An entry of {@code size} bytes was decided {@code nanos} after it was handed to the log. */
  synchronized void decided(int size, long nanos) {
    usualNanos = usualNanos == Long.MAX_VALUE ? nanos : usualNanos + usualNanos / FORGET_PART;
    usualNanos = Math.min(usualNanos, nanos);
    if (nanos > SLOW_NANOS && nanos / TIMES_USUAL > usualNanos) {
      bytes = Math.max(MIN_BYTES, bytes / 2);
    } else if (nanos <= QUICK_NANOS && size > bytes / 2) {
      bytes = Math.min(Limits.ENTRY_MAX_BYTES, bytes * 2);
    }
  }
}
