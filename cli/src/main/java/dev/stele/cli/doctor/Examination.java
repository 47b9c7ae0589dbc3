// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.doctor;

import dev.stele.client.error.SteleException;
import dev.stele.proto.v1.ClusterNode;
import dev.stele.proto.v1.DiagnosticsGrpc;
import dev.stele.proto.v1.Finding;
import dev.stele.proto.v1.FindingsResponse;
import dev.stele.proto.v1.InspectRequest;
import dev.stele.proto.v1.ResponseHeader;
import dev.stele.server.diagnostics.Doctor;
import dev.stele.server.diagnostics.Inspection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/**
 * The result of inspecting every node directly.
 *
 * @param endpoints where to call each node, by id, whether or not it answered
 */
record Examination(
    List<Inspection> inspections, SortedMap<String, String> endpoints, List<Finding> findings) {

  /**
   * Asks the given endpoints, and then the other members that those name. Fails if none answers.
   */
  static Examination of(Nodes nodes) {
    Map<String, Inspection> answered = new LinkedHashMap<>();
    Map<String, SteleException> failed = new LinkedHashMap<>();
    inspect(nodes, nodes.endpoints(), answered, failed);
    if (answered.isEmpty()) {
      throw Nodes.noneAnswered(failed.values());
    }
    SortedMap<String, String> endpoints = new TreeMap<>();
    for (ClusterNode member : Doctor.newest(answered.values()).response().getNodesList()) {
      endpoints.put(member.getId(), member.getClient());
    }
    // A given endpoint may work where the advertised one does not, as through a tunnel.
    answered.forEach((endpoint, node) -> endpoints.put(node.id(), endpoint));
    inspect(
        nodes,
        endpoints.values().stream().filter(each -> !nodes.endpoints().contains(each)).toList(),
        answered,
        failed);

    Map<String, String> failures = new TreeMap<>();
    endpoints.forEach((id, endpoint) -> {
      if (failed.containsKey(endpoint)) {
        failures.put(id, failed.get(endpoint).getMessage());
      }
    });
    Map<List<Object>, Inspection> distinct = new LinkedHashMap<>();
    for (Inspection node : answered.values()) {
      ResponseHeader header = node.response().getHeader();
      distinct.put(List.of(node.id(), header.getClusterId(), header.getEpoch()), node);
    }
    List<Inspection> inspections = List.copyOf(distinct.values());
    return new Examination(inspections, endpoints, Doctor.findings(inspections, failures));
  }

  private static void inspect(
      Nodes nodes,
      List<String> endpoints,
      Map<String, Inspection> answered,
      Map<String, SteleException> failed) {
    Map<String, CompletableFuture<Inspection>> asked = new LinkedHashMap<>();
    for (String endpoint : endpoints) {
      long askedMillis = System.currentTimeMillis();
      asked.put(
          endpoint,
          nodes
              .call(
                  endpoint, DiagnosticsGrpc.getInspectMethod(), InspectRequest.getDefaultInstance())
              .thenApply(
                  response -> new Inspection(response, askedMillis, System.currentTimeMillis())));
    }
    asked.forEach((endpoint, call) ->
        Nodes.await(call, failure -> failed.put(endpoint, failure))
            .ifPresent(node -> answered.put(endpoint, node)));
  }

  /** The findings as the RPC of that name returns them. */
  FindingsResponse response() {
    return FindingsResponse.newBuilder()
        .setHeader(Doctor.newest(inspections).response().getHeader())
        .addAllFindings(findings)
        .build();
  }
}
