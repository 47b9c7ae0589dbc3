// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare.system;

import com.google.protobuf.ByteString;
import dev.stele.bench.compare.Cluster;
import dev.stele.bench.compare.GcPause;
import dev.stele.bench.compare.Names;
import dev.stele.bench.compare.system.LeaderChannels.Leaders;
import dev.stele.bench.compare.system.NodeProcesses.Launch;
import dev.stele.bench.compare.system.NodeProcesses.Programs;
import dev.stele.bench.compare.system.SteleLeases.LeaseDriver;
import dev.stele.bench.load.Driver;
import dev.stele.bench.load.SteleDriver;
import dev.stele.cli.dev.DevNode;
import dev.stele.cli.dev.DevPlan;
import dev.stele.client.Keys;
import dev.stele.client.PutOptions;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.KindPolicy;
import dev.stele.proto.v1.ClusterGrpc;
import dev.stele.proto.v1.FactsGrpc;
import dev.stele.proto.v1.GetRequest;
import dev.stele.proto.v1.HelloRequest;
import dev.stele.proto.v1.ReadMode;
import dev.stele.proto.v1.ResponseHeader;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** A cluster of Stele servers, started by the launcher. */
public final class SteleCluster implements Cluster {

  /** The load's permissions when they are enforced. */
  static final String RULES = "read /\nwrite /";

  /** The limit of facts in the kind; the default is 100,000. */
  static final long MAX_FACTS = 10_000_000;

  /** The launcher's variables that change a node's JVM. */
  static final List<String> JVM_VARIABLES =
      List.of("STELE_JAVA", "STELE_JAVA_OPTS", "STELE_SERVER_HEAP", "STELE_SERVER_LOAD");

  /** Asynchronous, so that a busy disk does not lengthen the pauses. */
  private static final String GC_LOG = "-Xlog:async -Xlog:gc:stdout";

  private static final int ETCD_PORT_OFFSET = 3;
  private static final Duration START_BOUND = Duration.ofSeconds(90);
  private static final long CALL_MILLIS = 1_000;

  /** A fact that does not exist: only the response header is used. */
  private static final ByteString NO_KEY = ByteString.copyFromUtf8("config/-");

  private final Way way;
  private final List<DevNode> nodes;
  private final Endpoints endpoints;
  private final NodeProcesses processes;
  private final List<ManagedChannel> channels;

  private SteleCluster(Way way, DevPlan plan, NodeProcesses processes) {
    this.way = way;
    this.nodes = plan.all();
    this.endpoints = endpoints(plan, plan.adminFile());
    this.processes = processes;
    this.channels = endpoints.channels();
  }

  private static Endpoints endpoints(DevPlan plan, Path certificate) {
    return new Endpoints(
        plan.all().stream().map(DevNode::client).toList(),
        plan.secure() ? Optional.of(certificate) : Optional.empty());
  }

  /**
   * Starts a cluster on empty data, and waits until it serves.
   *
   * @param way the client that {@link #connect} uses
   * @param launcher the script that starts servers, absolute like {@code directory}
   * @param environment this process's variables
   * @param basePort the first port; each node has ten
   * @throws IOException when it does not start; nothing is left running then
   */
  public static SteleCluster start(
      Way way,
      Path launcher,
      Map<String, String> environment,
      Path directory,
      int basePort,
      int nodes)
      throws IOException, InterruptedException {
    DevPlan plan = DevPlan.create(directory, nodes, basePort, way.isSecure());
    plan.saveNodes();
    List<Launch> launches =
        plan.all().stream().map(node -> launch(way, node, launcher, environment)).toList();
    SteleCluster cluster = new SteleCluster(way, plan, new NodeProcesses(launches));
    boolean serving = false;
    try {
      cluster.processes.startAll();
      for (int node = 0; node < nodes; node++) {
        cluster.awaitReady(node);
      }
      cluster.prepare(plan);
      serving = true;
      return cluster;
    } finally {
      if (!serving) {
        cluster.close();
      }
    }
  }

