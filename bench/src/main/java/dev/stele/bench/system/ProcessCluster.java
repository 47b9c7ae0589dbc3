// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.system;

import dev.stele.cli.dev.ChildProcess;
import io.grpc.Channel;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;

/** Nodes that are child processes. They exit when this JVM does, even if it is killed. */
abstract class ProcessCluster implements Cluster {
  static final Duration START_TIMEOUT = Duration.ofSeconds(90);

  private static final Duration ELECTION_TIMEOUT = Duration.ofSeconds(30);
  private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

  /**
   * A shell that starts a guard in the background and then becomes the node, so the process that is
   * measured is the node itself. The guard reads from a pipe to which this JVM never writes. The
   * read ends when this JVM ends or closes the pipe, and then the guard kills the node.
   */
  private static final String GUARDED =
      """
      node=$$
      exec 3<&0 </dev/null
      {
        trap '' HUP INT TERM
        read -r nothing <&3
        kill -KILL "$node" 2>/dev/null
      } &
      exec "$@" 3<&-
      """;

  private final List<Launch> launches;
  private final List<ManagedChannel> channels;
  private final List<ChildProcess> nodes = new CopyOnWriteArrayList<>();
  private final long[] logOffsets;
  private final DelayedLinks links;

  /** How to start a node. Its log is in its working directory. */
  record Launch(String name, List<String> command, Map<String, String> variables, Path directory) {
    ChildProcess start() throws IOException {
      Files.createDirectories(directory);
      ProcessBuilder builder = new ProcessBuilder("/bin/sh", "-c", GUARDED, "sh");
      builder.directory(directory.toFile()).command().addAll(command);
      // They would override etcd's defaults.
      builder.environment().keySet().removeIf(variable -> variable.startsWith("ETCD_"));
      return ChildProcess.start(name, builder, variables, directory.resolve(name + ".log"));
    }
  }

  /**
   * @param endpoints for the questions below
   * @param links are closed with the cluster
   */
  ProcessCluster(List<Launch> launches, Endpoints endpoints, DelayedLinks links) {
    this.links = links;
    this.launches = launches;
    this.channels = endpoints.channels();
    this.logOffsets = new long[launches.size()];
  }

  /** Whether the node says that it is the leader. Other nodes may report a dead one. */
  abstract boolean leads(Channel node);

  /** A revision that includes everything that was acknowledged. */
  abstract long latestRevision(Channel node);

  /** Whether the node's own state has reached the revision. */
  abstract boolean hasRevision(Channel node, long revision);

  /** Waits until the new nodes serve, and prepares them for the load. */
  abstract void prepare() throws IOException;

  /** Starts all nodes, or leaves none running. */
  final Cluster start() throws IOException {
    try {
      for (Launch launch : launches) {
        nodes.add(launch.start());
      }
      prepare();
      return this;
    } catch (IOException | RuntimeException failure) {
      close();
      throw failure;
    }
  }

  final ChildProcess node(int index) {
    return nodes.get(index);
  }

  final void awaitRevision(int node, long revision) throws IOException {
    node(node)
        .await(
            "up to date",
            START_TIMEOUT,
            () -> ask(node, channel -> hasRevision(channel, revision)));
  }

  /** False if the node does not answer. */
  private boolean ask(int node, Predicate<Channel> query) {
    try {
      return node(node).process().isAlive() && query.test(channels.get(node));
    } catch (StatusRuntimeException noAnswer) {
      channels.get(node).resetConnectBackoff();
      return false;
    }
  }

  @Override
  public final List<Long> pids() {
    return nodes.stream()
        .map(ChildProcess::process)
        .map(each -> each.isAlive() ? each.pid() : 0L)
        .toList();
  }

  @Override
  public final int leader() throws IOException {
    long endNanos = System.nanoTime() + ELECTION_TIMEOUT.toNanos();
    while (System.nanoTime() - endNanos < 0
        && !Thread.currentThread().isInterrupted()
        && !channels.get(0).isShutdown()) {
      for (int node = 0; node < nodes.size(); node++) {
        if (ask(node, this::leads)) {
          return node;
        }
      }
      LockSupport.parkNanos(POLL_NANOS);
    }
    throw new IOException("no leader after " + ELECTION_TIMEOUT.toSeconds() + " s");
  }

  @Override
  public final List<GcPause> newGcPauses() throws IOException {
    List<GcPause> pauses = new ArrayList<>();
    for (int node = 0; node < nodes.size(); node++) {
      pauses.addAll(GcPause.parse(node(node).logFrom(logOffsets[node])));
      logOffsets[node] = Files.size(node(node).log());
    }
    return pauses;
  }

  @Override
  public final void kill(int node) {
    node(node).kill();
  }

  @Override
  public final void restart(int node) throws IOException {
    long acknowledged = latestRevision(channels.get(leader()));
    nodes.set(node, launches.get(node).start());
    awaitRevision(node, acknowledged);
  }

  @Override
  public final void close() {
    channels.forEach(ManagedChannel::shutdownNow);
    nodes.forEach(ChildProcess::kill);
    links.close();
  }

  /** The first line that {@code program --version} prints, or why it could not be run. */
  static String version(Path program) {
    try {
      Process process =
          new ProcessBuilder(program.toString(), "--version").redirectErrorStream(true).start();
      String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      return output.lines().findFirst().orElse("unknown version");
    } catch (IOException failure) {
      return "unknown version: " + failure.getMessage();
    }
  }
}
