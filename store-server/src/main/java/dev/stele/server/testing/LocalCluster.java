// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.testing;

import dev.stele.server.boot.StartException;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.Endpoint;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.common.DurableFiles;
import dev.stele.server.core.auth.Permissions;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.CommandLog.Proposal;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.Membership;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.StateStore;
import dev.stele.server.port.Ticker;
import dev.stele.tls.CertificateName;
import dev.stele.tls.TlsFiles;
import dev.stele.tls.internal.TemporaryFiles;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.BindException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * A cluster whose nodes all run in this JVM, on free loopback ports and in a temporary directory.
 * They communicate over the network like separate processes. By default, an unresponsive leader is
 * replaced after 1 to 2 s. That is longer than usual, because a busy machine delays messages.
 *
 * <p>Only one thread at a time may start and stop nodes. Any thread may call the other methods.
 */
public final class LocalCluster implements AutoCloseable {
  /** The timeout for all nodes to become ready after a start. */
  public static final Duration START_TIMEOUT = Duration.ofSeconds(60);

  /**
   * The value for {@code etcd.listen} or {@code web.listen} that opens the listener on a free port
   * of each node.
   */
  public static final String FREE_PORT = "127.0.0.1:0";

  private static final int PORTS_TRIES = 3;
  private static final Duration POLL = Duration.ofMillis(10);

  private final Path directory;
  private final Map<String, String> settings;
  private final List<Place> places = new CopyOnWriteArrayList<>();
  private final Map<String, ClientLink> links = new ConcurrentHashMap<>();
  private final Map<Integer, StateStore> stores = new ConcurrentHashMap<>();
  private final SimulatedNetwork network = new SimulatedNetwork();
  private final IntFunction<UnaryOperator<StateStore>> applied;

  private LocalCluster(
      Path directory,
      Map<String, String> settings,
      List<StoreConfig> configs,
      IntFunction<UnaryOperator<StateStore>> applied) {
    this.directory = directory;
    this.settings = settings;
    this.applied = applied;
    configs.forEach(config -> places.add(new Place(config, new AtomicReference<>())));
  }

  /** A node, whether or not it runs. */
  private record Place(StoreConfig config, AtomicReference<@Nullable StoreServer> running) {}

  /** Starts {@code nodes} nodes with the default settings: see {@link #start(int, Map)}. */
  public static LocalCluster start(int nodes) throws InterruptedException {
    return start(nodes, Map.of());
  }

  /**
   * Starts 1 to 9 nodes, which are named n0, n1, and so on. Returns when all of them are ready.
   *
   * @param settings configuration keys and values for every node. The cluster itself sets
   *     addresses, ids and the data directory, and creates certificates if {@code tls.mode} is
   *     given. See also {@link #FREE_PORT}
   * @throws StartException if not all nodes are ready within {@link #START_TIMEOUT}
   */
  public static LocalCluster start(int nodes, Map<String, String> settings)
      throws InterruptedException {
    return start(nodes, settings, node -> UnaryOperator.identity());
  }

  /** Starts nodes whose state stores are wrapped by {@code applied}. */
  static LocalCluster start(
      int nodes, Map<String, String> settings, IntFunction<UnaryOperator<StateStore>> applied)
      throws InterruptedException {
    for (int attempt = 1; ; attempt++) {
      LocalCluster cluster = create(nodes, settings, applied);
      try {
        cluster.startAll();
        return cluster;
      } catch (StartException e) {
        cluster.close();
        if (attempt == PORTS_TRIES || !portWasTaken(e)) {
          throw e;
        }
      } catch (RuntimeException | InterruptedException e) {
        cluster.close();
        throw e;
      }
    }
  }

  private static LocalCluster create(
      int size, Map<String, String> settings, IntFunction<UnaryOperator<StateStore>> applied) {
    try {
      Path directory = TemporaryFiles.createDirectory("stele-cluster-");
      return new LocalCluster(
          directory, settings, LocalConfigs.cluster(directory, size, settings), applied);
    } catch (IOException e) {
      throw new UncheckedIOException("cannot start a local cluster: " + e.getMessage(), e);
    }
  }

  private static String id(int node) {
    return LocalConfigs.id(node);
  }

  /** Whether the start failed because another process took one of the free ports. */
  private static boolean portWasTaken(Throwable thrown) {
    for (Throwable cause = thrown; cause != null; cause = cause.getCause()) {
      // Netty has its own exception for this.
      if (cause instanceof BindException
          || String.valueOf(cause.getMessage()).endsWith("Address already in use")) {
        return true;
      }
    }
    return false;
  }

