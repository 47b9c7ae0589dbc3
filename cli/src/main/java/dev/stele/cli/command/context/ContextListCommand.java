// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.context;

import static dev.stele.cli.command.context.ContextCommand.json;
import static dev.stele.cli.command.context.ContextCommand.toThis;

import dev.stele.cli.Contexts;
import dev.stele.cli.StoreOptions;
import dev.stele.cli.Target;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.OutputOption;
import dev.stele.cli.output.Table;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele context list}. */
@Command(
    name = "list",
    header = "List all contexts, and show the current one.",
    footer = "  stele context list")
public final class ContextListCommand extends ContextSubcommand {
  @Mixin private OutputOption output = new OutputOption();

  @Override
  boolean changes() {
    return false;
  }

  @Override
  void run(Contexts contexts) {
    Target target = new StoreOptions().target(terminal());
    if (output.isJson()) {
      ObjectNode document = Json.object();
      ArrayNode list = document.putArray("contexts");
      for (String name : contexts.names()) {
        list.addObject().put("name", name).put("endpoints", contexts.endpoints(name, "NAME"));
      }
      document.set("target", json(target));
      print(document);
      return;
    }
    if (!contexts.names().isEmpty()) {
      Table table = new Table("USED", "CONTEXT", "ENDPOINTS");
      for (String name : contexts.names()) {
        String mark = name.equals(target.context()) ? "*" : "";
        table.row(mark, name, contexts.endpoints(name, "NAME"));
      }
      print(table);
    }
    print(toThis(target));
  }
}
