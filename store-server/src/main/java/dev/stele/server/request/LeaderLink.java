// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.Ticker;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Probes the leader's API port, which a follower needs for writes and linearizable reads. Raft has
 * its own connections, so it can work while this link does not. Thread-safe; never blocks.
 */
public final class LeaderLink {
  /** A client's default deadline: a link that is slower serves no such client. */
  public static final Duration PROBE_TIMEOUT = Duration.ofSeconds(5);

  /** How a problem begins. The doctor looks for it in a node's status. */
  public static final String CANNOT_CALL = "cannot call the leader";

  static final Duration PROBE_EVERY = Duration.ofSeconds(1);

  /** The link is down once this many probes of one leader have failed in a row. */
  static final int FAILURES = 5;

  private final Supplier<Optional<NodeAddress>> leader;
  private final Ticker ticker;

  private Optional<NodeAddress> probed = Optional.empty();
  private long probedNanos;
  private long probes;

  /** The failures of probes up to this number are outdated. */
  private long outdated;

  private int failures;

  /** Outlasts an election, because a wrong secret fails at the next leader too. */
  private volatile Optional<String> problem = Optional.empty();

  /**
   * @param leader empty unless this node follows a leader and hears from it
   */
  LeaderLink(Supplier<Optional<NodeAddress>> leader, Ticker ticker) {
    this.leader = leader;
    this.ticker = ticker;
    this.probedNanos = ticker.nanos();
  }

  /** Why the link is down; empty if it works, or if there is no leader to call. */
  Optional<String> problem() {
    return problem.filter(any -> leader.get().isPresent());
  }

  /**
   * Whether the probes of the current leader keep failing. Unlike the problem, an election ends it.
   */
  public boolean isDown() {
    Optional<NodeAddress> now = leader.get();
    synchronized (this) {
      return failures >= FAILURES && now.equals(probed);
    }
  }

  /**
   * One thread calls this several times a second.
   *
   * @param probe calls a node, and returns why that failed
   */
  public void tick(Function<NodeAddress, CompletableFuture<Optional<String>>> probe) {
    Optional<NodeAddress> now = leader.get();
    long number = nextProbe(now);
    if (number > 0) {
      NodeAddress node = now.orElseThrow();
      CompletableFuture<Void> unused =
          probe.apply(node).thenAccept(why -> ended(number, node, why));
    }
  }

  /** The number of the probe that is due, or 0. */
  private synchronized long nextProbe(Optional<NodeAddress> now) {
    if (!now.equals(probed)) {
      probed = now;
      outdated = probes;
      failures = 0;
    }
    if (now.isEmpty() || ticker.nanos() - probedNanos < PROBE_EVERY.toNanos()) {
      return 0;
    }
    probedNanos = ticker.nanos();
    return ++probes;
  }

  private synchronized void ended(long number, NodeAddress node, Optional<String> whyNot) {
    if (number <= outdated) {
      return;
    }
    if (whyNot.isEmpty()) {
      outdated = number;
      failures = 0;
      problem = Optional.empty();
    } else if (++failures >= FAILURES) {
      problem =
          Optional.of(
              ("%s %s at %s, which %s. Check that address, firewalls, and both"
                      + " nodes' cluster secrets and certificates. The leader must run release 1.2.0 or later")
                  .formatted(CANNOT_CALL, node.id(), node.api(), whyNot.get()));
    }
  }
}
