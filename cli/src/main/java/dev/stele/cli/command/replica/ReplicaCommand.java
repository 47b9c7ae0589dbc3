// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.replica;

import picocli.CommandLine.Command;

/** {@code stele replica}. */
@Command(
    name = "replica",
    header = "Mirror facts to files that stay readable while the store is down.",
    subcommands = ReplicaRunCommand.class)
public final class ReplicaCommand {}
