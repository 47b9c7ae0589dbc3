// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

/** Work gets threads that the system preempts, or its owner learns that it gets none. */
final class SystemThreadsTest {
  private static final long BUSY = SECONDS.toNanos(90);

  private final Queue<Runnable> queued = new ArrayDeque<>();

  @Test
  void defaultThreadsAreNotVirtual() throws Exception {
    CompletableFuture<Thread> thread = new CompletableFuture<>();
    SystemThreads.named("work-").start(() -> thread.complete(Thread.currentThread()));
    assertThat(thread.get(30, SECONDS)).isExactlyInstanceOf(Thread.class);
  }

  @Test
  void workThatGetsNoThreadIsAnObstacle() {
    SystemThreads threads = new SystemThreads(queued::add);
    threads.start(() -> {});
    threads.start(() -> {});
    assertThat(threads.obstacle(0, BUSY)).isEmpty();
    assertThat(threads.obstacle(SECONDS.toNanos(2), BUSY)).isPresent();
    queued.remove().run();
    assertThat(threads.obstacle(SECONDS.toNanos(3), BUSY)).isEmpty();
  }

  @Test
  void workMayWaitLongerBehindItsOwnKind() {
    SystemThreads threads = new SystemThreads(queued::add);
    boolean[] obstacles = {true, true, false};
    threads.start(
        () -> {
          obstacles[0] = threads.obstacle(0, BUSY).isPresent();
          obstacles[1] = threads.obstacle(BUSY - 1, BUSY).isPresent();
          obstacles[2] = threads.obstacle(BUSY, BUSY).isPresent();
        });
    threads.start(() -> {});
    queued.remove().run();
    assertThat(obstacles).containsExactly(false, false, true);
  }

  @Test
  void aRejectingExecutorIsAnObstacleUntilItAcceptsWork() {
    AtomicBoolean rejects = new AtomicBoolean(true);
    SystemThreads threads =
        new SystemThreads(
            work -> {
              if (rejects.get()) {
                throw new RejectedExecutionException("full");
              }
              work.run();
            });
    assertThatThrownBy(() -> threads.start(() -> {})).hasMessage("full");
    assertThat(threads.obstacle(0, BUSY)).get().asString().contains("rejects");
    rejects.set(false);
    assertThat(threads.obstacle(0, BUSY)).isEmpty();
  }
}
