// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

import dev.stele.server.core.kind.Leases;
import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.Reason;
import dev.stele.server.lease.GrantedLeases.GrantedLease;
import dev.stele.server.lease.GrantedLeases.RenewalList;
import dev.stele.server.lease.LeaseNotes.Loss;
import dev.stele.server.port.CommandLog.Origin;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;

/**
 * The leases during one term in which this node is the leader. It starts from what the log contains
 * and ignores the timers of earlier leaders, even if that was this node. It ends with the
 * leadership. {@link Lessor} explains why this is safe.
 */
final class LeaderLeases {
  private static final Renewal NOT_LEADER =
      new Renewal.NotConfirmed(Reason.NOT_LEADER, "this node is no longer the leader");
  private static final Renewal LEFT_OPEN =
      new Renewal.NotConfirmed(
          Reason.NO_QUORUM, "timed out while a change to the lease was pending");

  private final long term;
  private final LeaseTime time;
  private final LeaseTimings timings;
  private final LeaseSource source;
  private final TermEffects effects;
  private final LeaseNotes notes;

  private final GrantedLeases leases;
  private final LeaseRenewals leaseRenewals;
  private final LeaseExpirations expirations;
  private final LeaseCheckpoints checkpoints;
  private final LeaseWaitQueues queues;

  /** Confirmed renewals that wait for the outcome of a proposed expiry or checkpoint clear. */
  private final Map<GrantedLease, RenewalList> holdingBack = new LinkedHashMap<>();

  private long loadedRevision;
  private long scannedTicks;
  private long givenBackNanos;

  /**
   * Starts the lease timers. This node must have been ready in {@code term} before this call.
   *
   * @param time read for the first time after that
   */
  LeaderLeases(
      long term,
      LeaseTime time,
      LeaseTimings timings,
      LeaseSource source,
      TermEffects effects,
      LeaseNotes notes,
      LongNames names) {
    this.term = term;
    this.time = time;
    this.timings = timings;
    this.source = source;
    this.effects = effects;
    this.notes = notes;
    leases = new GrantedLeases(names);
    expirations =
        new LeaseExpirations(
            term, effects, time, timings, leases, source, this::expired, this::reopened, notes);
    leaseRenewals =
        new LeaseRenewals(term, effects, time, timings, expirations, this::roundConfirmed);
    checkpoints = new LeaseCheckpoints(term, effects, time, timings, leases, this::cleared);
    queues = new LeaseWaitQueues(leases::isHeld, effects);
    scannedTicks = time.ticks();
    reload();
    notes.began(term, leases.size());
  }

  long term() {
    return term;
  }

  /** The leases that are held. Any thread. */
  GrantedLeases leases() {
    return leases;
  }

  /** The time until {@code held} expires. Any thread. */
  long remainingMillis(GrantedLease held) {
    long nanos = held.isClosing() ? 0 : Math.max(0, time.until(held.deadline()));
    return TimeUnit.NANOSECONDS.toMillis(nanos);
  }

  /** The number of callers that wait for {@code name}. Any thread. */
  int waiters(String name) {
    return queues.length(name);
  }

  void renew(PendingRenewal renewal) {
    renewal.from(time.now());
    leaseRenewals.add(renewal);
  }

  void join(Waiter waiter) {
    queues.join(waiter);
  }

  boolean isFree(String name) {
    return queues.isFree(name);
  }

  void releasing(LeaseRef lease, Origin origin) {
    if (leases.find(lease).isPresent()) {
      queues.releasing(lease, origin);
    }
  }

  void leave(Waiter waiter) {
    queues.leave(waiter);
  }

  /** A fact of kind {@code lease} was changed. */
  void changed(Change change) {
    long revision = change.at().revision();
    if (revision <= loadedRevision) {
      return;
    }
    String name = change.key().name();
    if (change.row() instanceof Fact fact) {
      // The holder measures the TTL from before it sent the request, which was earlier than now.
      long now = time.now();
      long ttlMillis = Leases.record(fact).ttlMillis();
      schedule(
          grant(
              new LeaseSource.Holding(name, revision, ttlMillis, OptionalLong.empty(), fact.by()),
              now),
          now);
    } else {
      leases.named(name).ifPresent(held -> lost(held, loss(held)));
    }
  }

  private static Loss loss(GrantedLease held) {
    return held.isClosing() ? Loss.EXPIRED : Loss.RELEASED;
  }

  /**
   * Reads the leases from the store: at the start, and after changes were missed. Leases that are
   * already known keep their deadlines.
   */
  void reload() {
    leases.all().forEach(held -> held.missing(true));
    List<GrantedLease> added = new ArrayList<>();
    long before = time.now();
    loadedRevision =
        source.load(holding ->
            leases
                .find(new LeaseRef(holding.name(), holding.token()))
                .ifPresentOrElse(
                    held -> held.missing(false), () -> added.add(grant(holding, before))));
    // The timers start only now: a lease may have been acquired while this thread waited for the
    // store.
    long now = time.now();
    for (GrantedLease held : added) {
      held.extend(held.deadline() + (now - before));
      schedule(held, now);
    }
    for (GrantedLease held : leases.all()) {
      if (held.isMissing()) {
        lost(held, loss(held));
      }
    }
  }

  /** Gives a lease its full TTL from {@code now} on, or the remaining time of a checkpoint. */
  private GrantedLease grant(LeaseSource.Holding holding, long now) {
    leases.named(holding.name()).ifPresent(this::replaced);
    long millis = holding.checkpointMillis().orElse(holding.ttlMillis());
    GrantedLease held = leases.add(holding, now + TimeUnit.MILLISECONDS.toNanos(millis));
    if (holding.checkpointMillis().isPresent()) {
      held.checkpoint(GrantedLease.Checkpoint.WRITTEN);
    }
    return held;
  }

