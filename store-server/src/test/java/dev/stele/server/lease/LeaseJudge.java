// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

import dev.stele.server.core.command.LeaseCommands.CheckpointLease;
import dev.stele.server.core.command.LeaseCommands.ExpireLease;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.lease.SimLog.Entry;
import dev.stele.server.lease.SimLog.Holding;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * Checks the guarantees of leases: one holder at a time, growing tokens, no early end, and an end
 * within the bound. It knows the true time and everything that is committed.
 */
final class LeaseJudge {
  /** A scan, two confirmations, a commit, and the time between them in this simulation. */
  private static final long D = 350 * World.MILLI;

  /** The additional time that a pause, a cut connection or an election may cost. */
  private static final long DISTURBANCE = 200 * World.MILLI;

  /** The longest part of a pause that a node may fail to notice. */
  private static final long UNNOTICED = 100 * World.MILLI;

  private final double drift;
  private final Map<Long, Counted> byToken = new HashMap<>();
  private final Span[] spans = new Span[SimLog.LEASES];
  private final List<SimHolder> holders = new ArrayList<>();
  private SimCluster cluster;
  private Optional<String> violation = Optional.empty();
  int acknowledged;
  int expired;
  int turns;
  int immediateTurns;
  int earlyTurns;
  int cleared;

  LeaseJudge(double drift) {
    this.drift = drift;
    for (int lease = 0; lease < spans.length; lease++) {
      spans[lease] = new Span();
    }
  }

  void watch(SimCluster watched, List<SimHolder> all) {
    cluster = watched;
    holders.addAll(all);
  }

  /** What the judge knows of a holding. */
  private static final class Counted {
    private final int lease;
    private final long ttlNanos;
    private final long acquiredNanos;

    /** When the last acknowledged renewal was sent. */
    private long sentNanos;

    private long expiredNanos = Long.MAX_VALUE;

    /** The leader that counts for it, and its own running time when it last started to count. */
    private Optional<SimNode> by = Optional.empty();

    private long ranNanos;
    private int pauses;
    private boolean shortened;
    private final Set<Long> inTerms = new HashSet<>();
    private final Set<Long> endedInTerms = new HashSet<>();

    Counted(int lease, long ttlNanos, long acquiredNanos) {
      this.lease = lease;
      this.ttlNanos = ttlNanos;
      this.acquiredNanos = acquiredNanos;
      sentNanos = acquiredNanos;
    }
  }

  /** The time with a working leader since the last renewal, and since that leader started. */
  private static final class Span {
    private long sinceBegin;
    private long sinceRenewal;
    private long allowance;
    private long allAllowance;
    private int leaders;

    void renewed() {
      sinceBegin = 0;
      sinceRenewal = 0;
      allowance = 0;
      allAllowance = 0;
      leaders = 0;
    }

    void leaderBegan() {
      sinceBegin = 0;
      allowance = 0;
      leaders++;
    }
  }

  Optional<String> violation() {
    return violation;
  }

  private void wrong(String what) {
    if (violation.isEmpty()) {
      violation = Optional.of("at " + millis() + " ms " + what);
    }
  }

  private long millis() {
    return cluster.world.nowNanos() / World.MILLI;
  }

  /** The time on the fastest clock. */
  private long fast(long nanos) {
    return (long) (nanos * (1 - drift / 2));
  }

  /** The time on the slowest clock. */
  private long slow(long nanos) {
    return (long) (nanos * (1 + drift)) + World.MILLI;
  }

  long leftSinceAcquisition(long token) {
    Counted counted = byToken.get(token);
    long left = counted.acquiredNanos + counted.ttlNanos - cluster.world.nowNanos();
    return Math.max(0, left / World.MILLI);
  }

  SimHolder other(SimHolder holder) {
    return SimHolder.rival(holders, holder).orElse(holder);
  }

