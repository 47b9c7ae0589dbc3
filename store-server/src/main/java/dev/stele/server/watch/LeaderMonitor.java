// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.watch;

import dev.stele.server.port.Leadership;
import dev.stele.server.port.Ticker;
import java.time.Duration;
import java.util.Optional;

/**
 * Tracks whether this node has contact with a leader. Watches survive an election, but not a longer
 * loss of contact. A node that makes no progress counts as having none, because it receives no
 * changes either. One thread updates it; any thread may read it.
 */
final class LeaderMonitor {
  /** How long a leader may be silent before it counts as missing. */
  static final Duration MAX_SILENCE = Duration.ofSeconds(3);

  private final Leadership leadership;
  private final Ticker ticker;
  private long contactNanos;
  private long healthyNanos;
  private volatile boolean known = true;

  LeaderMonitor(Leadership leadership, Ticker ticker) {
    this.leadership = leadership;
    this.ticker = ticker;
    contactNanos = ticker.nanos();
    healthyNanos = contactNanos;
  }

  boolean leads() {
    return leadership.role() == Leadership.Role.LEADER;
  }

  /** Checks the leader again. */
  void poll() {
    Leadership.Standing standing = leadership.standing();
    long now = ticker.nanos();
    if (isInContact(standing)) {
      long heard = now - Duration.ofMillis(standing.contactAgeMillis()).toNanos();
      contactNanos = heard - contactNanos > 0 ? heard : contactNanos;
    }
    known = now - contactNanos <= MAX_SILENCE.toNanos();
    if (leadership.health().problem().isEmpty()) {
      healthyNanos = now;
    }
  }

  /**
   * Why this node has made no progress for {@link #MAX_SILENCE}. Only for the thread that polls.
   */
  Optional<String> lastingProblem() {
    return leadership
        .health()
        .problem()
        .filter(any -> ticker.nanos() - healthyNanos > MAX_SILENCE.toNanos());
  }

  /**
   * Whether a leader is known. A leader that appeared after the last check counts immediately, so
   * that no caller is refused on stale information.
   */
  boolean isKnown() {
    return known || isInContact(leadership.standing());
  }

  private boolean isInContact(Leadership.Standing standing) {
    return leadership.health().problem().isEmpty()
        && standing.leader().isPresent()
        && standing.contactAgeMillis() <= MAX_SILENCE.toMillis();
  }
}
