// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.LeaseCommands.CheckpointLease;
import dev.stele.server.core.command.LeaseCommands.ExpireLease;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.Reason;
import dev.stele.server.lease.SimLog.Entry;
import dev.stele.server.port.CommandLog.Origin;
import dev.stele.server.port.CommandLog.Proposal;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.Leadership.Confirmer.Confirmation;
import dev.stele.server.port.Leadership.Confirmer.Leads;
import dev.stele.server.port.Leadership.Confirmer.Unconfirmed;
import dev.stele.server.port.Vote;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Consumer;

/** A node with a Lessor, a mailbox and its own clock. */
final class SimNode implements LeaseSource, LeaseEffects, LeaseNotes {
  /** Leases of more than a second count as long, and get a checkpoint twice a second. */
  static final LeaseTimings TIMINGS =
      new LeaseTimings(
          50 * World.MILLI,
          100 * World.MILLI,
          1_000 * World.MILLI,
          500 * World.MILLI,
          300 * World.MILLI,
          400 * World.MILLI,
          100 * World.MILLI);

  private static final LeaseTimings WITHOUT_STALLS =
      new LeaseTimings(
          TIMINGS.scanNanos(),
          Long.MAX_VALUE,
          TIMINGS.longTtlNanos(),
          TIMINGS.checkpointNanos(),
          TIMINGS.confirmNanos(),
          TIMINGS.proposeNanos(),
          TIMINGS.retryNanos());

  private final SimCluster cluster;
  private final World world;
  private final Mutant mutant;
  private final double rate;
  private final long offsetNanos;
  private final Lessor lessor;

  private final Deque<Runnable> mailbox = new ArrayDeque<>();
  private final Deque<Runnable> outside = new ArrayDeque<>();
  final List<SimRenewal> renewals = new ArrayList<>();
  final List<Waiter> inLine = new ArrayList<>();
  final List<Waiter> turns = new ArrayList<>();

  private long term;
  private boolean leads;
  private boolean ready;
  private int paused;
  private int cut;
  private boolean busy;
  private boolean awake;
  private long timer;
  private int applied;
  private int committed;
  private long appliedNanos;
  private long pausedNanos;
  private long pausedSinceNanos;
  private int pauses;
  private int pausesBefore;
  private long turnNanos;
  Optional<Round> reported = Optional.empty();

  /** The lease whose queued release the Lessor is handling. */
  Optional<LeaseRef> released = Optional.empty();

  SimNode(SimCluster cluster, Mutant mutant, double drift) {
    this.cluster = cluster;
    this.world = cluster.world;
    this.mutant = mutant;
    rate = 1 + drift;
    offsetNanos = world.random.nextLong();
    lessor =
        new Lessor(
            this,
            this::standing,
            this::interruptedTicks,
            this,
            mutant == Mutant.STALL_IS_NOT_GIVEN_BACK ? WITHOUT_STALLS : TIMINGS,
            this);
  }

  /**
   * A request to confirm the leadership.
   *
   * @param turnNanos the start of the turn in which it was made; the Lessor has received everything
   *     that arrived before
   * @param asked whether other nodes were asked
   */
  record Round(long turnNanos, boolean asked) {}

  long term() {
    return term;
  }

  boolean leads() {
    return leads;
  }

  boolean isReady() {
    return ready;
  }

  boolean isReachable() {
    return paused == 0 && cut == 0;
  }

  /** How long the node has run so far. */
  long ranNanos() {
    return (paused > 0 ? pausedSinceNanos : world.nowNanos()) - pausedNanos;
  }

  /** How often the node was paused so far. */
  int pauses() {
    return pauses;
  }

  /** How often the node was paused before its present turn. */
  int pausesBefore() {
    return pausesBefore;
  }

  private long ticks() {
    return offsetNanos + (long) (world.nowNanos() * rate);
  }

  private long interruptedTicks() {
    interrupt();
    return ticks();
  }

