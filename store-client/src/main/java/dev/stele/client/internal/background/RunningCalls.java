// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.background;

import dev.stele.client.controller.Problem;
import dev.stele.client.internal.concurrent.Scheduler;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.slf4j.LoggerFactory;

/**
 * Lists the calls of application code that a component has long been waiting for. They may block,
 * so they are not interrupted. Thread-safe.
 */
public final class RunningCalls {
  private static final long HUNG_NANOS = TimeUnit.MINUTES.toNanos(1);

  private final String owner;
  private final Scheduler time;
  private final Map<String, Long> sinceNanos = new LinkedHashMap<>();
  private boolean watching;

  /**
   * No call runs yet.
   *
   * @param owner the subject of log lines
   */
  public RunningCalls(String owner, Scheduler time) {
    this.owner = owner;
    this.time = time;
  }

  /**
   * Runs {@code code} on this thread, and passes on what it throws.
   *
   * @param step completes the sentence "cannot ..."; each has one call at a time
   */
  public <T> T get(String step, Supplier<T> code) {
    synchronized (this) {
      sinceNanos.put(step, time.nanoTime());
      watch();
    }
    try {
      return code.get();
    } finally {
      synchronized (this) {
        sinceNanos.remove(step);
      }
    }
  }

  /** Like {@link #get}, without a result. */
  public void run(String step, Runnable code) {
    get(
        step,
        () -> {
          code.run();
          return true;
        });
  }

  /** One timer serves all calls. */
  private synchronized void watch() {
    if (!watching && !sinceNanos.isEmpty()) {
      watching = true;
      time.schedule(HUNG_NANOS, this::logHung);
    }
  }

  private void logHung() {
    problems()
        .forEach(problem ->
            LoggerFactory.getLogger(RunningCalls.class).atWarn().log(owner + " " + problem));
    synchronized (this) {
      watching = false;
      watch();
    }
  }

  /** The calls that have run for a minute or more. */
  public synchronized List<Problem> problems() {
    List<Problem> hung = new ArrayList<>();
    sinceNanos.forEach((step, since) -> {
      long nanos = time.nanoTime() - since;
      if (nanos >= HUNG_NANOS) {
        long seconds = TimeUnit.NANOSECONDS.toSeconds(nanos);
        hung.add(new Problem(step, 1, "the call has not returned after " + seconds + " s"));
      }
    });
    return hung;
  }
}