  private void startAll() throws InterruptedException {
    for (int i = 0; i < size(); i++) {
      restart(i);
    }
    if (!awaitReady(START_TIMEOUT)) {
      throw NodeStates.late(this, "did not become ready", START_TIMEOUT);
    }
  }

  /** The number of nodes, including those that are down or were removed. */
  public int size() {
    return places.size();
  }

  /**
   * Starts another node, with the next number, that waits to be added to the cluster. Returns when
   * it listens.
   *
   * @return its number
   */
  public int startNewcomer() {
    int node = size();
    StoreConfig config =
        LocalConfigs.newcomer(directory, node, settings, places.get(0).config().cluster().secret());
    places.add(new Place(config, new AtomicReference<>()));
    links.values().forEach(link -> link.connect(port(config.address().api())));
    restart(node);
    return node;
  }

  /**
   * Starts another node and adds it as a voter. Returns when it is one.
   *
   * @return its number
   * @throws IllegalStateException if the cluster did not add it in time
   */
  public int add(Duration timeout) throws InterruptedException {
    int node = startNewcomer();
    change(new Membership.Add(address(node), false), timeout);
    return node;
  }

  /**
   * Removes a node from the cluster. It then stops.
   *
   * @throws IllegalStateException if the cluster did not remove it in time
   */
  public void remove(int node, Duration timeout) throws InterruptedException {
    change(new Membership.Remove(id(node)), timeout);
  }

  /**
   * Issues a certificate for the client {@code name}, for a cluster whose {@code tls.mode} is
   * {@code allow} or {@code require}.
   */
  public TlsFiles client(String name) {
    return LocalConfigs.certificates(directory, settings).client(name);
  }

  /**
   * Issues a certificate like {@link #client(String)}, and grants the client exactly these rules.
   * They take effect if {@code cluster.auth} is {@code enforce}.
   *
   * @param rules at least one, such as {@code read desired/} or {@code write desired/prod/}
   * @throws IllegalArgumentException if the store does not accept a rule
   */
  public TlsFiles client(String name, List<String> rules) throws InterruptedException {
    permit("role/" + name, String.join("\n", rules));
    return client(name, name);
  }

  /**
   * Issues a certificate like {@link #client(String)}, for a client with the role {@code admin}.
   */
  public TlsFiles admin(String name) throws InterruptedException {
    return client(name, Permissions.ADMIN);
  }

  private TlsFiles client(String name, String role) throws InterruptedException {
    LocalCertificates certificates = LocalConfigs.certificates(directory, settings);
    String caller = CertificateName.client(certificates.cluster(), name).uri();
    permit("grant/" + name, "name " + caller + "\nrole " + role);
    return certificates.client(name);
  }

  /** Puts a permission through the current leader, and retries until it succeeds. */
  private void permit(String name, String body) throws InterruptedException {
    long deadlineNanos = Ticker.SYSTEM.nanos() + START_TIMEOUT.toNanos();
    while (Ticker.SYSTEM.nanos() - deadlineNanos < 0) {
      Proposal proposal =
          OutsidePool.call(
              node(awaitLeader(START_TIMEOUT)).putPermission(name, body, START_TIMEOUT)::join);
      if (proposal instanceof Proposal.Decided decided) {
        if (decided.result() instanceof Refusal refusal) {
          throw new IllegalArgumentException(name + ": " + refusal.displayMessage());
        }
        return;
      }
      TimeUnit.MILLISECONDS.sleep(POLL.toMillis());
    }
    throw new IllegalStateException("cannot write the permission " + name);
  }

  /** The addresses of a node. */
  public NodeAddress address(int node) {
    return places.get(node).config().address();
  }

  /** Requests the change from the current leader, and retries until it completes. */
  private void change(Membership.Change change, Duration timeout) throws InterruptedException {
    long deadlineNanos = Ticker.SYSTEM.nanos() + timeout.toNanos();
    Object last = "the cluster has no leader";
    while (Ticker.SYSTEM.nanos() - deadlineNanos < 0) {
      OptionalInt leader = leader();
      if (leader.isPresent()) {
        Membership.Outcome outcome =
            OutsidePool.call(
                node(leader.getAsInt()).membership().change(change, deadlineNanos)::join);
        if (outcome instanceof Membership.Done) {
          return;
        }
        last = outcome;
        if (outcome instanceof Membership.Refused refused
            && refused.reason() != Reason.NOT_LEADER) {
          break;
        }
      }
      TimeUnit.MILLISECONDS.sleep(POLL.toMillis());
    }
    throw new IllegalStateException(change + " did not succeed: " + last);
  }

