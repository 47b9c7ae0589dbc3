// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.server;

import dev.stele.cli.CliCommand;
import dev.stele.cli.CliException;
import dev.stele.cli.ExitCode;
import dev.stele.server.boot.ServerProcess;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.LoadedConfig;
import java.io.IOException;
import java.io.InputStream;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code stele server}. */
@Command(
    name = "server",
    header = "Run one node.",
    description = {
      "Runs until SIGTERM or Ctrl-C, then transfers leadership and exits. Logs to"
          + " standard error, as text or JSON (log.format).",
      "Exits with code 2 if the configuration or the data directory is unusable, 3"
          + " for a temporary problem such as a port in use, 70"
          + " after an internal error, and 74 if the disk is full or fails."
    },
    footer = {
      "  stele server --config config/server.yaml --set node.data-dir=~/stele-data",
      "  stele server --config node.yaml --set log.format=json"
    })
public final class ServerCommand extends CliCommand {

  @Mixin private ConfigOptions config = new ConfigOptions();

  @Option(names = "--until-stdin-ends", hidden = true, description = "Stop when stdin is closed.")
  private boolean untilStdinEnds;

  @Override
  public Integer call() throws InterruptedException {
    if (!config.hasFile()) {
      throw CliException.badInput(
          "--config", "is required; config/server.yaml is a commented template");
    }
    LoadedConfig loaded = config.load(terminal()).requireData();
    if (untilStdinEnds) {
      Thread watcher = new Thread(() -> exitWhenClosed(terminal().in()), "stdin-watch");
      watcher.setDaemon(true);
      watcher.start();
    }
    return run(loaded);
  }

  /** Opens the log, and runs a node until it stops. */
  public static int run(LoadedConfig loaded) throws InterruptedException {
    ServerLog.open(loaded.config().log(), loaded.config().node().id());
    if (!System.getProperty("java.vm.info", "").contains("sharing")) {
      LoggerFactory.getLogger(ServerCommand.class)
          .info(
              "starting slowly, because the JVM uses no class archive: see docs/operations/install.md#archive");
    }
    StoreServer.Options options =
        StoreServer.Options.embedded().withLogLines(ServerLog::recentLines);
    if (!loaded.config().trace().endpoint().isEmpty()) {
      TraceExport traces = new TraceExport(loaded.config());
      Runtime.getRuntime().addShutdownHook(new Thread(traces::close, "stele-trace-flush"));
      options = traces.addTo(options);
    }
    ServerProcess.run(loaded, options);
    return ExitCode.OK;
  }

  /** The process at the other end has exited, and this node must not outlive it. */
  private static void exitWhenClosed(InputStream in) {
    try {
      while (in.read() >= 0) {
        // No input is expected; only EOF matters.
      }
    } catch (IOException gone) {
      // Treated as EOF.
    }
    System.exit(ExitCode.OK);
  }
}
