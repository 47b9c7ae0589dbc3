// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.claim;

import dev.stele.client.FactKey;
import dev.stele.client.Facts;
import dev.stele.client.error.LimitExceededException;
import dev.stele.client.error.Reason;
import dev.stele.client.internal.background.ApplicationCode;
import dev.stele.client.internal.call.ClientFuture;
import dev.stele.client.internal.concurrent.Scheduler;
import dev.stele.client.kind.Claim;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/** Repeats a write that found the kind {@code claim} full, after making room. Thread-safe. */
final class FullKind {
  /** Other clients may be removing the same items, or may use the room first. */
  private static final int REMOVALS = 3;

  /** A removal lists all claims, so callers that retry in vain must not repeat it each time. */
  private static final long PAUSE_NANOS = TimeUnit.SECONDS.toNanos(2);

  private static final String REMEDY =
      ". All pools share it. Raise it with 'stele kind set claim --max-facts N', or delete retired"
          + " claims. To remove the finished jobs of a pool, run its workers with keepFinished, or"
          + " grant this client read on kind/claim, claim/, pool/ and control/failed/, and write"
          + " on that pool's claims";

  private final Facts facts;
  private final Scheduler time;
  private CompletableFuture<?> removal = ClientFuture.completed(true);
  private volatile long pausedUntilNanos;

  FullKind(Facts facts, Scheduler time) {
    this.facts = facts;
    this.time = time;
    this.pausedUntilNanos = time.nanoTime();
  }

  /**
   * Runs a write that may create claims.
   *
   * @param adding see {@link ClaimQuota#makeRoom}
   */
  <T> CompletableFuture<T> write(Set<FactKey<Claim>> adding, Supplier<CompletableFuture<T>> write) {
    return write(adding, write, REMOVALS);
  }

  private <T> CompletableFuture<T> write(
      Set<FactKey<Claim>> adding, Supplier<CompletableFuture<T>> write, int removals) {
    return write
        .get()
        .exceptionallyCompose(failure -> {
          if (!(ApplicationCode.unwrap(failure) instanceof LimitExceededException full)
              || full.reason() != Reason.KIND_FULL) {
            return ClientFuture.failed(failure);
          }
          if (time.nanoTime() - pausedUntilNanos < 0) {
            return ClientFuture.failed(withRemedy(full));
          }
          if (removals == 0) {
            pausedUntilNanos = time.nanoTime() + PAUSE_NANOS;
            return ClientFuture.failed(withRemedy(full));
          }
          return makeRoom(adding)
              .thenCompose(complete -> write(adding, write, complete ? 0 : removals - 1));
        });
  }

  /** Concurrent writes share one removal. If it fails, the write reports that the kind is full. */
  private CompletableFuture<Boolean> makeRoom(Set<FactKey<Claim>> adding) {
    CompletableFuture<Boolean> mine = new ClientFuture<>();
    synchronized (this) {
      if (!removal.isDone()) {
        return removal.thenApply(shared -> false);
      }
      removal = mine;
    }
    return ClaimQuota.read(facts)
        .thenCompose(
            quota -> quota.list("").thenCompose(all -> quota.makeRoom(all, Set.of(), adding)))
        .exceptionally(ClaimQuota::isForbidden)
        .whenComplete((complete, never) -> mine.complete(complete));
  }

  private static LimitExceededException withRemedy(LimitExceededException full) {
    return new LimitExceededException(
        full.reason(),
        full.getMessage() + REMEDY,
        full.field().orElse(null),
        full.retryAfter().orElse(null),
        full.tenant().orElse(null),
        full.errorCause().orElse(null));
  }
}