  /**
   * Sometimes pauses the node in the middle of a step. Never while another node is in the middle of
   * one, which would have to wait for the end of the pause.
   */
  private void interrupt() {
    if (busy && paused == 0 && !world.isInsideOfAnother() && world.oneIn(3_000)) {
      pause();
      world.runUntil(world.nowNanos() + world.between(5, 700));
      awaitPauses(1);
      resume();
    }
  }

  /** Does nothing while more pauses than these are under way. */
  private void awaitPauses(int most) {
    while (paused > most) {
      world.runUntil(world.nowNanos() + World.MILLI);
    }
  }

  private Leadership.Standing standing() {
    Leadership.Role role = leads ? Leadership.Role.LEADER : Leadership.Role.FOLLOWER;
    Leadership.Standing standing =
        new Leadership.Standing(role, term, Optional.empty(), leads && ready, 0, applied);
    interrupt();
    return standing;
  }

  @Override
  public long load(Consumer<LeaseSource.Holding> visitor) {
    if (world.oneIn(4)) {
      // Reading the store takes time, and more entries are committed meanwhile.
      world.runUntil(world.nowNanos() + world.between(1, 90));
      awaitPauses(0);
    }
    SimLog.Loaded loaded = cluster.log.loaded(applied);
    interrupt();
    // The Lessor times all of these from now on, even those that it learns of later.
    loaded.holdings().forEach(held -> cluster.evaluate.counted(this, held.token(), false));
    boolean spoils =
        mutant == Mutant.OLD_DEADLINES_ARE_KEPT || mutant == Mutant.CHECKPOINT_IS_IGNORED;
    loaded.holdings().forEach(held -> visitor.accept(spoils ? spoil(held) : held));
    return loaded.revision();
  }

  private LeaseSource.Holding spoil(LeaseSource.Holding holding) {
    OptionalLong left =
        mutant == Mutant.CHECKPOINT_IS_IGNORED
            ? OptionalLong.empty()
            : OptionalLong.of(cluster.evaluate.leftSinceAcquisition(holding.token()));
    return new LeaseSource.Holding(holding.name(), holding.token(), holding.ttlMillis(), left);
  }

  void elected(long newTerm) {
    term = newTerm;
    leads = true;
    ready = false;
    wake();
  }

  /** The node has applied the first {@code entries} entries of the log. */
  void ready(int entries) {
    ready = true;
    applied = entries;
    committed = entries;
    world.within(0, 50, this::wake);
  }

  void deposed(long newTerm) {
    term = newTerm;
    leads = false;
    ready = false;
    wake();
  }

  void pause() {
    if (paused++ == 0) {
      pausedSinceNanos = world.nowNanos();
      pauses++;
      cluster.evaluate.disturbed();
    }
  }

  void resume() {
    if (--paused > 0) {
      return;
    }
    pausedNanos += world.nowNanos() - pausedSinceNanos;
    cluster.evaluate.disturbed();
    if (!busy) {
      // After a pause, any of the threads may run first.
      if (world.oneIn(2)) {
        turn();
        letIn();
      } else {
        letIn();
        turn();
      }
    }
    cluster.commitDue();
  }

  /** The node can't reach the others any more. Clients can still reach it. */
  void cutOff() {
    cut++;
    cluster.evaluate.disturbed();
  }

  void rejoin() {
    cut--;
    cluster.evaluate.disturbed();
    cluster.commitDue();
  }

  /** A message arrives. It waits while the node is paused. */
  void receive(Runnable step) {
    if (paused > 0 || !outside.isEmpty()) {
      outside.add(step);
      if (paused == 0 && !busy) {
        letIn();
      }
    } else {
      step.run();
    }
  }

  private void letIn() {
    while (paused == 0 && !outside.isEmpty()) {
      outside.poll().run();
    }
  }

  private void post(Runnable event) {
    mailbox.add(event);
    wake();
  }

  private void wake() {
    if (!awake && !busy) {
      awake = true;
      world.within(0, 2, this::turn);
    }
  }

