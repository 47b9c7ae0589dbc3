// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.call;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A request that only the first caller sends; all callers get its response. Thread-safe. It holds
 * no lock while sending, because that may run user callbacks.
 */
public final class SharedCall<T> {
  private final AtomicReference<@Nullable CompletableFuture<T>> made = new AtomicReference<>();

  /** Returns the answer to {@code request}, or to the request that was made before. */
  @SuppressWarnings("FutureReturnValueIgnored") // what comes of it goes into what is given
  public CompletableFuture<T> ask(Supplier<CompletableFuture<T>> request) {
    CompletableFuture<T> mine = new ClientFuture<>();
    CompletableFuture<T> before = made.compareAndExchange(null, mine);
    if (before != null) {
      return before.copy();
    }
    try {
      request
          .get()
          .whenComplete((answer, failure) -> {
            if (failure == null) {
              mine.complete(answer);
            } else {
              mine.completeExceptionally(failure);
            }
          });
    } catch (RuntimeException | Error e) {
      mine.completeExceptionally(e);
    }
    return mine.copy();
  }
}
