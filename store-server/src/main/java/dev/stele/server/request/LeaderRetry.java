// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * Wakes the calls that wait for a leader, each after its retry delay. A node that is stopping
 * refuses them instead: a node that was removed from the cluster never hears from a leader again,
 * and any other node can serve the callers immediately. Thread-safe.
 */
public final class LeaderRetry {
  private static final String STOPPING = "this node is stopping";

  private final ScheduledExecutorService timer;
  private final DeposedLeaders deposed;
  private volatile boolean stopping;

  /**
   * @param leader the id of the leader, if this node knows it
   */
  public LeaderRetry(ScheduledExecutorService timer, Supplier<Optional<String>> leader) {
    this.timer = timer;
    this.deposed = new DeposedLeaders(timer, leader);
  }

  DeposedLeaders deposed() {
    return deposed;
  }

  /** Refuses new calls that find no leader, and waiting calls at their next retry. */
  public void stop() {
    stopping = true;
  }

  /**
   * Runs {@code poll} after {@code pause}.
   *
   * @param why the reason for the retry
   * @return why {@code poll} will not run; empty if it will
   */
  Optional<String> schedule(Call call, Runnable poll, Duration pause, String why) {
    if (stopping) {
      return Optional.of(STOPPING);
    }
    if (call.cancelled() || call.remainingNanos() <= pause.toNanos()) {
      return Optional.of(why);
    }
    try {
      ScheduledFuture<?> unused = timer.schedule(poll, pause.toNanos(), TimeUnit.NANOSECONDS);
      return Optional.empty();
    } catch (RejectedExecutionException e) {
      return Optional.of(STOPPING);
    }
  }
}
