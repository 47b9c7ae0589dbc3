// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.testing;

import static java.util.concurrent.TimeUnit.MINUTES;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.ReentrantLock;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("integration")
final class LocalClusterInPoolTest {
  private final ReentrantLock lock = new ReentrantLock();
  private final AtomicReference<List<StackTraceElement>> reentry = new AtomicReference<>();

  /** More tasks than the pool has threads, so that some stay in the queue of the holder. */
  private void queueTasks() {
    for (int i = 0; i < 200; i++) {
      CompletableFuture<?> unused =
          CompletableFuture.runAsync(
              () -> {
                lock.lock();
                try {
                  if (lock.getHoldCount() > 1) {
                    reentry.set(List.of(Thread.currentThread().getStackTrace()));
                  }
                } finally {
                  lock.unlock();
                }
              },
              ForkJoinPool.commonPool());
    }
  }

  @Test
  void startingAndStoppingRunsNoOtherTaskOfThePool() throws Exception {
    CompletableFuture<Boolean> done = new CompletableFuture<>();
    ForkJoinPool.commonPool()
        .execute(() -> {
          lock.lock();
          try {
            queueTasks();
            try (LocalCluster cluster = LocalCluster.start(1)) {
              cluster.stop(0);
            }
            done.complete(true);
          } catch (InterruptedException | RuntimeException e) {
            done.completeExceptionally(e);
          } finally {
            lock.unlock();
          }
        });
    done.get(2, MINUTES);
    assertThat(reentry).as("the stack of a task that ran inside the lock").hasValue(null);
  }
}
