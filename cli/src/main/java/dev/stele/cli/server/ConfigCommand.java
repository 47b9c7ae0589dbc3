// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.server;

import picocli.CommandLine.Command;

/** {@code stele config}. */
@Command(
    name = "config",
    header = "Inspect a node's configuration.",
    subcommands = ConfigPrintCommand.class)
public final class ConfigCommand {}
