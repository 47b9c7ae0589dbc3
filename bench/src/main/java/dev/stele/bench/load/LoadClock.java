// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/** A monotonic clock in nanoseconds, which a load also uses to wait during measurement. */
@FunctionalInterface
public interface LoadClock extends LongSupplier {
  /** Waits until {@code sooner} opens or the time is up; returns whether it is open. */
  default boolean await(CountDownLatch sooner, long nanos) throws InterruptedException {
    return sooner.await(nanos, TimeUnit.NANOSECONDS);
  }

  default void sleep(long nanos) throws InterruptedException {
    boolean unusedOpen = await(new CountDownLatch(1), nanos);
  }

  /** Waits, and reports the remaining time about once a second. */
  default void pass(Duration duration, Consumer<Duration> remaining) throws InterruptedException {
    long endNanos = getAsLong() + duration.toNanos();
    for (long left = duration.toNanos(); left > 0; left = endNanos - getAsLong()) {
      sleep(Math.min(left, TimeUnit.SECONDS.toNanos(1)));
      remaining.accept(Duration.ofNanos(Math.max(0, endNanos - getAsLong())));
    }
  }
}
