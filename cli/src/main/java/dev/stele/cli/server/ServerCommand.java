// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.server;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.stele.cli.CliException;
import dev.stele.cli.Contexts;
import dev.stele.cli.ExitCode;
import dev.stele.cli.FileArguments;
import dev.stele.cli.Terminal;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.OutputOption;
import dev.stele.cli.output.Table;
import dev.stele.client.Compare;
import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseListener;
import dev.stele.client.LeaseOptions;
import dev.stele.client.LeaseStatus;
import dev.stele.client.Operation;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.Watch;
import dev.stele.client.kind.DesiredState;
import dev.stele.server.boot.ServerProcess;
import dev.stele.server.boot.config.ConfigLoader;
import dev.stele.server.boot.config.ConfigSources;
import dev.stele.server.boot.config.LoadedConfig;
import dev.stele.server.testing.LocalCluster;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code stele server}. */
@Command(
    name = "server",
    header = "Run one node.",
    description = {
      "Runs until SIGTERM or Ctrl-C, then transfers leadership and exits. Logs to"
          + " standard error, as text or JSON (log.format).",
      "Exits with code 2 if the configuration or the data directory is unusable, 70"
          + " after an internal error, and 74 if the disk is full or fails."
    },
    footerHeading = "%nExamples:%n",
    footer = {
      "  stele server --config config/server.yaml",
      "  stele server --config node.yaml --set log.format=json"
    })
public final class ServerCommand implements Callable<Integer> {
  private final Terminal terminal;

  @Mixin private ConfigOptions config = new ConfigOptions();

  @Option(names = "--until-stdin-ends", hidden = true, description = "Stop when stdin is closed.")
  private boolean untilStdinEnds;

  /** For this terminal. */
  public ServerCommand(Terminal terminal) {
    this.terminal = terminal;
  }

  @Override
  public Integer call() throws InterruptedException {
    if (!config.hasFile()) {
      throw CliException.badInput(
          "--config", "is required; config/server.yaml is a commented template");
    }
    LoadedConfig loaded = config.load(terminal);
    ServerLog.open(loaded.config().log(), loaded.config().node().id());
    if (untilStdinEnds) {
      Thread watcher = new Thread(() -> exitWhenClosed(terminal.in()), "stdin-watch");
      watcher.setDaemon(true);
      watcher.start();
    }
    ServerProcess.run(loaded);
    return ExitCode.OK;
  }

  /** The process at the other end has ended: this node must not outlive it. */
  private static void exitWhenClosed(InputStream in) {
    try {
      while (in.read() >= 0) {
        // Nothing is expected; only the end counts.
      }
    } catch (IOException gone) {
      // As good as the end.
    }
    System.exit(ExitCode.OK);
  }

  /**
   * {@code stele rehearse}, for the launcher: loads the classes that a node needs, so that the JVM
   * can archive them at its end and nodes start in half of the time.
   */
  @Command(
      name = "rehearse",
      hidden = true,
      header = "Start nodes in this process, exercise them, and exit.",
      description =
          "Takes a few seconds, listens only on free loopback ports, and leaves no files.",
      footerHeading = "%nExamples:%n",
      footer = "  stele rehearse --config config/server.yaml")
  public static final class RehearseCommand implements Callable<Integer> {
    private static final int NODES = 3;
    private static final long COMMAND_SECONDS = 60;
    private static final Duration LEASE_TTL = Duration.ofSeconds(3);

    private final Terminal terminal;

    @Mixin private ConfigOptions config = new ConfigOptions();

    @Parameters(
        paramLabel = "COMMAND",
        arity = "0..*",
        description = "A command to run against the nodes while they are up.")
    private List<String> command = List.of();

    /** For this terminal. */
    public RehearseCommand(Terminal terminal) {
      this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
      LoadedConfig loaded = config.load(terminal);
      ServerLog.open(loaded.config().log(), "rehearsal");
      try (LocalCluster cluster = LocalCluster.start(NODES);
          StoreClient store = StoreClient.connect(String.join(",", cluster.endpoints()))) {
        actAsAController(store);
        if (!command.isEmpty()) {
          runCommand(String.join(",", cluster.endpoints()));
        }
      }
      return ExitCode.OK;
    }

    /** A class that is not in the archive takes a node ten times as long, while a caller waits. */
    private static void actAsAController(StoreClient store) throws InterruptedException {
      FactKey<DesiredState> key = Keys.desired("rehearsal");
      CountDownLatch seen = new CountDownLatch(1);
      CountDownLatch renewed = new CountDownLatch(1);
      long first = store.facts().put(key, DesiredState.replicas(1)).join().modRevision();
      try (Watch watch =
              store
                  .watch(Selector.prefix("desired/"))
                  .from(first + 1)
                  .start(batch -> seen.countDown());
          LeaseHandle lease =
              store.leases().acquire("rehearsal", LeaseOptions.ttl(LEASE_TTL)).join()) {
        lease.addListener(
            new LeaseListener() {
              @Override
              public void onStatus(LeaseHandle held, LeaseStatus status) {}

              @Override
              public void onRenewed(LeaseHandle held, Duration roundTrip) {
                renewed.countDown();
              }
            });
        store.facts().put(key, DesiredState.replicas(2)).join();
        store.facts().get(key).join();
        store.facts().txn().when(Compare.exists(key)).then(Operation.delete(key)).commit().join();
        // Where these take longer, the archive has fewer classes.
        boolean unusedSeen = seen.await(LEASE_TTL.toMillis(), TimeUnit.MILLISECONDS);
        boolean unusedRenewed = renewed.await(LEASE_TTL.toMillis(), TimeUnit.MILLISECONDS);
      }
      store.facts().delete(key).join();
    }

