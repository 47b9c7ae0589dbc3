// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.internal.call.PendingReleases;
import dev.stele.client.internal.check.ClientClosed;
import dev.stele.client.internal.concurrent.BoundedWait;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/**
 * Closes the electors, controllers and workers of a client. It waits for their work to return, and
 * then for their leases to be released. Thread-safe.
 */
final class Closer {
  /** The longest wait for work: to drain, and then to react to its interrupt. */
  private static final long DRAIN_NANOS = Campaign.DRAIN_NANOS + 2 * Campaign.HEED_NANOS;

  /** The longest wait for work that gets no time to drain. */
  private static final long EXPEDITED_NANOS = 2 * Campaign.HEED_NANOS;

  /** Work can call {@link System#exit} at any time, and nothing signals that. */
  private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  private final PendingReleases releases;
  private final Set<Component> open = ConcurrentHashMap.newKeySet();
  private volatile boolean closed;

  Closer(PendingReleases releases) {
    this.releases = releases;
  }

  /** Registers {@code component} to be closed with the client. Throws if that has happened. */
  <P extends Component> P add(P component) {
    open.add(component);
    if (closed) {
      stop(List.of(component), true);
      throw ClientClosed.exception();
    }
    return component;
  }

  /** Makes {@link #add} fail from now on. */
  void refuseMore() {
    closed = true;
  }

  /** Lets the work drain, unless this thread is interrupted. */
  void close(Component component) {
    stop(List.of(component), false);
    releases.await();
  }

  /** Interrupts all work. The caller waits for the releases. */
  void closeAll() {
    refuseMore();
    stop(List.copyOf(open), true);
  }

  @SuppressWarnings("FutureReturnValueIgnored") // it only forgets the component
  private void stop(List<Component> components, boolean expedite) {
    Map<Component, CompletableFuture<?>> stopping = new HashMap<>();
    for (Component component : components) {
      CompletableFuture<?> stopped = component.stop();
      stopping.put(component, stopped);
      stopped.thenRun(() -> open.remove(component));
    }
    try (BoundedWait wait = new BoundedWait(DRAIN_NANOS)) {
      boolean expedited = false;
      while (wait.leftNanos() > 0) {
        stopping.values().removeIf(CompletableFuture::isDone);
        stopping.keySet().removeIf(Closer::resignsIfWorkWaitsForClose);
        if (stopping.isEmpty()) {
          return;
        }
        if (!expedited && (expedite || wait.wasInterrupted())) {
          expedited = true;
          wait.shortenTo(EXPEDITED_NANOS);
          stopping.keySet().forEach(component -> component.activity().interrupt());
        }
        wait.step(stopping.values().iterator().next(), POLL_NANOS);
        stopping.keySet().forEach(component -> component.threads().flush());
      }
      stopping.keySet().forEach(component -> component.activity().resign(false));
    }
  }

  /** Such work cannot return before this thread does. */
  private static boolean resignsIfWorkWaitsForClose(Component component) {
    boolean waits = component.threads().allWaitForClose();
    if (waits) {
      component.activity().resign(true);
    }
    return waits;
  }
}
