// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.call;

import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** Requests whose caller may stop waiting. */
public final class CallerInterest {
  private CallerInterest() {}

  /**
   * Returns a future with the result of {@code request}. If the caller ends that future first, by
   * cancelling it or by a timeout, the request continues, since otherwise nobody would know what
   * became of it. If something is granted after that, it is given back at once.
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
