// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.controller;

import dev.stele.client.Expect;
import dev.stele.client.Fact;
import dev.stele.client.FactKey;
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
 * <p>Each write takes effect at most once, and is resent until the store has decided it, however
 * long the outage lasts. A write that fails is also logged as an error.
 *
 * <p>After a restore, the queue waits until the program calls {@link
 * dev.stele.client.StoreClient#forgetEpoch}, and {@link #problems} says so. A write fails instead
 * of being sent to the restored store if it expects an earlier revision, or may have taken effect.
 *
 * <p>The queue is in memory only. Closing the client and the JVM's exit wait up to 3 s for it. It
 * does not take guarded writes, because their lease would have expired. For the same reason it
 * names no lease, so from feature level 9 the store rejects its put of a bound fact. Thread-safe;
 * no method blocks.
 */
public interface Outbox extends AutoCloseable {
  /** The maximum number of queued writes. */
  int MAX_WRITES = 1_000;

  /** The maximum total size of queued bodies, in bytes. */
  int MAX_BYTES = 4 << 20;

  /**
   * Writes a fact once the store responds. A later write of the same key replaces a queued one,
   * whose future is then cancelled. Cancel a future to withdraw a write that is still queued.
   *
   * <p>The future completes with the written fact, or fails with a {@link
   * dev.stele.client.error.SteleException}, whose {@code mayHaveHappened} shows whether the write
   * may have taken effect. It fails immediately with {@link
   * dev.stele.client.error.LimitExceededException} if the queue is full. It fails later if the
   * store rejects this write, or the client is closed. If the response was lost and the client then
   * cannot reach the store for an hour, the store can no longer deduplicate the write, and the
   * future fails with {@link dev.stele.client.error.SessionExpiredException}.
   *
   * @param expect the state that the write is based on. Set it whenever you can, because the fact
   *     may change before the write is sent
   */
  <T> CompletableFuture<Fact<T>> put(FactKey<T> key, T body, Expect expect);

  /** Why the queued writes are not being sent; empty while the store accepts them. */
  List<Problem> problems();

  /** Rejects further writes. Queued writes are still sent, until the client is closed. */
  @Override
  void close();
}