  private static Launch launch(
      Way way, DevNode node, Path launcher, Map<String, String> environment) {
    Map<String, String> variables = new HashMap<>();
    // The servers run from the same jars as this process.
    variables.put("STELE_NO_BUILD", "1");
    if (way == Way.TLS) {
      // Instead of the file's "enforce": without permissions, nothing is checked.
      variables.put("STELE_CLUSTER_AUTH", "");
    }
    if (!way.isSecure()) {
      variables.put("STELE_ETCD_LISTEN", etcdAddress(node));
    }
    for (String name : JVM_VARIABLES) {
      if (environment.containsKey(name)) {
        variables.put(name, environment.get(name));
      }
    }
    variables.merge("STELE_JAVA_OPTS", GC_LOG, (given, log) -> log + " " + given);
    List<String> command =
        List.of(launcher.toString(), "server", "--config", node.config().toString());
    return new Launch("stele-" + node.id(), command, "STELE_", variables, node.directory());
  }

  private static String etcdAddress(DevNode node) {
    String[] client = node.client().split(":", -1);
    return client[0] + ":" + (Integer.parseInt(client[1]) + ETCD_PORT_OFFSET);
  }

  private List<String> etcdAddresses() {
    return nodes.stream().map(SteleCluster::etcdAddress).toList();
  }

  private void awaitReady(int node) throws IOException, InterruptedException {
    String url = "http://" + nodes.get(node).http() + "/readyz";
    processes.await(node, "ready", START_BOUND, () -> Programs.isOk(url));
  }

  /** Raises the fact limit, and grants the load's clients access. */
  private void prepare(DevPlan plan) throws IOException, InterruptedException {
    // In a new cluster that enforces permissions, only nodes have access.
    Path own = plan.certificate(nodes.get(0).id());
    try (StoreClient client = endpoints(plan, own).client().build()) {
      client.facts().put(Keys.kind("config"), KindPolicy.builtIn().withMaxFacts(MAX_FACTS)).join();
      if (way == Way.PERMISSIONS) {
        grant(client, plan.admin().uri());
      }
    } catch (CompletionException e) {
      throw new IOException("cannot prepare the cluster", e.getCause());
    }
  }

  /** Not the admin role: it allows everything, so no permission lookup would happen. */
  private void grant(StoreClient client, String caller) throws IOException, InterruptedException {
    put(client, "stele-auth/role/load", RULES);
    long granted = put(client, "stele-auth/grant/load", "name " + caller + "\nrole load");
    for (int node = 0; node < nodes.size(); node++) {
      int asked = node;
      processes.await(node, "open to the load", START_BOUND, () -> has(asked, granted));
    }
  }

  private static long put(StoreClient client, String key, String text) {
    byte[] body = text.getBytes(StandardCharsets.UTF_8);
    return client.facts().raw().put(Keys.raw(key), body, PutOptions.none()).join().revision();
  }

  /** Where clients reach the nodes. */
  public Endpoints endpoints() {
    return endpoints;
  }

  /** Where a node keeps its data. */
  public Path dataFolder(int node) {
    return nodes.get(node).data();
  }

  /** The first node's command line. */
  List<String> command() {
    return processes.arguments(0);
  }

  /**
   * The flags of a JVM: its arguments before the class path, with files but without their folders.
   */
  static List<String> flags(List<String> arguments) {
    int classPath = arguments.indexOf("-cp");
    return arguments.stream()
        .limit(classPath < 0 ? arguments.size() : classPath)
        .map(flag -> flag.replaceFirst("=/.*/", "="))
        .toList();
  }

  @Override
  public List<Long> pids() {
    return processes.pids();
  }

  @Override
  public int leader() throws IOException {
    return Leaders.await("Stele", nodes.size(), node -> processes.isAlive(node) && leads(node));
  }

