// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.lease;

import dev.stele.client.internal.call.RpcCall;
import dev.stele.client.internal.concurrent.Scheduler;
import java.util.concurrent.CancellationException;
import java.util.function.BooleanSupplier;

/** Notes when the attempts of one request were sent. Thread-safe. */
public final class SendTimes implements RpcCall.Timing {
  private final Scheduler scheduler;
  private final BooleanSupplier unwanted;
  private final BooleanSupplier renewable;
  private boolean any;
  private long firstNanos;
  private long answeredNanos;

  SendTimes(Scheduler scheduler) {
    this(scheduler, () -> false, () -> true);
  }

  /**
   * Creates an empty record.
   *
   * @param unwanted whether the caller has stopped waiting for the result
   * @param renewable see {@link #isReady}
   */
  SendTimes(Scheduler scheduler, BooleanSupplier unwanted, BooleanSupplier renewable) {
    this.scheduler = scheduler;
    this.unwanted = unwanted;
    this.renewable = renewable;
  }

  /** Whether the client could renew the lease at once. The request waits for that. */
  @Override
  public boolean isReady() {
    return renewable.getAsBoolean();
  }

  /**
   * Records that an attempt is about to be sent.
   *
   * @throws CancellationException if it is the first attempt and the result is no longer wanted.
   *     Retries are still sent, to learn the outcome of the first attempt
   */
  public synchronized long note() {
    if (!any && unwanted.getAsBoolean()) {
      throw new CancellationException("the acquisition was cancelled");
    }
    long now = scheduler.nanoTime();
    firstNanos = any ? firstNanos : now;
    any = true;
    return now;
  }

  @Override
  public synchronized void answered(long sentNanos) {
    answeredNanos = sentNanos;
  }

  /**
   * Returns a time before the lease was acquired. For a duplicate response, any attempt may have
   * acquired it, so this is the send time of the first. Otherwise it is that of the answered one.
   */
  public synchronized long sinceNanos(boolean duplicate) {
    return duplicate ? firstNanos : answeredNanos;
  }

  synchronized long answeredNanos() {
    return answeredNanos;
  }
}
