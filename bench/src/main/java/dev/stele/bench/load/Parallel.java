// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Semaphore;
import java.util.function.IntFunction;

/** Requests for many leases or members. */
final class Parallel {
  private static final int IN_FLIGHT = 256;

  private Parallel() {}

  /**
   * Sends {@code count} requests, a limited number at a time, and returns when all have succeeded
   * or failed.
   */
  static <T> List<CompletableFuture<T>> send(int count, IntFunction<CompletableFuture<T>> request)
      throws InterruptedException {
    Semaphore slots = new Semaphore(IN_FLIGHT);
    List<CompletableFuture<T>> sent = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      slots.acquire();
      sent.add(request.apply(i).whenComplete((answer, failure) -> slots.release()));
    }
    slots.acquire(IN_FLIGHT);
    return sent;
  }

  /** The same, but returns the results, and throws if a request fails. */
  static <T> List<T> results(int count, IntFunction<CompletableFuture<T>> request)
      throws InterruptedException, ExecutionException {
    List<T> results = new ArrayList<>();
    for (CompletableFuture<T> result : send(count, request)) {
      results.add(result.get());
    }
    return results;
  }
}
