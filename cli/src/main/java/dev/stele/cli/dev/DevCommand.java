// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.dev;

import dev.stele.cli.CliException;
import dev.stele.cli.ExitCode;
import dev.stele.cli.FileArguments;
import dev.stele.cli.OutputCommand;
import dev.stele.cli.Platform;
import dev.stele.cli.Require;
import dev.stele.cli.StoreOptions;
import dev.stele.cli.auth.FirstGrants;
import dev.stele.cli.command.snapshot.IdentityOption;
import dev.stele.cli.command.snapshot.RestoreWithProgress;
import dev.stele.cli.command.snapshot.SnapshotRestoreCommand;
import dev.stele.cli.dev.DevCluster.DevDirectory;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.Table;
import dev.stele.client.StoreClient;
import dev.stele.server.boot.config.ConfigLoader;
import dev.stele.server.boot.config.ConfigSources;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.restore.SnapshotRestore.Restored;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele dev}. */
@Command(
    name = "dev",
    header = "Run a local cluster.",
    description = {
      "Starts real server processes on this machine, and runs until Ctrl-C or, with"
          + " --detach, until the cluster is ready. Data persists across restarts. Run"
          + " 'stele dev --detach' again to restart dead nodes.",
      "",
      "Node i listens on port + 10·i (clients), + 1 (Raft), + 2 (metrics and health), + 3"
          + " (etcd clients, with --etcd) and + 4 (JSON API and web console, if that port is free)."
    },
    footer = {
      "  stele dev --detach",
      "  stele dev --nodes 5 --port 8400 --data /tmp/five",
      "  stele dev --secure --detach",
      "  stele dev --etcd --detach",
      "  stele dev --relays 2 --detach",
      "  stele dev --detach --set compaction.keep-age=24h",
      "  stele dev --restore backup.snapshot --data /tmp/rehearsal --port 8400",
      "  stele dev --stop",
      "  stele dev --stop --fresh"
    })
public final class DevCommand extends OutputCommand {
  private static final int DEFAULT_NODES = 3;
  private static final int DEFAULT_PORT = 7400;

  @Option(
      names = "--nodes",
      paramLabel = "N",
      description = "The number of nodes, 1 to 9 (default: 3).")
  private @Nullable Integer nodes;

  @Option(
      names = "--relays",
      paramLabel = "N",
      description =
          "The number of relays, 0 to 9 (default: 0). Their ports follow those of the nodes.")
  private @Nullable Integer relays;

  @Option(
      names = "--data",
      paramLabel = "DIR",
      defaultValue = ".stele/dev",
      description = "The directory for data, configuration and logs (default: .stele/dev).")
  private Path data = Path.of(".stele", "dev");

  @Option(names = "--port", paramLabel = "PORT", description = "The first port (default: 7400).")
  private @Nullable Integer port;

  @Option(
      names = "--secure",
      description =
          "Enable TLS, with certificates created in DIR/tls, and enforce authorization"
              + " (see 'stele auth'). Prints the variables that clients need.")
  private boolean secure;

  @Option(
      names = "--etcd",
      description = "Also serve etcd's v3 protocol. Stays on when the cluster restarts.")
  private boolean etcd;

  @Option(
      names = "--set",
      paramLabel = "KEY=VALUE",
      description =
          "A configuration key for the nodes that this call starts. May be repeated;"
              + " not persisted.")
  private List<String> settings = new ArrayList<>();

  @Option(
      names = "--detach",
      description = "Return once the cluster is ready, and leave it running.")
  private boolean detach;

  @Option(
      names = "--restore",
      paramLabel = "FILE",
      description =
          "Start from a snapshot; requires a new cluster or --fresh. See 'stele"
              + " snapshot restore --help'.")
  private @Nullable Path restore;

  @Mixin private IdentityOption identity = new IdentityOption();

  @Option(names = "--stop", description = "Stop the cluster's processes.")
  private boolean stop;

