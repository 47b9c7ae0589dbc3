// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.cluster;

import dev.stele.client.ClusterNode;
import picocli.CommandLine.Option;

/** The addresses of a new node. */
final class AddressOptions {
  @Option(
      names = "--api",
      required = true,
      paramLabel = "HOST:PORT",
      description = "The node's API address, for clients and peers.")
  private String api = "";

  @Option(
      names = "--raft",
      required = true,
      paramLabel = "HOST:PORT",
      description = "The node's Raft address, for peers.")
  private String raft = "";

  ClusterNode node(String id, boolean learner) {
    return new ClusterNode(id, api, raft, learner);
  }
}
