// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.internal.background.ApplicationCode;
import dev.stele.client.internal.background.BackgroundSteps;
import dev.stele.client.internal.controller.ControllerContext.Sweep;
import dev.stele.client.internal.controller.KeySources.Names;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Runs the sweep of a controller while it has an open term, one call at a time. Thread-safe. */
final class Sweeper {
  private static final String STEP = "run its sweep";
  private static final long FIRST_RETRY_NANOS = TimeUnit.SECONDS.toNanos(1);
  private static final long LAST_RETRY_NANOS = TimeUnit.MINUTES.toNanos(1);

  private final ControllerContext<?> context;
  private final Sweep sweep;
  private final BackgroundSteps steps;

  /** Asked when a sweep begins: what receives its result. */
  private final Supplier<Consumer<Names>> receivers;

  private @Nullable Task running;
  private @Nullable Task latest;
  private boolean repeats;
  private boolean closed;

  Sweeper(
      ControllerContext<?> context,
      Sweep sweep,
      BackgroundSteps steps,
      Supplier<Consumer<Names>> receivers) {
    this.context = context;
    this.sweep = sweep;
    this.steps = steps;
    this.receivers = receivers;
  }

  /** Sweeps now, or as soon as the running sweep has returned. */
  void sweep() {
    sweep(null);
  }

  /** Does nothing if another sweep has begun since {@code previous}. */
  private void sweep(@Nullable Task previous) {
    Task task = new Task(context.time().nanoTime());
    synchronized (this) {
      if (closed || (previous != null && previous != latest)) {
        return;
      }
      repeats = running != null;
      if (repeats) {
        return;
      }
      running = task;
      latest = task;
    }
    Consumer<Names> found = receivers.get();
    Throwable noThread = task.start(context.threads()::start, () -> onThread(task, found));
    if (noThread != null) {
      ended(task, found, new Names(Set.of(), noThread, false));
    }
  }

  private void onThread(Task task, Consumer<Names> found) {
    synchronized (this) {
      if (closed) {
        return;
      }
    }
    ended(task, found, context.spec().sources().ours(sweep.names()::get));
  }

  private void ended(Task task, Consumer<Names> found, Names names) {
    boolean again;
    synchronized (this) {
      running = null;
      again = repeats;
      if (closed) {
        return;
      }
    }
    found.accept(names);
    long everyNanos = ApplicationCode.nanos(sweep.every());
    long delayNanos = everyNanos - task.ageNanos(context.time().nanoTime());
    if (names.failure() == null) {
      steps.succeeded(STEP);
    } else {
      int failures = steps.failed(STEP, names.failure());
      if (!names.complete()) {
        delayNanos =
            Math.min(everyNanos, steps.backoffNanos(failures, FIRST_RETRY_NANOS, LAST_RETRY_NANOS));
      }
    }
    context.time().schedule(again ? 0 : Math.max(0, delayNanos), () -> sweep(task));
  }

  /** A sweep may take a minute or its interval, whichever is longer. */
  void detectHung() {
    Task task;
    synchronized (this) {
      task = running;
    }
    long limitNanos = Math.max(Task.HUNG_NANOS, ApplicationCode.nanos(sweep.every()));
    if (task != null && task.becomesHung(context.time().nanoTime(), limitNanos)) {
      steps.failed(STEP, task.interruptAsHung(context.time().nanoTime()));
    }
  }

  void close() {
    Task task;
    synchronized (this) {
      closed = true;
      task = running;
    }
    if (task != null) {
      task.interrupt();
    }
  }
}
