// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.call;

import dev.stele.client.error.LimitExceededException;
import dev.stele.client.error.Reason;
import dev.stele.client.error.SteleException;
import dev.stele.client.error.UnavailableException;
import dev.stele.client.internal.call.SessionPool.SessionSequence;
import dev.stele.client.internal.transport.EpochTracker;
import dev.stele.client.internal.transport.Route;
import dev.stele.proto.v1.HelloRequest;
import dev.stele.proto.v1.HelloResponse;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Assigns each write a session slot. Writes are queued in FIFO order if all sessions are full, or
 * if the client has no fresh store time, which a new session needs. The client then fetches the
 * time from a node ("hello"). Thread-safe and lock-free; one thread at a time admits queued writes.
 *
 * <p>A write waits at most until its own timeout. An exception caused by one write fails only that
 * write.
 */
public final class WriteQueue {
  /** The maximum number of writes queued for a session slot. Further ones are rejected. */
  public static final int MAX_WAITING_WRITES = 8_192;

  /** The time between two hellos if the answer does not help. */
  private static final long HELLO_AGAIN_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  /** How often the queue checks for timed-out writes. They fail up to this late. */
  private static final long SWEEP_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

  private static final String NO_HELLO =
      "timed out opening a session: no node that has joined the cluster responded";

  private static final RpcCall<HelloRequest, HelloResponse, HelloResponse> HELLO =
      RpcMethod.hello(Route.LEADER);

  private final RpcClient rpcClient;
  private final SessionPool sessions;
  private final Queue<Request<?, ?, ?>> arrived = new ConcurrentLinkedQueue<>();
  private final AtomicInteger waitingCount = new AtomicInteger();
  private final AtomicInteger rounds = new AtomicInteger();
  private volatile boolean helloInFlight;
  private volatile @Nullable Throwable helloFailure;
  // Used only by the thread that admits writes.
  private final ArrayDeque<Waiting> waiting = new ArrayDeque<>();
  private long lastNumber;
  private long helloCovers;
  private boolean heldByHello;
  private long soonestNanos;
  private boolean pollScheduled;
  private long pollNanos;

  /** A waiting write. The numbers grow in order of arrival. */
  private record Waiting(Request<?, ?, ?> write, long number) {
    boolean isLate(long now) {
      return write.deadlineNanos() - now <= 0;
    }
  }

  WriteQueue(RpcClient rpcClient, SessionPool sessions) {
    this.rpcClient = rpcClient;
    this.sessions = sessions;
  }

  /** Returns a slot for the write, or null if the write was rejected or will be notified later. */
  @Nullable SessionSequence enter(Request<?, ?, ?> write) {
    if (waitingCount.get() == 0) {
      SessionSequence place = take(rpcClient.scheduler().nanoTime());
      if (place != null) {
        return place;
      }
    }
    if (waitingCount.incrementAndGet() > MAX_WAITING_WRITES) {
      waitingCount.decrementAndGet();
      write.refused(
          full("the client's write queue is full: " + MAX_WAITING_WRITES + " writes are queued"));
      return null;
    }
    arrived.add(write);
    letIn();
    return null;
  }

  /** Releases the slot of a write that will not be resent, whatever its outcome. */
  void leave(SessionSequence place) {
    sessions.leave(place);
    if (waitingCount.get() > 0) {
      letIn();
    }
  }

  /** The session of this write has expired, and it is certain that the write had no effect. */
  void expired(SessionSequence place) {
    sessions.expired(place);
    leave(place);
  }

  /** Ends all waiting writes, when the client is closed. */
  void close() {
    letIn();
  }

  private @Nullable SessionSequence take(long now) {
    EpochTracker.Known known = rpcClient.epochs().known();
    return known.isFresh(now) ? sessions.take(known, now) : null;
  }

  /**
   * Admits the writes that can proceed. If another thread is already doing so, this only asks it
   * for another round, without recursion or a lock.
   */
  private void letIn() {
    int asked = rounds.incrementAndGet();
    if (asked != 1) {
      return;
    }
    while (asked != 0) {
      round();
      asked = rounds.addAndGet(-asked);
    }
  }

  private void round() {
    boolean more = true;
    while (more) {
      try {
        more = step();
      } catch (RuntimeException | Error e) {
        // The exception must not end this loop: all other writes would wait for ever.
        Waiting first = waiting.peek();
        more = first != null;
        if (first != null) {
          next().refused(e);
        }
      }
    }
  }

