// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.check;

import dev.stele.jepsen.history.Operation;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

public sealed interface Verdict {
  /**
   * The guarantee held.
   *
   * @param notes remarks
   */
  record Valid(List<String> notes) implements Verdict {
    public Valid {
      notes = List.copyOf(notes);
    }
  }

  /**
   * The guarantee was violated.
   *
   * @param first some of the anomalies, at least one
   * @param total how many were found; there may be more, because some checkers stop early
   * @param notes remarks
   */
  record Anomalies(List<Anomaly> first, long total, List<String> notes) implements Verdict {
    public Anomalies {
      first = List.copyOf(first);
      notes = List.copyOf(notes);
      if (first.isEmpty() || total < first.size()) {
        throw new IllegalArgumentException(total + " anomalies, of which " + first);
      }
    }
  }

  /**
   * The checker could not decide: the history lacks something, or the check would take too long.
   * This is not a pass.
   */
  record Unknown(String reason) implements Verdict {}

  /** Whether the guarantee held. */
  default boolean isValid() {
    return this instanceof Valid;
  }

  /**
   * A violation of a guarantee.
   *
   * @param name of its type, as in the literature
   * @param says a description of what happened
   * @param evidence the operations that show it, in order
   */
  record Anomaly(String name, String says, List<Operation> evidence) {
    public Anomaly {
      evidence = List.copyOf(evidence);
    }

    /** With its evidence, a line each. */
    public String text() {
      StringBuilder text = new StringBuilder(name).append(": ").append(says);
      for (int i = 0; i < evidence.size(); i++) {
        text.append("\n  ").append(i + 1).append(". ").append(evidence.get(i));
      }
      return text.toString();
    }
  }

  /** Collects the anomalies of a checker: it keeps the first ones, and counts the others. */
  final class Findings {
    public static final int MAX_KEPT = 20;

    private final List<Anomaly> first = new ArrayList<>();
    private final List<String> notes = new ArrayList<>();
    private long total;

    public void add(String name, String says, Operation... evidence) {
      add(new Anomaly(name, says, List.of(evidence)));
    }

    public void add(Anomaly anomaly) {
      total++;
      if (first.size() < MAX_KEPT) {
        first.add(anomaly);
      }
    }

    public void note(String text) {
      if (notes.size() < MAX_KEPT) {
        notes.add(text);
      }
    }

    public boolean isEmpty() {
      return total == 0;
    }

    /** The verdict after the whole history was checked. */
    public Verdict verdict() {
      return isEmpty() ? new Verdict.Valid(notes) : new Verdict.Anomalies(first, total, notes);
    }
  }

  /**
   * The verdicts of all checkers on one history.
   *
   * @param workload or dialect
   * @param operations how many it has
   * @param verdicts by the checker's name
   */
  record CheckResult(String workload, long operations, Map<String, Verdict> verdicts) {
    public CheckResult {
      verdicts = Collections.unmodifiableMap(new TreeMap<>(verdicts));
    }

    /**
     * Anomalies if any checker found some. Valid only if there is at least one checker, and all
     * report valid.
     */
    public Verdict overall() {
      List<Anomaly> first = new ArrayList<>();
      List<String> notes = new ArrayList<>();
      List<String> unknown = new ArrayList<>();
      long total = 0;
      for (Map.Entry<String, Verdict> entry : verdicts.entrySet()) {
        switch (entry.getValue()) {
          case Verdict.Anomalies anomalies -> {
            first.addAll(anomalies.first());
            notes.addAll(anomalies.notes());
            total += anomalies.total();
          }
          case Verdict.Valid valid -> notes.addAll(valid.notes());
          case Verdict.Unknown(String reason) -> unknown.add(entry.getKey() + ": " + reason);
        }
      }
      if (total > 0) {
        return new Verdict.Anomalies(first, total, notes);
      }
      if (verdicts.isEmpty()) {
        return new Verdict.Unknown("it has nothing that can be checked");
      }
      return unknown.isEmpty()
          ? new Verdict.Valid(notes)
          : new Verdict.Unknown(String.join("; ", unknown));
    }
  }
}
