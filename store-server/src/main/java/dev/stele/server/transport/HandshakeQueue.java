// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Queue;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Orders the tasks of TLS handshakes, so that handshakes complete even while thousands of clients
 * reconnect. In arrival order, each step of a handshake would wait for the whole queue. Clients
 * would time out between the steps, and their retries would keep the queue full.
 *
 * <p>Calls on established connections get every second turn. Of the handshakes, one that has begun
 * goes first. Others are taken alternately from both ends: the newest has a client that will still
 * wait, and the oldest must not starve. Thread-safe.
 */
final class HandshakeQueue implements Executor {
  private final Executor threads;
  private final Queue<Runnable> turns;
  private final Deque<Runnable> calls = new ArrayDeque<>();
  private final Deque<Runnable> begun = new ArrayDeque<>();
  private final Deque<Runnable> waiting = new ArrayDeque<>();

  /** The threads get this once for each queued task. */
  private final Runnable turn = this::runNext;

  private boolean tookCall;
  private boolean tookOldest;

  /**
   * @param turns the queue from which {@code threads} take their tasks
   */
  HandshakeQueue(Executor threads, Queue<Runnable> turns) {
    this.threads = threads;
    this.turns = turns;
  }

  /** Queues a task for a call, such as the verification of its JWT. */
  @Override
  public void execute(Runnable task) {
    add(calls, task);
  }

  Handshake newHandshake() {
    return new Handshake();
  }

  /** The handshakes that have not begun. */
  synchronized int waiting() {
    return waiting.size();
  }

  private synchronized void add(Deque<Runnable> queue, Runnable task) {
    threads.execute(turn);
    queue.add(task);
  }

  private synchronized void cancel(Runnable task) {
    if (waiting.remove(task)) {
      turns.remove(turn);
    }
  }

  private void runNext() {
    Runnable task = take();
    if (task != null) {
      task.run();
    }
  }

  private synchronized @Nullable Runnable take() {
    tookCall = !calls.isEmpty() && (!tookCall || (begun.isEmpty() && waiting.isEmpty()));
    if (tookCall) {
      return calls.poll();
    }
    if (!begun.isEmpty()) {
      return begun.poll();
    }
    tookOldest = !tookOldest;
    return tookOldest ? waiting.pollFirst() : waiting.pollLast();
  }

  /** Runs the tasks of one connection, which has one at a time. */
  final class Handshake implements Executor {
    private volatile @Nullable Runnable queuedFirst;
    private volatile boolean hasPriority;
    private volatile boolean ended;

    @Override
    public void execute(Runnable task) {
      if (hasPriority) {
        add(begun, task);
        return;
      }
      Runnable first =
          () -> {
            queuedFirst = null;
            hasPriority = !ended;
            task.run();
          };
      queuedFirst = first;
      add(waiting, first);
    }

    /** Whether the first task is still in the queue. */
    boolean isWaiting() {
      return queuedFirst != null && !ended;
    }

    /** The handshake has succeeded, or its connection is closed. */
    void end() {
      ended = true;
      hasPriority = false;
      Runnable task = queuedFirst;
      if (task != null) {
        cancel(task);
      }
    }
  }
}
