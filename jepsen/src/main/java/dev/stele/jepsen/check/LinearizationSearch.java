// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.check;

import dev.stele.jepsen.check.LinearizabilityChecker.Model;
import dev.stele.jepsen.check.SearchState.EventList;
import dev.stele.jepsen.check.SearchState.Linearized;
import dev.stele.jepsen.check.SearchState.Visited;
import dev.stele.jepsen.history.Operation;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Searches for a linear order of the operations on one part of the data.
 *
 * <p>It is the search of Wing and Gong (<i>Testing and Verifying Concurrent Objects</i>, JPDC 17,
 * 1993, section 4) with the memory of Lowe (<i>Testing for linearizability</i>, CCPE 29(4), 2017,
 * section 3: each pair of a set of operations and a state is visited once), on the linked list of
 * calls and returns that Porcupine uses too. The next operation is one that was called before the
 * first remaining return. If none fits, the last choice is undone.
 *
 * <p>An operation without an answer is open for ever: it may take effect at any point after its
 * call, or never. Trying each at each point takes exponential time. Here an open operation is used
 * only where the next operation needs it. That is enough: of all orders that explain a history,
 * take one with the fewest open operations, and of these one that has them latest. In it, the
 * operation after an open one needs it: without it the result would differ (else the open one could
 * be left out), and in front of it too (else the open one could come later).
 */
final class LinearizationSearch<S> {
  private static final int CLOCK_EVERY = 1 << 10;
  private static final int NONE = -1;
  private static final int NOT_TRIED = -2;

  /**
   * The maximum number of cached steps of open operations. Each is tried repeatedly in the same
   * state.
   */
  private static final int MAX_REMEMBERED = 10_000_000;

  private final Model<S> model;
  private final List<Operation> returned;
  private final List<Operation> open;
  private final long deadlineNanos;
  private final Visited visited;
  private final EventList events;
  private final Linearized linearized;
  private final Map<S, Integer> ids = new HashMap<>();
  private final List<S> states = new ArrayList<>();

  /** By state and open operation, the state after it; rows are created when they are needed. */
  private final List<int @Nullable []> openSteps = new ArrayList<>();

  private final List<Choice> choices = new ArrayList<>();

  /** The state after the chosen operations. */
  private int state;

  /** The state before the last open operation, if no other operation followed it. */
  private int stateBefore = NONE;

  private int lastOpen = NONE;
  private int depth;
  private int deepest = NONE;
  private long steps;

  /** A chosen operation, and the search's state before it. */
  private record Choice(int operation, boolean isOpen, int state, int stateBefore, int lastOpen) {}

  /** How a search ended. */
  enum End {
    FOUND,
    IMPOSSIBLE,
    OUT_OF_TIME,
    OUT_OF_MEMORY
  }

  /**
   * Where the search got stuck.
   *
   * @param order the longest order found
   * @param stuck the operation that had to come next and did not fit
   * @param state after the order
   */
  record DeadEnd(List<Operation> order, Operation stuck, String state) {}

  /**
   * @param operations all on one part, without failed ones
   * @param deadlineNanos of {@link System#nanoTime}
   */
  LinearizationSearch(
      Model<S> model, List<Operation> operations, long deadlineNanos, long maxBytes) {
    this.model = model;
    this.deadlineNanos = deadlineNanos;
    List<Operation> sorted = new ArrayList<>(operations);
    sorted.sort(Comparator.comparingLong(Operation::call));
    returned = sorted.stream().filter(Operation::isOk).toList();
    open = sorted.stream().filter(Operation::isUnknown).toList();
    visited = new Visited(maxBytes);
    events = new EventList(returned);
    linearized = new Linearized(returned.size(), open.size());
    state = id(model.initial());
  }

  /** Runs to the end. */
  End run() {
    return run(Integer.MAX_VALUE);
  }

  /** The longest order of a search that has ended; a second search runs up to there. */
  static <S> @Nullable DeadEnd deadEnd(LinearizationSearch<S> ended, LinearizationSearch<S> again) {
    int deepest = ended.deepest;
    if (again.run(deepest) != End.IMPOSSIBLE) {
      return null;
    }
    List<Operation> order =
        again.choices.stream()
            .map(it -> (it.isOpen ? again.open : again.returned).get(it.operation))
            .toList();
    int stuck = again.events.returnFrom(again.events.first());
    return new DeadEnd(
        order,
        again.returned.get(again.events.operation(stuck)),
        String.valueOf(again.states.get(again.state)));
  }

