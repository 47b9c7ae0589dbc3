// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.rollout;

import dev.stele.client.AppliedReport.Watcher;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Establishes that watchers were running at the end of their bake. One that hangs or loses power
 * stays connected until the store's keepalive fails. So each must report a revision that was
 * written after its bake, as replicas do with their next progress notification.
 */
final class BakeProof {
  /** In a shorter bake, the report of the body itself is recent enough. */
  private static final Duration SHORTEST_BAKE = Duration.ofSeconds(1);

  /**
   * Some watchers report only changes. One that stays connected for this long after its bake has
   * answered a keepalive since.
   */
  private static final Duration KEEPALIVE = Duration.ofMinutes(1);

  /** The store's revision after the bake of each stream. */
  private Map<Stream, Long> ends = Map.of();

  private long lastEnd;

  private record Stream(String name, long incarnation) {}

  /** Reads the store's current revision. */
  interface Revision {
    long read() throws InterruptedException;
  }

  /** How many of the watchers that have the body are known to have outlived their bake. */
  int count(List<Watcher> watchers, BakeClock clock, long askedNanos, Duration bake, Revision store)
      throws InterruptedException {
    Map<Stream, Long> baked = new HashMap<>();
    long revision = 0;
    int proven = 0;
    for (Watcher watcher : watchers) {
      long beyond = clock.bakedAt(askedNanos, watcher.name()) - bake.toNanos();
      if (beyond >= 0) {
        Stream stream = new Stream(watcher.name(), watcher.incarnation());
        if (revision == 0 && !ends.containsKey(stream)) {
          revision = store.read();
          lastEnd = revision;
        }
        long end = ends.getOrDefault(stream, revision);
        baked.put(stream, end);
        proven += watcher.applied() > end || beyond >= KEEPALIVE.toNanos() ? 1 : 0;
      }
    }
    ends = baked;
    return proven;
  }

  static boolean isNeeded(Duration bake) {
    return bake.compareTo(SHORTEST_BAKE) >= 0;
  }

  /** The watchers must report a later revision than this. */
  long lastEnd() {
    return lastEnd;
  }
}
