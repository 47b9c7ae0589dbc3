// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.check;

import dev.stele.jepsen.check.Checker.Limits;
import dev.stele.jepsen.check.RevisionChecker.MonotonicCheck;
import dev.stele.jepsen.check.RevisionChecker.RealTime;
import dev.stele.jepsen.check.Verdict.Findings;
import dev.stele.jepsen.history.Action;
import dev.stele.jepsen.history.Operation;
import dev.stele.jepsen.history.Operation.Outcome;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Checkers of sets that only grow, and of counters. */
public final class SetAndCounterCheckers {
  private SetAndCounterCheckers() {}

  /**
   * Checks that a set has what was added, by the rules of Jepsen's {@code set-full}. An element is
   * due once its add was acknowledged or a read has returned it. If a later read misses it, it is
   * stale when another read returns it again, and lost when none does.
   */
  public static final class SetChecker implements Checker {
    @Override
    public String name() {
      return "set";
    }

    @Override
    public boolean appliesTo(Operation operation) {
      return operation.action() instanceof Action.Add
          || operation.action() instanceof Action.ReadSet;
    }

    @Override
    public Verdict check(List<Operation> history, Limits limits) {
      Map<String, List<Operation>> sets = new TreeMap<>();
      for (Operation operation : history) {
        if (operation.action() instanceof Action.Add add) {
          sets.computeIfAbsent(add.set(), set -> new ArrayList<>()).add(operation);
        } else if (operation.action() instanceof Action.ReadSet read && operation.isOk()) {
          sets.computeIfAbsent(read.set(), set -> new ArrayList<>()).add(operation);
        }
      }
      Findings findings = new Findings();
      long unread = 0;
      for (List<Operation> operations : sets.values()) {
        unread += new OneSet(operations, findings).check();
      }
      return findings.isEmpty() && unread > 0
          ? new Verdict.Unknown(unread + " acknowledged elements are covered by no later read")
          : findings.verdict();
    }

    private static final class OneSet {
      private final List<Operation> operations;
      private final Findings findings;
      private final Map<Long, Integer> numbers = new HashMap<>();
      private final List<Operation> adds = new ArrayList<>();

      /** The operation that made each element due. */
      private final List<Operation> shownBy = new ArrayList<>();

      private final BitSet due = new BitSet();
      private final Map<Integer, Operation> missedBy = new TreeMap<>();
      private final Map<Integer, Long> lastSeen = new HashMap<>();
      private long lastRead = Long.MIN_VALUE;

      OneSet(List<Operation> operations, Findings findings) {
        this.operations = operations;
        this.findings = findings;
      }

      /** Returns the number of elements that no later read covers. */
      long check() {
        for (Operation operation : operations) {
          if (operation.action() instanceof Action.Add add) {
            numbers.put(add.element(), adds.size());
            adds.add(operation);
            shownBy.add(operation);
          }
        }
        RealTime.walk(operations, this::returned, this::called);
        missedBy.forEach((number, read) -> {
          boolean isBack = lastSeen.getOrDefault(number, Long.MIN_VALUE) > read.call();
          findings.add(
              isBack ? "stale" : "lost",
              element(number) + (isBack ? " is missing for a while" : " is gone"),
              shownBy.get(number),
              read);
        });
        return adds.stream().filter(add -> add.isOk() && add.end() >= lastRead).count();
      }

      private void returned(Operation operation) {
        if (operation.action() instanceof Action.Add add) {
          due.set(numbers.get(add.element()));
        } else if (operation.action() instanceof Action.ReadSet read) {
          for (long element : read.elements()) {
            Integer number = numbers.get(element);
            if (number != null && !due.get(number)) {
              due.set(number);
              shownBy.set(number, operation);
            }
          }
        }
      }

      private void called(Operation operation) {
        if (!(operation.action() instanceof Action.ReadSet read)) {
          return;
        }
        lastRead = Math.max(lastRead, operation.call());
        BitSet seen = new BitSet(adds.size());
        for (long element : read.elements()) {
          Integer number = numbers.get(element);
          if (number == null) {
            findings.add("phantom", element + " was never added", operation);
            continue;
          }
          if (seen.get(number)) {
            findings.add("duplicate", element + " is there twice", operation);
          }
          if (adds.get(number).outcome() == Outcome.FAILED) {
            findings.add("phantom", element + " is there, and its add failed", operation);
          }
          seen.set(number);
          lastSeen.put(number, operation.call());
        }
        BitSet missing = (BitSet) due.clone();
        missing.andNot(seen);
        missing.stream().forEach(number -> missedBy.putIfAbsent(number, operation));
      }

