// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.claim;

import dev.stele.client.ClaimGrant;
import dev.stele.client.ClaimHandle;
import dev.stele.client.Facts;
import dev.stele.client.LeaseHandle;
import dev.stele.client.ReadMode;
import dev.stele.client.internal.concurrent.Scheduler;
import dev.stele.client.internal.transport.Backoff;
import dev.stele.client.internal.watch.Watches;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * All claims that a client owns. There is one watch for each pool and one listener for each lease.
 * Thread-safe. Its lock comes before that of a {@link PoolWatch}. Callbacks run, and watches begin,
 * while neither lock is held.
 */
final class OwnedClaims {
  /**
   * How long a pool's watch is kept after its last owned claim, so that a caller that acquires
   * claims one after another does not start a watch for each.
   */
  static final long LINGER_NANOS = TimeUnit.SECONDS.toNanos(10);

  private final ClaimRpc calls;
  private final Facts facts;
  private final Watches watches;
  private final Scheduler scheduler;
  private final Executor callbacks;
  private final Map<String, Followed> pools = new HashMap<>();
  private final IdentityHashMap<LeaseHandle, Set<DefaultClaimHandle>> byLease =
      new IdentityHashMap<>();
  private boolean closed;

  /** A pool that is watched, and since when no claim of it is owned. */
  private static final class Followed {
    final PoolWatch watch;
    long idleNanos;
    boolean polling;

    Followed(PoolWatch watch) {
      this.watch = watch;
    }
  }

  OwnedClaims(
      ClaimRpc calls, Facts facts, Watches watches, Scheduler scheduler, Executor callbacks) {
    this.calls = calls;
    this.facts = facts;
    this.watches = watches;
    this.scheduler = scheduler;
    this.callbacks = callbacks;
  }

  /** Returns the handle of a claim that was granted. */
  @SuppressWarnings("FutureReturnValueIgnored") // the loss of a lease reports to the handles
  DefaultClaimHandle hold(ClaimGrant grant, LeaseHandle lease) {
    DefaultClaimHandle owned = new DefaultClaimHandle(grant, lease, calls, callbacks, this::forget);
    @Nullable PoolWatch pool = null;
    boolean firstOfLease = false;
    synchronized (this) {
      if (!closed) {
        pool =
            pools.computeIfAbsent(
                    grant.pool(), name -> new Followed(new PoolWatch(name, watches, scheduler)))
                .watch;
        pool.add(owned);
        firstOfLease = !byLease.containsKey(lease);
        byLease.computeIfAbsent(lease, unknown -> new HashSet<>()).add(owned);
      }
    }
    if (pool == null) {
      owned.lose();
      return owned;
    }
    pool.begin();
    if (firstOfLease) {
      lease.lost().thenRun(() -> lost(lease));
    }
    if (!pool.catchUp(owned)) {
      read(owned, pool, 0);
    }
    return owned;
  }

  /**
   * Reads a claim, to find out what happened between its grant and the oldest change that its watch
   * remembers.
   */
  @SuppressWarnings("FutureReturnValueIgnored") // what comes of it goes to the handle
  private void read(DefaultClaimHandle owned, PoolWatch pool, int failures) {
    if (owned.state() == ClaimHandle.State.LOST) {
      return;
    }
    facts
        .get(owned.grant().key(), ReadMode.atLeast(pool.seenThrough()))
        .whenComplete((got, failure) -> {
          if (failure != null) {
            scheduler.schedule(
                Backoff.delayNanos(failures, scheduler.random()),
                () -> read(owned, pool, failures + 1));
          } else {
            got.fact()
                .ifPresentOrElse(
                    fact -> owned.observe(fact.body(), fact.modRevision(), Duration.ZERO),
                    owned::lose);
          }
        });
  }

  private void lost(LeaseHandle lease) {
    Set<DefaultClaimHandle> bound;
    synchronized (this) {
      bound = byLease.remove(lease);
    }
    if (bound != null) {
      List.copyOf(bound).forEach(DefaultClaimHandle::lose);
    }
  }

  private void forget(DefaultClaimHandle owned) {
    synchronized (this) {
      // The listener of the lease stays until the lease is lost.
      byLease.getOrDefault(owned.lease(), Collections.emptySet()).remove(owned);
      Followed pool = pools.get(owned.grant().pool());
      if (pool != null) {
        pool.watch.remove(owned);
        if (pool.watch.isEmpty() && !closed) {
          pool.idleNanos = scheduler.nanoTime();
          pollLater(owned.grant().pool(), pool, LINGER_NANOS);
        }
      }
    }
  }

  private void pollLater(String name, Followed pool, long delayNanos) {
    if (!pool.polling) {
      pool.polling = true;
      scheduler.schedule(delayNanos, () -> poll(name, pool));
    }
  }

  private void poll(String name, Followed pool) {
    synchronized (this) {
      pool.polling = false;
      if (!pool.watch.isEmpty()) {
        return;
      }
      long left = pool.idleNanos + LINGER_NANOS - scheduler.nanoTime();
      if (left > 0) {
        pollLater(name, pool, left);
        return;
      }
      pools.remove(name, pool);
    }
    pool.watch.close();
  }

  /** Ends all claims locally and accepts no new ones. */
  void close() {
    List<Followed> all;
    synchronized (this) {
      closed = true;
      all = List.copyOf(pools.values());
      byLease.clear();
    }
    for (Followed pool : all) {
      pool.watch.close();
      pool.watch.loseAll();
    }
  }
}
