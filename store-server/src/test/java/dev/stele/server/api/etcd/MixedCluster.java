// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.proto.v1.ClusterGrpc;
import dev.stele.server.boot.ServerProcess;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.ConfigLoader;
import dev.stele.server.boot.config.ConfigSources;
import dev.stele.server.boot.config.LoadedConfig;
import dev.stele.server.common.ChildJvm;
import dev.stele.server.testing.FreePorts;
import dev.stele.server.testing.SteadyLeader;
import dev.stele.testsupport.Programs;
import io.grpc.ManagedChannel;
import java.io.IOException;
import java.io.InputStream;
import java.lang.ProcessBuilder.Redirect;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Three nodes. Unlike in a {@code LocalCluster}, each can be a process, also of another release.
 */
final class MixedCluster implements AutoCloseable {
  static final List<Integer> NODES = List.of(0, 1, 2);

  enum Build {
    IN_THIS_JVM,
    PROCESS,
    LATEST_RELEASE
  }

  private static final int API = 0;
  private static final int RAFT = 1;
  private static final int HTTP = 2;
  private static final int ETCD = 3;

  private final int firstPort = FreePorts.findRow(4 * NODES.size());
  private final List<EtcdStubs> apiConnections = connect(API);
  private final Map<Integer, StoreServer> servers = new ConcurrentHashMap<>();
  private final Map<Integer, Process> processes = new ConcurrentHashMap<>();
  private final Map<Integer, Build> builds = new ConcurrentHashMap<>();
  private final Path directory;

  final List<EtcdStubs> clients = connect(ETCD);

  /**
   * @param directory receives the data, and the logs of processes
   */
  MixedCluster(Path directory) {
    this.directory = directory;
  }

  /** A node of this build. The command line is built after this module. */
  public static void main(String[] settings) throws InterruptedException {
    ServerProcess.run(load(List.of(settings)), StoreServer.Options.embedded());
  }

  private static LoadedConfig load(List<String> settings) {
    return ConfigLoader.load(ConfigSources.none().withOverrides(settings));
  }

  private String address(int node, int listener) {
    return "127.0.0.1:" + (firstPort + 4 * node + listener);
  }

  private List<EtcdStubs> connect(int listener) {
    return NODES.stream().map(node -> new EtcdStubs(address(node, listener))).toList();
  }

  private List<String> settings(int node) {
    String members =
        NODES.stream()
            .map(it -> "n" + it + "=" + address(it, API) + "/" + address(it, RAFT))
            .collect(Collectors.joining(","));
    List<String> settings =
        new ArrayList<>(
            List.of(
                "cluster.nodes=" + members,
                "cluster.secret=0123456789abcdef",
                "node.id=n" + node,
                "node.data-dir=" + data(node),
                "api.listen=" + address(node, API),
                "raft.listen=" + address(node, RAFT),
                "http.listen=" + address(node, HTTP),
                "etcd.listen=" + address(node, ETCD),
                "raft.min-free-space=0B",
                "storage.reserve=0B",
                "compaction.follow-etcd=true",
                // A node that misses ten large values needs a snapshot.
                "raft.segment-size=1MiB",
                "raft.keep-log=6MiB",
                "storage.flush-interval=2s"));
    SteadyLeader.with(Map.of()).forEach((key, value) -> settings.add(key + "=" + value));
    return settings;
  }

  void start(int node, Build build) throws IOException {
    builds.put(node, build);
    List<String> settings = settings(node);
    if (build == Build.IN_THIS_JVM) {
      servers.put(node, StoreServer.start(load(settings).config()));
      return;
    }
    ProcessBuilder command =
        build == Build.PROCESS
            ? ChildJvm.of(List.of("-Xmx256m"), MixedCluster.class, settings.toArray(String[]::new))
            : released(settings);
    processes.put(node, command.redirectOutput(Redirect.appendTo(log(node).toFile())).start());
  }

  private static ProcessBuilder released(List<String> settings) {
    Path launcher = Programs.release();
    Path config = launcher.resolveSibling("config/server.yaml");
    ProcessBuilder builder =
        new ProcessBuilder(launcher.toString(), "server", "--config", config.toString());
    settings.forEach(setting -> builder.command().addAll(List.of("--set", setting)));
    builder.environment().keySet().removeIf(name -> name.startsWith("STELE_"));
    builder.environment().put("STELE_NO_BUILD", "1");
    return builder.redirectErrorStream(true);
  }

  /** Starts each node that is down, with the build that it had. */
  void restart() throws IOException {
    for (int node : NODES) {
      if (!running().contains(node)) {
        start(node, builds.get(node));
      }
    }
  }

  void kill(int node) {
    if (servers.containsKey(node)) {
      servers.remove(node).kill();
    } else {
      processes.remove(node).destroyForcibly().onExit().join();
    }
  }

  /** Stops a process gracefully. */
  void terminate(int node) throws InterruptedException {
    processes.get(node).destroy();
    assertThat(processes.get(node).waitFor(1, TimeUnit.MINUTES)).as("n%d exits", node).isTrue();
    processes.remove(node);
  }

  List<Integer> running() {
    return NODES.stream()
        .filter(it -> servers.containsKey(it) || processes.containsKey(it))
        .toList();
  }

  void assertNoneCrashed() {
    servers.values().forEach(server -> assertThat(server.fault()).isEmpty());
    processes.forEach(
        (node, process) -> assertThat(process.isAlive()).as("alive; see %s", log(node)).isTrue());
  }

  /** A connection for Stele's own protocol. */
  ManagedChannel api(int node) {
    return apiConnections.get(node).channel;
  }

  ClusterGrpc.ClusterBlockingStub admin() {
    ManagedChannel channel = api(running().get(0));
    channel.resetConnectBackoff();
    return EtcdStubs.timed(ClusterGrpc.newBlockingStub(channel)).withWaitForReady();
  }

  double metric(int node, String name) throws IOException {
    try (InputStream page =
        URI.create("http://" + address(node, HTTP) + "/metrics").toURL().openStream()) {
      return new String(page.readAllBytes(), UTF_8)
          .lines()
          .filter(line -> line.startsWith(name + " ") || line.startsWith(name + "{"))
          .mapToDouble(line -> Double.parseDouble(line.substring(line.lastIndexOf(' '))))
          .findFirst()
          .orElseThrow();
    }
  }

  Path data(int node) {
    return directory.resolve("n" + node);
  }

  private Path log(int node) {
    return directory.resolve("n" + node + ".log");
  }

  /**
   * The name of the node's RocksDB directory, which only the installation of a snapshot changes.
   */
  String database(int node) throws IOException {
    return Files.readString(data(node).resolve("store/live"));
  }

  long firstLogIndex(int node) throws IOException {
    try (Stream<Path> files = Files.walk(data(node).resolve("raft"))) {
      return files
          .map(file -> file.getFileName().toString())
          .filter(name -> name.startsWith("log_"))
          .mapToLong(name -> Long.parseLong(name.replaceFirst("\\D+(\\d+).*", "$1")))
          .min()
          .orElseThrow();
    }
  }

  @Override
  public void close() {
    clients.forEach(EtcdStubs::close);
    apiConnections.forEach(EtcdStubs::close);
    running().parallelStream().forEach(this::kill);
  }
}
