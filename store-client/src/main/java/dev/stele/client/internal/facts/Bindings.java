// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.facts;

import dev.stele.client.Expect;
import dev.stele.client.Keys;
import dev.stele.client.LeaseRef;
import dev.stele.client.PutOptions;
import dev.stele.client.error.FencedException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Function;

/** Keeps a fact bound to its lease in a read-modify-write. The store rejects a plain put. */
public final class Bindings {
  private Bindings() {}

  /** Writes a fact that was bound to {@code lease} when it was read. */
  public static <R> CompletableFuture<R> put(
      FactReader facts,
      Expect expect,
      Optional<LeaseRef> lease,
      Function<PutOptions, CompletableFuture<R>> send) {
    PutOptions options = new PutOptions(expect, lease, List.of(), false);
    CompletableFuture<R> put = send.apply(options);
    if (lease.isEmpty() || !(expect instanceof Expect.AtRevision)) {
      return put;
    }
    // The end of a lease changes its facts, and the store checks the revision first. So only a
    // handover leads to a rejected token.
    return put.exceptionallyCompose(failure -> {
      if (!(cause(failure) instanceof FencedException fenced
          && fenced.field().equals(Optional.of("lease")))) {
        return put;
      }
      // Without a newer token, the lease has just ended, and the store now reports the
      // conflict.
      return current(facts, lease.get())
          .thenApply(Optional::of)
          .thenCompose(
              now -> now.equals(lease) ? send.apply(options) : put(facts, expect, now, send));
    });
  }

  /**
   * Finds the current token of a fact's lease: after a handover, the fact still shows the old one.
   * Use it only in a write that requires the fact to be unchanged.
   */
  public static CompletableFuture<LeaseRef> current(FactReader facts, LeaseRef bound) {
    return facts
        .get(Keys.raw("lease/" + bound.name()))
        .thenApply(got ->
            got.fact().map(it -> new LeaseRef(bound.name(), it.modRevision())).orElse(bound));
  }

  static Throwable cause(Throwable failure) {
    return failure instanceof CompletionException && failure.getCause() != null
        ? failure.getCause()
        : failure;
  }
}
