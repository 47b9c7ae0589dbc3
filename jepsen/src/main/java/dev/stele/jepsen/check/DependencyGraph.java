// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.check;

import dev.stele.jepsen.check.DependencyGraph.Dependency.Kind;
import dev.stele.jepsen.check.ListAppendChecker.ObservedLists;
import dev.stele.jepsen.check.ListAppendChecker.ObservedLists.Element;
import dev.stele.jepsen.check.ListAppendChecker.ObservedLists.View;
import dev.stele.jepsen.check.Verdict.Findings;
import dev.stele.jepsen.history.Operation;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** The dependencies between transactions. */
final class DependencyGraph {
  private static final int UNSEEN = -1;

  private final List<List<Dependency>> from = new ArrayList<>();

  DependencyGraph(int transactions) {
    for (int i = 0; i < transactions; i++) {
      from.add(new ArrayList<>());
    }
  }

  void add(Dependency dependency) {
    if (dependency.from() != dependency.to()) {
      from.get(dependency.from()).add(dependency);
    }
  }

  List<Dependency> from(int transaction) {
    return from.get(transaction);
  }

  /**
   * The strongly connected components of more than one transaction, by these kinds of dependencies
   * (Tarjan, <i>Depth-first search and linear graph algorithms</i>, SIAM J. Comput. 1(2), 1972),
   * without recursion.
   */
  List<List<Integer>> components(Set<Kind> kinds) {
    return new Tarjan(kinds).run();
  }

  /** The shortest path between two transactions within {@code inside}; null when there is none. */
  @Nullable List<Dependency> path(int start, int end, Set<Kind> kinds, Set<Integer> inside) {
    Map<Integer, Dependency> reachedBy = new HashMap<>();
    Deque<Integer> queue = new ArrayDeque<>(List.of(start));
    while (!queue.isEmpty()) {
      for (Dependency step : from.get(queue.remove())) {
        if (!kinds.contains(step.kind()) || !inside.contains(step.to())) {
          continue;
        }
        if (reachedBy.putIfAbsent(step.to(), step) == null) {
          if (step.to() == end) {
            return back(reachedBy, start, end);
          }
          queue.add(step.to());
        }
      }
    }
    return null;
  }

  private static List<Dependency> back(Map<Integer, Dependency> reachedBy, int start, int end) {
    List<Dependency> path = new ArrayList<>();
    int at = end;
    do {
      Dependency step = reachedBy.get(at);
      path.add(step);
      at = step.from();
    } while (at != start);
    Collections.reverse(path);
    return path;
  }

  private final class Tarjan {
    private final Set<Kind> kinds;
    private final int[] index = new int[from.size()];
    private final int[] low = new int[from.size()];
    private final int[] nextStep = new int[from.size()];
    private final boolean[] onStack = new boolean[from.size()];
    private final Deque<Integer> stack = new ArrayDeque<>();
    private final List<List<Integer>> components = new ArrayList<>();
    private int count;

    Tarjan(Set<Kind> kinds) {
      this.kinds = kinds;
      Arrays.fill(index, UNSEEN);
    }

    List<List<Integer>> run() {
      for (int root = 0; root < index.length; root++) {
        if (index[root] == UNSEEN) {
          visit(root);
        }
      }
      return components;
    }

    private void visit(int root) {
      Deque<Integer> path = new ArrayDeque<>();
      enter(root, path);
      while (!path.isEmpty()) {
        int at = path.element();
        if (nextStep[at] < from.get(at).size()) {
          Dependency step = from.get(at).get(nextStep[at]++);
          if (!kinds.contains(step.kind())) {
            continue;
          }
          if (index[step.to()] == UNSEEN) {
            enter(step.to(), path);
          } else if (onStack[step.to()]) {
            low[at] = Math.min(low[at], index[step.to()]);
          }
          continue;
        }
        path.remove();
        if (!path.isEmpty()) {
          low[path.element()] = Math.min(low[path.element()], low[at]);
        }
        if (low[at] == index[at]) {
          leave(at);
        }
      }
    }

    private void enter(int transaction, Deque<Integer> path) {
      index[transaction] = count;
      low[transaction] = count;
      count++;
      onStack[transaction] = true;
      stack.push(transaction);
      path.push(transaction);
    }

    private void leave(int root) {
      List<Integer> component = new ArrayList<>();
      int member;
      do {
        member = stack.pop();
        onStack[member] = false;
        component.add(member);
      } while (member != root);
      if (component.size() > 1) {
        components.add(component);
      }
    }
  }

  /**
   * Finds the dependencies (Kingsbury and Alvaro, <i>Elle</i>, VLDB 14(3), 2020, section 4). Lists
   * show the order of the appends. An element that was certainly appended and is in no view came
   * after all that were read.
   */
  static final class Dependencies {
    private final List<Operation> transactions;
    private final ObservedLists lists;
    private final Findings findings;
    private final DependencyGraph graph;

    private Dependencies(List<Operation> transactions, ObservedLists lists, Findings findings) {
      this.transactions = transactions;
      this.lists = lists;
      this.findings = findings;
      graph = new DependencyGraph(transactions.size());
    }

