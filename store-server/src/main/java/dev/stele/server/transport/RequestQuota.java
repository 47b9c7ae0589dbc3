// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport;

import dev.stele.server.common.RetryDelay;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;

/**
 * Limits the unanswered calls and the bytes of their requests, and divides them fairly between
 * connections.
 *
 * <p>While less than half of the calls are used, every connection may have more. Beyond that, each
 * may have an equal share of half the calls, so a connection with many calls is refused before one
 * with few. A quarter of the bytes is kept for small requests. Thread-safe.
 */
public final class RequestQuota {
  /** The longest small request. */
  public static final int SMALL_BYTES = 4 << 10;

  /**
   * Bytes that the streams of one connection may use beyond the limit. Without them, one request
   * too many would end a stream with all of its calls. HTTP/2's window lets about as much arrive
   * unasked anyway.
   */
  public static final int LOAN_BYTES = 512 << 10;

  private final int maxCalls;
  private final long maxBytes;
  private final boolean fair;
  private final AtomicInteger calls = new AtomicInteger();
  private final AtomicInteger sharers = new AtomicInteger();
  private final AtomicLong bytes = new AtomicLong();
  private final LongAdder served = new LongAdder();
  private final RetryDelay retryDelay = new RetryDelay(served);

  /**
   * @param fair whether connections get equal shares. Not for the connections of other nodes, which
   *     forward the calls of many clients
   */
  public RequestQuota(int maxCalls, long maxBytes, boolean fair) {
    this.maxCalls = maxCalls;
    this.maxBytes = maxBytes;
    this.fair = fair;
  }

  /** What one connection uses. */
  public static final class Share {
    private final AtomicInteger calls = new AtomicInteger();
    private final AtomicLong borrowed = new AtomicLong();
  }

  /** Begins a call for {@code share}. Returns false if it may not have one more. */
  public boolean begin(Share share) {
    int own = share.calls.incrementAndGet();
    if (own == 1) {
      sharers.incrementAndGet();
    }
    int all = calls.incrementAndGet();
    if (all > maxCalls || (fair && all > maxCalls / 2 && own > equalShare())) {
      leave(share, 1);
      return false;
    }
    return true;
  }

  private int equalShare() {
    return Math.max(1, maxCalls / 2 / Math.max(1, sharers.get()));
  }

  public void end(Share share) {
    end(share, 1);
  }

  /** Ends {@code count} calls. */
  public void end(Share share, int count) {
    served.add(count);
    leave(share, count);
  }

  /** Undoes the begin of {@code count} calls. */
  public void leave(Share share, int count) {
    calls.addAndGet(-count);
    if (share.calls.addAndGet(-count) == 0) {
      sharers.decrementAndGet();
    }
  }

  /**
   * Takes {@code more} bytes for a call that has {@code held}. Returns false if there are not so
   * many left.
   */
  public boolean take(long held, long more) {
    long bound = held + more <= SMALL_BYTES ? maxBytes : maxBytes / 4 * 3;
    if (bytes.addAndGet(more) > bound) {
      bytes.addAndGet(-more);
      return false;
    }
    return true;
  }

  /**
   * Takes {@code more} bytes beyond the limit. Returns false if the connection would have more than
   * {@link #LOAN_BYTES} of them.
   */
  public boolean borrow(Share share, long more) {
    if (share.borrowed.addAndGet(more) > LOAN_BYTES) {
      share.borrowed.addAndGet(-more);
      return false;
    }
    bytes.addAndGet(more);
    return true;
  }

  public void repay(Share share, long borrowed) {
    share.borrowed.addAndGet(-borrowed);
    bytes.addAndGet(-borrowed);
  }

  public void giveBack(long taken) {
    bytes.addAndGet(-taken);
  }

  /** How long a caller that is refused now should wait before it tries again. */
  public Duration refuse(long nowNanos) {
    // For the refused caller the quota is full, even if a part of it is kept for others.
    return retryDelay.refuse(nowNanos, 1);
  }

  /** Unanswered calls. */
  public int calls() {
    return calls.get();
  }

  /** Bytes of their requests. */
  public long bytes() {
    return bytes.get();
  }
}
