// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.context;

import dev.stele.cli.Contexts;
import dev.stele.cli.Terminal;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code stele context remove}. */
@Command(
    name = "remove",
    header = "Remove a context.",
    description = "The cluster is not affected.",
    footerHeading = "%nExamples:%n",
    footer = "  stele context remove staging")
public final class ContextRemoveCommand extends ContextSubcommand {
  @Parameters(paramLabel = "NAME", description = "The context.")
  private String name = "";

  /** For this terminal. */
  public ContextRemoveCommand(Terminal terminal) {
    super(terminal);
  }

  @Override
  void run(Contexts contexts) {
    contexts.endpoints(name, "NAME");
    contexts.remove(name);
    print("context " + name + " removed");
  }
}
