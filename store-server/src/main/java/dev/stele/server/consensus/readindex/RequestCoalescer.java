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
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Coalesces callers that make the same request. On a fast link, one batch is in flight while the
 * next one fills. On a slow link that would double the latency, so the next batch starts after a
 * fraction of the round trip. Time only decides when a batch starts, never whom it serves.
 *
 * <p>A batch contains exactly the callers that arrived before its request was sent. Later callers
 * wait for the next batch, because the response to an earlier request says nothing about what
 * happened in between. When a batch fails or times out, its callers join the next one, until their
 * own deadlines. They still accept a late response, or nothing would succeed on a link slower than
 * the timeout.
 */
final class RequestCoalescer<T> {
  /** The most callers at a time. */
  static final int MAX_WAITING = 65_536;

  /** The delay after a failed batch, so that the request is not retried in a tight loop. */
  static final long RETRY_MILLIS = 20;

  /** Batches overlap only if a round trip takes at least this long. */
  static final long SLOW_LINK_MILLIS = 4;

  /** The most batches that start within one round trip. */
  static final int PER_ROUND_TRIP = 16;

  /** Leaves room for responses that take twice the shortest round trip. */
  static final int MAX_IN_FLIGHT = 2 * PER_ROUND_TRIP;

  private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(RETRY_MILLIS);
  private static final long SLOW_LINK_NANOS = TimeUnit.MILLISECONDS.toNanos(SLOW_LINK_MILLIS);

  /** Bounds the CPU time that overlapping batches cost. */
  private static final long MIN_GAP_NANOS = SLOW_LINK_NANOS / 2;

  private final Requester<T> requester;
  private final Supplier<T> lateAnswer;
  private final long timeoutNanos;
  private final Ticker ticker;
  private final DeadlineSweeper sweeper;

  private final ConcurrentLinkedQueue<Waiting<T>> queue = new ConcurrentLinkedQueue<>();
  private final AtomicInteger waiting = new AtomicInteger();

  /** Oldest first. Its monitor guards the fields below, and is never held during a callback. */
  private final List<Batch> inFlight = new ArrayList<>();

  private final RoundTripEstimate roundTrip = new RoundTripEstimate();
  private long lastBegunNanos;
  private boolean timerSet;
  private boolean resting;
  private long restEndNanos;

  /**
   * @param lateAnswer the response for callers whose deadlines have passed
   * @param timeoutMillis after this time a batch fails, whatever it is still waiting for
   */
  RequestCoalescer(
      Requester<T> requester,
      Supplier<T> lateAnswer,
      long timeoutMillis,
      Ticker ticker,
      DeadlineSweeper sweeper) {
    this.requester = requester;
    this.lateAnswer = lateAnswer;
    this.timeoutNanos = TimeUnit.MILLISECONDS.toNanos(timeoutMillis);
    this.ticker = ticker;
    this.sweeper = sweeper;
  }

  /** Sends the request of a batch. */
  interface Requester<T> {
    /**
     * Starts the request for all callers of {@code batch}; must not block. Ends the batch later, or
     * leaves that to the timeout.
     */
    void ask(RequestCoalescer<T>.Batch batch);
  }

  /**
   * Waits for the response to a request that starts after this call; empty if too many callers are
   * waiting.
   */
  Optional<CompletableFuture<T>> add(long deadlineNanos) {
    if (waiting.incrementAndGet() > MAX_WAITING) {
      waiting.decrementAndGet();
      return Optional.empty();
    }
    Waiting<T> one = new Waiting<>(deadlineNanos);
    queue.add(one);
    sweeper.arm();
    askIfDue();
    return Optional.of(one);
  }

  /**
   * Completes expired callers, and retries when that is due. Returns whether any caller is waiting.
   */
  boolean sweep(long nowNanos) {
    // Expired callers stay queued until the next batch collects them, because only collecting
    // counts them.
    if (!queue.isEmpty()) {
      timeOut(queue.stream().filter(one -> one.isLate(nowNanos) && !one.isDone()).toList());
    }
    for (Batch batch : batchesInFlight()) {
      batch.timeOut(nowNanos);
      if (nowNanos - batch.begunNanos >= timeoutNanos) {
        batch.timedOut = true;
        batch.failed();
      }
    }
    synchronized (inFlight) {
      resting &= nowNanos - restEndNanos < 0;
    }
    askIfDue();
    return waiting.get() > 0;
  }

