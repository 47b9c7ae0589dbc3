// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.informer.Change;
import dev.stele.client.informer.Informer;
import dev.stele.client.internal.controller.PoolItem.Failures;
import dev.stele.client.internal.controller.PoolItem.Setting;
import dev.stele.client.kind.Claim;
import dev.stele.client.kind.Kinds;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedSet;
import java.util.concurrent.TimeUnit;

/**
 * Waiting items that this process has released: to make room for others, or because other processes
 * may do better. The store would hand them out first again, so while there are any, the next item
 * is chosen from the cache. Its size is bounded by the pool's open items. Thread-safe.
 */
final class ReleasedItems {
  /** Limits the writes with which failing items take turns. */
  private static final long SWAP_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  private final Setting setting;
  private final Informer informer;

  /** By item, in the order of release. */
  private final Map<String, Failures> released = new LinkedHashMap<>();

  /** The other idle items. Maintained from the first release on. */
  private final SequencedSet<String> fresh = new LinkedHashSet<>();

  private boolean tracking;
  private boolean choseRetry;
  private long nextSwapNanos;

  ReleasedItems(Setting setting, Informer informer) {
    this.setting = setting;
    this.informer = informer;
    this.nextSwapNanos = setting.time().nanoTime();
  }

  /** Whether a waiting item should give its place to a new one, or to one whose retry is due. */
  synchronized boolean needsRoom() {
    if (nextFresh().isPresent()) {
      return true;
    }
    long now = setting.time().nanoTime();
    if (now - nextSwapNanos < 0) {
      return false;
    }
    nextSwapNanos = now + SWAP_NANOS;
    return due().isPresent();
  }

  synchronized boolean isEmpty() {
    return released.isEmpty();
  }

  /** Remembers an item that this process is about to release. */
  synchronized void add(PoolItem item) {
    released.put(item.item(), item.failures());
    fresh.remove(item.item());
  }

  /** This process owns an item. Returns its failures if it had released the item. */
  synchronized Optional<Failures> taken(String item) {
    fresh.remove(item);
    return Optional.ofNullable(released.remove(item));
  }

  /**
   * The item to take next; empty if the store can choose. Retries and new items take turns.
   *
   * @param retries whether this process takes released items again
   * @param newFirst whether any new item comes before a retry
   */
  synchronized Optional<Fact<Claim>> choose(boolean retries, boolean newFirst) {
    if (released.isEmpty()) {
      return Optional.empty();
    }
    Optional<Fact<Claim>> next = nextFresh();
    Optional<Fact<Claim>> retry =
        retries && (next.isEmpty() || !(newFirst || choseRetry)) ? due() : Optional.empty();
    choseRetry = retry.isPresent();
    return retry.or(() -> next);
  }

  private Optional<Fact<Claim>> due() {
    long now = setting.time().nanoTime();
    return released.entrySet().stream()
        .filter(entry -> now - entry.getValue().dueNanos() >= 0)
        .flatMap(entry -> idle(entry.getKey()).stream())
        .findFirst();
  }

  private Optional<Fact<Claim>> nextFresh() {
    track();
    while (!fresh.isEmpty() && isLoaded()) {
      Optional<Fact<Claim>> claim = idle(fresh.getFirst());
      if (claim.isPresent()) {
        return claim;
      }
      fresh.removeFirst();
    }
    return Optional.empty();
  }

  private Optional<Fact<Claim>> idle(String item) {
    FactKey<Claim> key = Keys.claim(setting.pool() + "/" + item);
    return isLoaded()
        ? informer.view().get(key).filter(claim -> claim.body().state() == Claim.State.IDLE)
        : Optional.empty();
  }

  private boolean isLoaded() {
    return informer.status().state().isPresent();
  }

  private void track() {
    if (!tracking && isLoaded()) {
      tracking = true;
      informer
          .view()
          .skippingUnreadable()
          .list(Kinds.CLAIM, setting.pool() + "/")
          .forEach(claim -> update(claim.key(), Optional.of(claim)));
    }
  }

  synchronized void changed(List<Change> changes) {
    if (tracking || !released.isEmpty()) {
      changes.forEach(change -> update(change.key(), PoolWorkers.after(change)));
    }
  }

  private void update(FactKey<?> key, Optional<Fact<Claim>> claim) {
    String item = key.name().substring(setting.pool().length() + 1);
    Claim.State state = claim.map(it -> it.body().state()).orElse(Claim.State.RETIRED);
    // A further slash belongs to a nested pool.
    if (state == Claim.State.IDLE && !released.containsKey(item) && item.indexOf('/') < 0) {
      fresh.add(item);
    } else {
      fresh.remove(item);
    }
    if (state == Claim.State.RETIRED && released.remove(item) != null) {
      setting.steps().forget(PoolItem.finishStep(item));
    }
  }

  /** The term is over. */
  synchronized void clear() {
    released.keySet().forEach(item -> setting.steps().forget(PoolItem.finishStep(item)));
    released.clear();
  }
}