  /** The client addresses of all nodes, {@code host:port} each, including those that are down. */
  public List<String> endpoints() {
    return places.stream().map(place -> place.config().address().api()).toList();
  }

  /** The link of the client with this name, which is created at the first call. */
  public ClientLink link(String client) {
    return links.computeIfAbsent(
        client,
        name -> {
          ClientLink link = new ClientLink(name);
          endpoints().forEach(endpoint -> link.connect(port(endpoint)));
          return link;
        });
  }

  private static int port(String endpoint) {
    return Integer.parseInt(endpoint.substring(endpoint.lastIndexOf(':') + 1));
  }

  /** A schedule of faults for the nodes, and for these links. */
  public FaultSchedule faults(ClientLink... clients) {
    return new FaultSchedule(this, List.of(clients));
  }

  /** The latest store of each node. It is closed while the node is down. */
  List<StateStore> stores() {
    return List.copyOf(stores.values());
  }

  /** The addresses of all nodes' etcd listeners, {@code host:port} each; empty if they are off. */
  public List<String> etcdEndpoints() {
    return addresses(config -> config.etcd().listen());
  }

  /** The addresses of all nodes' JSON listeners, {@code host:port} each; empty if they are off. */
  public List<String> webEndpoints() {
    return addresses(config -> config.web().listen());
  }

  private List<String> addresses(Function<StoreConfig, Optional<Endpoint>> listener) {
    return places.stream()
        .flatMap(place -> listener.apply(place.config()).stream())
        .map(Endpoint::toString)
        .toList();
  }

  /**
   * A running node.
   *
   * @throws IllegalStateException if it is down
   */
  public StoreServer node(int node) {
    StoreServer server = places.get(node).running().get();
    if (server == null) {
      throw new IllegalStateException(id(node) + " is down");
    }
    return server;
  }

  public boolean isRunning(int node) {
    return places.get(node).running().get() != null;
  }

  /**
   * The leader, if there is one that is ready and not paused. If several nodes claim to lead, the
   * one with the latest term.
   */
  public OptionalInt leader() {
    long latestTerm = -1;
    OptionalInt leader = OptionalInt.empty();
    for (int i = 0; i < size(); i++) {
      StoreServer server = places.get(i).running().get();
      if (server != null && !isPaused(i)) {
        Leadership.Standing standing = server.leadership().standing();
        if (standing.ready() && standing.term() > latestTerm) {
          latestTerm = standing.term();
          leader = OptionalInt.of(i);
        }
      }
    }
    return leader;
  }

  /**
   * Waits until there is a leader.
   *
   * @throws IllegalStateException if there was none in time
   */
  public int awaitLeader(Duration timeout) throws InterruptedException {
    long deadlineNanos = Ticker.SYSTEM.nanos() + timeout.toNanos();
    while (true) {
      OptionalInt leader = leader();
      if (leader.isPresent()) {
        return leader.getAsInt();
      }
      if (Ticker.SYSTEM.nanos() - deadlineNanos >= 0) {
        throw new IllegalStateException(
            "no leader was elected within " + timeout.toMillis() + " ms");
      }
      TimeUnit.MILLISECONDS.sleep(POLL.toMillis());
    }
  }

  /** Waits until all running, unpaused nodes are ready. Returns false on timeout. */
  public boolean awaitReady(Duration timeout) throws InterruptedException {
    long deadlineNanos = Ticker.SYSTEM.nanos() + timeout.toNanos();
    for (int i = 0; i < size(); i++) {
      StoreServer server = places.get(i).running().get();
      long leftNanos = Math.max(0, deadlineNanos - Ticker.SYSTEM.nanos());
      if (server != null && !isPaused(i) && !server.awaitReady(Duration.ofNanos(leftNanos))) {
        return false;
      }
    }
    return true;
  }

  /** Stops a node gracefully. A paused node is resumed first. Does nothing if the node is down. */
  public void stop(int node) {
    resume(node);
    StoreServer server = places.get(node).running().getAndSet(null);
    if (server != null) {
      OutsidePool.run(server::close);
    }
  }

  /**
   * Stops a node like a killed process, even if it is paused. Requests in flight at the node are
   * lost. Does nothing if the node is down.
   */
  public void kill(int node) {
    StoreServer server = places.get(node).running().getAndSet(null);
    if (server != null) {
      OutsidePool.run(server::kill);
      network.gone(id(node));
    }
  }

  /**
   * Restarts a node that is down, with its data and ports. Returns when it listens.
   *
   * @throws IllegalStateException if it runs
   */
  public void restart(int node) {
    restart(node, UnaryOperator.identity());
  }

