// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** Holds one election thread at a time between two of its steps, while all else proceeds. */
final class SimStalls {
  private static final int MAX_MILLIS = 3_000;

  /** Threads reach these steps far more often than the others, which would then never stall. */
  private static final Set<Situation> FREQUENT =
      EnumSet.of(
          Situation.STALL_BEFORE_PRE_VOTE,
          Situation.STALL_BEFORE_SEND,
          Situation.STALL_BEFORE_COUNT);

  private final SimScheduler time;
  private final BooleanSupplier faulty;

  /** Separate, so that a seed without stalls keeps its schedule if the steps change. */
  private final SplittableRandom random;

  private final int percent;
  private @Nullable Stall current;

  private record Stall(SimNode node, SimTransport process, Situation step, Runnable rest) {}

  SimStalls(SimScheduler time, long seed, BooleanSupplier faulty) {
    this.time = time;
    this.faulty = faulty;
    random = new SplittableRandom(~seed);
    percent = random.nextBoolean() ? 0 : random.nextInt(5, 30);
  }

  /** Returns whether the thread stalls. If so, {@code rest} runs later, unless the node crashes. */
  boolean hold(SimNode node, Situation step, Runnable rest) {
    int chance = FREQUENT.contains(step) ? percent / 2 : 3 * percent;
    if (current != null || !faulty.getAsBoolean() || random.nextInt(100) >= chance) {
      return false;
    }
    time.trace(node + " has a " + step + " in term " + node.term);
    time.reached.add(step);
    current = new Stall(node, node.transport, step, rest);
    releaseAfter(random.nextInt(MAX_MILLIS), current);
    if (random.nextBoolean()) {
      overtake(current);
    }
    return true;
  }

  /** Another node campaigns, and then the stalled thread's node does so again. */
  private void overtake(Stall stall) {
    List<SimNode> nodes = stall.node().cluster.nodes;
    SimNode rival = nodes.get(random.nextInt(nodes.size()));
    boolean preVote = stall.step() == Situation.STALL_BEFORE_LEADING;
    during(stall, random.nextInt(20), () -> SimElection.start(rival, false));
    during(stall, random.nextInt(50, 200), () -> SimElection.start(stall.node(), preVote));
  }

  /** A stalled thread does the most harm if it wakes while its node campaigns or leads again. */
  void changedRole(SimNode node) {
    if (current != null && current.node().equals(node) && random.nextInt(3) == 0) {
      releaseAfter(random.nextInt(node.isLeader() ? 100 : 8), current);
    }
  }

  /** Whether {@code node} has a term in memory that a stalled thread has yet to save. */
  boolean delaysSave(SimNode node) {
    return current != null
        && current.node().equals(node)
        && (current.step() == Situation.STALL_BEFORE_OWN_VOTE
            || current.step() == Situation.STALL_BEFORE_SAVE);
  }

  private void releaseAfter(int millis, Stall stall) {
    during(
        stall,
        millis,
        () -> {
          current = null;
          if (stall.node().up && stall.node().transport == stall.process()) {
            time.trace(stall.node() + " ends its " + stall.step());
            stall.rest().run();
          }
        });
  }

  private void during(Stall stall, int millis, Runnable step) {
    time.after(
        millis,
        () -> {
          if (stall.equals(current)) {
            step.run();
          }
        });
  }
}