  private void turn() {
    awake = false;
    if (paused > 0 || busy) {
      return;
    }
    busy = true;
    turnNanos = world.nowNanos();
    pausesBefore = pauses;
    if (mutant == Mutant.EXPIRY_IS_NOT_CONFIRMED || mutant == Mutant.EXPIRY_COMES_BEFORE_RENEWALS) {
      lessor.tick();
    }
    for (int count = mailbox.size(); count > 0; count--) {
      mailbox.poll().run();
    }
    lessor.tick();
    busy = false;
    letIn();
    if (!mailbox.isEmpty()) {
      wake();
    }
    long set = ++timer;
    if (leads && !lessor.sleepIfIdle()) {
      long rest = Math.max(0, lessor.restNanos()) + world.between(0, 4);
      world.in(
          rest,
          () -> {
            if (set == timer) {
              turn();
            }
          });
    }
  }

  /** The entry at {@code index} was committed and arrives here a moment later. */
  void apply(int index) {
    Entry entry = cluster.log.entry(index);
    committed = index + 1;
    int most = world.oneIn(20) ? 80 : 3;
    appliedNanos = Math.max(appliedNanos, world.nowNanos() + world.between(0, most));
    world.in(
        appliedNanos - world.nowNanos(),
        () ->
            receive(() -> {
              applied = Math.max(applied, index + 1);
              if (!entry.changes.isEmpty()) {
                post(() -> changed(entry));
              }
              if (entry.proposer == this) {
                entry.announce(new Proposal.Decided(entry.result));
              }
            }));
  }

  private void changed(Entry entry) {
    cluster.evaluate.counted(this, entry.revisionAfter, false);
    if (world.oneIn(50)) {
      lessor.missed();
    } else {
      lessor.changed(entry.changes);
    }
  }

  void renew(SimRenewal renewal) {
    renewals.add(renewal);
    post(() -> {
      cluster.evaluate.reported(this, renewal);
      lessor.renew(renewal);
    });
  }

  /** Whether a caller's thread may run the Lessor, as in {@link LeaseManager}. */
  private boolean isNext() {
    return !busy && mailbox.isEmpty();
  }

  void releasing(LeaseRef lease, Origin origin) {
    Runnable event =
        () -> {
          released = Optional.of(lease);
          lessor.releasing(lease, origin);
          released = Optional.empty();
        };
    if (isNext()) {
      event.run();
    } else {
      post(event);
    }
  }

  /** The token of the lease {@code name}, as far as the Lessor knows. */
  OptionalLong token(String name) {
    return lessor.token(name);
  }

  void join(Waiter waiter) {
    if (isNext() && lessor.joinIfFree(waiter)) {
      cluster.evaluate.immediateTurns++;
      return;
    }
    post(() -> {
      inLine.add(waiter);
      lessor.join(waiter);
    });
  }

  void leave(Waiter waiter) {
    post(() -> lessor.leave(waiter));
  }

  /** The place of a waiter that has already waited for {@code waitedNanos}. */
  long placeNanos(long waitedNanos) {
    return mutant == Mutant.WAITED_TIME_IS_IGNORED ? ticks() : ticks() - waitedNanos;
  }

  long deadlineNanos(long nanos) {
    return ticks() + nanos;
  }

  @Override
  public void propose(Command command, long deadlineNanos, Consumer<Proposal> outcome) {
    Consumer<Proposal> later = proposal -> post(() -> outcome.accept(proposal));
    if (command instanceof ExpireLease expire) {
      cluster.evaluate.ends(this, expire);
      if (mutant == Mutant.RENEWED_WHILE_CLOSING) {
        later.accept(new Proposal.NotProposed(Reason.OVERLOADED, "", Duration.ZERO));
        later = proposal -> {};
      }
    } else if (command instanceof CheckpointLease write && write.remainingMillis().isEmpty()) {
      // A pause at this moment is the most dangerous one.
      if (world.oneIn(8)) {
        world.within(0, 10, () -> cluster.elect(cluster.someNode()));
      }
      if (mutant == Mutant.CLEAR_IS_NOT_AWAITED) {
        later.accept(new Proposal.Decided(new CheckpointLease.Checkpointed()));
        later = proposal -> {};
      }
    }
    interrupt();
    cluster.propose(this, command, later);
  }

