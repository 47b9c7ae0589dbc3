// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.call;

import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** Requests whose caller may stop waiting. */
public final class CallerInterest {
  private CallerInterest() {}

  /**
   * Returns a future with the result of {@code request}. If the caller cancels that future or it
   * times out, the request continues, because its outcome would otherwise be unknown. Anything
   * granted after that is released immediately.
   */
  @SuppressWarnings("FutureReturnValueIgnored") // what comes of it goes into what is given
  public static <T> CompletableFuture<T> orGivenBack(
      CompletableFuture<T> request, Consumer<? super T> giveBack) {
    CompletableFuture<T> wanted = new ClientFuture<>();
    request.whenComplete(
        (granted, failure) -> {
          if (failure != null) {
            wanted.completeExceptionally(failure);
          } else if (!wanted.complete(granted)) {
            giveBack.accept(granted);
          }
        });
    return wanted;
  }
}