  @Option(names = "--fresh", description = "Delete the cluster's data first, or after --stop.")
  private boolean fresh;

  @Override
  public Integer call() throws Exception {
    Require.notBoth("--stop", "--restore", stop && restore != null);
    Require.notBoth("--stop", "--detach", stop && detach);
    Path snapshot = snapshot();
    Path directory = terminal().resolve(data);
    List<NodeProcess> processes;
    DevPlan running;
    try (DevDirectory taken = DevDirectory.open(directory)) {
      if (snapshot != null && taken.wipes(snapshot)) {
        throw CliException.badInput(
            "--restore",
            restore + " is inside the nodes' data, which is deleted first: move it elsewhere");
      }
      Optional<DevPlan> saved = DevPlan.load(directory);
      if (stop || fresh) {
        List<NodeProcess> stopped = stopAll(saved);
        if (fresh) {
          taken.wipe();
          saved = Optional.empty();
        }
        if (stop) {
          printStopped(directory, stopped);
          return ExitCode.OK;
        }
      }
      DevCluster cluster = new DevCluster(terminal(), plan(directory, saved));
      if (!detach && !cluster.running().isEmpty()) {
        throw CliException.badInput(
            "--data",
            "the cluster in " + directory + " is already running; stop it with 'stele dev --stop'");
      }
      if (snapshot != null) {
        restore(snapshot, taken, cluster.plan(), saved);
      }
      note("starting " + cluster.plan().nodes() + " nodes in " + directory);
      processes = cluster.start(settings, !detach, etcd);
      running = cluster.plan();
      if (running.secure()) {
        grant(running);
      }
      if (running.relays() > 0) {
        processes = cluster.startRelays(settings, !detach);
      }
    }
    printRunning(running, processes);
    terminal().out().flush();
    if (!detach) {
      return stayUntilTheEnd(processes);
    }
    return ExitCode.OK;
  }

  /** In a new secure cluster only nodes have access, so a node grants the first roles. */
  private void grant(DevPlan plan) throws Exception {
    String endpoints = plan.all().stream().map(DevNode::client).collect(Collectors.joining(","));
    try (StoreClient node =
        terminal().stores().open(endpoints, plan.nodeFiles(), StoreOptions.TIMEOUT_MAX)) {
      if (node.cluster().status().join().featureLevel() < FeatureLevels.PERMISSIONS) {
        note(
            "permissions need a higher feature level: 'stele cluster status' shows what holds the level back");
        return;
      }
      FirstGrants.make(node, plan.admin().uri(), plan.reader().uri(), restore != null);
      if (plan.relays() > 0) {
        FirstGrants.makeForRelays(node, "spiffe://" + plan.name() + "/relay/*");
      }
    }
  }

  /** The file that --restore names. It is checked before --fresh drops anything. */
  private @Nullable Path snapshot() throws IOException {
    if (restore == null) {
      return null;
    }
    Path snapshot = FileArguments.readable(terminal(), "--restore", restore, Long.MAX_VALUE);
    RestoreWithProgress.check(snapshot, identity.read(terminal()));
    return snapshot;
  }

  /** Restores all nodes or none: the plan is saved only when the nodes are started. */
  private void restore(Path snapshot, DevDirectory taken, DevPlan plan, Optional<DevPlan> saved)
      throws IOException {
    if (saved.isPresent()) {
      throw CliException.badInput(
          "--restore",
          plan.data()
              + " already contains a cluster; use --fresh to delete its data, or another --data");
    }
    taken.wipe();
    try {
      restoreNodes(plan, snapshot);
    } catch (IOException | RuntimeException e) {
      taken.wipe();
      throw e;
    }
  }

