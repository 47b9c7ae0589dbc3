// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.concurrent;

import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * Runs everything that may call user code, on the user's executor or on the client's own threads.
 * It never rejects a task.
 */
public final class CallbackExecutor implements Executor {
  /** Set in a {@link Bypass}, and in the callbacks of its requests and timers. */
  private static final ThreadLocal<Boolean> BYPASSING = ThreadLocal.withInitial(() -> false);

  /** Set in the callbacks of {@link #direct}. */
  private static final ScopedValue<Boolean> DIRECT = ScopedValue.newInstance();

  private final Executor executor;
  private final @Nullable Executor application;
  private final AtomicBoolean warned = new AtomicBoolean();

  /** Runs callbacks on {@code executor}. */
  public CallbackExecutor(Executor executor) {
    this(executor, null);
  }

  private CallbackExecutor(Executor executor, @Nullable Executor application) {
    this.executor = executor;
    this.application = application;
  }

  /** Returns {@code executor} as an instance of this class. */
  public static CallbackExecutor of(Executor executor) {
    return executor instanceof CallbackExecutor own ? own : new CallbackExecutor(executor);
  }

  /**
   * Passes callbacks to the application's executor from threads of the client's own. That executor
   * may block, reject a task or run it on the calling thread, and none of this may happen on a
   * transport thread.
   *
   * @param name prefix of the names of the threads
   */
  public static CallbackExecutor isolating(String name, Executor application) {
    return new CallbackExecutor(new ListenerExecutor(name), application);
  }

  /** Wraps an executor that {@link #isDirect}, for {@link #isInDirectCallback}. */
  public static Executor direct(Executor application) {
    return callback -> application.execute(() -> ScopedValue.where(DIRECT, true).run(callback));
  }

  /** Whether this thread runs a callback that must not block, because requests need the thread. */
  public static boolean isInDirectCallback() {
    return DIRECT.isBound();
  }

  private static void runBypassing(Runnable task) {
    try (Bypass _ = new Bypass()) {
      task.run();
    }
  }

  /**
   * While it is open, the requests and timers that this thread starts, and those that follow from
   * them, complete on the client's own threads. A blocking call needs that, because the threads of
   * the application's executor may all be waiting in such calls. No user code may depend on them.
   */
  public static final class Bypass implements AutoCloseable {
    private final boolean before = BYPASSING.get();

    /** Opens it for this thread. */
    public Bypass() {
      BYPASSING.set(true);
    }

    @Override
    public void close() {
      BYPASSING.set(before);
    }
  }

  /** The executor for the callbacks of a request or timer that this thread starts now. */
  public Executor forCaller() {
    if (application == null || !BYPASSING.get()) {
      return this;
    }
    return callback -> executeOrRun(executor, () -> runBypassing(callback));
  }

  /** Whether {@code executor} is one like {@code Runnable::run}, which has no threads. */
  public static boolean isDirect(Executor executor) {
    if (executor instanceof ExecutorService) {
      return false;
    }
    AtomicReference<@Nullable Thread> ranOn = new AtomicReference<>();
    try {
      executor.execute(() -> ranOn.set(Thread.currentThread()));
    } catch (RuntimeException rejected) {
      return false;
    }
    return Thread.currentThread().equals(ranOn.get());
  }

  @Override
  public void execute(Runnable callback) {
    Executor target = application;
    Runnable task = target == null ? callback : () -> executeOrRun(target, callback);
    if (!(executor instanceof ListenerExecutor own && CallbackBatch.takes(this, own, task))) {
      executeOrRun(executor, task);
    }
  }

  private void executeOrRun(Executor target, Runnable task) {
    try {
      target.execute(task);
    } catch (RuntimeException | Error e) {
      // The executor is shut down or full, but the application may still wait for this callback.
      if (warned.compareAndSet(false, true)) {
        LoggerFactory.getLogger(CallbackExecutor.class)
            .atWarn()
            .setCause(e)
            .log("an executor rejected a callback; rejected callbacks run on the client's threads");
      }
      task.run();
    }
  }

  /**
   * Returns the same clock, whose tasks run as callbacks, so that a user's code in them cannot
   * delay other timers.
   */
  public Scheduler on(Scheduler clock) {
    return new Scheduler() {
      @Override
      public long nanoTime() {
        return clock.nanoTime();
      }

      @Override
      public long wallMicros() {
        return clock.wallMicros();
      }

      @Override
      public double random() {
        return clock.random();
      }

      @Override
      public void schedule(long delayNanos, Runnable task) {
        Executor target = forCaller();
        clock.schedule(delayNanos, () -> target.execute(task));
      }

      @Override
      public void close() {
        clock.close();
      }
    };
  }
}
