// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.cluster;

import dev.stele.client.NodeChange;
import dev.stele.client.StoreClient;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code stele cluster promote}. */
@Command(
    name = "promote",
    header = "Promote a learner to a voter.",
    description = "Waits until the node has caught up.",
    footer = "  stele cluster promote far")
public final class PromoteNodeCommand extends NodeChangeCommand {
  @Parameters(paramLabel = "ID", description = "The learner's id.")
  private String id = "";

  @Override
  NodeChange change(StoreClient client) throws Exception {
    return untilDone(() -> client.cluster().promoteNode(id));
  }

  @Override
  String done() {
    return id + " is a voter";
  }
}
