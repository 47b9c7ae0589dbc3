// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.rollout;

import java.util.Comparator;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;

/**
 * Measures how long the watchers of a ring have had the new body, and how long they have not, as
 * observed by one leader. Only time between two responses counts; time without responses counts as
 * neither. Each watcher bakes on its own stream, and the ring has baked once enough of them have.
 */
final class BakeClock {
  /** A longer gap between two responses means that the ring was not being observed. */
  private static final long LONGEST_GAP_NANOS = TimeUnit.SECONDS.toNanos(10);

  private final long epoch;
  private final long token;
  private final long revision;
  private Map<String, Stream> streams = Map.of();
  private WatcherHealth last = WatcherHealth.NOTHING;
  private long lastNanos;
  private long bakedNanos;
  private long lateNanos;
  private long checkingNanos;

  /**
   * A watcher's connection.
   *
   * @param behindNanos how much less it has baked than the ring; negative if more
   */
  private record Stream(long incarnation, long behindNanos) {}

  /** What is known of the watchers and their health. */
  enum WatcherHealth {
    /** Enough watchers have applied the body and are healthy. */
    YES,
    /**
     * Enough watchers have applied the body, and the health check is still running. The time counts
     * as both baked and late until the check returns.
     */
    CHECKING,
    /** Too few watchers have applied the body, or the health check failed. */
    NOT_YET,
    /** The state is unknown. */
    NOTHING
  }

  /**
   * Starts without observations.
   *
   * @param epoch the cluster epoch: after a restore, the same revision means a different ring
   * @param token the fencing token of the observing term
   * @param revision the ring's revision
   */
  BakeClock(long epoch, long token, long revision) {
    this.epoch = epoch;
    this.token = token;
    this.revision = revision;
  }

  boolean isOf(long storeEpoch, long term, long ringRevision) {
    return epoch == storeEpoch && token == term && revision == ringRevision;
  }

  /**
   * Records which watchers have the body. Call it before {@link #hear}. A poll can miss a restart,
   * but then sees another incarnation.
   *
   * @param applied their incarnations, by name
   * @param maxPenaltyNanos the bake time that is lost counts as late, up to this much
   * @return a watcher whose restart or absence has set the bake back
   */
  Optional<String> see(
      Map<String, Long> applied, int needed, long askedNanos, long maxPenaltyNanos) {
    long baked = bakedAt(askedNanos);
    Map<String, Stream> now = new TreeMap<>();
    applied.forEach((name, incarnation) -> {
      Stream known = streams.get(name);
      boolean same = known != null && known.incarnation() == incarnation;
      now.put(name, same ? known : new Stream(incarnation, baked));
    });
    long lost =
        now.values().stream()
            .mapToLong(Stream::behindNanos)
            .sorted()
            .skip(needed - 1L)
            .findFirst()
            .orElse(baked);
    Optional<String> gone =
        streams.entrySet().stream()
            .filter(known -> !known.getValue().equals(now.get(known.getKey())))
            .min(Comparator.comparingLong(known -> known.getValue().behindNanos()))
            .map(Map.Entry::getKey);
    now.replaceAll((name, it) -> new Stream(it.incarnation(), it.behindNanos() - lost));
    streams = now;
    bakedNanos -= lost;
    lateNanos += Math.min(lost, maxPenaltyNanos);
    return lost > 0 ? gone : Optional.empty();
  }

  /**
   * Records a response.
   *
   * @param askedNanos when the query was sent. The response says nothing about the time since,
   *     during which this process may have been paused
   */
  void hear(WatcherHealth now, long askedNanos, long nowNanos) {
    long since =
        last == WatcherHealth.NOTHING ? 0 : Math.min(nowNanos - lastNanos, LONGEST_GAP_NANOS);
    switch (now) {
      case YES, CHECKING -> {
        bakedNanos = bakedAt(askedNanos);
        checkingNanos = now == WatcherHealth.YES ? 0 : checkingNanos + since;
      }
      case NOT_YET -> {
        // The bake time must be continuous. A flapping ring eventually counts as late.
        bakedNanos = 0;
        streams = Map.of();
        lateNanos += checkingNanos + since;
        checkingNanos = 0;
      }
      case NOTHING -> {
        // Neither timer advances.
      }
    }
    last = now;
    lastNanos = nowNanos;
  }

  /** The ring's bake time if a query sent at this time returns YES. */
  long bakedAt(long askedNanos) {
    boolean baking = last == WatcherHealth.YES || last == WatcherHealth.CHECKING;
    return bakedNanos + (baking ? Math.min(askedNanos - lastNanos, LONGEST_GAP_NANOS) : 0);
  }

  /** The same for one watcher. */
  long bakedAt(long askedNanos, String watcher) {
    Stream stream = streams.get(watcher);
    return stream == null ? 0 : bakedAt(askedNanos) - stream.behindNanos();
  }

  long bakedNanos() {
    return bakedNanos;
  }

  long lateNanos() {
    return lateNanos + checkingNanos;
  }
}
