// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.cluster;

import dev.stele.cli.doctor.ClientsCommand;
import dev.stele.cli.doctor.HealthCommand;
import dev.stele.cli.doctor.SlowCommand;
import picocli.CommandLine.Command;

/** {@code stele cluster}. */
@Command(
    name = "cluster",
    header = "Show the cluster's status, and manage its nodes.",
    subcommands = {
      StatusCommand.class,
      HealthCommand.class,
      SlowCommand.class,
      ClientsCommand.class,
      AddNodeCommand.class,
      PromoteNodeCommand.class,
      RemoveNodeCommand.class,
      ReplaceNodeCommand.class,
      RejoinCommand.class,
      TransferCommand.class,
      LevelCommand.class
    })
public final class ClusterCommand {}
