// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.cluster;

import dev.stele.client.NodeChange;
import dev.stele.client.StoreClient;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code stele cluster transfer}. */
@Command(
    name = "transfer",
    header = "Transfer leadership to a voter.",
    description =
        "Takes effect without an election timeout, and does not affect later" + " elections.",
    footer = "  stele cluster transfer n1")
public final class TransferCommand extends NodeChangeCommand {
  @Parameters(paramLabel = "ID", description = "The voter's id.")
  private String id = "";

  @Override
  NodeChange change(StoreClient client) throws Exception {
    return untilDone(() -> client.cluster().transferLeadership(id));
  }

  @Override
  String done() {
    return id + " is the leader";
  }
}
