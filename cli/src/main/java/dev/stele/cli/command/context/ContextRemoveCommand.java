// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.context;

import dev.stele.cli.Contexts;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code stele context remove}. */
@Command(
    name = "remove",
    header = "Remove a context.",
    description = "The cluster is not affected.",
    footer = "  stele context remove staging")
public final class ContextRemoveCommand extends ContextSubcommand {
  @Parameters(paramLabel = "NAME", description = "The context.")
  private String name = "";

  @Override
  void run(Contexts contexts) {
    contexts.endpoints(name, "NAME");
    contexts.remove(name);
    print("context " + name + " removed");
  }
}