  /** Restarts a node with a changed configuration, for this run only. */
  public void restart(int node, UnaryOperator<StoreConfig> change) {
    if (isRunning(node)) {
      throw new IllegalStateException(id(node) + " is already running");
    }
    UnaryOperator<StateStore> wrapping = applied.apply(node);
    StoreServer.Options options =
        StoreServer.Options.embedded()
            .withNetwork(network)
            .withApplied(store -> {
              stores.put(node, store);
              return wrapping.apply(store);
            });
    Place place = places.get(node);
    StoreConfig config = change.apply(place.config());
    place.running().set(OutsidePool.call(() -> StoreServer.start(config, options)));
  }

  /** Drops Raft's requests and new calls from one node to another. Calls in flight continue. */
  public void cut(int from, int to) {
    network.cut(id(from), id(to));
  }

  /** Cuts the connection between two nodes in both directions. */
  public void partition(int one, int other) {
    cut(one, other);
    cut(other, one);
  }

  /** Partitions a node from all others. Clients can still reach it. */
  public void isolate(int node) {
    IntStream.range(0, size()).filter(other -> other != node).forEach(it -> partition(node, it));
  }

  /** Restores all connections, including the links of clients. */
  public void heal() {
    links.values().forEach(ClientLink::heal);
    network.heal();
  }

  /**
   * Undoes all faults, and waits until all nodes are ready.
   *
   * @throws StartException if that takes longer than {@link #START_TIMEOUT}
   */
  public void mend() throws InterruptedException {
    heal();
    for (int node = 0; node < size(); node++) {
      resume(node);
      if (!isRunning(node)) {
        restart(node);
      }
    }
    if (!awaitReady(START_TIMEOUT)) {
      throw NodeStates.late(this, "did not recover", START_TIMEOUT);
    }
  }

  /**
   * Pauses a node like SIGSTOP pauses a process, as far as that is possible within one JVM. Until
   * {@link #resume}, nothing that the node sends reaches other nodes or clients, and nothing that
   * arrives is handled. Then everything continues in order. Requests that arrived meanwhile are
   * executed and answered, unless the caller's deadline has passed. Connections stay open,
   * listeners accept new ones, and time passes.
   *
   * <p>Unlike in a stopped process, the node's own threads keep running. A leader notices that its
   * followers are silent and steps down after {@code raft.election-timeout-max}; a stopped process
   * would notice that only after it is continued. Writes in flight complete, and only their
   * responses are held. Deadlines expire during the pause and not all at once afterwards. What a
   * process does between the end of a pause and its next clock read is tested with real processes.
   * Calls from within this JVM, such as {@link StoreServer#revision}, are answered.
   *
   * <p>At most 65,536 call steps are queued for all paused nodes together (a call has three in each
   * direction). Further calls end as UNAVAILABLE. Other limits apply to what a node buffers for a
   * caller that does not read.
   *
   * @throws IllegalStateException if it is down
   */
  public void pause(int node) {
    if (!isRunning(node)) {
      throw new IllegalStateException(id(node) + " is down");
    }
    network.pause(id(node));
  }

  /** Resumes a paused node. Does nothing if it was not paused. */
  public void resume(int node) {
    network.resume(id(node));
  }

  public boolean isPaused(int node) {
    return network.isPaused(id(node));
  }

  /** The directory with the nodes' data, one subdirectory per node. */
  public Path directory() {
    return directory;
  }

