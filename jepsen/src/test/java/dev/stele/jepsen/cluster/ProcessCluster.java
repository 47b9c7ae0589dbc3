// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.cluster;

import static org.awaitility.Awaitility.await;

import dev.stele.jepsen.cluster.Launcher.Finished;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/**
 * A cluster of real server processes on loopback. It ends only processes that it started, by their
 * ids.
 */
public final class ProcessCluster implements AutoCloseable {
  /** An election takes a second or two, and more on a busy machine. */
  private static final Duration ELECTION_TIMEOUT = Duration.ofMinutes(1);

  private static final Duration START_TIMEOUT = Duration.ofMinutes(2);

  /** Between the first ports of two nodes. */
  private static final int PORT_STEP = 10;

  private final Launcher launcher;
  private final Path data;
  private final int basePort;
  private final List<String> settings;
  private final List<Newcomer> newcomers = new ArrayList<>();
  private List<Node> nodes = List.of();
  private boolean etcd;
  private boolean oneNode;
  private boolean hasRelay;
  private String relay = "";

  /**
   * Nothing runs yet.
   *
   * @param data where the nodes keep what they must not lose
   * @param settings of each node, {@code key=value}
   */
  public ProcessCluster(Launcher launcher, Path data, int basePort, String... settings) {
    this.settings = List.of(settings);
    this.launcher = launcher;
    this.data = data;
    this.basePort = basePort;
  }

  /** Starts one node instead of three. */
  public ProcessCluster withOneNode() {
    oneNode = true;
    return this;
  }

  /** Also starts a relay. */
  public ProcessCluster withRelay() {
    hasRelay = true;
    return this;
  }

  /** The address of the relay. */
  public String relay() {
    return relay;
  }

  /** Also opens the etcd listeners, from the first start on. */
  public ProcessCluster withEtcd() {
    etcd = true;
    return this;
  }

  /**
   * Starts the nodes that do not run, on the data that is there. Returns once all of them serve.
   */
  public void start() {
    start(launcher);
  }

  /** The same with another launcher, for one whose environment the started nodes are to have. */
  public void start(Launcher with) {
    List<String> command = new ArrayList<>(List.of("dev", "--detach", "--data", data.toString()));
    command.addAll(List.of("--port", Integer.toString(basePort), "-o", "json"));
    settings.forEach(setting -> command.addAll(List.of("--set", setting)));
    if (oneNode) {
      command.addAll(List.of("--nodes", "1"));
    }
    if (hasRelay) {
      command.addAll(List.of("--relays", "1"));
    }
    if (etcd) {
      command.add("--etcd");
    }
    Finished started = with.run(START_TIMEOUT, command.toArray(String[]::new));
    if (started.exitCode() != 0) {
      throw new IllegalStateException("dev --detach: " + started.errors());
    }
    List<Node> running = new ArrayList<>();
    for (JsonNode node : started.json().get("nodes")) {
      running.add(
          new Node(
              node.get("id").asString(), node.get("pid").asLong(), node.get("client").asString()));
    }
    nodes = List.copyOf(running);
    relay = started.json().at("/relays/0/client").asString();
  }

  /**
   * Starts one more node on no data, which waits to be added to the cluster. It is ended with the
   * cluster.
   */
  public Newcomer startNewcomer(int number) {
    String id = "n" + number;
    int port = basePort + PORT_STEP * number;
    String api = "127.0.0.1:" + port;
    String raft = "127.0.0.1:" + (port + 1);
    List<String> command =
        new ArrayList<>(
            List.of("server", "--config", data.resolve("n0").resolve("server.yaml").toString()));
    List<String> own =
        List.of(
            "node.id=" + id,
            "node.data-dir=" + data.resolve(id).resolve("data"),
            "cluster.join=true",
            "cluster.nodes=" + id + "=" + api + "/" + raft,
            "api.listen=" + api,
            "raft.listen=" + raft,
            "http.listen=127.0.0.1:" + (port + 2));
    Stream.concat(settings.stream(), own.stream())
        .forEach(setting -> command.addAll(List.of("--set", setting)));
    Newcomer started =
        new Newcomer(id, api, raft, launcher.start(command.toArray(String[]::new)).process());
    newcomers.add(started);
    return started;
  }

