// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport;

import dev.stele.server.port.Ticker;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.NavigableSet;
import java.util.Queue;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Shares the time of one event loop between client connections.
 *
 * <p>Work runs at once until it has taken {@link #TURN_NANOS} since the loop last polled its
 * sockets. The rest waits for later turns, so work outside the scheduler, such as that of other
 * nodes, is never delayed by much more than a turn. Half of a turn goes to the connections with the
 * most credit, which they earn by being idle, so a light client stays fast beside thousands of busy
 * ones. The other half goes round robin, so none starves.
 *
 * <p>Used only on its event loop, except for {@link Share#submit}.
 */
final class FairScheduler {
  static final long TURN_NANOS = TimeUnit.MILLISECONDS.toNanos(3);

  /** A connection gains credit while it uses less than a twentieth of the loop. */
  private static final int PRICE = 20;

  private static final long CREDIT_MAX_NANOS = TimeUnit.MINUTES.toNanos(1);

  private static final Logger log = LoggerFactory.getLogger(FairScheduler.class);

  private final Ticker ticker;
  private final Set<Share> byArrival = new LinkedHashSet<>();
  private final NavigableSet<Share> byCredit =
      new TreeSet<>(
          Comparator.<Share>comparingLong(share -> -share.creditNanos)
              .thenComparingLong(share -> share.arrival));

  private long arrivals;
  private long spentNanos;

  FairScheduler(Ticker ticker) {
    this.ticker = ticker;
  }

  /** A new connection has no credit, so reconnecting gains nothing. */
  Share newShare() {
    return new Share();
  }

  boolean hasWaiting() {
    return !byArrival.isEmpty();
  }

  /** Call before the loop polls its sockets. */
  void beginTurn() {
    spentNanos = 0;
  }

  /** Call after the poll. Runs waiting work for the rest of the turn. */
  void serveWaiting() {
    while (hasWaiting() && spentNanos < TURN_NANOS / 2) {
      byCredit.first().serve(TURN_NANOS / 2);
    }
    while (hasWaiting()) {
      byArrival.iterator().next().serve(TURN_NANOS);
      if (spentNanos >= TURN_NANOS) {
        return;
      }
    }
  }

  /** The work of one connection. Its tasks run in order. */
  final class Share {
    private final Queue<Runnable> tasks = new ConcurrentLinkedQueue<>();
    private final Runnable announcement = this::runNextTask;

    /** The handler of the socket's latest readiness event, which replaces any earlier one. */
    private @Nullable Runnable io;

    private boolean waiting;
    private boolean exempt;
    private long arrival;
    private long creditNanos;
    private long idleSinceNanos = ticker.nanos();

    /** From now on, this connection's work does not wait. */
    void exempt() {
      exempt = true;
    }

    boolean isWaiting() {
      return waiting;
    }

    /**
     * Adds a task, from any thread. It need not pass through the queue of {@code loop}: if the
     * connection has its turn now, the task runs in that turn. Under load, each further turn that a
     * response needs would add the time of all other work on the loop.
     *
     * @throws RejectedExecutionException if the loop has stopped, and the task will not run
     */
    void submit(Runnable task, Executor loop) {
      tasks.add(task);
      try {
        loop.execute(announcement);
      } catch (RejectedExecutionException stopped) {
        if (tasks.remove(task)) {
          throw stopped;
        }
      }
    }

    private void runNextTask() {
      if (!tasks.isEmpty() && mayRunNow()) {
        runQueuedTask();
      }
    }

    void runIo(Runnable handler) {
      if (mayRunNow()) {
        run(handler);
      } else {
        io = handler;
      }
    }

    /** Returns false if the connection waits instead. */
    private boolean mayRunNow() {
      if (waiting || exempt) {
        return !waiting;
      }
      creditNanos = Math.min(CREDIT_MAX_NANOS, creditNanos + ticker.nanos() - idleSinceNanos);
      if (hasWaiting() || spentNanos >= TURN_NANOS) {
        enqueue();
      }
      return !waiting;
    }

    private void enqueue() {
      waiting = true;
      arrival = arrivals++;
      byArrival.add(this);
      byCredit.add(this);
    }

    private void serve(long untilSpentNanos) {
      waiting = false;
      byArrival.remove(this);
      byCredit.remove(this);
      Runnable handler = io;
      io = null;
      if (handler != null) {
        run(handler);
      }
      while (!tasks.isEmpty()) {
        runQueuedTask();
        if (!exempt && !tasks.isEmpty() && spentNanos >= untilSpentNanos) {
          enqueue();
          return;
        }
      }
    }

    private void runQueuedTask() {
      Runnable task = tasks.poll();
      if (task != null) {
        run(task);
      }
    }

    private void run(Runnable work) {
      long beganNanos = ticker.nanos();
      try {
        work.run();
      } catch (RuntimeException | Error e) {
        // As Netty does. Otherwise the loop would end.
        log.atWarn().setCause(e).log("a connection's task failed");
      }
      idleSinceNanos = ticker.nanos();
      long nanos = idleSinceNanos - beganNanos;
      spentNanos += exempt ? 0 : nanos;
      // Anything longer is usually a pause of the whole process.
      creditNanos = Math.max(0, creditNanos - PRICE * Math.min(nanos, 4 * TURN_NANOS));
    }
  }
}
