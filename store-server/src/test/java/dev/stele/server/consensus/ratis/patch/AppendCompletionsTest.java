// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.patch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.consensus.ratis.TestCluster;
import dev.stele.server.testing.SteadyLeader;
import io.netty.util.concurrent.DefaultEventExecutor;
import io.netty.util.concurrent.EventExecutor;
import io.netty.util.concurrent.Future;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadInfo;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("integration")
final class AppendCompletionsTest {
  private static final int WRITES = 40;

  private final ExecutorService pool = Executors.newSingleThreadExecutor();
  private final EventExecutor loop = new DefaultEventExecutor();
  private final AppendCompletions executor = new AppendCompletions(pool, loop);

  @AfterEach
  void stop() throws InterruptedException {
    Future<?> unused = loop.shutdownGracefully(0, 0, TimeUnit.SECONDS);
    executor.shutdown();
    assertThat(executor.awaitTermination(30, TimeUnit.SECONDS)).isTrue();
    assertThat(pool.isTerminated()).isTrue();
  }

  @Test
  void appendCompletionRunsOnEventLoop() {
    CompletableFuture<Boolean> written = new CompletableFuture<>();
    AtomicReference<Thread> ran = new AtomicReference<>();
    CompletableFuture<Boolean> answer =
        written.whenCompleteAsync((done, failure) -> ran.set(Thread.currentThread()), executor);

    written.complete(true);

    assertThat(answer.join()).isTrue();
    assertThat(loop.inEventLoop(ran.get())).isTrue();
  }

  @Test
  void heartbeatCompletesInlineOnEventLoop() throws Exception {
    Future<Boolean> finished =
        loop.submit(() ->
            CompletableFuture.completedFuture(true)
                .whenCompleteAsync((done, failure) -> {}, executor)
                .isDone());
    assertThat(finished.get()).isTrue();
  }

  @Test
  void blockingWorkStaysInThreadPool() throws Exception {
    CompletableFuture<Boolean> onLoop =
        CompletableFuture.completedFuture(true)
            .thenComposeAsync(
                any -> CompletableFuture.supplyAsync(loop::inEventLoop, executor), loop);
    assertThat(onLoop.get()).isFalse();
  }

  /** Fails when a new Ratis finishes appends in another way. */
  @Test
  void followersNeedNoThreadOfThePool(@TempDir Path directory) throws Exception {
    try (TestCluster cluster =
        new TestCluster.Plan(directory).settings(SteadyLeader::with).start()) {
      // A node that starts may get its first appends before the pool is replaced.
      cluster.write("config/a", "x");
      cluster.awaitEqualStates();
      long before = wakeUpsOfThePool();
      for (int write = 0; write < WRITES; write++) {
        cluster.write("config/a", "x");
      }
      assertThat(wakeUpsOfThePool() - before).isLessThan(WRITES / 2);
    }
  }

  private static long wakeUpsOfThePool() {
    return Arrays.stream(ManagementFactory.getThreadMXBean().dumpAllThreads(false, false))
        .filter(thread -> thread.getThreadName().matches("n\\d-server-thread\\d+"))
        .mapToLong(ThreadInfo::getWaitedCount)
        .sum();
  }
}
