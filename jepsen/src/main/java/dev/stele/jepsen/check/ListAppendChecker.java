// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.check;

import dev.stele.jepsen.check.Checker.Limits;
import dev.stele.jepsen.check.DependencyGraph.Dependencies;
import dev.stele.jepsen.check.DependencyGraph.Dependency;
import dev.stele.jepsen.check.DependencyGraph.Dependency.Kind;
import dev.stele.jepsen.check.Verdict.Anomaly;
import dev.stele.jepsen.check.Verdict.Findings;
import dev.stele.jepsen.history.Action;
import dev.stele.jepsen.history.Operation;
import dev.stele.jepsen.history.Operation.Outcome;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.ToIntFunction;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Checks that transactions on lists are serializable; with real time, that they are strictly
 * serializable.
 *
 * <p>It works like Elle (Kingsbury and Alvaro, VLDB 14(3), 2020). Appended elements are unique, so
 * each list shows its own history, and transactions that can't be ordered form a cycle. The time is
 * linear in the history, and every anomaly is found that the reads show.
 *
 * @param name its name on the command line
 * @param realTime whether the order of calls and returns counts
 */
public record ListAppendChecker(String name, boolean realTime) implements Checker {
  @Override
  public boolean appliesTo(Operation operation) {
    return operation.action() instanceof Action.Txn;
  }

  @Override
  public Verdict check(List<Operation> history, Limits limits) {
    List<Operation> transactions = history.stream().filter(this::appliesTo).toList();
    Findings findings = new Findings();
    ObservedLists lists = new ObservedLists(transactions, findings);
    if (lists.twice().isPresent()) {
      return new Verdict.Unknown(
          "the workload is faulty: it appended " + lists.twice().get() + " more than once");
    }
    if (lists.views().isEmpty()) {
      return new Verdict.Unknown("no transaction read a list");
    }
    DependencyGraph graph = Dependencies.of(transactions, lists, realTime, findings);
    new CycleFinder(transactions, graph, findings).find(realTime);
    return findings.verdict();
  }

  /**
   * The order of each list's elements, as reads show it. Also finds elements that no read may
   * return.
   */
  static final class ObservedLists {
    /** An element of a list. */
    record Element(String key, long value) {}

    /**
     * The elements that a transaction read of a list, without those that it appended itself.
     *
     * @param reader the transaction's number
     */
    record View(int reader, String key, List<Long> elements) {}

    private final List<Operation> transactions;
    private final Findings findings;
    private final Map<Element, Integer> writers = new HashMap<>();
    private final Map<Element, Element> lastOfWriter = new HashMap<>();
    private final Map<String, View> longest = new HashMap<>();
    private final List<View> views = new ArrayList<>();
    private Optional<Element> twice = Optional.empty();

    ObservedLists(List<Operation> transactions, Findings findings) {
      this.transactions = transactions;
      this.findings = findings;
      for (int i = 0; i < transactions.size(); i++) {
        gatherAppends(i);
      }
      for (int i = 0; i < transactions.size(); i++) {
        if (transactions.get(i).isOk()) {
          gatherViews(i);
        }
      }
      for (View view : views) {
        longest.merge(view.key, view, (a, b) -> a.elements.size() >= b.elements.size() ? a : b);
      }
      views.forEach(this::checkView);
    }

    /** An element that was appended twice, so that reads can't tell which of the two they show. */
    Optional<Element> twice() {
      return twice;
    }

    /** The transaction that appended each element. */
    Map<Element, Integer> writers() {
      return writers;
    }

    List<View> views() {
      return views;
    }

    /** The longest view of each list, which shows the order of its elements. */
    Map<String, View> longest() {
      return longest;
    }

    static List<Action.Step> steps(Operation transaction) {
      return ((Action.Txn) transaction.action()).steps();
    }

    private void gatherAppends(int number) {
      Map<String, List<Element>> own = new HashMap<>();
      for (Action.Step step : steps(transactions.get(number))) {
        if (step instanceof Action.Append append) {
          Element element = new Element(append.key(), append.element());
          if (writers.put(element, number) != null) {
            twice = Optional.of(element);
          }
          own.computeIfAbsent(append.key(), key -> new ArrayList<>()).add(element);
        }
      }
      own.values()
          .forEach(all -> all.forEach(each -> lastOfWriter.put(each, all.get(all.size() - 1))));
    }