    static DependencyGraph of(
        List<Operation> transactions, ObservedLists lists, boolean realTime, Findings findings) {
      Dependencies all = new Dependencies(transactions, lists, findings);
      Map<String, List<Element>> unseen = all.unseen();
      all.orderWriters(unseen);
      lists.views().forEach(view -> all.orderReader(view, unseen));
      if (realTime) {
        all.orderByTime();
      }
      return all.graph;
    }

    /** Elements that were certainly appended, and are in no view. */
    private Map<String, List<Element>> unseen() {
      Set<Element> seen = new HashSet<>();
      lists
          .longest()
          .forEach(
              (key, view) -> view.elements().forEach(value -> seen.add(new Element(key, value))));
      Map<String, List<Element>> unseen = new HashMap<>();
      lists
          .writers()
          .forEach((element, writer) -> {
            if (transactions.get(writer).isOk() && !seen.contains(element)) {
              unseen.computeIfAbsent(element.key(), key -> new ArrayList<>()).add(element);
            }
          });
      return unseen;
    }

    private void orderWriters(Map<String, List<Element>> unseen) {
      for (View view : lists.longest().values()) {
        Integer before = null;
        for (long value : view.elements()) {
          Element element = new Element(view.key(), value);
          Integer writer = lists.writers().get(element);
          if (before != null && writer != null) {
            add(before, writer, Kind.WW, element);
          }
          before = writer;
        }
        if (before != null) {
          for (Element element : unseen.getOrDefault(view.key(), List.of())) {
            add(before, lists.writers().get(element), Kind.WW, element);
          }
        }
      }
    }

    private void orderReader(View view, Map<String, List<Element>> unseen) {
      int seen = view.elements().size();
      if (seen > 0) {
        Element last = new Element(view.key(), view.elements().get(seen - 1));
        Integer writer = lists.writers().get(last);
        if (writer != null) {
          add(writer, view.reader(), Kind.WR, last);
        }
      }
      List<Long> order = lists.longest().get(view.key()).elements();
      List<Element> missed =
          seen < order.size()
              ? List.of(new Element(view.key(), order.get(seen)))
              : unseen.getOrDefault(view.key(), List.of());
      for (Element element : missed) {
        Integer writer = lists.writers().get(element);
        if (writer != null) {
          add(view.reader(), writer, Kind.RW, element);
        }
      }
    }

    private void add(int from, int to, Kind kind, Element element) {
      Dependency dependency = new Dependency(from, to, kind, element.key(), element.value());
      graph.add(dependency);
      long first = transactions.get(from).revision();
      long second = transactions.get(to).revision();
      // A transaction that only reads has the revision of the state that it read.
      boolean isInOrder = kind == Kind.WR ? first <= second : first < second;
      if (from != to && first > 0 && second > 0 && !isInOrder) {
        findings.add(
            "revisions out of order",
            dependency.text(1, 2) + ", but their revisions say otherwise",
            transactions.get(from),
            transactions.get(to));
      }
    }

    /**
     * Adds the order of real time. A call is linked only with the latest of the transactions that
     * had returned: the others come before them.
     */
    private void orderByTime() {
      List<Integer> calls =
          IntStream.range(0, transactions.size())
              .boxed()
              .sorted(Comparator.comparingLong(number -> transactions.get(number).call()))
              .toList();
      List<Integer> ends =
          calls.stream()
              .filter(number -> transactions.get(number).isOk())
              .sorted(Comparator.comparingLong(number -> transactions.get(number).end()))
              .toList();
      List<Integer> latest = new ArrayList<>();
      int returned = 0;
      for (int number : calls) {
        Operation called = transactions.get(number);
        while (returned < ends.size() && transactions.get(ends.get(returned)).isBefore(called)) {
          Operation next = transactions.get(ends.get(returned));
          latest.removeIf(earlier -> transactions.get(earlier).isBefore(next));
          latest.add(ends.get(returned));
          returned++;
        }
        for (int earlier : latest) {
          graph.add(new Dependency(earlier, number, Kind.REAL_TIME, "", 0));
        }
      }
    }
  }

  /**
   * One transaction has to come before another.
   *
   * @param from the first transaction's number
   * @param to the second transaction's number
   * @param kind why
   * @param key of the list that shows it; empty for real time
   * @param element that {@code to} appended, or that it read last
   */
  record Dependency(int from, int to, Kind kind, String key, long element) {
    /** The names are Adya's (<i>Weak Consistency</i>, MIT 1999, section 3.1). */
    enum Kind {
      /** The second overwrote what the first had written. */
      WW,
      /** The second read what the first had written. */
      WR,
      /** The first read what the second overwrote. */
      RW,
      /** The first had returned before the second was called. */
      REAL_TIME
    }

    /** In words; transactions are numbered as in the evidence. */
    String text(int first, int second) {
      String one = "T" + first;
      String other = "T" + second;
      return switch (kind) {
        case WW -> one + " appended to " + key + " before " + other + " appended " + element;
        case WR -> other + " saw " + element + " in " + key + ", which " + one + " appended";
        case RW ->
            one + " did not see " + element + " in " + key + ", which " + other + " appended";
        case REAL_TIME -> one + " had returned before " + other + " was called";
      };
    }
  }
}
