// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

import dev.stele.server.common.RetryDelay;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;

/** Limits the number of things that are in memory at one time, and their bytes. Thread-safe. */
public final class InFlightLimit {
  private final int maxCount;
  private final long maxBytes;
  private final AtomicInteger count = new AtomicInteger();
  private final AtomicLong bytes = new AtomicLong();
  private final LongAdder served = new LongAdder();
  private final RetryDelay retryDelay = new RetryDelay(served);

  public InFlightLimit(int maxCount, long maxBytes) {
    this.maxCount = maxCount;
    this.maxBytes = maxBytes;
  }

  /** Takes one and {@code size} bytes. Returns false if there is no room. */
  public boolean tryTake(long size) {
    if (count.incrementAndGet() > maxCount) {
      count.decrementAndGet();
      return false;
    }
    if (bytes.addAndGet(size) > maxBytes) {
      release(1, size);
      return false;
    }
    return true;
  }

  /** Takes one and {@code size} bytes, even beyond the limit. */
  public void take(long size) {
    count.incrementAndGet();
    bytes.addAndGet(size);
  }

  /**
   * Reserves one and {@code most} bytes for a thing whose size is not known yet. More than the
   * limit counts as the limit. Returns false if there is no room.
   */
  public boolean tryReserve(long most) {
    return tryTake(Math.min(most, maxBytes));
  }

  /**
   * Changes a reservation from {@code before} to {@code after} bytes. Returns false if there is no
   * room.
   */
  public boolean tryResize(long before, long after) {
    long more = Math.min(after, maxBytes) - Math.min(before, maxBytes);
    if (bytes.addAndGet(more) > maxBytes && more > 0) {
      bytes.addAndGet(-more);
      return false;
    }
    return true;
  }

  /** Ends a reservation of {@code most} bytes. */
  public void unreserve(long most) {
    release(1, Math.min(most, maxBytes));
  }

  public void giveBack(long size) {
    giveBack(1, size);
  }

  /** Gives {@code howMany} back, with {@code size} bytes together. */
  public void giveBack(int howMany, long size) {
    if (howMany > 0) {
      served.add(howMany);
      release(howMany, size);
    }
  }

  private void release(int howMany, long size) {
    count.addAndGet(-howMany);
    bytes.addAndGet(-size);
  }

  /** How long a caller that is refused now should wait before it tries again. */
  public Duration refuse(long nowNanos) {
    double fill = Math.max((double) count.get() / maxCount, (double) bytes.get() / maxBytes);
    return retryDelay.refuse(nowNanos, fill);
  }

  public int count() {
    return count.get();
  }

  public long bytes() {
    return bytes.get();
  }
}