  /** A node that the cluster was not formed with. */
  public record Newcomer(String id, String api, String raft, Process process) {}

  public List<Node> nodes() {
    return nodes;
  }

  /** Addresses of all nodes, as commands take them. */
  public String endpoints() {
    return String.join(",", nodes.stream().map(Node::client).toList());
  }

  /** Runs a client's command in this JVM, against all nodes, with JSON output. */
  public Finished call(String... command) {
    List<String> arguments = new ArrayList<>(List.of(command));
    arguments.addAll(List.of("--endpoints", endpoints(), "--timeout", "30s", "-o", "json"));
    return launcher.runHere(arguments.toArray(String[]::new));
  }

  /** The node that leads, by the cluster's status. Waits during an election. */
  public Node leader() {
    return await("a leader")
        .atMost(ELECTION_TIMEOUT)
        .until(this::reportedLeader, Optional::isPresent)
        .orElseThrow();
  }

  /** Followers still name a killed leader for a moment. */
  private Optional<Node> reportedLeader() {
    Finished status = call("cluster", "status");
    String id = status.output().isBlank() ? "" : status.json().path("leader").asString("");
    return nodes.stream().filter(node -> node.id().equals(id) && node.isRunning()).findFirst();
  }

  /** Kills a node as {@code kill -9} does; returns once its process has exited. */
  public void kill(Node node) {
    kill(List.of(node));
  }

  private static void kill(List<Node> victims) {
    victims.forEach(node -> ProcessHandle.of(node.pid()).ifPresent(ProcessHandle::destroyForcibly));
    await()
        .atMost(START_TIMEOUT)
        .pollInterval(Duration.ofMillis(10))
        .until(() -> victims.stream().noneMatch(Node::isRunning));
  }

  /** Kills a node and deletes its data, as if its disk were lost. */
  public void lose(Node node) {
    kill(node);
    try (Stream<Path> files = Files.walk(directory(node))) {
      for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(file);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** A node's data directory. */
  public Path directory(Node node) {
    return data.resolve(node.id()).resolve("data");
  }

  /** Loses all nodes, restores each from {@code snapshot} as the manual says, and starts them. */
  public void restore(Path snapshot) {
    nodes.forEach(this::lose);
    for (Node node : nodes) {
      String config = configuration(node).toString();
      Finished restored =
          launcher.runHere("snapshot", "restore", snapshot.toString(), "--config", config);
      if (restored.exitCode() != 0) {
        throw new IllegalStateException("snapshot restore: " + restored.errors());
      }
    }
    start();
  }

  /** A node's configuration file. */
  public Path configuration(Node node) {
    return data.resolve(node.id()).resolve("server.yaml");
  }

  /** Kills all nodes at once. */
  public void killAll() {
    kill(nodes);
  }

  /** Stops what runs, the way a user does. */
  @Override
  public void close() {
    newcomers.forEach(newcomer -> newcomer.process().destroy());
    newcomers.forEach(newcomer -> newcomer.process().onExit().join());
    launcher.run(START_TIMEOUT, "dev", "--stop", "--data", data.toString());
  }

  /** A server process. */
  public record Node(String id, long pid, String client) {
    /** The JDK counts a process as alive until init reaps it, which can take seconds. */
    public boolean isRunning() {
      try {
        String status = Files.readString(Path.of("/proc", Long.toString(pid), "status"));
        return !(status.contains("\nState:\tZ") && status.contains("\nThreads:\t1\n"));
      } catch (IOException notLinuxOrGone) {
        return ProcessHandle.of(pid).isPresent();
      }
    }
  }
}
