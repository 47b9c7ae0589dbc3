// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseInfo;
import dev.stele.client.LeaseOptions;
import dev.stele.client.LeaseRef;
import dev.stele.client.Leases;
import dev.stele.client.controller.Problem;
import dev.stele.client.error.LeaseHeldException;
import dev.stele.client.internal.background.ApplicationCode;
import dev.stele.client.internal.background.BackgroundSteps;
import dev.stele.client.internal.call.ClientFuture;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Keeps processes with different shard counts apart. The count is stored as the holder of the lease
 * that an unsharded controller campaigns for, so unsharded processes of any release are excluded
 * too. All sharded processes renew that lease together, and guard their writes with it. None of
 * them releases it, because another may just have joined; but see {@link TtlChange}. Thread-safe.
 */
final class ShardCount {
  private static final String SHARDS = " shards";

  private final Leases leases;
  private final SharedLeases shared;
  private final String lease;
  private final int count;
  private final BackgroundSteps steps;
  private final String step;

  /** The count of this process's controller, which is 0 if that has no shards. */
  ShardCount(ControllerContext<?> context, Election election) {
    this.leases = election.leases();
    this.shared = election.shared();
    this.lease = context.spec().lease();
    this.count = context.spec().shards();
    this.steps = new BackgroundSteps(context.owner(), context.time());
    this.step = count == 0 ? "run without shards" : "run with " + count + SHARDS;
  }

  /** Reads the lease, and notes whether this process is refused. */
  CompletableFuture<Optional<LeaseInfo>> read() {
    return leases
        .get(lease)
        .thenApply(info -> {
          info.ifPresentOrElse(held -> check(held.holder()), () -> steps.succeeded(step));
          return info;
        });
  }

  private void check(String holder) {
    boolean sharded = holder.matches("\\d+" + SHARDS);
    if (count == 0 ? !sharded : holder.equals(count + SHARDS)) {
      steps.succeeded(step);
      return;
    }
    steps.failed(
        step,
        (sharded ? "it runs with " + holder + " elsewhere" : holder + " runs it without shards")
            + ". This process stands by until those processes have stopped, and their lease "
            + lease
            + " has ended");
  }

  /**
   * Starts to renew the lease, which is created if it is free. Empty if this process is refused.
   */
  CompletableFuture<Optional<LeaseHandle>> join(Duration ttl) {
    return read()
        .thenCompose(info -> info.isEmpty() ? create(ttl) : adoptUnlessRefused(info.get().lease()));
  }

  private CompletableFuture<Optional<LeaseHandle>> create(Duration ttl) {
    return leases
        .grant(lease, LeaseOptions.ttl(ttl).holder(count + SHARDS))
        .thenCompose(grant -> adoptUnlessRefused(grant.lease()))
        .exceptionallyCompose(failure -> {
          if (ApplicationCode.unwrap(failure) instanceof LeaseHeldException held
              && held.token() != 0) {
            check(held.holder());
            return adoptUnlessRefused(new LeaseRef(lease, held.token()));
          }
          return ClientFuture.failed(failure);
        });
  }

  private CompletableFuture<Optional<LeaseHandle>> adoptUnlessRefused(LeaseRef ref) {
    return steps.isFailing(step)
        ? ClientFuture.completed(Optional.empty())
        : shared.adopt(this, leases, ref).thenApply(Optional::of);
  }

  /** This controller no longer needs the lease. */
  void leave() {
    shared.leave(this);
  }

  /** Forgets a refusal that can no longer be checked. */
  void forget() {
    steps.forget(step);
  }

  /** Why this process is refused; empty if it is not. */
  Optional<String> refusal() {
    return problems().stream().findFirst().map(Problem::toString);
  }

  List<Problem> problems() {
    return steps.problems();
  }
}