  /** Handles the first write; false if there is none or it has to wait. */
  private boolean step() {
    takeIn();
    refuseAfterHello();
    Waiting first = waiting.peek();
    if (first == null) {
      return false;
    }
    long now = rpcClient.scheduler().nanoTime();
    if (first.write.isDone() || rpcClient.isClosed()) {
      next().attempt();
    } else if (first.isLate(now)) {
      next().refused(late());
    } else {
      SessionSequence place = take(now);
      if (place == null) {
        hold(now);
        return false;
      }
      next().admitted(place);
    }
    return true;
  }

  private void takeIn() {
    for (Request<?, ?, ?> write = arrived.poll(); write != null; write = arrived.poll()) {
      lastNumber++;
      if (waiting.isEmpty() || write.deadlineNanos() - soonestNanos < 0) {
        soonestNanos = write.deadlineNanos();
      }
      waiting.add(new Waiting(write, lastNumber));
    }
  }

  private Request<?, ?, ?> next() {
    waitingCount.decrementAndGet();
    return waiting.remove().write;
  }

  /** Ensures a wakeup when the first write has to wait. */
  private void hold(long now) {
    if (soonestNanos - now <= 0) {
      sweep(now);
    }
    if (waiting.isEmpty()) {
      return;
    }
    if (!helloInFlight) {
      heldByHello = !rpcClient.epochs().known().isFresh(now);
      if (heldByHello) {
        sendHello(now);
      }
    }
    if (helloInFlight || !heldByHello) {
      schedulePoll(now);
    }
  }

  /** Fails all timed-out writes, wherever they are in the queue. */
  private void sweep(long now) {
    List<Waiting> all = List.copyOf(waiting);
    List<Waiting> over = new ArrayList<>();
    long leastNanos = Long.MAX_VALUE;
    waiting.clear();
    for (Waiting one : all) {
      if (one.write.isDone() || one.isLate(now)) {
        over.add(one);
      } else {
        waiting.add(one);
        leastNanos = Math.min(leastNanos, one.write.deadlineNanos() - now);
      }
    }
    soonestNanos = now + Math.max(SWEEP_NANOS, leastNanos);
    waitingCount.addAndGet(-over.size());
    over.forEach(one -> one.write.refused(late()));
  }

  private void schedulePoll(long now) {
    boolean planned = pollScheduled && pollNanos - now > 0;
    if (planned && soonestNanos - pollNanos >= -SWEEP_NANOS) {
      return;
    }
    rpcClient.scheduler().schedule(soonestNanos - now, this::letIn);
    pollScheduled = true;
    pollNanos = soonestNanos;
  }

  /** Asks a node for the store time, until the last queued write times out. */
  @SuppressWarnings("FutureReturnValueIgnored") // what comes of it goes to those who wait
  private void sendHello(long now) {
    long longestNanos = 0;
    for (Waiting one : waiting) {
      longestNanos = Math.max(longestNanos, one.write.deadlineNanos() - now);
    }
    Request<?, ?, HelloResponse> hello =
        new Request<>(
            rpcClient, HELLO, now + longestNanos, rpcClient.stallNanos(), Runnable::run, null);
    helloCovers = lastNumber;
    helloInFlight = true;
    hello.whenComplete(this::answered);
    hello.attempt();
  }

  private void answered(@Nullable HelloResponse answer, @Nullable Throwable failure) {
    if (failure == null && !rpcClient.epochs().known().isFresh(rpcClient.scheduler().nanoTime())) {
      // The node has not joined its cluster yet, or is hours behind: its store time is too old for
      // a session.
      try {
        rpcClient.scheduler().schedule(HELLO_AGAIN_NANOS, this::helloEnds);
      } catch (RuntimeException | Error e) {
        helloFailure = e;
        helloEnds();
      }
      return;
    }
    helloFailure = failure;
    helloEnds();
  }

  private void helloEnds() {
    helloInFlight = false;
    letIn();
  }

  /**
   * Fails the writes that were queued when the failed hello was sent. Later ones wait for the next
   * hello.
   */
  private void refuseAfterHello() {
    Throwable failure = helloFailure;
    if (failure == null) {
      return;
    }
    helloFailure = null;
    for (Waiting first = waiting.peek();
        first != null && first.number <= helloCovers;
        first = waiting.peek()) {
      next().refused(failure);
    }
  }

  private SteleException late() {
    return heldByHello
        ? new UnavailableException(Reason.NO_QUORUM, NO_HELLO, null, null)
        : full("timed out in the client's write queue: too many writes are in flight");
  }

  private static LimitExceededException full(String message) {
    return new LimitExceededException(Reason.WINDOW_FULL, message, null, null);
  }
}
