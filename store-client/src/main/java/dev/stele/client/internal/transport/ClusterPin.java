// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

import java.util.concurrent.atomic.AtomicReference;

/**
 * The cluster that a client belongs to, and the latest epoch that it has seen. The client's
 * requests and all its replicas share one. It outlasts a restore, and only an explicit call
 * releases it. Thread-safe.
 */
final class ClusterPin {
  private final AtomicReference<State> state = new AtomicReference<>(new State("", 0, 0));
  private volatile boolean isUnreachable;

  /**
   * @param clusterId empty if no cluster is known
   * @param releases how often the pin was released before
   */
  record State(String clusterId, long epoch, int releases) {
    /** Whether a node of this cluster and epoch is a wrong endpoint. */
    boolean excludes(String otherId, long otherEpoch) {
      return !clusterId.isEmpty()
          && !otherId.isEmpty()
          && (!clusterId.equals(otherId) || otherEpoch < epoch);
    }
  }

  State state() {
    return state.get();
  }

  /** Records a response. Returns false if it is from a wrong endpoint. */
  boolean accept(String clusterId, long epoch) {
    while (!clusterId.isEmpty()) {
      State now = state.get();
      if (now.excludes(clusterId, epoch)) {
        return false;
      }
      boolean isKnown = !now.clusterId().isEmpty() && now.epoch() == epoch;
      if (isKnown || state.compareAndSet(now, new State(clusterId, epoch, now.releases()))) {
        if (isUnreachable) {
          isUnreachable = false;
        }
        break;
      }
    }
    return true;
  }

  /** Records that every configured endpoint is a wrong one. */
  void unreachable() {
    isUnreachable = true;
  }

  boolean isUnreachable() {
    return isUnreachable;
  }

  void release() {
    isUnreachable = false;
    state.updateAndGet(now -> new State("", 0, now.releases() + 1));
  }
}
