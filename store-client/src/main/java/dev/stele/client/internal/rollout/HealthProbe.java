// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.rollout;

import dev.stele.client.internal.background.ApplicationCode;
import dev.stele.client.internal.background.ApplicationCode.Outcome;
import dev.stele.client.internal.call.ClientFuture;
import dev.stele.client.internal.concurrent.Scheduler;
import dev.stele.client.internal.controller.Task;
import dev.stele.client.internal.controller.WorkThreads;
import dev.stele.client.replica.Verdict;
import dev.stele.client.rollout.HealthCheck;
import dev.stele.client.rollout.HealthCheck.Step;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * One call of a health check. It runs beside the passes of its rollout, so that the deadline, a
 * refusal by a watcher and an abort take effect however long the check takes. Thread-safe.
 */
final class HealthProbe {
  /** How long one pass waits for the verdict. */
  private static final long WAIT_NANOS = TimeUnit.SECONDS.toNanos(1);

  /**
   * If no reconciliation has polled for this long, the term is over or the store is unavailable.
   */
  private static final long FORSAKEN_NANOS = TimeUnit.SECONDS.toNanos(10);

  private final Scheduler time;
  private final WorkThreads threads;
  private final Task task;
  private volatile @Nullable Outcome<Verdict> outcome;
  private volatile @Nullable CompletableFuture<Boolean> waiter;
  private volatile long askedNanos;
  private volatile boolean decisive;

  /**
   * A call that has not started.
   *
   * @param decisive whether the ring has baked, so that an acceptance ends its turn
   */
  HealthProbe(Scheduler time, WorkThreads threads, boolean decisive) {
    this.time = time;
    this.threads = threads;
    this.askedNanos = time.nanoTime();
    this.task = new Task(askedNanos);
    this.decisive = decisive;
  }

  void start(HealthCheck check, Step step) {
    Throwable noThread =
        task.start(
            threads::start,
            () ->
                ended(
                    ApplicationCode.call(
                        () -> Objects.requireNonNull(check.check(step), "it returned null"))));
    if (noThread != null) {
      ended(new Outcome<>(null, noThread));
    }
    time.schedule(FORSAKEN_NANOS, this::watch);
  }

  private void ended(Outcome<Verdict> result) {
    outcome = result;
    CompletableFuture<Boolean> waiting = waiter;
    if (waiting != null) {
      waiting.complete(true);
    }
  }

  private void watch() {
    long now = time.nanoTime();
    if (outcome != null) {
      return;
    }
    if (task.ageNanos(now) >= Task.HUNG_NANOS || now - askedNanos >= FORSAKEN_NANOS) {
      task.interrupt();
    } else {
      time.schedule(FORSAKEN_NANOS, this::watch);
    }
  }

  /** Waits a moment for the outcome; empty if the check is still running. */
  Optional<Outcome<Verdict>> await() throws InterruptedException {
    long now = time.nanoTime();
    if (now - askedNanos >= FORSAKEN_NANOS) {
      outdate();
    }
    askedNanos = now;
    CompletableFuture<Boolean> waiting = new ClientFuture<>();
    waiter = waiting;
    if (outcome == null) {
      time.schedule(WAIT_NANOS, () -> waiting.complete(false));
      threads.await(waiting);
    }
    return Optional.ofNullable(outcome);
  }

  /** Whether the check has run for longer than a check should. */
  boolean hangs() {
    return task.ageNanos(time.nanoTime()) >= Task.HUNG_NANOS;
  }

  boolean isDecisive() {
    return decisive;
  }

  /** An acceptance would say nothing about the ring as it is now. */
  void outdate() {
    decisive = false;
  }

  void cancel() {
    task.interrupt();
  }
}
