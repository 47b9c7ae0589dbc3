// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.patch;

import java.io.IOException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.util.AwaitForSignal;

/**
 * Signals a commit to the apply thread, even if the thread is not waiting yet.
 *
 * <p>The signal in Ratis 3.3.0 is lost unless the thread is already waiting. An entry committed
 * between the thread's last check of the log and its wait is applied only when the wait times out,
 * 100 ms later.
 */
public final class CommitSignal extends AwaitForSignal {
  /** No signal is lost, so a thread without deferred commits needs its timeout less often. */
  private static final int IDLE_TIMEOUTS = 10;

  private final Semaphore given = new Semaphore(0);

  private volatile BooleanSupplier mayDefer = () -> false;
  private volatile boolean deferred;

  /** Whether the last wait timed out. The next one is too long to defer a commit to. */
  private volatile boolean idle;

  private CommitSignal(Object name) {
    super(name);
  }

  static AwaitForSignal named(Object name) {
    return new CommitSignal(name);
  }

  /** Replaces Ratis's signal at a node that has started. */
  public static CommitSignal replaceAt(RaftServer.Division division) throws IOException {
    CommitSignal signal = new CommitSignal(division.getMemberId());
    RatisInternals.get().setCommitSignal(division, signal);
    return signal;
  }

  /**
   * Leaves a commit to the thread's timeout, or to {@link #wakeIfDeferred}, whenever {@code
   * condition} holds on the thread that signals it.
   */
  public void deferWhile(BooleanSupplier condition) {
    mayDefer = condition;
  }

  /** Call this after making the condition false. Any thread. */
  public void wakeIfDeferred() {
    if (deferred) {
      wake();
    }
  }

  @Override
  public void signal() {
    // In this order, so that either this call or wakeIfDeferred wakes the thread.
    deferred = true;
    if (!mayDefer.getAsBoolean() || idle) {
      wake();
    }
  }

  private void wake() {
    deferred = false;
    if (given.availablePermits() == 0) {
      given.release();
    }
  }

  @Override
  public void await() throws InterruptedException {
    given.acquire();
    given.drainPermits();
  }

  @Override
  public boolean await(long time, TimeUnit unit) throws InterruptedException {
    boolean signaled = given.tryAcquire(idle ? IDLE_TIMEOUTS * time : time, unit);
    // A commit that was deferred before this is found by the thread's next check of the log.
    idle = !signaled;
    // The thread checks the whole log next, so one signal covers several commits.
    given.drainPermits();
    return signaled;
  }
}