  /** Schedules the first check of a lease that was granted at {@code now}. */
  private void schedule(GrantedLease held, long now) {
    checkpoints.renewed(held, now);
    leases.schedule(held, checkpoints.nextPollAt(held));
  }

  private void replaced(GrantedLease held) {
    Renewal answer = lost(leases.lease(held));
    leases.remove(held);
    answerHeldBack(held, answer);
  }

  private void lost(GrantedLease held, Loss loss) {
    LeaseRef lease = leases.lease(held);
    replaced(held);
    notes.lost(lease, loss);
    queues.freed(lease.name());
  }

  private static Renewal lost(LeaseRef lease) {
    return new Renewal.Lost(
        "lease " + lease.name() + " is not held with fencing token " + lease.token());
  }

  private void answerHeldBack(GrantedLease held, Renewal answer) {
    takeHeldBack(held).forEach(renewal -> effects.answer(renewal, answer));
  }

  private List<PendingRenewal> takeHeldBack(GrantedLease held) {
    RenewalList heldBack = holdingBack.remove(held);
    return heldBack == null ? List.of() : heldBack.takeAll();
  }

  /**
   * Called when a quorum check shows that this node was the leader after all of these were sent.
   */
  private void roundConfirmed(List<PendingRenewal> renewals, List<GrantedLease> due) {
    long now = time.now();
    renewals.forEach(renewal -> confirmed(renewal, now));
    for (GrantedLease held : due) {
      if (!leases.contains(held)) {
        continue;
      }
      if (!held.isDue(now)) {
        leases.schedule(held, checkpoints.nextPollAt(held));
      } else {
        expirations.close(held);
      }
    }
  }

  private void confirmed(PendingRenewal renewal, long now) {
    leases
        .find(renewal.lease())
        .ifPresentOrElse(
            held -> confirmed(held, renewal, now),
            () -> effects.answer(renewal, lost(renewal.lease())));
  }

  private void confirmed(GrantedLease held, PendingRenewal renewal, long now) {
    if (!held.isClosing()) {
      held.extend(renewal.from() + held.ttlNanos());
      checkpoints.renewed(held, now);
      if (held.checkpoint() == GrantedLease.Checkpoint.NONE) {
        effects.answer(renewal, new Renewal.Renewed(held.ttlMillis()));
        return;
      }
      checkpoints.clear(held);
    }
    holdingBack.computeIfAbsent(held, lease -> new RenewalList()).add(renewal);
  }

  private void cleared(GrantedLease held) {
    if (!held.isClosing()) {
      answerHeldBack(held, new Renewal.Renewed(held.ttlMillis()));
    }
  }

  private void expired(GrantedLease held) {
    lost(held, Loss.EXPIRED);
  }

  private void reopened(GrantedLease held) {
    takeHeldBack(held).forEach(leaseRenewals::add);
    leases.schedule(held, checkpoints.nextPollAt(held));
  }

  /**
   * Does everything that is due. Called after all events so far were handled, and at least every
   * {@link LeaseTimings#scanNanos}.
   */
  void tick() {
    long now = time.now();
    if (time.ticks() - scannedTicks >= timings.scanNanos()) {
      scannedTicks = time.ticks();
      scan(now);
    }
    checkpoints.begin();
    leaseRenewals.begin();
  }

  /** How long the next {@link #tick} can wait if no event arrives. */
  long restNanos() {
    return timings.scanNanos() - (time.ticks() - scannedTicks);
  }

  /** With leases, the scans must continue: their gaps reveal pauses of the process. */
  boolean sleepIfIdle() {
    boolean idle = leases.size() == 0 && queues.isEmpty() && leaseRenewals.isIdle();
    if (idle) {
      time.sleep();
    }
    return idle;
  }

  private void scan(long now) {
    noteStall();
    leaseRenewals.scan();
    endHoldingBack();
    checkpoints.scan(holdingBack.keySet());
    for (var next = leases.pollDue(now); next.isPresent(); next = leases.pollDue(now)) {
      poll(next.get(), now);
    }
    queues.scan(time.ticks());
  }

  private void poll(GrantedLease held, long now) {
    if (held.isClosing()) {
      expirations.again(held);
    } else if (held.isDue(now)) {
      expirations.addDue(held);
    } else {
      checkpoints.maintain(held, now);
      leases.schedule(held, checkpoints.nextPollAt(held));
    }
  }

  private void endHoldingBack() {
    Iterator<RenewalList> all = holdingBack.values().iterator();
    while (all.hasNext()) {
      RenewalList heldBack = all.next();
      heldBack.takeLate(time.ticks()).forEach(late -> effects.answer(late, LEFT_OPEN));
      if (heldBack.isEmpty()) {
        all.remove();
      }
    }
  }

  private void noteStall() {
    long stalled = time.givenBackNanos() - givenBackNanos;
    if (stalled > 0) {
      givenBackNanos += stalled;
      notes.stalled(Duration.ofNanos(stalled));
    }
  }

  /** Drops all state and responds to all waiting callers. */
  void end() {
    effects.end();
    leaseRenewals.end(NOT_LEADER);
    for (GrantedLease held : List.copyOf(holdingBack.keySet())) {
      answerHeldBack(held, NOT_LEADER);
    }
    queues.end();
    leases.clear();
    notes.ended(term);
  }
}
