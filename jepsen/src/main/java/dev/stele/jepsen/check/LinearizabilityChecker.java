// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.check;

import dev.stele.jepsen.check.Checker.Limits;
import dev.stele.jepsen.check.Verdict.Anomaly;
import dev.stele.jepsen.history.Action;
import dev.stele.jepsen.history.Operation;
import dev.stele.jepsen.history.Operation.Outcome;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Checks that each operation took effect at one point between its call and its return.
 *
 * <p>Parts of the data are checked separately: a history is linearizable if and only if each part
 * is (Herlihy and Wing, <i>Linearizability</i>, TOPLAS 12(3), 1990, theorem 1). Small parts come
 * first, and the check stops at the first part that has no linearization.
 */
public final class LinearizabilityChecker<S> implements Checker {
  /** How many operations are shown before the one that does not fit. */
  private static final int REPORTED_MAX = 8;

  private final String name;
  private final Model<S> model;

  public LinearizabilityChecker(String name, Model<S> model) {
    this.name = name;
    this.model = model;
  }

  @Override
  public String name() {
    return name;
  }

  @Override
  public boolean appliesTo(Operation operation) {
    return model.part(operation) != null;
  }

  @Override
  public Verdict check(List<Operation> history, Limits limits) {
    long deadlineNanos = System.nanoTime() + limits.time().toNanos();
    Map<String, List<Operation>> parts = new TreeMap<>();
    for (Operation operation : history) {
      String part = operation.outcome() == Outcome.FAILED ? null : model.part(operation);
      if (part != null) {
        parts.computeIfAbsent(part, key -> new ArrayList<>()).add(operation);
      }
    }
    List<String> unknown = new ArrayList<>();
    List<Map.Entry<String, List<Operation>>> bySize = new ArrayList<>(parts.entrySet());
    bySize.sort(Comparator.comparingInt(part -> part.getValue().size()));
    for (var part : bySize) {
      List<Operation> operations = part.getValue();
      LinearizationSearch<S> search =
          new LinearizationSearch<>(model, operations, deadlineNanos, limits.memoryBytes());
      switch (search.run()) {
        case FOUND -> {}
        case IMPOSSIBLE -> {
          return new Verdict.Anomalies(
              List.of(anomaly(part.getKey(), operations, search, limits)), 1, List.of());
        }
        case OUT_OF_TIME -> unknown.add(part.getKey() + ": no order within " + limits.time());
        case OUT_OF_MEMORY ->
            unknown.add(part.getKey() + ": no order within " + limits.memoryBytes() + " bytes");
      }
    }
    return unknown.isEmpty()
        ? new Verdict.Valid(List.of())
        : new Verdict.Unknown(String.join("; ", unknown));
  }

  private Anomaly anomaly(
      String part, List<Operation> operations, LinearizationSearch<S> ended, Limits limits) {
    long deadlineNanos = System.nanoTime() + limits.time().toNanos();
    LinearizationSearch<S> again =
        new LinearizationSearch<>(model, operations, deadlineNanos, limits.memoryBytes());
    LinearizationSearch.DeadEnd end = LinearizationSearch.deadEnd(ended, again);
    String where = part.isEmpty() ? "" : "of " + part + " ";
    if (end == null) {
      return new Anomaly("not linearizable", where + "no order explains the answers", List.of());
    }
    List<Operation> order = end.order();
    List<Operation> evidence =
        new ArrayList<>(order.subList(Math.max(0, order.size() - REPORTED_MAX), order.size()));
    evidence.add(end.stuck());
    String says =
        String.format(
            Locale.ROOT,
            "%sat most %d of %d operations can be put in order, which leaves %s; no order explains the last of these",
            where,
            order.size(),
            operations.size(),
            end.state());
    return new Anomaly("not linearizable", says, evidence);
  }

  /**
   * A sequential model of the data: how a single copy would respond to each operation.
   *
   * @param <S> its state: immutable, with {@code equals} by value
   */
  public interface Model<S> {
    /** The state before the first operation. */
    S initial();

    /**
     * The part of the data that an operation is about; parts are independent. Null when the
     * operation is about none.
     */
    @Nullable String part(Operation operation);

