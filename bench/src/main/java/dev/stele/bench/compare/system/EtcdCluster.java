// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare.system;

import com.google.protobuf.ByteString;
import dev.stele.bench.compare.Cluster;
import dev.stele.bench.compare.GcPause;
import dev.stele.bench.compare.Names;
import dev.stele.bench.compare.system.LeaderChannels.Leaders;
import dev.stele.bench.compare.system.NodeProcesses.Launch;
import dev.stele.bench.load.Driver;
import dev.stele.cli.dev.DevPlan;
import io.etcd.jetcd.api.KVGrpc;
import io.etcd.jetcd.api.MaintenanceGrpc;
import io.etcd.jetcd.api.RangeRequest;
import io.etcd.jetcd.api.StatusRequest;
import io.etcd.jetcd.api.StatusResponse;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Three etcd processes: node i listens for clients at base + 10·i, and for peers at the next port.
 */
public final class EtcdCluster implements Cluster {
  private static final int NODES = 3;
  private static final int PORT_STEP = 10;
  private static final Duration START_BOUND = Duration.ofSeconds(60);
  private static final long CALL_MILLIS = 1_000;
  private static final String HOST = "127.0.0.1:";

  /** A key that does not exist: only the response header is used. */
  private static final ByteString NO_KEY = ByteString.copyFromUtf8("-");

  private final Endpoints endpoints;
  private final NodeProcesses nodes;
  private final List<ManagedChannel> channels;

  private EtcdCluster(Endpoints endpoints, NodeProcesses nodes) {
    this.endpoints = endpoints;
    this.nodes = nodes;
    this.channels = endpoints.channels();
  }

  static EtcdCluster start(Path etcd, Path directory, int basePort, boolean tls)
      throws IOException, InterruptedException {
    DevPlan plan = DevPlan.create(directory, NODES, basePort, tls);
    if (tls) {
      plan.makeCertificates();
    }
    List<String> clients = ports(basePort);
    NodeProcesses nodes = new NodeProcesses(launches(etcd, plan, clients, ports(basePort + 1)));
    Optional<Path> certificate = tls ? Optional.of(plan.adminFile()) : Optional.empty();
    EtcdCluster cluster = new EtcdCluster(new Endpoints(clients, certificate), nodes);
    boolean serving = false;
    try {
      nodes.startAll();
      for (int node = 0; node < NODES; node++) {
        int asked = node;
        nodes.await(node, "healthy", START_BOUND, () -> cluster.has(asked, 0));
      }
      serving = true;
      return cluster;
    } finally {
      if (!serving) {
        cluster.close();
      }
    }
  }

  private static List<String> ports(int first) {
    return IntStream.range(0, NODES).mapToObj(i -> HOST + (first + PORT_STEP * i)).toList();
  }

  private static List<Launch> launches(
      Path etcd, DevPlan plan, List<String> clients, List<String> peers) {
    String scheme = plan.secure() ? "https://" : "http://";
    String all =
        IntStream.range(0, NODES)
            .mapToObj(i -> "n" + i + "=" + scheme + peers.get(i))
            .collect(Collectors.joining(","));
    List<Launch> launches = new ArrayList<>();
    for (int i = 0; i < NODES; i++) {
      String client = scheme + clients.get(i);
      String peer = scheme + peers.get(i);
      List<String> command =
          new ArrayList<>(
              List.of(
                  etcd.toString(),
                  "--name=n" + i,
                  "--data-dir=" + plan.data().resolve("n" + i),
                  "--listen-client-urls=" + client,
                  "--advertise-client-urls=" + client,
                  "--listen-peer-urls=" + peer,
                  "--initial-advertise-peer-urls=" + peer,
                  "--initial-cluster=" + all,
                  "--initial-cluster-state=new",
                  "--quota-backend-bytes=" + (8L << 30)));
      if (plan.secure()) {
        command.addAll(tlsFlags(plan.certificate("n" + i)));
      }
      // Version 3.4 needs the first variable to run on 64-bit ARM; elsewhere it has no effect.
      Map<String, String> environment =
          Map.of("ETCD_UNSUPPORTED_ARCH", "arm64", "GODEBUG", "gctrace=1");
      launches.add(new Launch("etcd-n" + i, command, "ETCD_", environment, plan.data()));
    }
    return launches;
  }

  /** Mutual TLS, both for clients and between the nodes. */
  static List<String> tlsFlags(Path certificate) {
    return Stream.of("--", "--peer-")
        .flatMap(
            side ->
                Stream.of(
                    side + "cert-file=" + certificate,
                    side + "key-file=" + Endpoints.key(certificate),
                    side + "trusted-ca-file=" + Endpoints.authority(certificate),
                    side + "client-cert-auth"))
        .toList();
  }

  @Override
  public List<Long> pids() {
    return nodes.pids();
  }

  @Override
  public int leader() throws IOException {
    return Leaders.await("etcd", NODES, node -> nodes.isAlive(node) && leads(node));
  }

  private boolean leads(int node) {
    try {
      StatusResponse status =
          MaintenanceGrpc.newBlockingStub(channels.get(node))
              .withDeadlineAfter(CALL_MILLIS, TimeUnit.MILLISECONDS)
              .status(StatusRequest.getDefaultInstance());
      return status.getLeader() == status.getHeader().getMemberId();
    } catch (StatusRuntimeException silent) {
      return false;
    }
  }

  @Override
  public Driver connect(int connections) throws IOException {
    return new EtcdDriver(endpoints, connections, leader());
  }

  @Override
  public List<String> newClient() throws IOException {
    return List.of(Names.ETCD, String.join(",", endpoints.addresses()), Integer.toString(leader()));
  }

  @Override
  public List<GcPause> newGcPauses() throws IOException {
    return GcPause.parse(nodes.newOutput());
  }

  @Override
  public void kill(int node) throws InterruptedException {
    nodes.kill(node);
  }

  @Override
  public void startAgain(int node) throws IOException, InterruptedException {
    int other = nodes.isAlive((node + 1) % NODES) ? (node + 1) % NODES : (node + 2) % NODES;
    long acknowledged = revision(other, false);
    nodes.start(node);
    nodes.await(node, "up to date", START_BOUND, () -> has(node, acknowledged));
  }

  private boolean has(int node, long revision) {
    channels.get(node).resetConnectBackoff();
    try {
      return revision(node, true) >= revision;
    } catch (StatusRuntimeException notYet) {
      return false;
    }
  }

  /**
   * The node's revision. A linearizable read gives one that includes everything that was
   * acknowledged.
   */
  private long revision(int node, boolean serializable) {
    return KVGrpc.newBlockingStub(channels.get(node))
        .withDeadlineAfter(CALL_MILLIS * (serializable ? 1 : 10), TimeUnit.MILLISECONDS)
        .range(RangeRequest.newBuilder().setKey(NO_KEY).setSerializable(serializable).build())
        .getHeader()
        .getRevision();
  }

  @Override
  public void close() {
    channels.forEach(ManagedChannel::shutdownNow);
    nodes.close();
  }
}
