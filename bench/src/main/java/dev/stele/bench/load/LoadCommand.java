// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import dev.stele.cli.ExitCode;
import dev.stele.client.StoreClient;
import java.io.IOException;
import java.security.SecureRandom;
import java.util.List;
import java.util.function.Consumer;
import picocli.CommandLine.Mixin;

/** Runs a load and prints its report. */
abstract class LoadCommand extends ClusterLoadCommand {

  @Mixin private LoadCommandOptions load = new LoadCommandOptions();

  /** The load to run, from the common options. */
  abstract LoadOptions options(LoadCommandOptions common);

  @Override
  public final Integer call() throws Exception {
    LoadOptions options = options(load);
    return run(load.connections(), (clients, progress) -> run(options, clients, progress));
  }

  private int run(LoadOptions options, List<StoreClient> clients, Consumer<String> progress)
      throws IOException, InterruptedException {
    try (LoadRunner runner = new LoadRunner()) {
      List<Driver> drivers =
          clients.stream().map(client -> (Driver) new SteleDriver(List.of(client), "")).toList();
      LoadRun run = new LoadRun(options, drivers, runner, new SecureRandom().nextLong());
      LoadReport report = run.run(step -> progress.accept(step.text()));
      progress.accept("");
      boolean passed = report.verification() == null || report.verification().holds();
      int code = report(LoadText.json(report), LoadText.table(report), passed);
      if (!load.keep()) {
        cleanUp(run);
      }
      return passed && report.operations() == 0 ? ExitCode.UNAVAILABLE : code;
    }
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
    note("facts that this command wrote under " + load.prefix() + " may remain: " + why);
  }
}