  /** Fails the batches in flight, except for {@code kept}. */
  void failAllBut(@Nullable Batch kept) {
    for (Batch batch : batchesInFlight()) {
      if (batch != kept) {
        batch.failed();
      }
    }
  }

  private List<Batch> batchesInFlight() {
    synchronized (inFlight) {
      return List.copyOf(inFlight);
    }
  }

  private void askIfDue() {
    for (Batch batch = nextBatch(); batch != null; batch = nextBatch()) {
      requester.ask(batch);
    }
  }

  private @Nullable Batch nextBatch() {
    if (queue.isEmpty()) {
      return null;
    }
    synchronized (inFlight) {
      if (resting || !(inFlight.isEmpty() || mayOverlap())) {
        return null;
      }
      Batch batch = new Batch();
      if (batch.requests.isEmpty()) {
        return null;
      }
      inFlight.add(batch);
      lastBegunNanos = batch.begunNanos;
      timerSet = false;
      return batch;
    }
  }

  /** Whether a batch may start beside those in flight. Sets a timer if it is only too early. */
  private boolean mayOverlap() {
    long nanos = roundTrip.nanos();
    if (nanos < SLOW_LINK_NANOS || inFlight.size() >= MAX_IN_FLIGHT) {
      return false;
    }
    long gap = Math.max(MIN_GAP_NANOS, nanos / PER_ROUND_TRIP);
    long early = lastBegunNanos + gap - ticker.nanos();
    if (early > 0 && !timerSet) {
      timerSet = true;
      sweeper.after(early, this::askIfDue);
    }
    return early <= 0;
  }

  private void timeOut(List<Waiting<T>> late) {
    if (!late.isEmpty()) {
      T answer = lateAnswer.get();
      late.forEach(one -> one.complete(answer));
    }
  }

  /** One request and the callers waiting for its response. */
  final class Batch {
    private final List<Waiting<T>> requests = new ArrayList<>();
    private final long begunNanos;
    private long earliestDeadlineNanos;
    private volatile boolean open = true;
    private volatile boolean timedOut;

    /**
     * Takes all waiting callers. This happens before the first step of the request, and no caller
     * joins afterwards.
     */
    private Batch() {
      begunNanos = ticker.nanos();
      earliestDeadlineNanos = begunNanos + Long.MAX_VALUE / 2;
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
    }

    long begunNanos() {
      return begunNanos;
    }

    /** Whether the batch has not ended yet. */
    boolean isOpen() {
      return open;
    }

    /** Returns whether this call has ended the batch. */
    private boolean end() {
      synchronized (inFlight) {
        open = false;
        return inFlight.remove(this);
      }
    }

    /** Records that the request has succeeded. Failures say nothing about the link. */
    void measure() {
      long now = ticker.nanos();
      synchronized (inFlight) {
        roundTrip.add(begunNanos, now);
      }
    }

    /** Whether the batch ended only by timeout, so that a response is still useful. */
    boolean isOverdue() {
      return timedOut && !isOpen();
    }

    /** Ends it with an answer for all. Does nothing if it has ended, unless it is overdue. */
    void answered(T answer) {
      answered().forEach(one -> one.complete(answer));
    }

    /** Ends it, and returns the callers who still wait; none if it has ended and is not overdue. */
    List<Waiting<T>> answered() {
      if (!end()) {
        // The callers are in a later batch by now, which counts them.
        return timedOut ? notDone() : List.of();
      }
      waiting.addAndGet(-requests.size());
      // Send the next request before processing the responses to this one.
      askIfDue();
      return notDone();
    }

    private List<Waiting<T>> notDone() {
      List<Waiting<T>> left = new ArrayList<>(requests.size());
      for (Waiting<T> one : requests) {
        if (!one.isDone()) {
          left.add(one);
        }
      }
      return left;
    }

    /**
     * Ends the batch without a response. Its callers wait for the next batch, which starts after a
     * delay.
     */
    void failed() {
      synchronized (inFlight) {
        if (!end()) {
          return;
        }
        restEndNanos = ticker.nanos() + RETRY_NANOS;
        resting = true;
      }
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

    private void timeOut(long nowNanos) {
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
      RequestCoalescer.this.timeOut(late);
    }
  }

  /** A waiting caller with its deadline. This is the future that the caller holds. */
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
