// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import dev.stele.server.port.FaultPolicy;
import dev.stele.server.port.Ticker;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Checks the deadlines and retries of all requests that wait in this node's consensus. One thread
 * checks them every {@link #INTERVAL_MILLIS} while anything waits, and sleeps otherwise. It checks
 * less often while there are only {@link #armFor distant deadlines}.
 *
 * <p>A timer for each command or read would cost more than the command, and most never reach their
 * deadline. So a deadline may be noticed up to one interval late, but never early.
 */
public final class DeadlineSweeper implements AutoCloseable {
  /** How late a deadline may be noticed, apart from pauses of the process. */
  public static final long INTERVAL_MILLIS = 10;

  private static final long INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(INTERVAL_MILLIS);

  private static final long SLOW_INTERVAL_NANOS = 20 * INTERVAL_NANOS;

  private final Ticker ticker;
  private final List<Swept> swept = new CopyOnWriteArrayList<>();
  private final WorkerThread thread;
  private final FaultPolicy faults;

  /** Has no thread until it is first used. */
  private volatile @Nullable ScheduledExecutorService timer;

  private volatile boolean hasDistantDeadline;

  /** Whether the thread will sweep again without being woken. */
  private volatile boolean polling;

  public DeadlineSweeper(Ticker ticker, FaultPolicy faults) {
    this.ticker = ticker;
    this.faults = faults;
    thread = new WorkerThread("stele-deadlines", this::step, faults, "the deadline sweep failed");
  }

  /** A set of pending requests with deadlines. */
  @FunctionalInterface
  public interface Swept {
    /**
     * Times out the requests whose deadline has passed, and retries those that are due. Returns
     * whether any request is still pending.
     */
    boolean sweep(long nowNanos);
  }

  /** Adds {@code one} to those that are checked. Any thread, before or after {@link #start}. */
  public void add(Swept one) {
    swept.add(one);
    arm();
  }

  /**
   * Signals the thread that a request is pending. Call it once the new request is visible to a
   * sweep. Any thread; cheap.
   */
  public void arm() {
    thread.wake();
  }

  /**
   * Like {@link #arm}, for a request that needs no sweep before {@code deadlineNanos}. It lasts
   * until the next sweep, which calls this again if the request is still pending.
   */
  public void armFor(long deadlineNanos) {
    hasDistantDeadline = true;
    if (!polling || deadlineNanos - ticker.nanos() < 2 * SLOW_INTERVAL_NANOS) {
      arm();
    }
  }

  /**
   * Runs {@code task} after a delay that may be shorter than the interval. Does nothing unless the
   * sweeper is running, so the next sweep must do the same work.
   */
  public void after(long nanos, Runnable task) {
    ScheduledExecutorService running = timer;
    try {
      if (running != null) {
        Future<?> unused = running.schedule(() -> run(task), nanos, TimeUnit.NANOSECONDS);
      }
    } catch (RejectedExecutionException closed) {
      // Closing times out all pending requests.
    }
  }

  private void run(Runnable task) {
    try {
      task.run();
    } catch (RuntimeException | Error e) {
      faults.fatal("a delayed request failed", e);
    }
  }

  /** Starts the thread. */
  public void start() {
    timer = Executors.newSingleThreadScheduledExecutor(WorkerThread.named("stele-delays"));
    thread.start();
  }

  /**
   * Checks everything once and returns whether anything waits. The thread calls it, and so do tests
   * without a thread.
   */
  public boolean sweep() {
    boolean waits = false;
    for (Swept one : swept) {
      waits |= one.sweep(ticker.nanos());
    }
    return waits;
  }

  /**
   * Stops the thread, then times out all pending requests. Close it after every component that adds
   * requests. Idempotent.
   */
  @Override
  public void close() {
    if (thread.isClosing()) {
      return;
    }
    thread.close();
    Optional.ofNullable(timer).ifPresent(ScheduledExecutorService::shutdownNow);
    long theEnd = ticker.nanos() + Long.MAX_VALUE / 2;
    swept.forEach(one -> one.sweep(theEnd));
  }

  /**
   * Sleeps before each sweep: {@link #arm} is called for every command, and most have completed by
   * then.
   */
  private long step() {
    thread.rest(INTERVAL_NANOS);
    boolean keepsPolling = hasDistantDeadline;
    hasDistantDeadline = false;
    // Before the sweep: a request that still saw the old value is visible to it.
    polling = keepsPolling;
    if (sweep()) {
      return 0;
    }
    return keepsPolling ? SLOW_INTERVAL_NANOS - INTERVAL_NANOS : WorkerThread.UNTIL_WOKEN;
  }
}
