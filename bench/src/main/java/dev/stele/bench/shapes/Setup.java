// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.shapes;

import dev.stele.bench.load.Failure;
import dev.stele.bench.load.LoadRunner;
import java.io.IOException;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.IntFunction;
import java.util.function.Supplier;

/** Makes the calls that are not measured, and retries those that fail. */
record Setup(LoadRunner runner, Duration timeout) {
  /**
   * Calls {@code call} for each number below {@code count}.
   *
   * @throws IOException if they have not all succeeded in time
   */
  void each(int count, int atOnce, IntFunction<CompletableFuture<?>> call)
      throws IOException, InterruptedException {
    Set<String> reasons = ConcurrentHashMap.newKeySet();
    IntFunction<CompletableFuture<?>> noting =
        number ->
            call.apply(number)
                .whenComplete((done, failure) -> {
                  if (failure != null) {
                    reasons.add(reason(failure));
                  }
                });
    int done = runner.forEach(0, count, atOnce, noting, timeout);
    if (done < count) {
      throw new IOException("setup incomplete after " + timeout.toSeconds() + " s: " + reasons);
    }
  }

  <T> T one(Supplier<? extends CompletableFuture<? extends T>> call)
      throws IOException, InterruptedException {
    CompletableFuture<T> result = new CompletableFuture<>();
    each(1, 1, only -> call.get().thenAccept(result::complete));
    return result.join();
  }

  /** Why a call failed, without the numbers that differ between calls. */
  static String reason(Throwable failure) {
    return Failure.of(failure)
        .reason()
        .replace("StatusRuntimeException: ", "")
        .replaceAll("(DEADLINE_EXCEEDED|TimeoutException).*", "timeout")
        .replaceAll("\\d+", "N");
  }
}
