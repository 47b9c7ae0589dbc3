// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseOptions;
import dev.stele.client.LeaseState;
import dev.stele.client.Leases;
import dev.stele.client.controller.Problem;
import dev.stele.client.error.OutcomeUnknownException;
import dev.stele.client.internal.background.ApplicationCode;
import dev.stele.client.internal.background.BackgroundSteps;
import dev.stele.client.internal.call.ClientFuture;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Replaces the lease of the {@link ShardCount} once all processes have another TTL than that lease.
 * They hand over all shards, one of them releases the lease, and they join again.
 *
 * <p>A process with another count may start as soon as the lease is free. So it is released only
 * while this process holds every shard's lease, when no reconciliation can run. Thread-safe.
 */
final class TtlChange {
  /** A reconciliation that does not return pauses the other shards for this long. */
  private static final int ATTEMPT_TICKS = 10;

  /** The time from one attempt to the next doubles between these. */
  private static final int FIRST_PERIOD_TICKS = 60;

  private static final int MAX_PERIOD_TICKS = 600;

  private final Leases leases;
  private final String lease;
  private final int count;
  private final String id;
  private final Duration ttl;
  private final BackgroundSteps steps;
  private final String step;
  private final AtomicBoolean replacing = new AtomicBoolean();

  /** The processes that agree on the change; empty if none is due. */
  private Set<String> agreed = Set.of();

  private int ticks;
  private int periodTicks = FIRST_PERIOD_TICKS;
  private int triedTick = -1;

  TtlChange(ControllerContext<?> context, Election election, String id) {
    this.leases = election.leases();
    this.lease = context.spec().lease();
    this.count = context.spec().shards();
    this.id = id;
    this.ttl = election.ttl();
    this.steps = new BackgroundSteps(context.owner(), context.time());
    this.step = "give its shared lease the ttl " + ttl;
  }

  /** Whether this process must own no shard now. All processes start an attempt together. */
  synchronized boolean pausesShards(LeaseHandle group, ShardRoster roster) {
    boolean due = differs(group) && roster.members().contains(id) && roster.allAskFor(ttl);
    Set<String> now = due ? roster.members() : Set.of();
    if (!now.equals(agreed)) {
      agreed = now;
      ticks = 0;
      periodTicks = FIRST_PERIOD_TICKS;
      triedTick = -1;
    }
    return isAttempting();
  }

  synchronized boolean isAttempting() {
    return replacing.get() || (!agreed.isEmpty() && ticks < ATTEMPT_TICKS);
  }

  private boolean differs(LeaseHandle group) {
    return group.ttl().toMillis() != ttl.toMillis();
  }

  /** Call once a second. */
  void tick(@Nullable LeaseHandle group) {
    boolean due;
    synchronized (this) {
      ticks = (ticks + 1) % periodTicks;
      periodTicks = ticks == 0 ? Math.min(MAX_PERIOD_TICKS, 2 * periodTicks) : periodTicks;
      due = !agreed.isEmpty();
    }
    if (group == null) {
      return;
    }
    if (!differs(group)) {
      steps.succeeded(step);
      return;
    }
    steps.failed(
        step,
        "%s keeps %s until %s"
            .formatted(
                lease,
                group.ttl(),
                due
                    ? "no reconciliation runs, and no process without shards is waiting"
                    : "all processes have the same ttl, and use Stele 1.2 or later"));
    if (isAttempting()) {
      // The next regular renewal may be a third of the old TTL away.
      CompletableFuture<?> unused =
          leases
              .renew(group.ref())
              .whenComplete((left, failure) -> {
                if (failure != null && Campaign.isGone(ApplicationCode.unwrap(failure))) {
                  group.stopRenewing();
                }
              });
    }
  }

  /** Releases the lease if all shards are free, and this process is the first member. */
  void replaceIfIdle(LeaseHandle group, ShardRoster roster) {
    synchronized (this) {
      if (!isAttempting()
          || !roster.holders().isEmpty()
          || agreed.isEmpty()
          || !Collections.min(agreed).equals(id)
          || ticks == triedTick
          || replacing.getAndSet(true)) {
        return;
      }
      triedTick = ticks;
    }
    CompletableFuture<?> unused =
        leases
            .get(lease)
            .thenCompose(info ->
                // A queued process without shards would get the lease.
                info.filter(it -> it.lease().equals(group.ref()) && it.waiters() == 0).isEmpty()
                    ? ClientFuture.completed(true)
                    : replace(group))
            .whenComplete((done, failure) -> replacing.set(false));
  }

  private CompletableFuture<Boolean> replace(LeaseHandle group) {
    LeaseOptions options = LeaseOptions.ttl(ttl).holder(id);
    List<CompletableFuture<LeaseHandle>> shards =
        IntStream.range(0, count)
            .mapToObj(shard -> leases.acquire(ShardRoster.shardLease(lease, shard), options))
            .toList();
    return ClientFuture.all(shards)
        .thenCompose(all ->
            shards.stream().allMatch(shard -> shard.join().state() == LeaseState.HELD)
                ? leases.release(group.ref()).thenRun(group::stopRenewing).thenApply(done -> true)
                : ClientFuture.completed(false))
        .whenComplete((released, failure) -> {
          // A release that may still be in flight must not find the shards at work.
          boolean unknown =
              failure != null && ApplicationCode.unwrap(failure) instanceof OutcomeUnknownException;
          for (CompletableFuture<LeaseHandle> shard : shards) {
            CompletableFuture<?> unused =
                unknown
                    ? shard.thenAccept(LeaseHandle::stopRenewing)
                    : shard.thenCompose(LeaseHandle::release);
          }
        });
  }

  List<Problem> problems() {
    return steps.problems();
  }
}