  /** A saved plan takes precedence; options that conflict with it are rejected. */
  private DevPlan plan(Path directory, Optional<DevPlan> saved) {
    if (saved.isEmpty()) {
      return DevPlan.create(
              directory,
              nodes == null ? DEFAULT_NODES : nodes,
              port == null ? DEFAULT_PORT : port,
              secure)
          .withRelays(relays == null ? 0 : relays);
    }
    DevPlan plan = saved.get();
    if (nodes != null && nodes != plan.nodes()) {
      throw other("--nodes", directory, plan.nodes() + " nodes");
    }
    if (port != null && port != plan.port()) {
      throw other("--port", directory, "its first port at " + plan.port());
    }
    if (secure && !plan.secure()) {
      throw other("--secure", directory, "no certificates");
    }
    // The key of a secure cluster's CA is gone, so it can have no more certificates.
    if (relays != null && (plan.secure() ? relays != plan.relays() : relays < plan.relays())) {
      throw other("--relays", directory, Table.count(plan.relays(), "relay"));
    }
    return relays == null ? plan : plan.withRelays(relays);
  }

  private static CliException other(String option, Path directory, String what) {
    return CliException.badInput(
        option,
        "the cluster in "
            + directory
            + " has "
            + what
            + "; use --fresh to start over, or another --data");
  }

  private List<NodeProcess> stopAll(Optional<DevPlan> saved)
      throws IOException, InterruptedException {
    if (saved.isEmpty()) {
      return List.of();
    }
    List<NodeProcess> running = new DevCluster(terminal(), saved.get()).running();
    DevCluster.stop(running);
    return running;
  }

  private int stayUntilTheEnd(List<NodeProcess> processes) throws InterruptedException {
    AtomicBoolean stopping = new AtomicBoolean();
    Thread stopper =
        new Thread(
            () -> {
              stopping.set(true);
              try {
                DevCluster.stop(processes);
              } catch (IOException | InterruptedException e) {
                note("cannot stop every node: " + e);
              }
            },
            "stop-nodes");
    Runtime.getRuntime().addShutdownHook(stopper);
    note("running until Ctrl-C");
    List<NodeProcess> alive = processes;
    while (!alive.isEmpty()) {
      TimeUnit.MILLISECONDS.sleep(500);
      for (NodeProcess process : alive) {
        if (!process.isAlive() && !stopping.get()) {
          note(process + " has exited; see " + process.node().log());
        }
      }
      alive = alive.stream().filter(NodeProcess::isAlive).toList();
    }
    return ExitCode.UNAVAILABLE;
  }

  private static List<NodeProcess> sorted(List<NodeProcess> processes, boolean ofRelays) {
    return processes.stream()
        .filter(process -> process.node().isRelay() == ofRelays)
        .sorted(Comparator.comparingInt(process -> process.node().port()))
        .toList();
  }

  private void printRunning(DevPlan plan, List<NodeProcess> processes) throws IOException {
    List<NodeProcess> sorted = sorted(processes, false);
    List<String> endpoints = sorted.stream().map(process -> process.node().client()).toList();
    List<String> etcdUrls = urls(plan, OptionalListeners::etcd);
    List<String> webUrls = urls(plan, OptionalListeners::web);
    if (isJson()) {
      ObjectNode document = Json.object();
      ArrayNode list = document.putArray("endpoints");
      endpoints.forEach(list::add);
      etcdUrls.forEach(document.putArray("etcd")::add);
      webUrls.forEach(document.putArray("web")::add);
      if (plan.secure()) {
        document
            .put("ca", plan.authority().toString())
            .put("cert", plan.adminFile().toString())
            .put("readerCert", plan.readerFile().toString());
      }
      ArrayNode nodeList = document.put("data", plan.data().toString()).putArray("nodes");
      sorted.forEach(process -> nodeList.add(json(process)));
      addRelays(document.putArray("relays"), plan, sorted(processes, true));
      print(document);
      return;
    }
    if (!webUrls.isEmpty()) {
      // Not on standard output, whose lines scripts may count on.
      note("JSON API at " + webUrls.get(0));
      note(
          plan.secure()
              ? "web console: run 'stele console' with the endpoints and variables below"
              : "web console at " + webUrls.get(0) + "/ui/");
    }
    Table table = new Table("NODE", "PID", "CLIENT", "PEER", "HTTP", "LOG");
    for (NodeProcess process : sorted) {
      DevNode node = process.node();
      table.row(node.id(), process.pid(), node.client(), node.peer(), node.http(), node.log());
    }
    for (NodeProcess process : sorted(processes, true)) {
      DevNode relay = process.node();
      table.row(relay.id(), process.pid(), relay.client(), "-", relay.http(), relay.log());
    }
    print(table);
    print("endpoints " + String.join(",", endpoints));
    if (plan.relays() > 0) {
      print("relays " + String.join(",", plan.allRelays().stream().map(DevNode::client).toList()));
    }
    if (!etcdUrls.isEmpty()) {
      print("etcd " + String.join(",", etcdUrls));
    }
    if (plan.secure()) {
      String variables =
          Platform.IS_WINDOWS
              ? "set \"STELE_CA=%s\" & set \"STELE_CERT=%s\""
              : "export STELE_CA='%s' STELE_CERT='%s'";
      char quote = Platform.IS_WINDOWS ? '"' : '\'';
      print(String.format(Locale.ROOT, variables, plan.authority(), plan.adminFile()));
      print("for read-only access: --cert " + quote + plan.readerFile() + quote);
    }
  }