  /** An entry was committed. */
  void committed(Entry entry) {
    if (entry.changes.isEmpty()) {
      cleared += entry.result instanceof CheckpointLease.Checkpointed ? 1 : 0;
      return;
    }
    int lease = SimLog.number(entry.changes.get(0).key().name());
    spans[lease].renewed();
    Holding holding = entry.after[lease];
    if (holding.token() != 0) {
      long ttl = holding.ttlMillis() * World.MILLI;
      long now = cluster == null ? 0 : cluster.world.nowNanos();
      if (byToken.keySet().stream().anyMatch(token -> token >= holding.token())) {
        wrong("the token " + holding.token() + " is not above all before");
      }
      byToken.put(holding.token(), new Counted(lease, ttl, now));
    } else if (entry.command instanceof ExpireLease expire) {
      expired(byToken.get(expire.lease().token()), expire.lease());
    }
  }

  private void expired(Counted counted, LeaseRef lease) {
    expired++;
    counted.expiredNanos = cluster.world.nowNanos();
    checkNotEarly(counted, lease);
  }

  private void checkNotEarly(Counted counted, LeaseRef lease) {
    long least = counted.sentNanos + fast(counted.ttlNanos);
    if (counted.expiredNanos < least) {
      wrong(
          String.format(
              Locale.ROOT,
              "%s was known to have expired at %d ms, though what was acknowledged lasts to %d",
              lease,
              counted.expiredNanos / World.MILLI,
              least / World.MILLI));
    }
  }

  /**
   * {@code node} counts for the holding with {@code token}.
   *
   * @param anew whether it starts now, even if it did so before in this term
   */
  void counted(SimNode node, long token, boolean anew) {
    Counted counted = byToken.get(token);
    if (counted == null || !(counted.inTerms.add(node.term()) || anew)) {
      return;
    }
    base(counted, node, node.ranNanos(), node.pausesBefore());
    counted.shortened =
        cluster.log.holding(counted.lease).token() == token
            && cluster.log.holding(counted.lease).checkpointMillis().isPresent();
  }

  private static void base(Counted counted, SimNode node, long ranNanos, int pauses) {
    counted.by = Optional.of(node);
    counted.ranNanos = ranNanos;
    counted.pauses = pauses;
  }

  /** The Lessor of {@code node} receives {@code renewal}. */
  void reported(SimNode node, SimRenewal renewal) {
    renewal.reported(node.ranNanos(), node.pausesBefore());
    int lease = SimLog.number(renewal.lease().name());
    if (cluster.leader() == node && cluster.log.holding(lease).token() == renewal.lease().token()) {
      spans[lease].renewed();
    }
  }

  void answered(SimNode node, SimRenewal renewal, Renewal answer) {
    Counted counted = byToken.get(renewal.lease().token());
    if (!(answer instanceof Renewal.Renewed) || counted == null) {
      return;
    }
    acknowledged++;
    counted.sentNanos = Math.max(counted.sentNanos, renewal.sentNanos);
    counted.shortened = false;
    if (counted.by.filter(node::equals).isEmpty()
        || renewal.reportedRanNanos() > counted.ranNanos) {
      base(counted, node, renewal.reportedRanNanos(), renewal.reportedPauses());
    }
    checkNotEarly(counted, renewal.lease());
  }

  /** A holder learns that it has lost the lease. */
  void reportedLost(SimHolder holder, long token) {
    if (cluster.log.holding(holder.lease).token() == token) {
      wrong(holder.name + " is told that " + token + " is lost, and it is not");
    }
  }

  /** {@code node} proposes the end of a lease. */
  void ends(SimNode node, ExpireLease expire) {
    Counted counted = byToken.get(expire.lease().token());
    if (!counted.endedInTerms.add(expire.term())) {
      return;
    }
    if (node.reported.filter(SimNode.Round::asked).isEmpty()) {
      wrong("%s is ended though nobody was asked".formatted(expire.lease()));
      return;
    }
    long turn = node.reported.get().turnNanos();
    for (SimRenewal renewal : node.renewals) {
      if (renewal.lease().equals(expire.lease()) && renewal.arrivedNanos < turn) {
        wrong("a renewal of %s is passed over".formatted(expire.lease()));
      }
    }
    long ran = node.ranNanos() - counted.ranNanos;
    long least = fast(counted.ttlNanos) - UNNOTICED * (node.pauses() - counted.pauses);
    if (counted.by.filter(node::equals).isPresent() && !counted.shortened && ran < least) {
      wrong(
          String.format(
              Locale.ROOT,
              "%s is ended when its leader ran for %d ms since it counts, and %d pauses",
              expire.lease(),
              ran / World.MILLI,
              node.pauses() - counted.pauses));
    }
  }

