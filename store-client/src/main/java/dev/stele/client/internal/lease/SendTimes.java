// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.lease;

import dev.stele.client.internal.concurrent.Scheduler;
import java.util.concurrent.CancellationException;
import java.util.function.BooleanSupplier;

/**
 * Notes when the attempts of one request were sent. Thread-safe; there is one attempt at a time.
 */
public final class SendTimes {
  private final Scheduler scheduler;
  private final BooleanSupplier unwanted;
  private final BooleanSupplier renewable;
  private boolean any;
  private long firstNanos;
  private long lastNanos;

  SendTimes(Scheduler scheduler) {
    this(scheduler, () -> false, () -> true);
  }

  /**
   * Nothing was sent yet.
   *
   * @param unwanted whether nobody waits for the result of the request any more
   * @param renewable see {@link #isRenewable}
   */
  SendTimes(Scheduler scheduler, BooleanSupplier unwanted, BooleanSupplier renewable) {
    this.scheduler = scheduler;
    this.unwanted = unwanted;
    this.renewable = renewable;
  }

  /** Whether the client could renew the lease at once. The request waits for that. */
  public boolean isRenewable() {
    return renewable.getAsBoolean();
  }

  /**
   * Notes that an attempt is about to be sent.
   *
   * @throws CancellationException if it is the first attempt and nobody wants the result any more.
   *     Later attempts are sent all the same, to find out what became of the first
   */
  public synchronized long note() {
    if (!any && unwanted.getAsBoolean()) {
      throw new CancellationException("the acquisition was cancelled");
    }
    lastNanos = scheduler.nanoTime();
    firstNanos = any ? firstNanos : lastNanos;
    any = true;
    return lastNanos;
  }

  /**
   * Returns a moment before the lease was acquired. If the answer is a stored one, any attempt may
   * have acquired it, so the first one counts. Otherwise it was the last one.
   */
  public synchronized long sinceNanos(boolean duplicate) {
    return duplicate ? firstNanos : lastNanos;
  }

  synchronized long firstNanos() {
    return firstNanos;
  }

  synchronized long lastNanos() {
    return lastNanos;
  }
}
