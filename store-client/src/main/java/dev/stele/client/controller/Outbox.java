// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.controller;

import dev.stele.client.Expect;
import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Queues writes while the store is unavailable, for processes that keep working during an outage.
 * It sends them in order, one at a time, as soon as the store responds.
 *
 * <pre>{@code
 * Outbox outbox = store.outbox();
 * outbox.put(key, body, Expect.unchanged(seen)).whenComplete((fact, failure) -> …);
 * }</pre>
 *
 * <p>The queue is in memory only, and is lost when the process exits. It does not take guarded
 * writes, because their lease would have expired. Thread-safe; no method blocks.
 */
public interface Outbox extends AutoCloseable {
  /** The maximum number of queued writes. */
  int MAX_WRITES = 1_000;

  /** The maximum total size of queued bodies, in bytes. */
  int MAX_BYTES = 4 << 20;

  /** A write that has been queued for longer is dropped. */
  Duration MAX_AGE = Duration.ofMinutes(10);

  /**
   * Writes a fact once the store responds. A later write of the same key replaces a queued one,
   * whose future is then cancelled.
   *
   * <p>The future completes with the written fact, or fails with a {@link
   * dev.stele.client.error.SteleException}, whose {@code mayHaveHappened} shows whether the write
   * may have taken effect. It fails immediately with {@link
   * dev.stele.client.error.LimitExceededException} if the queue is full, with {@link
   * dev.stele.client.error.UnavailableException} after {@link #MAX_AGE}, and otherwise like {@link
   * dev.stele.client.Facts#put}.
   *
   * @param expect the state that the write is based on. Set it whenever you can, because the fact
   *     may change before the write is sent
   */
  <T> CompletableFuture<Fact<T>> put(FactKey<T> key, T body, Expect expect);

  /** Why the queued writes are not being sent; empty while the store accepts them. */
  List<Problem> problems();

  /** Stops sending. Queued writes fail as unavailable. */
  @Override
  void close();
}
