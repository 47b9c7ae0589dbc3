// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.diagnostics;

import dev.stele.proto.v1.Finding;
import dev.stele.server.lifecycle.Damage;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/** Collects what the rules observe into one finding per problem. */
final class Observations {
  /** Further observations of one problem are only counted. */
  static final int SHOWN_MAX = 12;

  private final Map<Problem, List<String>> evidence = new EnumMap<>(Problem.class);
  private final Map<Problem, Set<String>> affected = new EnumMap<>(Problem.class);

  private final Map<Problem, Finding> advice = new EnumMap<>(Problem.class);
  private Damage.Kind worstDamage = Damage.Kind.CORRUPT;
  private final Set<Problem> atLimit = EnumSet.noneOf(Problem.class);

  void add(Problem problem, String observation, String... nodes) {
    evidence.computeIfAbsent(problem, first -> new ArrayList<>()).add(observation);
    affected.computeIfAbsent(problem, first -> new TreeSet<>()).addAll(List.of(nodes));
  }

  /** Adds an observation about a quota, which may be used up. */
  void quota(Problem problem, String observation, boolean isFull) {
    add(problem, observation + (isFull ? ", so new facts are rejected" : ""));
    if (isFull) {
      atLimit.add(problem);
    }
  }

  /** Adds the alarm CORRUPT. The advice is that for its most delicate cause. */
  void damage(Inspection node, Damage damage) {
    at(node, Problem.CORRUPT, damage.cause());
    worstDamage = Collections.max(List.of(worstDamage, damage.kind()));
  }

  /** Replaces the general texts of a problem whose cause is known. */
  void advise(Problem problem, String summary, String nextStep, String runbook) {
    advice.put(
        problem,
        Finding.newBuilder()
            .setSummary(summary)
            .setNextStep(nextStep)
            .setRunbook("docs/operations/" + runbook)
            .build());
  }

  private Finding withAdvice(Problem problem, Finding finding) {
    if (problem != Problem.CORRUPT) {
      return finding.toBuilder()
          .mergeFrom(advice.getOrDefault(problem, Finding.getDefaultInstance()))
          .build();
    }
    Finding.Builder advised = finding.toBuilder().setNextStep(worstDamage.nextStep());
    return worstDamage.mayBeOnlyCopy() && worstDamage != Damage.Kind.UNKNOWN
        ? advised
            .setSummary(
                "The data is of another history than the cluster's on "
                    + String.join(", ", finding.getNodesList()))
            .setRunbook("docs/operations/disaster-recovery.md#two-histories")
            .build()
        : advised.build();
  }

  /** Adds an observation about one node. */
  void at(Inspection node, Problem problem, String observation) {
    add(problem, node.id() + ": " + observation, node.id());
  }

  List<Finding> findings() {
    List<Finding> findings = new ArrayList<>();
    evidence.forEach((problem, all) -> {
      int more = all.size() - SHOWN_MAX;
      String shown = all.stream().limit(SHOWN_MAX).collect(Collectors.joining("; "));
      Finding finding =
          problem.finding(
              affected.get(problem), more > 0 ? shown + "; and " + more + " more" : shown);
      findings.add(
          atLimit.contains(problem)
              ? finding.toBuilder().setSummary(problem.summaryAtLimit()).build()
              : withAdvice(problem, finding));
    });
    return findings;
  }
}
