// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.informer.Informer;
import dev.stele.client.internal.controller.PoolItem.Failures;
import dev.stele.client.internal.controller.PoolItem.Setting;
import dev.stele.client.kind.Claim;
import dev.stele.client.kind.Kinds;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;

/**
 * Failed items that this process has released, because the pool's limit on owned claims kept it
 * from taking others, or because other processes may do better. The store would hand them out first
 * again, so while there are any, the next item is chosen from the cache. Thread-safe.
 */
final class ReleasedItems {
  private final Setting setting;
  private final Informer informer;
  private final Map<FactKey<Claim>, Failures> released = new ConcurrentHashMap<>();

  ReleasedItems(Setting setting, Informer informer) {
    this.setting = setting;
    this.informer = informer;
  }

  /** Releases an item that waits for a retry, if one that has not failed here is idle. */
  void makeRoom(PoolItem item) {
    if (released.size() < PoolWorkers.MAX_PARKED
        && open().stream().anyMatch(claim -> isNew(claim) && !claim.key().equals(item.key()))) {
      release(item);
    }
  }

  /** Releases an item that waits for a retry. */
  void release(PoolItem item) {
    if (released.size() < PoolWorkers.MAX_PARKED) {
      released.put(item.key(), item.failures());
    }
    item.release();
  }

  /** This process owns an item, perhaps again. */
  void taken(PoolItem item) {
    Failures earlier = released.remove(item.key());
    if (earlier != null) {
      item.resume(earlier);
    }
  }

  /**
   * The item to take next; empty if the store can choose.
   *
   * @param retriesFirst whether a released item whose backoff is over comes before a new one
   */
  Optional<Fact<Claim>> choose(boolean retriesFirst) {
    if (released.isEmpty()) {
      return Optional.empty();
    }
    List<Fact<Claim>> open = open();
    released.keySet().retainAll(open.stream().map(Fact::key).collect(Collectors.toSet()));
    return open.stream()
        .filter(claim -> retriesFirst && isDue(claim))
        .findFirst()
        .or(() -> open.stream().filter(this::isNew).findFirst());
  }

  private boolean isNew(Fact<Claim> claim) {
    return claim.body().state() == Claim.State.IDLE && !released.containsKey(claim.key());
  }

  private boolean isDue(Fact<Claim> claim) {
    Failures failures = released.get(claim.key());
    return claim.body().state() == Claim.State.IDLE
        && failures != null
        && setting.time().nanoTime() - failures.dueNanos() >= 0;
  }

  /** The pool's items that are not retired. */
  private List<Fact<Claim>> open() {
    if (informer.status().state().isEmpty()) {
      return List.of();
    }
    String prefix = setting.pool() + "/";
    return informer.view().skippingUnreadable().list(Kinds.CLAIM, prefix).stream()
        .filter(claim -> claim.body().state() != Claim.State.RETIRED)
        .filter(claim -> claim.key().name().indexOf('/', prefix.length()) < 0)
        .toList();
  }
}
