// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/** Runs and measures the workloads of all benchmarks. Used by one thread. */
public final class LoadRunner implements AutoCloseable {
  /** The number of calls in flight that {@link #forEach} needs to saturate a cluster. */
  public static final int SWEEP_CLIENTS = 256;

  private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

  private final ScheduledExecutorService timer;
  private final LoadClock clock;

  /** A runner in real time. */
  public LoadRunner() {
    this(
        Executors.newSingleThreadScheduledExecutor(task -> new Thread(task, "bench-timer")),
        System::nanoTime);
  }

  /**
   * @param timer starts and delays the clients; {@link #close} stops it
   */
  public LoadRunner(ScheduledExecutorService timer, LoadClock clock) {
    this.timer = timer;
    this.clock = clock;
  }

  /** What the calling thread does while a workload runs. The phase ends when it returns. */
  @FunctionalInterface
  public interface Phase {
    void run(Meter meter) throws IOException, InterruptedException;
  }

  public LoadClock clock() {
    return clock;
  }

  /** A phase that only waits. */
  public Phase lasting(Duration duration) {
    return meter -> clock.sleep(duration.toNanos());
  }

  /**
   * Runs a workload through both phases, and waits for its last operations.
   *
   * @param warmup null to measure from the first operation
   * @throws IOException when an operation never completes
   */
  public Meter run(Workload workload, @Nullable Phase warmup, Phase measured)
      throws IOException, InterruptedException {
    Meter meter = new Meter(workload.rate() > 0);
    if (warmup == null) {
      meter.start(clock.getAsLong());
    }
    try (ClosedLoop loop = new ClosedLoop(workload, meter, timer, clock)) {
      loop.start();
      if (warmup != null) {
        warmup.run(meter);
        meter.start(clock.getAsLong());
      }
      measured.run(meter);
      long endNanos = clock.getAsLong();
      meter.stop(endNanos);
      loop.end(endNanos);
    }
    return meter;
  }

  /**
   * Calls {@code call} for each number from {@code from} to before {@code to}, and retries failures
   * until all have succeeded or the time is up.
   *
   * @return how many succeeded
   * @throws IOException when a call never completes
   */
  public int forEach(
      int from,
      int to,
      int atOnce,
      IntFunction<? extends CompletableFuture<?>> call,
      Duration timeout)
      throws IOException, InterruptedException {
    AtomicInteger next = new AtomicInteger(from);
    AtomicInteger open = new AtomicInteger(to - from);
    CountDownLatch over = new CountDownLatch(Math.min(1, to - from));
    Queue<Integer> failed = new ConcurrentLinkedQueue<>();
    LoopOperation one =
        due -> {
          Integer again = failed.poll();
          int number = again == null ? next.getAndIncrement() : again;
          if (number >= to) {
            return CompletableFuture.completedFuture(null);
          }
          return call.apply(number)
              .whenComplete((done, failure) -> {
                if (failure != null) {
                  failed.add(number);
                } else if (open.decrementAndGet() == 0) {
                  over.countDown();
                }
              });
        };
    ScheduledFuture<?> limit =
        timer.schedule(over::countDown, timeout.toNanos(), TimeUnit.NANOSECONDS);
    run(
        Workload.of(Collections.nCopies(Math.min(atOnce, to - from), one))
            .until(() -> next.get() >= to && failed.isEmpty()),
        null,
        meter -> over.await());
    limit.cancel(false);
    return to - from - open.get();
  }

  /** Waits for a condition; returns whether it held before the timeout. */
  public boolean await(BooleanSupplier condition, Duration timeout) throws InterruptedException {
    long endNanos = clock.getAsLong() + timeout.toNanos();
    while (!condition.getAsBoolean() && clock.getAsLong() - endNanos < 0) {
      clock.sleep(POLL_NANOS);
    }
    return condition.getAsBoolean();
  }

  @Override
  public void close() {
    timer.shutdownNow();
  }
}