    /**
     * The state after an operation; null when its answer is impossible in {@code state}. An
     * operation of unknown outcome is treated as one that happened.
     */
    @Nullable S step(S state, Operation operation);
  }

  /**
   * Keys with a value and the revision of their last change. Histories without revisions are
   * checked by values alone.
   *
   * @param initialValue of each key; null when it is absent
   */
  public record RegisterModel(@Nullable String initialValue) implements Model<RegisterModel.State> {
    /**
     * One key.
     *
     * @param value null when it is absent
     * @param revision of the last change, or a lower limit of it
     * @param exact whether it is exact: a write without an answer has no known revision
     */
    public record State(@Nullable String value, long revision, boolean exact) {
      /** Whether the last change may have this revision. */
      boolean mayBeOf(long modified) {
        return exact ? modified == revision : modified > revision;
      }

      @Override
      public String toString() {
        String text = value == null ? "absent" : "'" + value + "'";
        return revision == 0 ? text : text + (exact ? " of " : " of later than ") + revision;
      }
    }

    @Override
    public State initial() {
      return new State(initialValue, 0, false);
    }

    @Override
    public @Nullable String part(Operation operation) {
      return switch (operation.action()) {
        case Action.Read read -> operation.isOk() ? read.key() : null;
        case Action.Write write -> write.key();
        case Action.WriteIf write -> write.key();
        case Action.Cas cas -> cas.key();
        case Action.Concat concat -> concat.key();
        default -> null;
      };
    }

    @Override
    public @Nullable State step(State state, Operation operation) {
      Action action = operation.action();
      return switch (action) {
        case Action.Read read -> read(state, read, operation);
        case Action.Write write -> write(state, write.value(), operation);
        case Action.WriteIf write -> {
          boolean matches = state.value != null && state.mayBeOf(write.ifModified());
          if (operation.isUnknown() || write.done()) {
            yield matches ? write(state, write.value(), operation) : null;
          }
          yield matches && state.exact ? null : state;
        }
        case Action.Cas cas -> {
          boolean matches = Objects.equals(state.value, cas.expected());
          if (operation.isUnknown() || cas.done()) {
            yield matches ? write(state, cas.value(), operation) : null;
          }
          yield matches ? null : state;
        }
        case Action.Concat concat ->
            write(state, Objects.requireNonNullElse(state.value, "") + concat.text(), operation);
        default -> throw new IllegalArgumentException("no operation of a register: " + action);
      };
    }

    private static @Nullable State read(State state, Action.Read read, Operation operation) {
      boolean isOlder = operation.revision() > 0 && operation.revision() < state.revision;
      if (isOlder || !Objects.equals(state.value, read.value())) {
        return null;
      }
      if (read.modified() == 0 || read.value() == null) {
        return state;
      }
      if (!state.mayBeOf(read.modified())) {
        return null;
      }
      return state.exact ? state : new State(state.value, read.modified(), true);
    }

    private static @Nullable State write(State state, @Nullable String value, Operation operation) {
      long revision = operation.revision();
      if (value == null && state.value == null) {
        // The key was absent, so nothing changed.
        return revision == 0 || revision >= state.revision ? state : null;
      }
      if (revision == 0) {
        return new State(value, state.revision, false);
      }
      return revision > state.revision ? new State(value, revision, true) : null;
    }
  }

  /**
   * Locks that one process holds at a time, and that any process may release. The state is whether
   * the lock is held.
   *
   * <p>Stele's leases are checked differently, because they expire without the client's knowledge.
   */
  public record MutexModel() implements Model<Boolean> {
    @Override
    public Boolean initial() {
      return false;
    }

    @Override
    public @Nullable String part(Operation operation) {
      if (operation.action() instanceof Action.Acquire acquire) {
        return acquire.lease();
      }
      return operation.action() instanceof Action.Release release ? release.lease() : null;
    }

    @Override
    public @Nullable Boolean step(Boolean taken, Operation operation) {
      boolean takes = operation.action() instanceof Action.Acquire;
      return takes == taken ? null : (Boolean) takes;
    }
  }
}
