// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle.model;

import dev.stele.server.lifecycle.Belonging;
import dev.stele.server.lifecycle.Damage;
import dev.stele.server.lifecycle.Event;
import dev.stele.server.lifecycle.MembershipPlan.Situation;
import dev.stele.server.lifecycle.State;
import dev.stele.server.lifecycle.StateDiagram;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The steps of a {@link Scenario}, and what they have reached. For one thread. */
final class Model {
  static final Damage CORRUPT = Damage.corrupt("a block is damaged");
  static final Damage AHEAD = Damage.ahead("N", "the leader lacks it");

  final Scenario scenario;

  /** Whether the schedule has a step for each message. */
  final boolean isDetailed;

  final Set<Limit> used = EnumSet.noneOf(Limit.class);

  private final Set<List<Class<?>>> seen = new HashSet<>();
  private final Set<String> transitions = new TreeSet<>();
  private final Map<List<Object>, Log> firstLogs = new HashMap<>();
  private final Map<Integer, Config> firstConfigs = new HashMap<>();
  private final Map<List<Object>, Situation> situations = new HashMap<>();

  /** Steps that need no accident. */
  final List<Step> steps = new ArrayList<>();

  final List<Step> remedies = new ArrayList<>();
  final List<Step> accidents = new ArrayList<>();

  Model(Scenario scenario) {
    this.scenario = scenario;
    this.isDetailed = scenario.schedule() == Scenario.Schedule.MESSAGES;
    for (Step.Kind kind : Step.Kind.values()) {
      for (int node = 0; node <= scenario.size(); node++) {
        if ((kind == Step.Kind.REPLICATE && isDetailed)
            || kind == Step.Kind.CALL
            || kind == Step.Kind.CHANGE) {
          for (int other = 0; other <= scenario.size(); other++) {
            steps.add(new Step(kind, node, other, -1));
          }
        } else if (kind == Step.Kind.REMEDY) {
          remedies.add(Step.of(kind, node));
        } else if (kind.compareTo(Step.Kind.REOPEN) < 0
            || scenario.schedule() != Scenario.Schedule.PRIORITIES) {
          (kind.compareTo(Step.Kind.REMEDY) < 0 ? steps : accidents).add(Step.of(kind, node));
        }
      }
    }
  }

  /** {@link #steps} in groups, of which only the first that can take a step does. */
  List<List<Step>> byPriority() {
    if (scenario.schedule() != Scenario.Schedule.PRIORITIES) {
      return List.of(steps);
    }
    return Stream.of(
            Set.of(Step.Kind.REPLICATE, Step.Kind.ELECT),
            Set.of(Step.Kind.CHANGE),
            Set.of(Step.Kind.CALL, Step.Kind.TICK),
            Set.of(Step.Kind.START, Step.Kind.HEAL, Step.Kind.MOUNT))
        .map(kinds -> steps.stream().filter(step -> kinds.contains(step.kind())).toList())
        .toList();
  }

  World initial() {
    return new World(this, scenario.nodes(), new World.Past(List.of(), 0, false));
  }

