// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.background;

import dev.stele.client.controller.Problem;
import dev.stele.client.error.LimitExceededException;
import dev.stele.client.internal.call.ClientFuture;
import dev.stele.client.internal.concurrent.Scheduler;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * The background steps of one component. A step that fails is retried with backoff until its
 * outcome is known, is logged once with its cause, and is listed as a {@link Problem} until it
 * succeeds. Thread-safe; no lock is held while a step runs.
 */
public final class BackgroundSteps {
  /** Failing steps that are remembered. Further ones are still retried and logged. */
  static final int MAX_REMEMBERED = 10_000;

  private static final long FIRST_BACKOFF_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
  private static final long MAX_BACKOFF_NANOS = TimeUnit.SECONDS.toNanos(5);
  private static final long MAX_RETRY_AFTER_NANOS = TimeUnit.MINUTES.toNanos(1);
  private static final double JITTER = 0.2;
  private static final int MAX_DOUBLINGS = 16;

  private final String owner;
  private final Scheduler time;
  private final Map<String, Problem> failing = new LinkedHashMap<>();

  /**
   * No step has failed yet.
   *
   * @param owner the subject of log lines, for example {@code controller web}
   */
  public BackgroundSteps(String owner, Scheduler time) {
    this.owner = owner;
    this.time = time;
  }

  /** The subject of log lines. */
  public String owner() {
    return owner;
  }

  /**
   * Runs {@code attempt} until it succeeds or {@code isFinal} accepts its failure.
   *
   * @param step completes the sentence "cannot ..."
   * @param isFinal whether a failure settles the step: the store has decided, or the caller no
   *     longer needs the step. Such a failure is the caller's to report
   */
  public <T> CompletableFuture<T> retry(
      String step, Supplier<CompletableFuture<T>> attempt, Predicate<Throwable> isFinal) {
    Retry<T> retry = new Retry<>(step, attempt, isFinal);
    retry.attempt();
    return retry.outcome;
  }

  private final class Retry<T> {
    private final String step;
    private final Supplier<CompletableFuture<T>> request;
    private final Predicate<Throwable> isFinal;
    private final CompletableFuture<T> outcome = new ClientFuture<>();
    private int failures;

    Retry(String step, Supplier<CompletableFuture<T>> request, Predicate<Throwable> isFinal) {
      this.step = step;
      this.request = request;
      this.isFinal = isFinal;
    }

    @SuppressWarnings("FutureReturnValueIgnored") // its result completes the outcome
    void attempt() {
      CompletableFuture<T> answer;
      try {
        answer = request.get();
      } catch (RuntimeException e) {
        answer = ClientFuture.failed(e);
      }
      answer.whenComplete((value, failure) -> {
        if (failure == null) {
          succeeded(step);
          outcome.complete(value);
        } else {
          retryOrEnd(ApplicationCode.unwrap(failure));
        }
      });
    }

    private void retryOrEnd(Throwable cause) {
      if (ends(cause)) {
        return;
      }
      failures++;
      failed(step, cause);
      long delay = backoffNanos(failures, FIRST_BACKOFF_NANOS, MAX_BACKOFF_NANOS);
      if (cause instanceof LimitExceededException limit) {
        long asked = limit.retryAfter().map(ApplicationCode::nanos).orElse(0L);
        delay = Math.max(delay, Math.min(asked, MAX_RETRY_AFTER_NANOS));
      }
      time.schedule(
          delay,
          () -> {
            if (!ends(cause)) {
              attempt();
            }
          });
    }

    private boolean ends(Throwable cause) {
      boolean ends = isFinal.test(cause);
      if (ends) {
        forget(step);
        outcome.completeExceptionally(cause);
      }
      return ends;
    }
  }

  /** Exponential backoff with jitter, given the number of consecutive failures. */
  public long backoffNanos(int failures, long firstNanos, long maxNanos) {
    long doubled = firstNanos << Math.min(MAX_DOUBLINGS, Math.max(0, failures - 1));
    return (long) (Math.min(maxNanos, doubled) * (1 - JITTER * time.random()));
  }

  /** Records a failure of a step that its caller repeats. Returns the consecutive failures. */
  public int failed(String step, Throwable cause) {
    return failed(step, ApplicationCode.text(cause), cause);
  }

  /** The same, for a failure without an exception. */
  public int failed(String step, String cause) {
    return failed(step, cause, null);
  }

  private int failed(String step, String cause, @Nullable Throwable thrown) {
    Problem now;
    synchronized (this) {
      Problem before = failing.get(step);
      now = new Problem(step, before == null ? 1 : before.failures() + 1, cause);
      if (before != null || failing.size() < MAX_REMEMBERED) {
        failing.put(step, now);
      }
    }
    if (now.failures() == 1) {
      LoggerFactory.getLogger(BackgroundSteps.class)
          .atWarn()
          .setCause(thrown)
          .log(owner + " " + now);
    }
    return now.failures();
  }

  /** Records that a step succeeded, and logs the recovery if it was failing. */
  public void succeeded(String step) {
    Problem before;
    synchronized (this) {
      before = failing.remove(step);
    }
    if (before != null) {
      LoggerFactory.getLogger(BackgroundSteps.class)
          .atWarn()
          .log(owner + " has recovered and can " + step + " again");
    }
  }

  /** The step is no longer needed. */
  public synchronized void forget(String step) {
    failing.remove(step);
  }

  /** Whether the last attempt of this step failed. */
  public synchronized boolean isFailing(String step) {
    return failing.containsKey(step);
  }

  /** The steps that are failing now, oldest first. */
  public synchronized List<Problem> problems() {
    return failing.values().stream().limit(Problem.MAX_LISTED).toList();
  }
}
