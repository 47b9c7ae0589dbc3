// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare.system;

import dev.stele.bench.compare.Ability;
import dev.stele.bench.compare.Cluster;
import dev.stele.bench.compare.Contender;
import dev.stele.bench.compare.system.BaselineServer.Wire;
import dev.stele.bench.compare.system.LeaderChannels.Connection;
import dev.stele.bench.compare.system.LeaderChannels.UnaryReply;
import dev.stele.bench.compare.system.NodeProcesses.Launch;
import dev.stele.bench.load.Driver;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCalls;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * A baseline: a server that accepts values and has no store. It shows an upper limit for the
 * others.
 */
public final class BaselineContender implements Contender {
  private static final int PORT_STEP = 10;

  /** The launcher's flags for servers. */
  private static final List<String> JVM_FLAGS =
      List.of(
          "-Xms256m",
          "-Xmx256m",
          "-XX:+ExitOnOutOfMemoryError",
          "-XX:+UseParallelGC",
          "-XX:NewRatio=1");

  private final Limit limit;

  /** A contender for one of the baselines. */
  public BaselineContender(Limit limit) {
    this.limit = limit;
  }

  @Override
  public String name() {
    return limit.title;
  }

  @Override
  public Optional<String> missing() {
    return Optional.empty();
  }

  @Override
  public String version() {
    return limit.version + " (Java " + Runtime.version() + ")";
  }

  @Override
  public List<String> settings() {
    return List.of(
        limit.what,
        "JVM flags: " + String.join(" ", JVM_FLAGS),
        "client: raw gRPC (grpc-java, direct executor), one unary call each");
  }

  @Override
  public Set<Ability> abilities() {
    return Set.of(Ability.PUT);
  }

  @Override
  public Cluster start(Path directory, int basePort) throws IOException, InterruptedException {
    String host = InetAddress.getLoopbackAddress().getHostAddress();
    List<String> endpoints = new ArrayList<>();
    List<Launch> launches = new ArrayList<>();
    for (int node = 0; node < limit.nodes; node++) {
      Path folder = directory.toAbsolutePath().resolve("n" + node);
      Files.createDirectories(folder);
      int port = basePort + PORT_STEP * node;
      endpoints.add(host + ":" + port);
      List<String> command = new ArrayList<>();
      command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
      command.addAll(JVM_FLAGS);
      command.addAll(List.of("-cp", System.getProperty("java.class.path"), limit.main.getName()));
      command.addAll(List.of(folder.toString(), String.valueOf(node), String.valueOf(port)));
      launches.add(new Launch("limit-n" + node, command, "", Map.of(), folder));
    }
    LimitCluster cluster = new LimitCluster(endpoints, new NodeProcesses(launches));
    cluster.start();
    return cluster;
  }

  /** The running servers. They can't be restarted, because they store nothing. */
  static final class LimitCluster implements Cluster {
    private static final Duration START_BOUND = Duration.ofSeconds(60);
    private static final long ASK_MILLIS = 1_000;

    private final Endpoints endpoints;
    private final NodeProcesses nodes;
    private final List<ManagedChannel> channels;

    LimitCluster(List<String> endpoints, NodeProcesses nodes) {
      this.endpoints = Endpoints.plain(endpoints);
      this.nodes = nodes;
      this.channels = this.endpoints.channels();
    }

    /** Starts them, and waits for a leader. */
    void start() throws IOException, InterruptedException {
      boolean serving = false;
      try {
        nodes.startAll();
        nodes.await(0, "led", START_BOUND, () -> findLeader() >= 0);
        serving = true;
      } finally {
        if (!serving) {
          close();
        }
      }
    }

    private int findLeader() {
      for (int node = 0; node < channels.size(); node++) {
        channels.get(node).resetConnectBackoff();
        CallOptions options =
            CallOptions.DEFAULT.withDeadlineAfter(ASK_MILLIS, TimeUnit.MILLISECONDS);
        try {
          byte[] answer =
              ClientCalls.blockingUnaryCall(channels.get(node), Wire.LEADS, options, new byte[0]);
          if (answer[0] == Wire.YES[0]) {
            return node;
          }
        } catch (StatusRuntimeException silent) {
          // Not listening yet. The next call retries.
        }
      }
      return -1;
    }

    @Override
    public List<Long> pids() {
      return nodes.pids();
    }

    @Override
    public int leader() throws IOException {
      int leader = findLeader();
      if (leader < 0) {
        throw new IOException("there is no leader");
      }
      return leader;
    }

    @Override
    public Driver connect(int connections) throws IOException {
      return new LimitDriver(endpoints, connections, leader());
    }

    @Override
    public List<String> newClient() throws IOException {
      throw new IOException("a baseline stores nothing, so it has no clients of its own");
    }

    @Override
    public void kill(int node) throws InterruptedException {
      nodes.kill(node);
    }

    @Override
    public void startAgain(int node) throws IOException {
      throw new IOException("a baseline stores nothing, so it cannot be restarted");
    }

    @Override
    public void close() {
      channels.forEach(ManagedChannel::shutdownNow);
      nodes.close();
    }
  }

  /** A client that sends values. */
  static final class LimitDriver implements Driver {
    private static final long ASK_MILLIS = 1_000;

    private final LeaderChannels<Channel> channels;

    LimitDriver(Endpoints endpoints, int connections, int leader) {
      this.channels =
          new LeaderChannels<>(
              endpoints, connections, leader, channel -> channel, LimitDriver::askLeader);
    }

    private static CompletableFuture<Integer> askLeader(Connection<Channel> connection) {
      UnaryReply<byte[], Integer> reply =
          new UnaryReply<>(
              answer -> answer[0] == Wire.YES[0] ? connection.node() : -1, failure -> {});
      CallOptions options =
          CallOptions.DEFAULT.withDeadlineAfter(ASK_MILLIS, TimeUnit.MILLISECONDS);
      ClientCalls.asyncUnaryCall(
          connection.stub().newCall(Wire.LEADS, options), new byte[0], reply);
      return reply;
    }

    @Override
    public CompletableFuture<Long> put(String key, byte[] value) {
      Connection<Channel> connection = channels.next();
      UnaryReply<byte[], Long> reply = new UnaryReply<>(answer -> 0L, connection);
      ClientCalls.asyncUnaryCall(
          connection.stub().newCall(Wire.PUT, CallOptions.DEFAULT), value, reply);
      return reply;
    }

    @Override
    public void close() {
      channels.close();
    }
  }
}