  /** {@code holder} now considers itself the holder. */
  void believes(SimHolder holder) {
    for (SimHolder other : holders) {
      if (other != holder && other.lease == holder.lease && other.believes()) {
        wrong(
            String.format(
                Locale.ROOT,
                "both %s with token %d and %s with token %d hold %s",
                holder.name,
                holder.token(),
                other.name,
                other.token(),
                SimLog.name(holder.lease)));
      }
    }
  }

  /** A turn needs a free lease, or must follow the release of its current holding. */
  void available(SimNode node, String name, boolean followsRelease) {
    earlyTurns += followsRelease ? 1 : 0;
    long expected = followsRelease ? node.released.map(LeaseRef::token).orElse(-1L) : 0;
    if (node.token(name).orElse(0) != expected) {
      wrong("the turn for %s does not follow the end of its holding".formatted(name));
    }
  }

  /** {@code given} gets its turn at {@code node}. */
  void turn(SimNode node, Waiter given) {
    turns++;
    long now = node.deadlineNanos(0);
    node.turns.removeIf(other -> now - other.deadlineNanos() >= 0);
    for (Waiter other : node.turns) {
      if (other.name().equals(given.name())) {
        wrong("two have a turn for %s".formatted(given.name()));
      }
    }
    node.turns.add(given);
    // The clocks of nodes differ, so only a clearly longer wait must come first.
    long tolerance = (long) (cluster.world.nowNanos() * drift) + World.MILLI;
    for (Waiter other : node.inLine) {
      boolean before = ((SimWaiter) other).sinceNanos + tolerance < ((SimWaiter) given).sinceNanos;
      if (other.name().equals(given.name()) && !other.isDone() && before) {
        wrong("the turn for %s goes past who waits longer".formatted(given.name()));
      }
    }
  }

  /** Another leader is ready. */
  void ready() {
    for (Span span : spans) {
      span.leaderBegan();
    }
  }

  /** Something delays a leader without being visible as a pause. */
  void disturbed() {
    for (Span span : spans) {
      span.allowance += DISTURBANCE;
      span.allAllowance += DISTURBANCE;
    }
  }

  /** Time passes without any event. */
  void passed(long nanos) {
    if (cluster == null || !cluster.isWell()) {
      return;
    }
    for (int lease = 0; lease < spans.length; lease++) {
      Holding holding = cluster.log.holding(lease);
      if (holding.token() != 0) {
        grow(lease, holding, nanos);
      }
    }
  }

  private void grow(int lease, Holding holding, long nanos) {
    Span span = spans[lease];
    span.sinceBegin += nanos;
    span.sinceRenewal += nanos;
    long ttl = slow(holding.ttlMillis() * World.MILLI);
    if (span.sinceBegin > ttl + D + span.allowance) {
      wrong(
          String.format(
              Locale.ROOT,
              "%s lives for %d ms of its leader",
              SimLog.name(lease),
              span.sinceBegin / World.MILLI));
    }
    if (holding.ttlMillis() * World.MILLI > SimNode.TIMINGS.longTtlNanos()) {
      long interval = SimNode.TIMINGS.checkpointNanos();
      if (span.sinceRenewal > ttl + span.leaders * (interval + D) + D + span.allAllowance) {
        wrong(
            String.format(
                Locale.ROOT,
                "%s lives for %d ms of %d leaders",
                SimLog.name(lease),
                span.sinceRenewal / World.MILLI,
                span.leaders + 1));
      }
    }
  }
}
