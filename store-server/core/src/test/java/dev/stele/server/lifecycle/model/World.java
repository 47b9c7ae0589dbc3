// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle.model;

import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** All machines, and what an observer knows about their past. A step changes a copy. */
final class World {
  final Model model;
  final Node[] nodes;
  Past past;

  /** How many durable effects may follow before a node crashes. Negative: any number. */
  int crashAfter = -1;

  int durableEffects;
  @Nullable String violation;

  /**
   * @param acknowledged the committed log of each history, in the order of their first commits
   * @param limits a bit for each {@link Limit} that has applied
   * @param hasLoss whether a disk was lost or exchanged
   */
  record Past(List<Log> acknowledged, int limits, boolean hasLoss) {}

  World(Model model, Node[] nodes, Past past) {
    this.model = model;
    this.nodes = nodes;
    this.past = past;
  }

  World copy() {
    return new World(model, nodes.clone(), past);
  }

  @SuppressWarnings("ReferenceEquality") // Most steps keep most nodes, and equals is slow.
  boolean hasNodesOf(World other) {
    for (int node = 0; node < nodes.length; node++) {
      Node own = nodes[node];
      Node theirs = other.nodes[node];
      if (own != theirs
          && (own.log() != theirs.log() || own.leads() != theirs.leads() || !own.equals(theirs))) {
        return false;
      }
    }
    return true;
  }

  void violate(String rule) {
    violation = violation == null ? rule : violation;
  }

  void note(Limit limit) {
    past = new Past(past.acknowledged(), past.limits() | bit(limit), past.hasLoss());
  }

  @SuppressWarnings("EnumOrdinal") // The bits are never stored.
  private static int bit(Limit limit) {
    return 1 << limit.ordinal();
  }

  /** Call this before the node loses its disk. */
  void noteLoss(int node) {
    past = new Past(past.acknowledged(), past.limits(), true);
    if (!new Rules(this).canSpare(node)) {
      note(Limit.LOST_QUORUM);
    }
  }

  /** Records a violation of {@code rule}, unless one of these limits has applied. */
  void violateUnless(String rule, Limit... excuses) {
    for (Limit limit : excuses) {
      if ((past.limits() & bit(limit)) != 0) {
        model.used.add(limit);
        return;
      }
    }
    violate(rule);
  }

  /** Whether {@code node} has {@code behavior}. Call this only where it makes a difference. */
  boolean has(int node, OldBehavior behavior) {
    if (nodes[node].setup().isOld()) {
      note(Limit.OLD_RELEASE);
      return true;
    }
    return model.scenario.behaviors().contains(behavior);
  }

  @Nullable Log acknowledged(Log.History history) {
    for (Log log : past.acknowledged()) {
      if (log.history.equals(history)) {
        return log;
      }
    }
    return null;
  }

  /** Every log that exists, also on the disks that are not mounted. */
  void forEachLog(Consumer<Log> action) {
    past.acknowledged().forEach(action);
    for (Node node : nodes) {
      if (node.log() != null) {
        action.accept(node.log());
      }
      Disk shelf = node.around().shelf();
      if (shelf != null && shelf.raft().log() != null) {
        action.accept(shelf.raft().log());
      }
    }
  }

  /** Whether {@code from} has the current address of {@code to}. */
  boolean finds(int from, int to) {
    Node.Site site = nodes[to].around().site();
    return (site != Node.Site.MOVED && site != Node.Site.RESCHEDULED)
        || (nodes[from].log() != null && nodes[from].log().config.at(to).moved());
  }

  /** Whether a call that names its receiver gets through. */
  boolean reaches(int from, int to) {
    return finds(from, to) && reachesOnceTold(from, to);
  }

  /** The same, if {@code from} has been told the address. */
  boolean reachesOnceTold(int from, int to) {
    return from != to
        && !nodes[from].around().isolated()
        && nodes[to].isReachable()
        && knowsId(from, to);
  }

  /** Only the members of a forced cluster know the new id of its first node. */
  private boolean knowsId(int from, int to) {
    return !nodes[to].setup().renamed()
        || (nodes[to].raft().group() != 0
            && nodes[from].raft().group() == nodes[to].raft().group());
  }

  @Override
  public String toString() {
    return IntStream.range(0, nodes.length)
        .filter(node -> nodes[node].setup().installed())
        .mapToObj(node -> Config.id(node) + ": " + nodes[node])
        .collect(Collectors.joining("; "));
  }
}
