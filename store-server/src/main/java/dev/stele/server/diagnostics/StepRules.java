// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.diagnostics;

import dev.stele.proto.peer.v1.CallersResponse;
import dev.stele.proto.v1.CheckStepRequest.Step;
import dev.stele.proto.v1.Finding;
import java.util.ArrayList;
import java.util.Collection;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/** Decides from the reports of all nodes and relays whether a step is known to be safe. */
final class StepRules {
  /** Further lines of one finding are only counted. */
  static final int LINES_MAX = 1_000;

  private final Map<Problem, List<String>> evidence = new EnumMap<>(Problem.class);
  private final Map<Problem, Set<String>> affected = new EnumMap<>(Problem.class);

  private StepRules() {}

  /**
   * Empty only if the step is safe.
   *
   * @param reports by the id of their node or relay
   * @param failures why the others that were asked have none
   */
  static List<Finding> findings(
      Step step, Map<String, CallersResponse> reports, Map<String, String> failures) {
    if (failures.isEmpty() && reports.values().stream().allMatch(CallersResponse::getDone)) {
      return List.of();
    }
    StepRules rules = new StepRules();
    Problem refused =
        step == Step.ENFORCE ? Problem.UNAUTHORIZED_CALLERS : Problem.PLAINTEXT_CALLERS;
    Map<String, CallersResponse> sorted = new TreeMap<>(reports);
    Map<String, String> unknown = new TreeMap<>(failures);
    sorted.forEach((id, report) -> {
      rules.add(Problem.PLAINTEXT_PEERS, id, report.getPeersList());
      rules.add(refused, id, report.getCallersList());
      rules.add(Problem.CALLERS_UNKNOWN, id, report.getGapsList());
      report.getServersList().stream()
          .filter(server -> !reports.containsKey(server))
          .forEach(server -> unknown.putIfAbsent(server, "left the cluster within the period"));
    });
    // The leader checks a write, but only the node that the client called knows its address.
    if (reports.values().stream().anyMatch(CallersResponse::getRefusesAnonymous)) {
      sorted.forEach((id, report) -> rules.add(refused, id, report.getAnonymousList()));
    }
    unknown.forEach((id, why) -> rules.add(Problem.CALLERS_UNKNOWN, id, List.of(why)));
    return rules.all();
  }

  private void add(Problem problem, String id, Collection<String> lines) {
    for (String line : lines) {
      evidence.computeIfAbsent(problem, first -> new ArrayList<>()).add(id + ": " + line);
      affected.computeIfAbsent(problem, first -> new TreeSet<>()).add(id);
    }
  }

  private List<Finding> all() {
    List<Finding> findings = new ArrayList<>();
    evidence.forEach((problem, lines) -> {
      int more = lines.size() - LINES_MAX;
      String shown = String.join("; ", more > 0 ? lines.subList(0, LINES_MAX) : lines);
      findings.add(
          problem.finding(
              affected.getOrDefault(problem, Set.of()),
              more > 0 ? shown + "; and " + more + " more" : shown));
    });
    return findings;
  }
}