  @Override
  public void confirm(long deadlineNanos, Consumer<Confirmation> outcome) {
    boolean alone = renewals.stream().noneMatch(SimRenewal::wasReported);
    if (mutant == Mutant.RENEWAL_IS_NOT_CONFIRMED
        || (mutant == Mutant.EXPIRY_IS_NOT_CONFIRMED && alone)) {
      Round unasked = new Round(turnNanos, mutant == Mutant.RENEWAL_IS_NOT_CONFIRMED);
      mailbox.addFirst(() -> announce(unasked, new Leads(term), outcome));
      wake();
      return;
    }
    Round round = new Round(turnNanos, true);
    world.within(1, 20, () -> receive(() -> ask(round, deadlineNanos, outcome)));
  }

  @Override
  public void confirmByVote(Vote vote, long deadlineNanos, Consumer<Confirmation> outcome) {
    Round round = new Round(turnNanos, false);
    // Sometimes the follower is a learner.
    if (leads && ready && vote.term() == term && !world.oneIn(5)) {
      Confirmation yes = new Leads(term);
      int index = committed;
      world.within(0, 5, () -> receive(() -> answer(round, index, yes, outcome)));
    } else {
      post(() -> announce(round, new Unconfirmed(Reason.NO_QUORUM, ""), outcome));
    }
  }

  private void ask(Round round, long deadlineNanos, Consumer<Confirmation> outcome) {
    if (!leads) {
      post(() -> announce(round, new Unconfirmed(Reason.NOT_LEADER, ""), outcome));
    } else if (isReachable() && cluster.isLed(this)) {
      Confirmation yes = new Leads(term);
      int index = cluster.log.size();
      world.within(1, 20, () -> receive(() -> answer(round, index, yes, outcome)));
    } else if (ticks() - deadlineNanos >= 0) {
      post(() -> announce(round, new Unconfirmed(Reason.NO_QUORUM, ""), outcome));
    } else {
      world.within(5, 20, () -> receive(() -> ask(round, deadlineNanos, outcome)));
    }
  }

  private void answer(
      Round round, int committed, Confirmation yes, Consumer<Confirmation> outcome) {
    boolean behind = applied < committed && mutant != Mutant.APPLY_IS_NOT_AWAITED;
    if (behind && leads) {
      world.within(1, 3, () -> receive(() -> answer(round, committed, yes, outcome)));
    } else {
      post(() -> announce(round, yes, outcome));
    }
  }

  private void announce(Round round, Confirmation confirmation, Consumer<Confirmation> outcome) {
    reported = Optional.of(round);
    outcome.accept(confirmation);
    reported = Optional.empty();
  }

  @Override
  public void answer(PendingRenewal renewal, Renewal answer) {
    SimRenewal answered = (SimRenewal) renewal;
    renewals.remove(answered);
    cluster.evaluate.answered(this, answered, answer);
    answered.complete(answer);
  }

  @Override
  public boolean answer(Waiter waiter, LeaseRequests.Turn turn) {
    inLine.remove(waiter);
    if (!waiter.isDone() && turn instanceof LeaseRequests.Turn.Yours yours) {
      cluster.evaluate.available(this, waiter.name(), yours.behind().isPresent());
      cluster.evaluate.turn(this, waiter);
    }
    return waiter.complete(turn);
  }

  @Override
  public void later(Runnable event) {
    post(event);
  }

  @Override
  public void began(long newTerm, int leases) {
    // If it was elected again while it read the leases, this happens twice in one term.
    for (LeaseSource.Holding held : cluster.log.loaded(applied).holdings()) {
      cluster.evaluate.counted(this, held.token(), true);
    }
    turns.clear();
  }

  @Override
  public void ended(long oldTerm) {
    turns.clear();
  }

  @Override
  public void lost(LeaseRef lease, Loss loss) {}

  @Override
  public void stalled(Duration stall) {}

  @Override
  public void endUnknown(LeaseRef lease, String message) {}

  @Override
  public long boundFacts(String name) {
    return 0;
  }
}
