// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The running clients of a {@link Workload}. Each starts its next operation when the last one
 * completes, or later if a {@link Pacer} says so. One thread starts and ends the loop.
 */
final class ClosedLoop implements AutoCloseable {
  /** How long the last operations may take after the end: more than the longest request timeout. */
  private static final Duration DRAIN = Duration.ofSeconds(70);

  /** How long after the end an operation that was due before it may still start. */
  private static final Duration BACKLOG = Duration.ofSeconds(10);

  private static final Failure NOT_BEGUN = new Failure("NOT_BEGUN", false);
  private static final long FAILURE_PAUSE_MILLIS = 20;

  private final ScheduledExecutorService timer;
  private final @Nullable Pacer pacer;
  private final Meter meter;
  private final List<LoopClient> clients = new ArrayList<>();
  private final List<ScheduledFuture<?>> timers = new ArrayList<>();
  private volatile boolean ended;
  private volatile boolean closed;

  ClosedLoop(
      Workload workload, Meter meter, ScheduledExecutorService timer, LongSupplier nanoTime) {
    this.timer = timer;
    this.meter = meter;
    this.pacer = workload.rate() > 0 ? new Pacer(workload.rate(), nanoTime) : null;
    LoopClient.Setting setting =
        new LoopClient.Setting(
            meter,
            workload.classify(),
            nanoTime,
            pacer,
            CompletableFuture.delayedExecutor(FAILURE_PAUSE_MILLIS, TimeUnit.MILLISECONDS, timer),
            () -> isOver() || workload.finished().getAsBoolean());
    workload.clients().forEach(operation -> clients.add(new LoopClient(setting, operation)));
  }

  private boolean isOver() {
    return closed || (ended && (pacer == null || pacer.isWorkedOff()));
  }

  void start() {
    if (pacer != null) {
      clients.forEach(client -> client.park(pacer));
      timers.add(
          timer.scheduleAtFixedRate(
              () -> tick(pacer), pacer.restart(), pacer.tickNanos(), TimeUnit.NANOSECONDS));
    } else {
      // Not on this thread: a driver that completes synchronously would never return it.
      clients.forEach(client -> timer.execute(client::start));
    }
  }

  /** Keeps running after the end, for clients that start to wait at that same moment. */
  private void tick(Pacer pacer) {
    if (ended) {
      pacer.wakeAll();
    } else {
      pacer.tick();
    }
  }

  /**
   * Waits for operations in flight and, if paced, for those that were due before {@code nowNanos}.
   * Those that never started because the system was slow count as failures.
   *
   * @throws IOException when an operation does not complete
   */
  void end(long nowNanos) throws IOException, InterruptedException {
    if (pacer != null) {
      pacer.end(nowNanos);
      timers.add(
          timer.schedule(
              () -> pacer.giveUp(due -> meter.failed(due, NOT_BEGUN)),
              BACKLOG.toMillis(),
              TimeUnit.MILLISECONDS));
    }
    ended = true;
    List<CompletableFuture<Void>> done = clients.stream().map(LoopClient::done).toList();
    Duration timeout = BACKLOG.plus(DRAIN);
    try {
      CompletableFuture.allOf(done.toArray(CompletableFuture[]::new))
          .get(timeout.toMillis(), TimeUnit.MILLISECONDS);
    } catch (TimeoutException | ExecutionException late) {
      long open = done.stream().filter(client -> !client.isDone()).count();
      throw new IOException(
          open
              + " operations had not completed after "
              + timeout.toSeconds()
              + " s "
              + meter.errors(),
          late);
    }
  }

  /** Stops the clients without waiting for them. */
  @Override
  public void close() {
    closed = true;
    timers.forEach(each -> each.cancel(false));
  }
}
