// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.context;

import static dev.stele.cli.command.context.ContextCommand.json;
import static dev.stele.cli.command.context.ContextCommand.toThis;

import dev.stele.cli.Contexts;
import dev.stele.cli.StoreOptions;
import dev.stele.cli.Target;
import dev.stele.cli.output.OutputOption;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code stele context show}. */
@Command(
    name = "show",
    header = "Show a context, or the cluster that commands connect to.",
    footer = {"  stele context show", "  stele context show prod -o json"})
public final class ContextShowCommand extends ContextSubcommand {
  @Parameters(
      paramLabel = "NAME",
      arity = "0..1",
      description = "The context (default: the current one).")
  private @Nullable String name;

  @Mixin private OutputOption output = new OutputOption();

  @Override
  boolean changes() {
    return false;
  }

  @Override
  void run(Contexts contexts) {
    Target shown =
        name == null
            ? new StoreOptions().target(terminal())
            : new Target(contexts.endpoints(name, "NAME"), name, "NAME", contexts.tls(name));
    if (output.isJson()) {
      print(json(shown));
    } else {
      print(name == null ? toThis(shown) : "context " + name + ": " + shown.endpoints());
    }
  }
}