    private void runCommand(String endpoints) throws IOException, InterruptedException {
      ProcessBuilder builder =
          new ProcessBuilder(command)
              .redirectOutput(ProcessBuilder.Redirect.DISCARD)
              .redirectError(ProcessBuilder.Redirect.DISCARD);
      builder.environment().remove(Contexts.VARIABLE);
      builder.environment().put(Contexts.Target.ENDPOINTS_VARIABLE, endpoints);
      Process process = builder.start();
      if (!process.waitFor(COMMAND_SECONDS, TimeUnit.SECONDS)) {
        process.destroyForcibly();
      }
    }
  }

  /** {@code stele config}. */
  @Command(
      name = "config",
      header = "Inspect a node's configuration.",
      synopsisSubcommandLabel = "COMMAND")
  public static final class ConfigCommand {}

  /** {@code stele config print}. */
  @Command(
      name = "print",
      header = "Show the effective configuration, and the source of each value.",
      description =
          "Without --config, shows the defaults with environment variables and --set"
              + " applied. Secrets are masked. If the configuration is invalid, lists every"
              + " problem and exits with code 2.",
      footerHeading = "%nExamples:%n",
      footer = {
        "  stele config print --config config/server.yaml",
        "  stele config print --config node.yaml --set raft.election-timeout-max=1s"
      })
  public static final class ConfigPrintCommand implements Callable<Integer> {
    private final Terminal terminal;

    @Mixin private OutputOption output = new OutputOption();

    @Mixin private ConfigOptions config = new ConfigOptions();

    /** For this terminal. */
    public ConfigPrintCommand(Terminal terminal) {
      this.terminal = terminal;
    }

    @Override
    public Integer call() {
      LoadedConfig loaded = config.load(terminal);
      if (output.isJson()) {
        ObjectNode document = Json.object();
        ArrayNode values = document.putArray("values");
        for (LoadedConfig.Effective value : loaded.values()) {
          values
              .addObject()
              .put("key", value.key())
              .put("value", value.value())
              .put("origin", value.origin());
        }
        ArrayNode warnings = document.putArray("warnings");
        loaded.warnings().forEach(warnings::add);
        terminal.out().println(Json.write(document));
      } else {
        Table table = new Table("KEY", "VALUE", "FROM");
        for (LoadedConfig.Effective value : loaded.values()) {
          table.row(value.key(), value.value(), value.origin());
        }
        terminal.out().print(table.text());
        loaded.warnings().forEach(warning -> terminal.err().println("stele: warning: " + warning));
      }
      return ExitCode.OK;
    }
  }

  /** Where a node's configuration is from: {@code --config}, variables, {@code --set}. */
  public static final class ConfigOptions {
    @Option(
        names = "--config",
        paramLabel = "FILE",
        description = "A YAML file like config/server.yaml, or - for standard input.")
    private @Nullable Path file;

    @Option(
        names = "--set",
        paramLabel = "KEY=VALUE",
        description =
            "Set one key, overriding environment variables and the file. May be repeated.")
    private List<String> overrides = new ArrayList<>();

    /** Whether a file was named. */
    public boolean hasFile() {
      return file != null;
    }

    /**
     * Reads all of it.
     *
     * @throws dev.stele.server.boot.config.ConfigException with everything that is wrong
     */
    public LoadedConfig load(Terminal terminal) {
      return ConfigLoader.load(sources(terminal, List.of()));
    }

    /**
     * The same for a command that does not talk Raft. It works without the cluster secret, which
     * may be in the node's environment only.
     *
     * @param more {@code key=value} each, which win over all others
     */
    public LoadedConfig loadWithoutSecret(Terminal terminal, List<String> more) {
      ConfigSources sources = sources(terminal, more);
      List<String> all = new ArrayList<>(sources.overrides());
      all.addAll(List.of("cluster.secret-file=", "cluster.secret=unused-by-this-command"));
      return ConfigLoader.load(sources.withOverrides(all));
    }

    private ConfigSources sources(Terminal terminal, List<String> more) {
      List<String> all = new ArrayList<>(overrides);
      all.addAll(more);
      ConfigSources sources =
          ConfigSources.none().withEnvironment(terminal.environment()).withOverrides(all);
      if (file == null) {
        return sources;
      }
      Path resolved = FileArguments.readable(terminal, "--config", file, FileArguments.SMALL_BYTES);
      return sources
          .withFile(resolved)
          .withEnvironment(ServiceVariables.PACKAGED.addTo(terminal.environment(), resolved));
    }
  }
}
