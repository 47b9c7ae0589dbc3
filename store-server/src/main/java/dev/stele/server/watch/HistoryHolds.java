// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.watch;

import dev.stele.server.port.Ticker;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Revisions that readers protect from reclaiming, each for a limited time. Any thread. */
final class HistoryHolds {
  /** The maximum duration of a hold. A reader that needs longer ends with COMPACTED. */
  static final Duration LONGEST = Duration.ofSeconds(60);

  private final Ticker ticker;
  private final Set<Hold> held = ConcurrentHashMap.newKeySet();

  HistoryHolds(Ticker ticker) {
    this.ticker = ticker;
  }

  /** The hold of one reader, compared by identity. */
  static final class Hold {
    private final long revision;
    private final long endNanos;

    Hold(long revision, long endNanos) {
      this.revision = revision;
      this.endNanos = endNanos;
    }
  }

  /** Holds the state at {@code revision}. */
  Hold hold(long revision) {
    Hold hold = new Hold(revision, ticker.nanos() + LONGEST.toNanos());
    held.add(hold);
    return hold;
  }

  void release(Hold hold) {
    held.remove(hold);
  }

  /** The lowest held revision, or {@link Long#MAX_VALUE}. */
  long least() {
    if (held.isEmpty()) {
      return Long.MAX_VALUE;
    }
    long now = ticker.nanos();
    held.removeIf(hold -> now - hold.endNanos >= 0);
    return held.stream().mapToLong(hold -> hold.revision).min().orElse(Long.MAX_VALUE);
  }
}
