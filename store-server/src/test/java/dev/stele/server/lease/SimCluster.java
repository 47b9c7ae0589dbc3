// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.LeaseCommands.AcquireLease;
import dev.stele.server.core.command.LeaseCommands.ExpireLease;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Reason;
import dev.stele.server.lease.SimLog.Entry;
import dev.stele.server.port.CommandLog.Proposal;
import dev.stele.server.port.Vote;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/**
 * Nodes with a common log. The simulation chooses the leader. A replaced leader may not notice that
 * for long, and continues in its old term. What it had in progress is committed before the new
 * leader is ready, or it is lost.
 */
final class SimCluster {
  static final int NODES = 3;

  private static final long PROPOSAL_NANOS = 400 * World.MILLI;

  final World world;
  final SimLog log = new SimLog();
  final LeaseJudge evaluate;
  final List<SimNode> nodes = new ArrayList<>(NODES);
  private final Mutant mutant;
  private final List<Entry> inFlight = new ArrayList<>();
  private SimNode leader;
  private long term;
  private long lastDueNanos;
  private boolean overloaded;
  private boolean doubtful;
  private Consumer<Entry> watcher = entry -> {};

  SimCluster(World world, LeaseJudge evaluate, Mutant mutant, double drift) {
    this.world = world;
    this.evaluate = evaluate;
    this.mutant = mutant;
    for (int i = 0; i < NODES; i++) {
      nodes.add(new SimNode(this, mutant, drift * (world.random.nextDouble() - 0.5)));
    }
    leader = nodes.get(0);
    term = 1;
    leader.elected(term);
    ready(leader, term);
  }

  SimNode leader() {
    return leader;
  }

  SimNode someNode() {
    return nodes.get(world.random.nextInt(NODES));
  }

  /** Whether {@code node} is the leader of the latest term, and ready. */
  boolean isLed(SimNode node) {
    return leader == node && node.term() == term && node.isReady();
  }

  /** The vote of a follower that forwards a renewal now. It has taken part in the last election. */
  Vote vote() {
    return new Vote("follower", mutant == Mutant.VOTE_PRECEDES_THE_RENEWAL ? term - 1 : term, "");
  }

  /** Whether the leader can do its whole work. */
  boolean isWell() {
    return isLed(leader) && leader.isReachable() && !overloaded && !doubtful;
  }

  /** Lets somebody hold {@code lease} from the beginning. */
  void begin(int lease, String holder, long ttlMillis) {
    Command acquire = new AcquireLease(SimLog.name(lease), holder, ttlMillis, Bytes.EMPTY);
    commit(new Entry(term, leader, acquire, proposal -> {}));
  }

  /** Reports everything that is committed from now on to {@code seen}. */
  void watch(Consumer<Entry> seen) {
    watcher = seen;
  }

  void overloaded(boolean now) {
    overloaded = now;
  }

  void doubtful(boolean now) {
    doubtful = now;
  }

  /** Elects a node in a new term. It may be the present leader. */
  void elect(SimNode node) {
    SimNode old = leader;
    term++;
    leader = node;
    evaluate.disturbed();
    int survive = world.random.nextInt(inFlight.size() + 1);
    inFlight.subList(survive, inFlight.size()).clear();
    node.elected(term);
    long elected = term;
    world.within(1, 30, () -> ready(node, elected));
    if (old != node) {
      world.within(0, 300, () -> learn(old));
    }
  }

  private void ready(SimNode node, long elected) {
    if (term != elected) {
      return;
    }
    if (!node.isReachable()) {
      world.within(5, 30, () -> ready(node, elected));
      return;
    }
    List<Entry> survivors = List.copyOf(inFlight);
    inFlight.clear();
    survivors.forEach(this::commit);
    node.ready(log.size());
    evaluate.ready();
  }

  private void learn(SimNode node) {
    if (!node.isReachable()) {
      world.within(5, 50, () -> learn(node));
    } else if (node.term() < term) {
      node.deposed(term);
    }
  }

  /** {@code node} proposes. */
  void propose(SimNode node, Command command, Consumer<Proposal> outcome) {
    if (!node.leads() || (overloaded && world.oneIn(2))) {
      Reason reason = node.leads() ? Reason.OVERLOADED : Reason.NOT_LEADER;
      outcome.accept(new Proposal.NotProposed(reason, "", Duration.ZERO));
      return;
    }
    Entry entry = new Entry(node.term(), node, command, outcome);
    world.in(
        PROPOSAL_NANOS, () -> node.receive(() -> entry.announce(new Proposal.Unknown("late"))));
    if (doubtful && world.oneIn(2)) {
      world.within(
          0, 30, () -> node.receive(() -> entry.announce(new Proposal.Unknown("who knows"))));
    }
    // A stalled expiry is the dangerous one.
    if (world.oneIn(command instanceof ExpireLease ? 25 : 200)) {
      stall(entry);
    } else {
      append(entry);
    }
  }

  /** Pauses the thread that proposes. Its node may be elected again before it continues. */
  private void stall(Entry entry) {
    evaluate.disturbed();
    evaluate.disturbed();
    world.within(0, 20, () -> elect(world.oneIn(2) ? entry.proposer : someNode()));
    world.within(20, 300, () -> entry.proposer.receive(() -> append(entry)));
  }

  private void append(Entry entry) {
    SimNode node = entry.proposer;
    if (node.term() != entry.term && mutant != Mutant.STAMP_OUTLIVES_ITS_TERM) {
      entry.announce(new Proposal.NotProposed(Reason.NOT_LEADER, "", Duration.ZERO));
    } else if (isLed(node)) {
      lastDueNanos = Math.max(lastDueNanos, world.nowNanos() + world.between(1, 25));
      entry.dueNanos = lastDueNanos;
      inFlight.add(entry);
      world.in(lastDueNanos - world.nowNanos(), this::commitDue);
    }
  }

  /** Commits what has waited long enough, if the leader can reach a majority. */
  void commitDue() {
    if (!isLed(leader) || !leader.isReachable()) {
      return;
    }
    while (!inFlight.isEmpty() && inFlight.get(0).dueNanos <= world.nowNanos()) {
      commit(inFlight.remove(0));
    }
  }

  private void commit(Entry entry) {
    log.commit(entry);
    evaluate.committed(entry);
    watcher.accept(entry);
    if (isLed(leader)) {
      leader.apply(log.size() - 1);
    }
  }
}