    private void gatherViews(int number) {
      Operation reader = transactions.get(number);
      // What the transaction must read from now on, once it has read the list; until then, what it
      // appended.
      Map<String, List<Long>> known = new HashMap<>();
      Map<String, List<Long>> appended = new HashMap<>();
      for (Action.Step step : steps(reader)) {
        switch (step) {
          case Action.Append append -> {
            Map<String, List<Long>> grows = known.containsKey(step.key()) ? known : appended;
            grows.computeIfAbsent(step.key(), key -> new ArrayList<>()).add(append.element());
          }
          case Action.ReadList read -> {
            List<Long> seen = read.elements();
            List<Long> own = appended.getOrDefault(read.key(), List.of());
            List<Long> expected = known.get(read.key());
            int others = seen.size() - own.size();
            if (expected == null && others >= 0 && seen.subList(others, seen.size()).equals(own)) {
              views.add(new View(number, read.key(), seen.subList(0, others)));
            } else if (expected == null || !expected.equals(seen)) {
              findings.add(
                  "internal",
                  "a transaction does not see in %s what it saw or did before"
                      .formatted(read.key()),
                  reader);
            }
            known.put(read.key(), new ArrayList<>(seen));
          }
        }
      }
    }

    private void checkView(View view) {
      Operation reader = transactions.get(view.reader);
      List<Long> elements = view.elements;
      if (new HashSet<>(elements).size() < elements.size()) {
        findings.add("duplicate elements", view.key + " holds an element twice", reader);
      }
      List<Long> order = longest.get(view.key).elements;
      if (!order.subList(0, elements.size()).equals(elements)) {
        findings.add(
            "incompatible order",
            "%s was seen in two orders, neither of which continues the other".formatted(view.key),
            reader,
            transactions.get(longest.get(view.key).reader));
      }
      for (long value : elements) {
        Integer writer = writers.get(new Element(view.key, value));
        if (writer == null) {
          findings.add("phantom", value + " in " + view.key + " was never appended", reader);
        } else if (transactions.get(writer).outcome() == Outcome.FAILED) {
          findings.add(
              "G1a",
              value + " in " + view.key + " was read, and its transaction failed",
              transactions.get(writer),
              reader);
        }
      }
      if (!elements.isEmpty()) {
        checkLast(view, new Element(view.key, elements.get(elements.size() - 1)));
      }
    }

    private void checkLast(View view, Element last) {
      Element end = lastOfWriter.getOrDefault(last, last);
      if (!end.equals(last) && writers.get(last) != view.reader) {
        findings.add(
            "G1b",
            String.format(
                Locale.ROOT,
                "%s was read up to %d, amid a transaction that went on to append %d",
                view.key,
                last.value,
                end.value),
            transactions.get(writers.get(last)),
            transactions.get(view.reader));
      }
    }
  }

  /**
   * Finds cycles: transactions of which each would have to come before the other. Names the worst
   * kind, as Adya does (<i>Weak Consistency</i>, MIT 1999, chapter 3). In a set of transactions
   * with a bad cycle it does not search for milder ones.
   */
  static final class CycleFinder {
    /** In a large set it searches for cycles through this many members or dependencies. */
    private static final int MAX_STARTS = 1_000;

    private static final Set<Kind> WRITES = EnumSet.of(Kind.WW);
    private static final Set<Kind> INFORMATION = EnumSet.of(Kind.WW, Kind.WR);
    private static final Set<Kind> ALL = EnumSet.of(Kind.WW, Kind.WR, Kind.RW);

    private final List<Operation> transactions;
    private final DependencyGraph graph;
    private final Findings findings;
    private final Set<Integer> reported = new HashSet<>();

    CycleFinder(List<Operation> transactions, DependencyGraph graph, Findings findings) {
      this.transactions = transactions;
      this.graph = graph;
      this.findings = findings;
    }

