// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.doctor;

import dev.stele.cli.ExitCode;
import dev.stele.cli.command.cluster.StatusCommand;
import dev.stele.cli.output.Table;
import dev.stele.proto.v1.ClientsRequest;
import dev.stele.proto.v1.ClientsResponse;
import dev.stele.proto.v1.ConnectedClient;
import dev.stele.proto.v1.DiagnosticsGrpc;
import picocli.CommandLine.Command;

/** {@code stele cluster clients}. */
@Command(
    name = "clients",
    header = "Show the busiest connected clients.",
    description =
        "Lists up to 100 clients of all nodes and protocols. A row sums the open connections to one node that have the same caller, host, protocol and user agent.",
    footer = {"  stele cluster clients", "  stele cluster clients -o json"})
public final class ClientsCommand extends DiagnosticCommand {

  @Override
  int run(Nodes nodes) {
    ClientsResponse response =
        nodes.callAny(DiagnosticsGrpc.getClientsMethod(), ClientsRequest.getDefaultInstance());
    terminal().out().print(isJson() ? json(response) + "\n" : table(response));
    terminal().out().flush();
    warnOf(response.getMissingList());
    return ExitCode.OK;
  }

  private static String table(ClientsResponse response) {
    Table table =
        new Table(
            "CALLER",
            "HOST",
            "NODE",
            "PROTOCOL",
            "CONNS",
            "CALLS/MIN",
            "REJECTED",
            "WATCHES",
            "MEMORY",
            "IN",
            "OUT",
            "AGENT");
    for (ConnectedClient client : response.getClientsList()) {
      table.row(
          client.getCaller(),
          client.getHost(),
          client.getNode(),
          client.getProtocol(),
          client.getConnections(),
          client.getCallsPerMinute(),
          client.getRejected(),
          client.getWatchStreams(),
          StatusCommand.size(client.getMemoryBytes()),
          StatusCommand.size(client.getReceivedBytes()),
          StatusCommand.size(client.getSentBytes()),
          Table.orDash(client.getUserAgent()));
    }
    long omitted = response.getOmitted();
    return table.text() + (omitted == 0 ? "" : "and " + omitted + " less busy clients\n");
  }
}
