// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.testing;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ForkJoinWorkerThread;
import java.util.concurrent.Semaphore;
import java.util.function.Supplier;

/**
 * Runs code that waits for futures, as a node's start and stop do. On a thread of a fork-join pool,
 * such a wait would run the test's queued tasks, inside the locks that the thread holds.
 */
final class OutsidePool {
  private OutsidePool() {}

  static void run(Runnable code) {
    boolean unused =
        call(() -> {
          code.run();
          return true;
        });
  }

  static <T> T call(Supplier<T> code) {
    if (!(Thread.currentThread() instanceof ForkJoinWorkerThread)) {
      return code.get();
    }
    Semaphore ended = new Semaphore(0);
    CompletableFuture<T> result =
        CompletableFuture.supplyAsync(
            code,
            task ->
                new Thread(
                        () -> {
                          task.run();
                          ended.release();
                        },
                        "stele-cluster-call")
                    .start());
    ended.acquireUninterruptibly();
    try {
      return result.join();
    } catch (CompletionException e) {
      throw e.getCause() instanceof RuntimeException cause ? cause : e;
    }
  }
}