    /** Finds cycles without real time first, then those with it. */
    void find(boolean realTime) {
      for (boolean timed : realTime ? new boolean[] {false, true} : new boolean[] {false}) {
        String suffix = timed ? "-realtime" : "";
        find("G0" + suffix, kinds(WRITES, timed), false);
        find("G1c" + suffix, kinds(INFORMATION, timed), false);
        find("G-single" + suffix, kinds(ALL, timed), true);
        find("G2-item" + suffix, kinds(ALL, timed), false);
      }
    }

    private static Set<Kind> kinds(Set<Kind> kinds, boolean timed) {
      Set<Kind> all = EnumSet.copyOf(kinds);
      if (timed) {
        all.add(Kind.REAL_TIME);
      }
      return all;
    }

    /**
     * @param single whether the cycle must have exactly one dependency of a read that missed a
     *     write
     */
    private void find(String name, Set<Kind> kinds, boolean single) {
      for (List<Integer> component : graph.components(kinds)) {
        if (component.stream().anyMatch(reported::contains)) {
          continue;
        }
        List<Dependency> cycle = single ? single(component, kinds) : shortest(component, kinds);
        if (cycle != null) {
          reported.addAll(component);
          findings.add(anomaly(name, joined(cycle)));
        }
      }
    }

    private @Nullable List<Dependency> shortest(List<Integer> component, Set<Kind> kinds) {
      Set<Integer> inside = new HashSet<>(component);
      List<Dependency> best = null;
      for (int start : component.subList(0, Math.min(MAX_STARTS, component.size()))) {
        best = shorter(best, graph.path(start, start, kinds, inside));
      }
      return best;
    }

    private @Nullable List<Dependency> single(List<Integer> component, Set<Kind> kinds) {
      Set<Integer> inside = new HashSet<>(component);
      Set<Kind> others = EnumSet.copyOf(kinds);
      others.remove(Kind.RW);
      List<Dependency> best = null;
      List<Dependency> missed =
          component.stream()
              .flatMap(number -> graph.from(number).stream())
              .filter(step -> step.kind() == Kind.RW && inside.contains(step.to()))
              .limit(MAX_STARTS)
              .toList();
      for (Dependency step : missed) {
        List<Dependency> rest = graph.path(step.to(), step.from(), others, inside);
        if (rest != null) {
          List<Dependency> cycle = new ArrayList<>(List.of(step));
          cycle.addAll(rest);
          best = shorter(best, cycle);
        }
      }
      return best;
    }

    private static @Nullable List<Dependency> shorter(
        @Nullable List<Dependency> one, @Nullable List<Dependency> other) {
      if (one == null || other == null) {
        return one == null ? other : one;
      }
      return other.size() < one.size() ? other : one;
    }

    /**
     * Joins steps of real time: if one returned before a second, and that before a third, the first
     * returned before the third.
     */
    private static List<Dependency> joined(List<Dependency> cycle) {
      List<Dependency> joined = new ArrayList<>();
      for (Dependency step : startingAt(cycle, it -> it.kind() == Kind.REAL_TIME ? 1 : 0)) {
        int last = joined.size() - 1;
        if (last >= 0
            && step.kind() == Kind.REAL_TIME
            && joined.get(last).kind() == Kind.REAL_TIME) {
          int from = joined.remove(last).from();
          joined.add(new Dependency(from, step.to(), Kind.REAL_TIME, "", 0));
        } else {
          joined.add(step);
        }
      }
      return startingAt(joined, Dependency::from);
    }

    /** The same cycle, beginning with the step that has the lowest number. */
    private static List<Dependency> startingAt(
        List<Dependency> cycle, ToIntFunction<Dependency> number) {
      List<Dependency> turned = new ArrayList<>(cycle);
      Dependency first = Collections.min(cycle, Comparator.comparingInt(number));
      Collections.rotate(turned, -cycle.indexOf(first));
      return turned;
    }

    private Anomaly anomaly(String name, List<Dependency> cycle) {
      List<Integer> members = cycle.stream().map(Dependency::from).toList();
      String says =
          cycle.stream()
              .map(step ->
                  step.text(1 + members.indexOf(step.from()), 1 + members.indexOf(step.to())))
              .collect(Collectors.joining("; "));
      return new Anomaly(name, says, members.stream().map(transactions::get).toList());
    }
  }
}
