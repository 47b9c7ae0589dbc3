// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import dev.stele.cli.CliException;
import dev.stele.cli.ExitCode;
import dev.stele.cli.OutputCommand;
import dev.stele.cli.StoreOptions;
import dev.stele.cli.output.ProgressLine;
import dev.stele.client.StoreClient;
import java.io.IOException;
import java.util.List;
import java.util.function.Consumer;
import picocli.CommandLine.Mixin;
import tools.jackson.databind.JsonNode;

/** A command that puts a running cluster under load. */
abstract class ClusterLoadCommand extends OutputCommand {
  @Mixin private StoreOptions store = new StoreOptions();

  /** A load. It reports its progress a line at a time. */
  interface Load<R> {
    R run(List<StoreClient> clients, Consumer<String> progress) throws Exception;
  }

  /** Runs a load with this many clients. The load may print once it has sent an empty line. */
  final <R> R run(int connections, Load<R> load) throws Exception {
    List<StoreClient> clients = LoadClients.open(connections, () -> store.open(terminal()));
    ProgressLine progress = new ProgressLine(terminal().err(), terminal().interactive());
    try {
      return load.run(clients, progress::show);
    } catch (IOException late) {
      throw CliException.unavailable(String.valueOf(late.getMessage()));
    } finally {
      progress.end();
      clients.forEach(StoreClient::close);
    }
  }

  /** Prints a report, and returns the exit code. */
  final int report(JsonNode json, String table, boolean passed) {
    show(json, () -> terminal().out().print(table));
    terminal().out().flush();
    return passed ? ExitCode.OK : ExitCode.REFUSED;
  }
}
