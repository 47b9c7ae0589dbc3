// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.cluster;

import dev.stele.client.NodeChange;
import dev.stele.client.StoreClient;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code stele cluster add}. */
@Command(
    name = "add",
    header = "Add a node to the running cluster.",
    description = {
      "First start the node with an empty node.data-dir and cluster.join: true. It"
          + " joins as a learner, and becomes a voter once it has caught up.",
      "From feature level 8, ID may be that of a removed node. A member that has lost its data rejoins by itself."
          + " Add one node at a time, and keep the number of voters odd."
    },
    footer = {
      "  stele cluster add n3 --api 10.0.0.4:7400 --raft 10.0.0.4:7401",
      "  stele cluster add far --api 10.9.0.1:7400 --raft 10.9.0.1:7401 --learner"
    })
public final class AddNodeCommand extends NodeChangeCommand {
  @Parameters(paramLabel = "ID", description = "The new node's node.id.")
  private String id = "";

  @Mixin private AddressOptions addresses = new AddressOptions();

  @Option(
      names = "--learner",
      description = "Keep the node a learner: it serves reads and watches, but does not vote.")
  private boolean learner;

  @Override
  NodeChange change(StoreClient client) throws Exception {
    return untilDone(() -> client.cluster().addNode(addresses.node(id, learner)));
  }

  @Override
  String done() {
    return id + (learner ? " is a learner" : " is a voter");
  }
}
