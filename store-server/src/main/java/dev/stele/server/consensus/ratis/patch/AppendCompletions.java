// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.patch;

import io.netty.util.concurrent.EventExecutor;
import java.util.List;
import java.util.concurrent.AbstractExecutorService;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.ratis.server.RaftServer;

/**
 * Makes a follower build its append responses on the event loop that sends them.
 *
 * <p>Ratis builds each response in a thread pool, which costs one thread handoff per append and two
 * per heartbeat. The same pool also runs blocking work, such as leadership transfers. That work
 * stays in the pool.
 */
public final class AppendCompletions extends AbstractExecutorService {
  /** Ratis finishes appends with {@code whenCompleteAsync}, and nothing else in this pool. */
  private static final Class<?> COMPLETION = taskOfWhenCompleteAsync();

  private final ExecutorService pool;
  private final EventExecutor loop;

  AppendCompletions(ExecutorService pool, EventExecutor loop) {
    this.pool = pool;
    this.loop = loop;
  }

  /** From now on {@code division} finishes its appends on {@code loop}. */
  public static void moveTo(EventExecutor loop, RaftServer.Division division) {
    RatisInternals.get().wrapExecutor(division, pool -> new AppendCompletions(pool, loop));
  }

  private static Class<?> taskOfWhenCompleteAsync() {
    AtomicReference<Class<?>> type = new AtomicReference<>();
    CompletableFuture<Boolean> unused =
        CompletableFuture.completedFuture(true)
            .whenCompleteAsync((done, failure) -> {}, task -> type.set(task.getClass()));
    return type.get();
  }

  @Override
  public void execute(Runnable task) {
    if (!COMPLETION.isInstance(task)) {
      pool.execute(task);
    } else if (loop.inEventLoop()) {
      task.run();
    } else {
      loop.execute(task);
    }
  }

  @Override
  public void shutdown() {
    pool.shutdown();
  }

  @Override
  public List<Runnable> shutdownNow() {
    return pool.shutdownNow();
  }

  @Override
  public boolean isShutdown() {
    return pool.isShutdown();
  }

  @Override
  public boolean isTerminated() {
    return pool.isTerminated();
  }

  @Override
  public boolean awaitTermination(long timeout, TimeUnit unit) throws InterruptedException {
    return pool.awaitTermination(timeout, unit);
  }
}
