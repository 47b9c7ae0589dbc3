// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.readindex;

import dev.stele.server.common.DeadlineSweeper;
import dev.stele.server.port.Ticker;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;

/**
 * Combines callers who ask the same question. One batch of them is being answered while the next
 * one collects.
 *
 * <p>A batch has exactly the callers who came before its question was asked. Later callers wait for
 * the next one, because the answer to an earlier question says nothing of what happened in between.
 * When a batch fails, or takes too long, its callers join the next one, until their own deadlines.
 * They still accept a late answer, or nothing would succeed on a link slower than the timeout.
 */
final class RequestCoalescer<T> {
  /** The most callers at a time. */
  static final int MAX_WAITING = 65_536;

  /** The pause after a batch that failed, so that the question is not asked in a tight loop. */
  static final long RETRY_MILLIS = 20;

  private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(RETRY_MILLIS);

  private final Asker<T> asker;
  private final Supplier<T> lateAnswer;
  private final long timeoutNanos;
  private final Ticker ticker;
  private final DeadlineSweeper sweeper;

  private final ConcurrentLinkedQueue<Waiting<T>> queue = new ConcurrentLinkedQueue<>();
  private final AtomicInteger waiting = new AtomicInteger();
  private final AtomicReference<Batch> current = new AtomicReference<>();
  private volatile boolean resting;
  private volatile long restEndNanos;

  /**
   * @param lateAnswer the answer for callers whose deadlines have passed
   * @param timeoutMillis after which a batch has failed, whatever it still waits for
   */
  RequestCoalescer(
      Asker<T> asker,
      Supplier<T> lateAnswer,
      long timeoutMillis,
      Ticker ticker,
      DeadlineSweeper sweeper) {
    this.asker = asker;
    this.lateAnswer = lateAnswer;
    this.timeoutNanos = TimeUnit.MILLISECONDS.toNanos(timeoutMillis);
    this.ticker = ticker;
    this.sweeper = sweeper;
  }

  /** Knows how to ask. */
  interface Asker<T> {
    /**
     * Begins to ask, for all callers of {@code batch}; must not block. Ends the batch later, or
     * leaves that to the timeout.
     */
    void ask(RequestCoalescer<T>.Batch batch);
  }

  /** Waits for an answer to a question that begins after this call; empty when too many wait. */
  Optional<CompletableFuture<T>> add(long deadlineNanos) {
    if (waiting.incrementAndGet() > MAX_WAITING) {
      waiting.decrementAndGet();
      return Optional.empty();
    }
    Waiting<T> one = new Waiting<>(deadlineNanos);
    queue.add(one);
    sweeper.arm();
    askIfIdle();
    return Optional.of(one);
  }

  /** Answers late callers, and asks again when that is due; returns whether anybody waits. */
  boolean sweep(long nowNanos) {
    // Late callers stay in the queue until the next batch collects them: only that counts them.
    tellLate(queue.stream().filter(one -> one.isLate(nowNanos) && !one.isDone()).toList());
    Batch batch = current.get();
    if (batch != null && batch.started) {
      batch.tellLate(nowNanos);
      if (nowNanos - batch.begunNanos >= timeoutNanos) {
        batch.timedOut = true;
        batch.failed();
      }
    }
    if (resting && nowNanos - restEndNanos >= 0) {
      resting = false;
    }
    askIfIdle();
    return waiting.get() > 0;
  }

  /** Makes the present batch fail, if there is one. */
  void failCurrent() {
    Batch batch = current.get();
    if (batch != null && batch.started) {
      batch.failed();
    }
  }

  private void askIfIdle() {
    while (!resting && !queue.isEmpty()) {
      Batch batch = new Batch();
      if (!current.compareAndSet(null, batch)) {
        return;
      }
      batch.collect();
      if (batch.requests.isEmpty()) {
        current.compareAndSet(batch, null);
        continue;
      }
      asker.ask(batch);
      if (current.get() == batch) {
        return;
      }
    }
  }

  private void tellLate(List<Waiting<T>> late) {
    if (!late.isEmpty()) {
      T answer = lateAnswer.get();
      late.forEach(one -> one.complete(answer));
    }
  }

  /** One question and those who wait for its answer. */
  final class Batch {
    private List<Waiting<T>> requests = List.of();
    private long begunNanos;
    private long earliestDeadlineNanos;

    /** Set last: a thread that sees it as true also sees the fields above. */
    private volatile boolean started;

    private volatile boolean timedOut;

    /**
     * Takes all callers who wait. This comes before the first step of the question, and nobody
     * joins afterwards.
     */
    private void collect() {
      begunNanos = ticker.nanos();
      earliestDeadlineNanos = begunNanos + Long.MAX_VALUE / 2;
      requests = new ArrayList<>();
      int gone = 0;
      for (Waiting<T> one = queue.poll(); one != null; one = queue.poll()) {
        if (one.isDone()) {
          gone++;
          continue;
        }
        requests.add(one);
        if (one.deadlineNanos() - earliestDeadlineNanos < 0) {
          earliestDeadlineNanos = one.deadlineNanos();
        }
      }
      waiting.addAndGet(-gone);
      started = true;
    }

    long begunNanos() {
      return begunNanos;
    }

    /** Whether nobody ended it yet. */
    boolean isOpen() {
      return current.get() == this;
    }

    /** Whether it ended only because it took too long, so that an answer is still of use. */
    boolean isOverdue() {
      return timedOut && !isOpen();
    }

    /** Ends it with an answer for all. Does nothing if it has ended, unless it is overdue. */
    void answered(T answer) {
      answered().forEach(one -> one.complete(answer));
    }

    /** Ends it, and returns the callers who still wait; none if it has ended and is not overdue. */
    List<Waiting<T>> answered() {
      if (!current.compareAndSet(this, null)) {
        // The callers are in a later batch by now, which counts them.
        return timedOut ? requests.stream().filter(one -> !one.isDone()).toList() : List.of();
      }
      waiting.addAndGet(-requests.size());
      // Ask the next question before the answers of this one are worked on.
      askIfIdle();
      return requests.stream().filter(one -> !one.isDone()).toList();
    }

    /** Ends it without an answer: its callers wait for the next batch, after a pause. */
    void failed() {
      if (!current.compareAndSet(this, null)) {
        return;
      }
      restEndNanos = ticker.nanos() + RETRY_NANOS;
      resting = true;
      int gone = 0;
      for (Waiting<T> one : requests) {
        if (one.isDone()) {
          gone++;
        } else {
          queue.add(one);
        }
      }
      waiting.addAndGet(-gone);
    }

    private void tellLate(long nowNanos) {
      if (nowNanos - earliestDeadlineNanos < 0) {
        return;
      }
      long next = nowNanos + Long.MAX_VALUE / 2;
      List<Waiting<T>> late = new ArrayList<>();
      for (Waiting<T> one : requests) {
        if (one.isLate(nowNanos)) {
          late.add(one);
        } else if (one.deadlineNanos() - next < 0) {
          next = one.deadlineNanos();
        }
      }
      earliestDeadlineNanos = next;
      RequestCoalescer.this.tellLate(late);
    }
  }

  /** A caller who waits, with a deadline: the future that the caller holds. */
  static final class Waiting<T> extends CompletableFuture<T> {
    private final long deadlineNanos;

    Waiting(long deadlineNanos) {
      this.deadlineNanos = deadlineNanos;
    }

    long deadlineNanos() {
      return deadlineNanos;
    }

    boolean isLate(long nowNanos) {
      return nowNanos - deadlineNanos >= 0;
    }
  }
}