  /** Stops all nodes and deletes their data. */
  @Override
  public void close() {
    links.values().forEach(ClientLink::close);
    // Ratis is slow to close while a peer is connected but unresponsive.
    IntStream.range(0, size()).filter(this::isPaused).forEach(this::kill);
    // Each node waits for its threads, so all nodes close in parallel.
    Executor ownThread = task -> new Thread(task, "stele-cluster-close").start();
    CompletableFuture<?> killed =
        CompletableFuture.allOf(
            IntStream.range(0, size())
                .mapToObj(node -> CompletableFuture.runAsync(() -> kill(node), ownThread))
                .toArray(CompletableFuture[]::new));
    OutsidePool.run(killed::join);
    try {
      DurableFiles.REAL.delete(directory);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Makes configurations for nodes in one JVM, on free loopback ports. */
  static final class LocalConfigs {
    private static final String ELECTION_TIMEOUT = "raft.election-timeout";
    private static final String TLS_MODE = "tls.mode";

    private LocalConfigs() {}

    /** The id of a node. */
    static String id(int node) {
      return "n" + node;
    }

    /** The configurations of the nodes that form a cluster. */
    static List<StoreConfig> cluster(Path root, int size, Map<String, String> settings) {
      List<Integer> ports = FreePorts.find(2 * size);
      String nodes =
          IntStream.range(0, size)
              .mapToObj(i -> id(i) + "=" + local(ports, 2 * i) + "/" + local(ports, 2 * i + 1))
              .collect(Collectors.joining(","));
      String secret = UUID.randomUUID().toString();
      List<StoreConfig> configs = new ArrayList<>();
      for (int i = 0; i < size; i++) {
        Map<String, String> all = common(root, i, settings);
        all.put("cluster.nodes", nodes);
        if (!all.containsKey("cluster.secret-file")) {
          all.put("cluster.secret", secret);
        }
        all.put("api.listen", local(ports, 2 * i));
        all.put("raft.listen", local(ports, 2 * i + 1));
        configs.add(StoreConfig.of(all));
      }
      return List.copyOf(configs);
    }

    /** The configuration of a node that joins a running cluster. It knows only the secret. */
    static StoreConfig newcomer(Path root, int node, Map<String, String> settings, String secret) {
      List<Integer> ports = FreePorts.find(2);
      Map<String, String> all = common(root, node, settings);
      all.put("cluster.nodes", id(node) + "=" + local(ports, 0) + "/" + local(ports, 1));
      all.put("cluster.join", "true");
      all.put("cluster.secret", secret);
      all.put("api.listen", local(ports, 0));
      all.put("raft.listen", local(ports, 1));
      return StoreConfig.of(all);
    }

    private static Map<String, String> common(Path root, int node, Map<String, String> settings) {
      Map<String, String> all = new HashMap<>();
      // A test may have little disk space and many nodes.
      all.put("raft.min-free-space", "0B");
      all.put("storage.reserve", "0B");
      all.put("storage.block-cache", "8MiB");
      all.put("node.stop-timeout", "5s");
      if (settings.keySet().stream().noneMatch(key -> key.startsWith(ELECTION_TIMEOUT))) {
        // All nodes share one process, and often the machine runs other tests too. With the default
        // timeouts, delays would cause elections again and again.
        all.put(ELECTION_TIMEOUT + "-min", "1s");
        all.put(ELECTION_TIMEOUT + "-max", "2s");
      }
      all.putAll(settings);
      all.put("node.id", id(node));
      all.put("node.data-dir", root.resolve(id(node)).toString());
      // A fixed port, not "any": a node that reopens after installing a snapshot needs the same
      // port again.
      all.put("http.listen", "127.0.0.1:" + FreePorts.find());
      for (String listener : List.of("etcd.listen", "web.listen")) {
        if (FREE_PORT.equals(all.get(listener))) {
          all.put(listener, "127.0.0.1:" + FreePorts.find());
        }
      }
      // A test has no operator who grants roles. Below level 3, there is no mode to set.
      if (all.getOrDefault(TLS_MODE, "").equals("require")
          && !all.getOrDefault("node.max-feature-level", "").matches("[12]")) {
        all.putIfAbsent("cluster.auth", "open");
      }
      if (!all.getOrDefault(TLS_MODE, "off").equals("off") && !all.containsKey("tls.cert")) {
        TlsFiles files = certificates(root, settings).node(id(node));
        all.put("tls.cert", files.certificate().orElseThrow().toString());
        all.put("tls.key", files.key().orElseThrow().toString());
        all.put("tls.ca", files.authorities().toString());
      }
      return all;
    }

    static LocalCertificates certificates(Path root, Map<String, String> settings) {
      return new LocalCertificates(
          root.resolve("tls"), settings.getOrDefault("cluster.name", "stele"));
    }

    private static String local(List<Integer> ports, int which) {
      return "127.0.0.1:" + ports.get(which);
    }
  }

  /** Describes each node of a cluster, to explain why a cluster does not serve. */
  static final class NodeStates {
    private NodeStates() {}

    /**
     * The exception for a cluster that does not serve in time, or in which a node stopped by
     * itself.
     *
     * @param missed what the cluster did not do
     */
    static StartException late(LocalCluster cluster, String missed, Duration timeout) {
      String nodes =
          IntStream.range(0, cluster.size())
              .mapToObj(node -> LocalConfigs.id(node) + " " + of(cluster, node))
              .collect(Collectors.joining("; "));
      return new StartException(
          "the cluster " + missed + " within " + timeout.toSeconds() + " s: " + nodes);
    }

    private static String of(LocalCluster cluster, int node) {
      if (!cluster.isRunning(node)) {
        return "is down";
      }
      StoreServer server = cluster.node(node);
      return server
          .fault()
          .map(fault -> "stopped after a fatal error: " + fault.what() + ": " + fault.cause())
          .orElseGet(() -> server.leadership().standing().toString());
    }
  }
}
