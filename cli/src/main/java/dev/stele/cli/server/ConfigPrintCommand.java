// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.server;

import dev.stele.cli.ExitCode;
import dev.stele.cli.OutputCommand;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.Table;
import dev.stele.server.boot.config.LoadedConfig;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele config print}. */
@Command(
    name = "print",
    header = "Show the effective configuration, and the source of each value.",
    description =
        "Without --config, shows the defaults with environment variables and --set"
            + " applied. Secrets are masked. If the configuration is invalid, lists every"
            + " problem and exits with code 2.",
    footer = {
      "  stele config print --config config/server.yaml",
      "  stele config print --config node.yaml --set raft.election-timeout-max=1s"
    })
public final class ConfigPrintCommand extends OutputCommand {

  @Mixin private ConfigOptions config = new ConfigOptions();

  @Override
  public Integer call() {
    LoadedConfig loaded = config.load(terminal());
    List<String> warnings = new ArrayList<>(loaded.warnings());
    if (config.hasFile()) {
      loaded.dataProblem().ifPresent(problem -> warnings.add("no node would start: " + problem));
    }
    if (isJson()) {
      ObjectNode document = Json.object();
      ArrayNode values = document.putArray("values");
      for (LoadedConfig.Effective value : loaded.values()) {
        values
            .addObject()
            .put("key", value.key())
            .put("value", value.value())
            .put("origin", value.origin());
      }
      warnings.forEach(document.putArray("warnings")::add);
      print(document);
    } else {
      Table table = new Table("KEY", "VALUE", "FROM");
      for (LoadedConfig.Effective value : loaded.values()) {
        table.row(value.key(), value.value(), value.origin());
      }
      print(table);
      warnings.forEach(warning -> note("warning: " + warning));
    }
    return ExitCode.OK;
  }
}
