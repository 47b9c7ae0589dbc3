// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.context;

import dev.stele.cli.CliException;
import dev.stele.cli.Contexts;
import dev.stele.cli.Target;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code stele context use}. */
@Command(
    name = "use",
    header = "Set the current context.",
    footer = {"  stele context use prod", "  stele context use --none"})
public final class ContextUseCommand extends ContextSubcommand {
  @Parameters(paramLabel = "NAME", arity = "0..1", description = "The context.")
  private @Nullable String name;

  @Option(
      names = "--none",
      description = "Clear the current context, and use the default endpoints.")
  private boolean none;

  @Override
  void run(Contexts contexts) {
    if (none == (name != null)) {
      throw CliException.badInput("NAME", "specify a context name, or --none");
    }
    if (name != null) {
      contexts.endpoints(name, "NAME");
    }
    contexts.use(name);
    print("commands use " + (name == null ? "no context" : "context " + name));
    String variable = Target.variable(terminal());
    if (variable != null) {
      print("but " + variable + " is set, and overrides it");
    }
  }
}
