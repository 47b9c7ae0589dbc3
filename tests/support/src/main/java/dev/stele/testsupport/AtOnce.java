// SPDX-License-Identifier: Apache-2.0
package dev.stele.testsupport;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;

/** Replaces a parallel stream in {@link ConcurrentMethods}, whose pool has no free thread. */
public final class AtOnce {
  private AtOnce() {}

  /** Runs {@code step} on its own thread for each number below {@code count}, and waits for all. */
  public static void forEach(int count, IntConsumer step) {
    Executor ownThread = task -> new Thread(task).start();
    CompletableFuture.allOf(
            IntStream.range(0, count)
                .mapToObj(i -> CompletableFuture.runAsync(() -> step.accept(i), ownThread))
                .toArray(CompletableFuture[]::new))
        .join();
  }
}
