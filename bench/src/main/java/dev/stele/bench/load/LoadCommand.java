// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import dev.stele.cli.CliException;
import dev.stele.cli.ExitCode;
import dev.stele.cli.StoreOptions;
import dev.stele.cli.Terminal;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.OutputOption;
import dev.stele.client.StoreClient;
import java.io.IOException;
import java.security.SecureRandom;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Mixin;

/** Runs a load and prints its report. */
abstract class LoadCommand implements Callable<Integer> {
  private final Terminal terminal;

  @Mixin private OutputOption output = new OutputOption();

  @Mixin private StoreOptions store = new StoreOptions();

  @Mixin private LoadCommandOptions load = new LoadCommandOptions();

  LoadCommand(Terminal terminal) {
    this.terminal = terminal;
  }

  /** The load to run, from the common options. */
  abstract LoadOptions options(LoadCommandOptions common);

  @Override
  public final Integer call() throws Exception {
    LoadOptions options = options(load);
    List<StoreClient> clients = LoadClients.open(load.connections(), () -> store.open(terminal));
    try (LoadRunner runner = new LoadRunner()) {
      List<Driver> drivers =
          clients.stream().map(client -> (Driver) new SteleDriver(List.of(client), "")).toList();
      long name = new SecureRandom().nextLong();
      LoadRun run = new LoadRun(options, drivers, runner, name);
      LoadReport report = report(run);
      terminal.out().print(text(report));
      terminal.out().flush();
      if (!load.keep()) {
        cleanUp(run);
      }
      return code(report);
    } finally {
      clients.forEach(StoreClient::close);
    }
  }

  private LoadReport report(LoadRun run) throws InterruptedException {
    LoadProgress progress = new LoadProgress(terminal);
    try {
      return run.run(progress::show);
    } catch (IOException late) {
      throw CliException.unavailable(String.valueOf(late.getMessage()));
    } finally {
      progress.end();
    }
  }

  private String text(LoadReport report) {
    return output.isJson() ? Json.write(LoadText.json(report)) + "\n" : LoadText.table(report);
  }

  /** Deletes what the load wrote. A failure is only a warning. */
  private void cleanUp(LoadRun run) throws InterruptedException {
    String why = "the store did not respond";
    try {
      if (run.cleanUp() == 0) {
        return;
      }
    } catch (IOException late) {
      why = String.valueOf(late.getMessage());
    }
    terminal
        .err()
        .println(
            "stele: facts that this command wrote under " + load.prefix() + " may remain: " + why);
  }

  private static int code(LoadReport report) {
    LoadReport.Verification verification = report.verification();
    if (verification != null && !verification.holds()) {
      return ExitCode.REFUSED;
    }
    return report.operations() == 0 ? ExitCode.UNAVAILABLE : ExitCode.OK;
  }
}