  private static void addRelays(ArrayNode list, DevPlan plan, List<NodeProcess> processes)
      throws IOException {
    String scheme = plan.secure() ? "https://" : "http://";
    for (NodeProcess process : processes) {
      DevNode node = process.node();
      ObjectNode relay =
          json(process).put("endpoint", node.client()).put("config", node.config().toString());
      relay.remove("peer");
      OptionalListeners listeners = OptionalListeners.load(node);
      if (!listeners.etcd().isEmpty()) {
        relay.put("etcd", scheme + listeners.etcd());
      }
      if (!listeners.web().isEmpty()) {
        relay.put("web", scheme + listeners.web());
      }
      list.add(relay);
    }
  }

  /** The URLs of one kind of listener, at the nodes that have it. */
  private static List<String> urls(DevPlan plan, Function<OptionalListeners, String> listener)
      throws IOException {
    List<String> urls = new ArrayList<>();
    for (DevNode node : plan.all()) {
      String address = listener.apply(OptionalListeners.load(node));
      if (!address.isEmpty()) {
        urls.add((plan.secure() ? "https://" : "http://") + address);
      }
    }
    return urls;
  }

  private static ObjectNode json(NodeProcess process) {
    DevNode node = process.node();
    return Json.object()
        .put("id", node.id())
        .put("pid", process.pid())
        .put("client", node.client())
        .put("peer", node.peer())
        .put("http", node.http())
        .put("log", node.log().toString());
  }

  private void printStopped(Path directory, List<NodeProcess> stopped) {
    if (isJson()) {
      ObjectNode document = Json.object().put("data", directory.toString());
      ArrayNode list = document.putArray("stopped");
      stopped.forEach(
          process -> list.addObject().put("id", process.node().id()).put("pid", process.pid()));
      print(document);
    } else if (stopped.isEmpty()) {
      print("nothing was running in " + directory);
    } else {
      print("stopped " + Table.count(stopped.size(), "node"));
    }
  }

  /** Restores every node's data from a snapshot. */
  private void restoreNodes(DevPlan plan, Path snapshot) throws IOException {
    plan.saveNodes();
    RestoreWithProgress restorer = new RestoreWithProgress(terminal(), identity.read(terminal()));
    Optional<String> permissions = Optional.empty();
    for (DevNode node : plan.all()) {
      StoreConfig config = ConfigLoader.load(ConfigSources.none().withFile(node.config())).config();
      Restored restored = restorer.run(snapshot, OptionalLong.empty(), config);
      permissions = SnapshotRestoreCommand.permissions(config, restored);
    }
    note("restored " + restore + " into " + plan.nodes() + " nodes");
    permissions.ifPresent(this::note);
  }
}
