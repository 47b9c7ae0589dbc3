// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.doctor;

import com.google.protobuf.ByteString;
import dev.stele.cli.ExitCode;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.Table;
import dev.stele.client.error.ForbiddenException;
import dev.stele.client.error.Reason;
import dev.stele.client.error.SteleException;
import dev.stele.proto.v1.FactsGrpc;
import dev.stele.proto.v1.GetRequest;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import picocli.CommandLine.Command;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele cluster health}. */
@Command(
    name = "health",
    header = "Check that each endpoint can reach a quorum.",
    description =
        "Sends a linearizable read to each endpoint. Exits with code 0 if all serve it, 1 if only some do, and 3 if none does. No role is needed. 'stele doctor' checks all nodes and their alarms.",
    footer = "  stele cluster health")
public final class HealthCommand extends DiagnosticCommand {
  private static final GetRequest PROBE =
      GetRequest.newBuilder().setKey(ByteString.copyFromUtf8("config/health")).build();

  @Override
  int run(Nodes nodes) {
    Map<String, CompletableFuture<?>> calls = new LinkedHashMap<>();
    nodes.endpoints().forEach(it -> calls.put(it, nodes.call(it, FactsGrpc.getGetMethod(), PROBE)));
    Map<String, SteleException> failures = new LinkedHashMap<>();
    calls.forEach((endpoint, call) -> Nodes.await(call, why -> failures.put(endpoint, why)));
    // A node checks the rights to a key only after the quorum has confirmed the read.
    failures
        .values()
        .removeIf(it -> it.reason() == Reason.FORBIDDEN && it.field().orElse("").equals("key"));
    for (SteleException failure : failures.values()) {
      if (failure instanceof ForbiddenException) {
        throw failure;
      }
    }
    boolean hasQuorum = failures.size() < calls.size();
    ObjectNode document = Json.object().put("healthy", failures.isEmpty()).put("quorum", hasQuorum);
    ArrayNode endpoints = document.putArray("endpoints");
    Table table = new Table("ENDPOINT", "HEALTHY");
    for (String endpoint : calls.keySet()) {
      SteleException failure = failures.get(endpoint);
      ObjectNode each =
          endpoints.addObject().put("endpoint", endpoint).put("healthy", failure == null);
      if (failure != null) {
        each.put("reason", failure.reason().name()).put("message", failure.getMessage());
      }
      table.row(endpoint, failure == null ? "yes" : "no: " + failure.getMessage());
    }
    show(document, () -> print(table));
    return failures.isEmpty() ? ExitCode.OK : hasQuorum ? ExitCode.REFUSED : ExitCode.UNAVAILABLE;
  }
}
