// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

/** Work gets threads that the system preempts, or its owner learns that it gets none. */
final class SystemThreadsTest {
  private static final long BUSY = SECONDS.toNanos(90);

  private final Queue<Runnable> queued = new ArrayDeque<>();

  @Test
  void defaultThreadsAreNotVirtual() throws Exception {
    CompletableFuture<Thread> thread = new CompletableFuture<>();
    SystemThreads.named("work-").start(() -> thread.complete(Thread.currentThread()));
    assertThat(thread.get(30, SECONDS).isVirtual()).isFalse();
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
    threads.start(() -> {
      obstacles[0] = threads.obstacle(0, BUSY).isPresent();
      obstacles[1] = threads.obstacle(BUSY - 1, BUSY).isPresent();
      obstacles[2] = threads.obstacle(BUSY, BUSY).isPresent();
    });
    threads.start(() -> {});
    queued.remove().run();
    assertThat(obstacles).containsExactly(false, false, true);
  }

  @Test
  void workMayWaitLongerBehindAnotherOwnerOfItsExecutor() {
    Executor shared = queued::add;
    SystemThreads threads = new SystemThreads(shared);
    boolean[] obstacles = {true, true, false};
    new SystemThreads(shared)
        .start(() -> {
          obstacles[0] = threads.obstacle(0, Long.MAX_VALUE).isPresent();
          obstacles[1] = threads.obstacle(BUSY - 1, Long.MAX_VALUE).isPresent();
          obstacles[2] = threads.obstacle(BUSY, Long.MAX_VALUE).isPresent();
        });
    threads.start(() -> {});
    queued.remove().run();
    assertThat(obstacles).containsExactly(false, false, true);
  }

  @Test
  void aPoolThatCompletesOtherTasksIsNoObstacle() {
    AtomicLong completed = new AtomicLong();
    ThreadPoolExecutor backlogged =
        new ScheduledThreadPoolExecutor(0) {
          @Override
          public void execute(Runnable work) {}

          @Override
          public long getCompletedTaskCount() {
            return completed.get();
          }
        };
    SystemThreads threads = new SystemThreads(backlogged);
    threads.start(() -> {});
    while (completed.incrementAndGet() < 60) {
      assertThat(threads.obstacle(SECONDS.toNanos(completed.get()), BUSY)).isEmpty();
    }
    assertThat(threads.obstacle(SECONDS.toNanos(60), BUSY)).isEmpty();
    assertThat(threads.obstacle(SECONDS.toNanos(62), BUSY)).isPresent();
  }

  @Test
  void anExecutorThatWasOnlySlowGetsMoreTime() {
    SystemThreads threads = new SystemThreads(queued::add);
    threads.start(() -> {});
    assertThat(threads.obstacle(0, BUSY)).isEmpty();
    assertThat(threads.obstacle(SECONDS.toNanos(19), BUSY)).isPresent();
    queued.remove().run();
    threads.start(() -> {});
    assertThat(threads.obstacle(SECONDS.toNanos(20), BUSY)).isEmpty();
    assertThat(threads.obstacle(SECONDS.toNanos(59), BUSY)).isEmpty();
    assertThat(threads.obstacle(SECONDS.toNanos(60), BUSY)).isPresent();
  }

  @Test
  void aRejectingExecutorIsAnObstacleUntilItAcceptsWork() {
    AtomicBoolean rejects = new AtomicBoolean(true);
    SystemThreads threads =
        new SystemThreads(work -> {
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
