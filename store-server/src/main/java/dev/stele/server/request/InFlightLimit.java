// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

import dev.stele.server.common.RetryDelay;
import java.time.Duration;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.LongAdder;

/** Limits the concurrent calls of a kind that costs much CPU, or calls other nodes. Thread-safe. */
public final class InFlightLimit {
  private final Semaphore free;
  private final LongAdder served = new LongAdder();
  private final RetryDelay retryDelay = new RetryDelay(served);

  public InFlightLimit(int maxCalls) {
    free = new Semaphore(maxCalls);
  }

  /** Begins a call. Returns false at the limit. */
  public boolean tryTake() {
    return free.tryAcquire();
  }

  public void giveBack() {
    served.increment();
    free.release();
  }

  /** How long a caller that is refused now should wait before it retries. */
  public Duration refuse(long nowNanos) {
    return retryDelay.refuse(nowNanos, 1);
  }
}