  private boolean leads(int node) {
    try {
      ResponseHeader header =
          ClusterGrpc.newBlockingStub(channels.get(node))
              .withDeadlineAfter(CALL_MILLIS, TimeUnit.MILLISECONDS)
              .hello(HelloRequest.getDefaultInstance())
              .getHeader();
      return header.getLeader().equals(header.getMember());
    } catch (StatusRuntimeException silent) {
      channels.get(node).resetConnectBackoff();
      return false;
    }
  }

  @Override
  public Driver connect(int connections) throws IOException {
    return connect(way, connections);
  }

  @Override
  public List<String> newClient() throws IOException {
    String leader = Integer.toString(leader());
    return way == Way.ETCD_PROTOCOL
        ? List.of(Names.ETCD, String.join(",", etcdAddresses()), leader)
        : List.of(Names.STELE, String.join(",", endpoints.addresses()), leader);
  }

  /** Connects a client of this kind. */
  Driver connect(Way reached, int connections) throws IOException {
    return switch (reached) {
      case CLIENT, TLS, PERMISSIONS -> new ClientDriver(endpoints, connections, leader());
      case ETCD_PROTOCOL -> new EtcdDriver(Endpoints.plain(etcdAddresses()), connections, leader());
      case ONE_RPC_A_CALL -> new SteleRpcDriver(endpoints, connections, leader());
    };
  }

  @Override
  public List<GcPause> newGcPauses() throws IOException {
    return GcPause.parse(processes.newOutput());
  }

  @Override
  public void kill(int node) throws InterruptedException {
    processes.kill(node);
  }

  @Override
  public void startAgain(int node) throws IOException, InterruptedException {
    int next = (node + 1) % nodes.size();
    int other = processes.isAlive(next) ? next : (node + 2) % nodes.size();
    ReadMode linearizable =
        ReadMode.newBuilder().setLinearizable(ReadMode.Linearizable.getDefaultInstance()).build();
    long acknowledged = revision(other, linearizable, 10 * CALL_MILLIS);
    processes.start(node);
    processes.await(node, "up to date", START_BOUND, () -> has(node, acknowledged));
  }

  private boolean has(int node, long revision) {
    channels.get(node).resetConnectBackoff();
    try {
      ReadMode mode = ReadMode.newBuilder().setAtLeast(revision).build();
      return revision(node, mode, CALL_MILLIS) >= revision;
    } catch (StatusRuntimeException notYet) {
      return false;
    }
  }

  private long revision(int node, ReadMode mode, long millis) {
    return FactsGrpc.newBlockingStub(channels.get(node))
        .withDeadlineAfter(millis, TimeUnit.MILLISECONDS)
        .get(GetRequest.newBuilder().setKey(NO_KEY).setRead(mode).build())
        .getHeader()
        .getRevision();
  }

  @Override
  public void close() {
    channels.forEach(ManagedChannel::shutdownNow);
    processes.close();
  }

  /** Uses the client library, except for leases. */
  static final class ClientDriver extends SteleDriver implements LeaseDriver {
    private final SteleLeases leases;

    ClientDriver(Endpoints endpoints, int connections, int leader) {
      super(clients(endpoints, connections), SteleRpcDriver.PREFIX);
      this.leases = new SteleLeases(endpoints, connections, leader);
    }

    @Override
    public SteleLeases leases() {
      return leases;
    }

    @Override
    public void close() {
      leases.close();
      super.close();
    }
  }

  /** Clients with a connection each, whose callbacks and listeners run on their own threads. */
  public static List<StoreClient> clients(Endpoints endpoints, int connections) {
    return Stream.generate(
            () ->
                endpoints
                    .client()
                    .callbackExecutor(Runnable::run)
                    .watchExecutor(Runnable::run)
                    .build())
        .limit(connections)
        .toList();
  }
}
