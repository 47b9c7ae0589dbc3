// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.error.UnavailableException;
import dev.stele.client.internal.call.ClientFuture;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Limits the registrations that the kept members of one client have in flight. If hundreds reached
 * a slow store at once, all would time out or expire, and their retries would keep it overloaded.
 * Each member queues at most once. Thread-safe.
 */
final class RegistrationQueue {
  static final int MAX_IN_FLIGHT = 16;

  private final Queue<CompletableFuture<@Nullable Void>> queued = new ArrayDeque<>();
  private int inFlight;

  /** Completes when the caller may send; it must then {@link #leave}. Cancel it to withdraw. */
  synchronized CompletableFuture<@Nullable Void> enter() {
    CompletableFuture<@Nullable Void> turn = new ClientFuture<>();
    if (inFlight < MAX_IN_FLIGHT) {
      inFlight++;
      turn.complete(null);
    } else {
      queued.add(turn);
    }
    return turn;
  }

  /** Ends a turn. If the store is unavailable, all queued members learn that without a request. */
  void leave(@Nullable Throwable failure) {
    if (failure instanceof UnavailableException) {
      drain().forEach(turn -> turn.completeExceptionally(failure));
    }
    CompletableFuture<@Nullable Void> next;
    do {
      next = nextOrFree();
    } while (next != null && !next.complete(null));
  }

  private synchronized List<CompletableFuture<@Nullable Void>> drain() {
    List<CompletableFuture<@Nullable Void>> all = List.copyOf(queued);
    queued.clear();
    return all;
  }

  private synchronized @Nullable CompletableFuture<@Nullable Void> nextOrFree() {
    if (queued.isEmpty()) {
      inFlight--;
    }
    return queued.poll();
  }
}