  /** Searches, and stops at the first dead end after {@code stopAt} answered operations. */
  private End run(int stopAt) {
    int event = events.first();
    int nextOpen = 0;
    while (depth < returned.size()) {
      if (++steps % CLOCK_EVERY == 0 && System.nanoTime() - deadlineNanos > 0) {
        return End.OUT_OF_TIME;
      }
      if (visited.isFull()) {
        return End.OUT_OF_MEMORY;
      }
      if (events.isCall(event)) {
        boolean isPlaced = tryReturned(events.operation(event));
        event = isPlaced ? events.first() : events.after(event);
        continue;
      }
      // All answered operations that were called by now were tried. An open one may help.
      if (tryOpen(nextOpen, events.time(event))) {
        event = events.first();
        nextOpen = 0;
        continue;
      }
      deepest = Math.max(deepest, depth);
      if (depth == stopAt || choices.isEmpty()) {
        return End.IMPOSSIBLE;
      }
      Choice undone = undo();
      event =
          undone.isOpen ? events.returnFrom(events.first()) : events.after(1 + undone.operation);
      nextOpen = undone.isOpen ? undone.operation + 1 : 0;
    }
    return End.FOUND;
  }

  private boolean tryReturned(int operation) {
    Operation tried = returned.get(operation);
    int after = step(state, tried);
    if (after == NONE || isPointless(tried, after)) {
      return false;
    }
    linearized.place(operation);
    if (!visited.add(linearized, after, NONE, NONE)) {
      linearized.remove(operation);
      return false;
    }
    choices.add(new Choice(operation, false, state, stateBefore, lastOpen));
    events.take(operation);
    state = after;
    stateBefore = NONE;
    lastOpen = NONE;
    depth++;
    return true;
  }

  private boolean tryOpen(int from, long until) {
    for (int i = from; i < open.size() && open.get(i).call() <= until; i++) {
      if (linearized.hasOpen(i)) {
        continue;
      }
      int after = stepOpen(state, i);
      // An open operation that overwrites the one before makes that one pointless.
      boolean isPointless = lastOpen != NONE && stepOpen(stateBefore, i) == after;
      if (after == NONE || after == state || isPointless) {
        continue;
      }
      linearized.flipOpen(i);
      if (visited.add(linearized, after, state, i)) {
        choices.add(new Choice(i, true, state, stateBefore, lastOpen));
        stateBefore = state;
        state = after;
        lastOpen = i;
        return true;
      }
      linearized.flipOpen(i);
    }
    return false;
  }

  /** Whether the open operation before this one could be left out, or come later. */
  private boolean isPointless(Operation tried, int after) {
    if (lastOpen == NONE) {
      return false;
    }
    int without = step(stateBefore, tried);
    if (without == NONE) {
      return false;
    }
    return without == after || stepOpen(without, lastOpen) == after;
  }

  private Choice undo() {
    Choice choice = choices.remove(choices.size() - 1);
    if (choice.isOpen) {
      linearized.flipOpen(choice.operation);
    } else {
      linearized.remove(choice.operation);
      events.putBack(choice.operation);
      depth--;
    }
    state = choice.state;
    stateBefore = choice.stateBefore;
    lastOpen = choice.lastOpen;
    return choice;
  }

  private int stepOpen(int from, int operation) {
    if ((long) states.size() * open.size() > MAX_REMEMBERED) {
      return step(from, open.get(operation));
    }
    int[] steps = openSteps.get(from);
    if (steps == null) {
      steps = new int[open.size()];
      Arrays.fill(steps, NOT_TRIED);
      openSteps.set(from, steps);
    }
    if (steps[operation] == NOT_TRIED) {
      steps[operation] = step(from, open.get(operation));
    }
    return steps[operation];
  }

  private int step(int from, Operation operation) {
    S after = model.step(states.get(from), operation);
    return after == null ? NONE : id(after);
  }

  private int id(S value) {
    Integer known = ids.get(value);
    if (known != null) {
      return known;
    }
    ids.put(value, states.size());
    states.add(value);
    openSteps.add(null);
    return states.size() - 1;
  }
}
