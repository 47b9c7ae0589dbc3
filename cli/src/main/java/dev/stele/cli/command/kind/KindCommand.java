// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.kind;

import picocli.CommandLine.Command;

/** {@code stele kind}. */
@Command(
    name = "kind",
    header = "Manage kinds and their policies.",
    description =
        "A kind's policy is the fact kind/NAME, which you can read, compare and watch"
            + " like any other. Setting a policy declares the kind.",
    subcommands = {KindListCommand.class, KindSetCommand.class, KindDeleteCommand.class})
public final class KindCommand {}
