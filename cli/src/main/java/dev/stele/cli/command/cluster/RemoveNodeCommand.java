// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.cluster;

import dev.stele.client.NodeChange;
import dev.stele.client.StoreClient;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code stele cluster remove}. */
@Command(
    name = "remove",
    header = "Remove a live or dead node from the cluster.",
    description = {
      "A running node exits with code 0, and refuses to start on its data again. A"
          + " leader transfers leadership first.",
      "Also cancels the addition of a node that is still catching up.",
      "Fails if the remaining reachable voters would not form a quorum. For a lost"
          + " node, prefer 'stele cluster replace'."
    },
    footer = "  stele cluster remove n3")
public final class RemoveNodeCommand extends NodeChangeCommand {
  @Parameters(paramLabel = "ID", description = "The id of the node to remove.")
  private String id = "";

  @Override
  NodeChange change(StoreClient client) throws Exception {
    return untilDone(() -> client.cluster().removeNode(id));
  }

  @Override
  String done() {
    return id + " is removed";
  }
}