      private long element(int number) {
        return ((Action.Add) adds.get(number).action()).element();
      }
    }
  }

  /**
   * Checks that each addition to a counter happened once. A read must include everything that was
   * acknowledged before it, and may include additions that were in flight or got no response. A
   * value outside these bounds means that an addition was lost or applied twice. A counter that is
   * only incremented never decreases.
   */
  public static final class CounterChecker implements Checker {
    @Override
    public String name() {
      return "counter";
    }

    @Override
    public boolean appliesTo(Operation operation) {
      return operation.action() instanceof Action.Increase
          || operation.action() instanceof Action.ReadCounter;
    }

    @Override
    public Verdict check(List<Operation> history, Limits limits) {
      Map<String, List<Operation>> counters = new TreeMap<>();
      for (Operation operation : history) {
        if (operation.action() instanceof Action.Increase increase
            && operation.outcome() != Outcome.FAILED) {
          counters.computeIfAbsent(increase.counter(), key -> new ArrayList<>()).add(operation);
        } else if (operation.action() instanceof Action.ReadCounter read && operation.isOk()) {
          counters.computeIfAbsent(read.counter(), key -> new ArrayList<>()).add(operation);
        }
      }
      Findings findings = new Findings();
      long unread = 0;
      for (List<Operation> operations : counters.values()) {
        unread += new OneCounter(operations, findings).check();
      }
      return findings.isEmpty() && unread > 0
          ? new Verdict.Unknown(unread + " acknowledged additions are covered by no later read")
          : findings.verdict();
    }

    /**
     * The sums of additions and subtractions. Those of unknown outcome widen the range of possible
     * values.
     */
    private record Sum(long up, long down) {
      static final Sum ZERO = new Sum(0, 0);

      Sum and(Operation operation) {
        long by = ((Action.Increase) operation.action()).by();
        return new Sum(up + Math.max(by, 0), down + Math.min(by, 0));
      }
    }

    private static final class OneCounter {
      private final List<Operation> operations;
      private final Findings findings;
      private final List<Operation> reads;
      private final Map<Operation, Sum> acknowledgedAtCall = new HashMap<>();
      private Sum acknowledged = Sum.ZERO;
      private long lastRead = Long.MIN_VALUE;

      OneCounter(List<Operation> operations, Findings findings) {
        this.operations = operations;
        this.findings = findings;
        reads =
            operations.stream()
                .filter(it -> it.action() instanceof Action.ReadCounter)
                .sorted(Comparator.comparingLong(Operation::end))
                .toList();
      }

      /** Returns the number of additions that no later read covers. */
      long check() {
        RealTime.walk(operations, this::returned, this::called);
        List<Operation> additions =
            operations.stream()
                .filter(it -> it.action() instanceof Action.Increase)
                .sorted(Comparator.comparingLong(Operation::call))
                .toList();
        Sum begun = Sum.ZERO;
        int next = 0;
        for (Operation read : reads) {
          while (next < additions.size() && additions.get(next).call() <= read.end()) {
            begun = begun.and(additions.get(next));
            next++;
          }
          evaluate(read, begun);
        }
        if (begun.down == 0) {
          MonotonicCheck.check(
              reads,
              read -> ((Action.ReadCounter) read.action()).value(),
              (before, read) ->
                  findings.add("lost addition", "it was higher before", before, read));
        }
        return additions.stream().filter(it -> it.isOk() && it.end() >= lastRead).count();
      }

      private void returned(Operation operation) {
        if (operation.action() instanceof Action.Increase) {
          acknowledged = acknowledged.and(operation);
        }
      }

      private void called(Operation operation) {
        if (operation.action() instanceof Action.ReadCounter) {
          acknowledgedAtCall.put(operation, acknowledged);
          lastRead = Math.max(lastRead, operation.call());
        }
      }

      private void evaluate(Operation read, Sum begun) {
        Sum certain = acknowledgedAtCall.get(read);
        long least = certain.up + begun.down;
        long most = certain.down + begun.up;
        long value = ((Action.ReadCounter) read.action()).value();
        if (value < least || value > most) {
          findings.add(
              value < least ? "lost addition" : "addition done twice",
              "it is " + value + ", and can be " + least + " to " + most,
              read);
        }
      }
    }
  }
}
