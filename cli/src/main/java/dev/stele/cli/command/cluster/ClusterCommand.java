// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.cluster;

import picocli.CommandLine.Command;

/** {@code stele cluster}. */
@Command(
    name = "cluster",
    header = "Show the cluster's status, and manage its nodes.",
    synopsisSubcommandLabel = "COMMAND")
public final class ClusterCommand {}
