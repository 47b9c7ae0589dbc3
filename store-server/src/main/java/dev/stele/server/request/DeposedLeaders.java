// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * Gives up the calls that were forwarded to a leader once another one is elected. A silent leader
 * would hold them until its connection times out. Thread-safe.
 */
final class DeposedLeaders {
  /** A deposed leader that still works gets at least one interval to respond by itself. */
  private static final Duration CHECK_INTERVAL = Duration.ofMillis(100);

  private final ScheduledExecutorService timer;
  private final Supplier<Optional<String>> leader;

  /** By the id of the node that the calls were forwarded to. */
  private final Map<String, Set<Runnable>> forwarded = new HashMap<>();

  private Optional<String> lastLeader = Optional.empty();
  private boolean scheduled;

  DeposedLeaders(ScheduledExecutorService timer, Supplier<Optional<String>> leader) {
    this.timer = timer;
    this.leader = leader;
  }

  /** Runs {@code giveUp} if another node than {@code node} leads before {@code response} ends. */
  void watch(String node, CompletableFuture<?> response, Runnable giveUp) {
    synchronized (this) {
      forwarded.computeIfAbsent(node, first -> new HashSet<>()).add(giveUp);
      if (!scheduled) {
        lastLeader = Optional.empty();
        scheduleCheck();
      }
    }
    CompletableFuture<?> unused = response.whenComplete((result, thrown) -> forget(node, giveUp));
  }

  private synchronized void forget(String node, Runnable giveUp) {
    Set<Runnable> calls = forwarded.get(node);
    if (calls != null && calls.remove(giveUp) && calls.isEmpty()) {
      forwarded.remove(node);
    }
  }

  private void scheduleCheck() {
    try {
      Future<?> unused =
          timer.schedule(this::check, CHECK_INTERVAL.toNanos(), TimeUnit.NANOSECONDS);
      scheduled = true;
    } catch (RejectedExecutionException stopping) {
      // Closing the connections ends the calls.
    }
  }

  private void check() {
    Optional<String> now = leader.get();
    List<Runnable> stranded = new ArrayList<>();
    synchronized (this) {
      if (now.isPresent() && now.equals(lastLeader)) {
        for (String node : List.copyOf(forwarded.keySet())) {
          if (!node.equals(now.get())) {
            stranded.addAll(forwarded.remove(node));
          }
        }
      }
      lastLeader = now;
      scheduled = false;
      if (!forwarded.isEmpty()) {
        scheduleCheck();
      }
    }
    stranded.forEach(Runnable::run);
  }
}
