// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

import dev.stele.server.common.RetryDelay;
import dev.stele.server.common.SharedSlots;
import dev.stele.server.core.auth.Share;
import java.time.Duration;
import java.util.concurrent.atomic.LongAdder;

/** Limits the concurrent calls of a kind that costs much CPU, or calls other nodes. Thread-safe. */
public final class InFlightLimit {
  private final SharedSlots slots;
  private final LongAdder served = new LongAdder();
  private final RetryDelay retryDelay = new RetryDelay(served);

  public InFlightLimit(int maxCalls) {
    slots = new SharedSlots(maxCalls);
  }

  /** Begins a call. Returns false at the limit. */
  public boolean tryTake() {
    return tryTake(Share.EXEMPT);
  }

  /** The same; also returns false if the caller has used up its share. */
  public boolean tryTake(Share share) {
    return slots.tryTake(share);
  }

  public void giveBack() {
    giveBack(Share.EXEMPT);
  }

  public void giveBack(Share share) {
    served.increment();
    slots.giveBack(share);
  }

  /** How long a caller that is refused now should wait before it retries. */
  public Duration refuse(long nowNanos) {
    return retryDelay.refuse(nowNanos, 1);
  }
}
