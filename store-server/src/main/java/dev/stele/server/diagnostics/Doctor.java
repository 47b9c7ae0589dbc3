// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.diagnostics;

import dev.stele.proto.v1.Finding;
import dev.stele.proto.v1.ResponseHeader;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The rules of {@code stele doctor} and of Findings, as a pure function of the nodes' responses.
 */
public final class Doctor {
  private Doctor() {}

  /**
   * Returns the findings, the worst first.
   *
   * @param inspections at least one
   * @param failures why the other members could not be inspected, by id
   */
  public static List<Finding> findings(List<Inspection> inspections, Map<String, String> failures) {
    Observations found = new Observations();
    List<Inspection> nodes =
        inspections.stream().sorted(Comparator.comparing(Inspection::id)).toList();
    Optional<String> clusters = ClusterRules.difference(nodes, Doctor::cluster);
    if (clusters.isPresent()) {
      // Comparing unrelated nodes would only mislead.
      found.add(Problem.CLUSTERS_DIFFER, clusters.get());
      return found.findings();
    }
    Inspection newest = newest(nodes);
    new ClusterRules(nodes, newest.response().getNodesList(), found).check(failures);
    nodes.forEach(node -> NodeRules.check(node, found));
    NodeRules.checkQuotas(newest, found);
    return found.findings();
  }

  /** The node with the most recent view of the membership and the store. */
  public static Inspection newest(Collection<Inspection> inspections) {
    return Collections.max(
        inspections,
        Comparator.<Inspection>comparingLong(node -> node.status().getApplied())
            // After a restart before its first flush, a node with data has applied nothing either.
            .thenComparing(node -> !node.hasLostItsData()));
  }

  /** Whether an election or a short pause can cause the finding. */
  public static boolean mayBeTransient(Finding finding) {
    return Stream.of(
            Problem.AWAITING_FOUNDERS,
            Problem.NO_LEADER,
            Problem.NODE_DOWN,
            Problem.LINK_DOWN,
            Problem.NOT_READY,
            Problem.NOT_INSPECTED)
        .anyMatch(problem -> problem.rule().equals(finding.getRule()));
  }

  private static String cluster(Inspection node) {
    ResponseHeader header = node.response().getHeader();
    return header.getClusterId().isEmpty()
        ? ""
        : "cluster " + header.getClusterId() + " in epoch " + header.getEpoch();
  }
}