  /** The world after {@code step}; null if the step changes nothing. */
  @SuppressWarnings("ReferenceEquality") // A step replaces the nodes that it touches.
  @Nullable World after(World before, Step step) {
    int node = step.node();
    Node at = before.nodes[node];
    boolean isPossible =
        switch (step.kind()) {
          case REPLICATE -> at.leads();
          case CALL ->
              at.leads()
                  && before.reaches(node, step.other())
                  && !new RaftModel(before).connects(node, step.other());
          case CHANGE -> at.leads() && new LeaderModel(before, node).hasWork(step.other());
          case ELECT ->
              at.isOpen() && !at.leads() && new RaftModel(before).leaderOf(node) == Config.NONE;
          case TICK ->
              at.state() != null
                  && !(at.state() instanceof State.Serving
                      && !at.hasMoved(node)
                      && new RaftModel(before).leaderOf(node) != Config.NONE);
          // A removed node exits again.
          case START ->
              at.state() == null
                  && (at.markers().belonging() != Belonging.REMOVED
                      || at.markers().damage() == null);
          case PUBLISH -> at.around().site() == Node.Site.MOVED;
          case HEAL -> at.around().isolated();
          case MOUNT -> at.around().shelf() != null;
          case CRASH, DAMAGE, REOPEN, FAIL_TO_OPEN, REQUEST, REQUEST_WHILE_DOWN ->
              at.state() != null;
          default -> true;
        };
    if (!isPossible) {
      return null;
    }
    World world = before.copy();
    world.crashAfter = step.crashAfter();
    take(world, step);
    if (world.violation == null && world.hasNodesOf(before)) {
      return null;
    }
    new RaftModel(world).settle();
    for (int each = 0; each < world.nodes.length; each++) {
      if (world.nodes[each] != before.nodes[each]) {
        new DriverModel(world, each).observe();
      }
    }
    new RaftModel(world).settle();
    new Rules(world).always();
    return world.violation == null && world.hasNodesOf(before) ? null : world;
  }

  private static void take(World world, Step step) {
    int node = step.node();
    switch (step.kind()) {
      case START -> new DriverModel(world, node).start(false, false);
      case TICK -> new DriverModel(world, node).tick();
      case ELECT -> new RaftModel(world).elect(node);
      case REPLICATE -> {
        for (int other = 0; other < world.nodes.length; other++) {
          if (step.other() == other || step.other() == Config.NONE) {
            new RaftModel(world).replicate(node, other);
          }
        }
      }
      case CALL -> new LeaderModel(world, node).call(step.other());
      case CHANGE -> new LeaderModel(world, node).change(step.other());
      case HEAL ->
          world.nodes[node] = world.nodes[node].with(world.nodes[node].around().isolated(false));
      case PUBLISH ->
          world.nodes[node] =
              world.nodes[node].with(world.nodes[node].around().at(Node.Site.PUBLISHED));
      case MOUNT -> new Accidents(world).mount(node);
      case REMEDY -> new Accidents(world).remedy(node);
      default -> new Accidents(world).happen(step.kind(), node);
    }
  }

  /** Describes a counterexample, with the state after each step. */
  String replay(String rule, Iterable<Step> taken) {
    StringBuilder text = new StringBuilder(rule).append(':');
    World world = initial();
    for (Step step : taken) {
      world = Objects.requireNonNullElse(after(world, step), world);
      text.append("\n  ").append(step).append("\n      ").append(world);
    }
    return text.toString();
  }

  void reached(State from, Event event, State to) {
    if (seen.add(List.of(from.getClass(), event.getClass(), to.getClass()))) {
      transitions.add(StateDiagram.describe(from, event, to));
    }
  }

  Set<String> transitions() {
    return transitions;
  }

  Log firstLog(Config config, Log.History history) {
    return firstLogs.computeIfAbsent(
        List.of(config, history), key -> new Log(null, 1, config, history));
  }

  /**
   * @param founders 0 for a node that waits to be added, and 1 for one that lists only itself
   */
  Config firstConfig(int founders, int self, int incarnation) {
    return firstConfigs.computeIfAbsent(
        founders << 16 | self << 8 | incarnation,
        key ->
            new Config(
                IntStream.rangeClosed(0, scenario.size())
                    .mapToObj(node ->
                        (founders == 1 ? node == self : node < founders)
                            ? Config.Place.voter(node == self ? incarnation : 0)
                            : Config.Place.ABSENT)
                    .toList()));
  }

  Situation situation(Config config, int leader, int alive, int withData, int behind) {
    return situations.computeIfAbsent(
        List.of(config, leader, alive, withData, behind),
        key -> config.situation(leader, alive, withData, behind));
  }
}
