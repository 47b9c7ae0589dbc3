// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.Expect;
import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.Facts;
import dev.stele.client.Keys;
import dev.stele.client.controller.Outbox;
import dev.stele.client.controller.Problem;
import dev.stele.client.error.LimitExceededException;
import dev.stele.client.error.Reason;
import dev.stele.client.error.UnavailableException;
import dev.stele.client.internal.background.BackgroundSteps;
import dev.stele.client.internal.call.ClientFuture;
import dev.stele.client.internal.codec.Bodies;
import dev.stele.client.internal.codec.FactCopies;
import dev.stele.client.internal.concurrent.Scheduler;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Sends writes sequentially. A write that failed because the store was unavailable is retried,
 * since it had no effect; a write with unknown outcome is not. Thread-safe; futures complete
 * outside the lock.
 */
final class DefaultOutbox implements Outbox {
  private static final String SEND = "send its writes";

  private final Facts facts;
  private final BackgroundSteps steps;
  private final Scheduler time;
  private final Consumer<DefaultOutbox> onClose;
  private final Map<String, Waiting<?>> waiting = new LinkedHashMap<>();
  private long bytes;
  private boolean busy;
  private boolean closed;

  /** A write that has not been sent, or had no effect. */
  private static final class Waiting<T> {
    private final FactKey<T> key;
    private final T body;
    private final Expect expect;
    private final byte[] encoded;
    private final long sinceNanos;
    private final CompletableFuture<Fact<T>> written = new ClientFuture<>();

    Waiting(FactKey<T> key, T body, Expect expect, long sinceNanos) {
      this.key = key;
      this.body = body;
      this.expect = Objects.requireNonNull(expect, "expect");
      this.encoded = Bodies.encode(key.kind(), body);
      this.sinceNanos = sinceNanos;
    }
  }

  DefaultOutbox(Facts facts, Scheduler time, Consumer<DefaultOutbox> onClose) {
    this.facts = facts;
    this.time = time;
    this.steps = new BackgroundSteps("the outbox", time);
    this.onClose = onClose;
  }

  @Override
  public <T> CompletableFuture<Fact<T>> put(FactKey<T> key, T body, Expect expect) {
    Waiting<T> write = new Waiting<>(key, body, expect, time.nanoTime());
    Waiting<?> replaced;
    synchronized (this) {
      if (closed) {
        return ClientFuture.failed(closedOutbox());
      }
      Waiting<?> before = waiting.get(key.text());
      int writes = waiting.size() + (before == null ? 1 : 0);
      long all = bytes + write.encoded.length - (before == null ? 0 : before.encoded.length);
      if (writes > MAX_WRITES || all > MAX_BYTES) {
        return ClientFuture.failed(full());
      }
      replaced = waiting.remove(key.text());
      waiting.put(key.text(), write);
      bytes = all;
    }
    if (replaced != null) {
      replaced.written.completeExceptionally(
          new CancellationException("replaced by a later write of " + key));
    }
    send();
    return write.written;
  }

  private static LimitExceededException full() {
    return new LimitExceededException(
        Reason.LIMIT_REACHED,
        "the outbox is full: it queues at most "
            + MAX_WRITES
            + " writes and "
            + MAX_BYTES
            + " bytes",
        null,
        null);
  }

  private static UnavailableException closedOutbox() {
    return new UnavailableException(Reason.NO_QUORUM, "the outbox is closed", null, null);
  }

  /** Sends the first queued write, unless one is in flight or a backoff is pending. */
  private void send() {
    Waiting<?> next;
    synchronized (this) {
      if (busy || closed || waiting.isEmpty()) {
        return;
      }
      busy = true;
      next = waiting.values().iterator().next();
      remove(next);
    }
    send(next);
  }

  /** Call with the lock held. */
  private void remove(Waiting<?> write) {
    waiting.remove(write.key.text());
    bytes -= write.encoded.length;
  }

  @SuppressWarnings("FutureReturnValueIgnored") // what comes of it leads to the next step
  private <T> void send(Waiting<T> write) {
    if (time.nanoTime() - write.sinceNanos > MAX_AGE.toNanos()) {
      write.written.completeExceptionally(
          new UnavailableException(
              Reason.NO_QUORUM,
              "the write of " + write.key + " was queued for " + MAX_AGE + " and was not sent",
              null,
              null));
      proceed();
      return;
    }
    facts
        .put(Keys.raw(write.key.text()), write.encoded, write.expect)
        .whenComplete((fact, failure) -> ended(write, fact, failure));
  }

  private <T> void ended(Waiting<T> write, @Nullable Fact<?> fact, @Nullable Throwable failure) {
    if (failure instanceof UnavailableException && isKept(write)) {
      int failed = steps.failed(SEND, failure);
      long pause =
          Math.min(Campaign.CAMPAIGN_PAUSE_NANOS, KeyQueue.pauseNanos(failed, time.random()));
      time.schedule(pause, this::proceed);
      return;
    }
    steps.forget(SEND);
    if (fact != null) {
      write.written.complete(FactCopies.with(fact, write.key, write.body));
    } else {
      write.written.completeExceptionally(failure);
    }
    proceed();
  }

  /** Requeues a write at its old position, unless a later write has superseded it. */
  private boolean isKept(Waiting<?> write) {
    boolean replaced;
    synchronized (this) {
      if (closed) {
        return false;
      }
      replaced = waiting.containsKey(write.key.text());
      if (!replaced) {
        Map<String, Waiting<?>> behind = new LinkedHashMap<>(waiting);
        waiting.clear();
        waiting.put(write.key.text(), write);
        waiting.putAll(behind);
        bytes += write.encoded.length;
      }
    }
    if (replaced) {
      write.written.completeExceptionally(
          new CancellationException("replaced by a later write of " + write.key));
    }
    return true;
  }

  private void proceed() {
    synchronized (this) {
      busy = false;
    }
    send();
  }

  @Override
  public List<Problem> problems() {
    synchronized (this) {
      // The last write may have expired.
      if (closed || (!busy && waiting.isEmpty())) {
        return List.of();
      }
    }
    return steps.problems();
  }

  @Override
  public void close() {
    List<Waiting<?>> left;
    synchronized (this) {
      closed = true;
      left = new ArrayList<>(waiting.values());
      waiting.clear();
      bytes = 0;
    }
    left.forEach(write -> write.written.completeExceptionally(closedOutbox()));
    onClose.accept(this);
  }
}
