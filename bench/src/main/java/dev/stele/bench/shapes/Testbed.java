// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.shapes;

import dev.stele.bench.load.LoadRunner;
import dev.stele.bench.shapes.Shape.Node;
import dev.stele.bench.shapes.Shape.Store;
import dev.stele.bench.shapes.Shape.Transport;
import dev.stele.bench.system.Channels;
import dev.stele.bench.system.Client;
import dev.stele.bench.system.Cluster;
import dev.stele.bench.system.Endpoints;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** Measures shapes on one cluster. Used by one thread. */
final class Testbed implements AutoCloseable {
  static final int VOTERS = 3;

  /** Of a call; the default of Stele's client and of etcdctl. */
  private static final Duration TIMEOUT = Duration.ofSeconds(5);

  /** Counted after the last operation: both systems write their databases in the background. */
  private static final Duration TAIL = Duration.ofMillis(100);

  private static final Duration IDLE_SAMPLE = Duration.ofMillis(150);
  private static final double QUIET_CORES = 0.15;

  private record Route(Client client, int node, Transport transport, int connections) {}

  private final Cluster cluster;
  private final List<Client> clients;
  private final LoadRunner runner = new LoadRunner();
  private final Setup setup = new Setup(runner, Duration.ofSeconds(20));
  private final Map<Route, Protocol> protocols = new HashMap<>();
  private final List<Channels> opened = new ArrayList<>();
  private Neighborhood neighborhood = new Neighborhood();
  private double idleCores;

  /**
   * @param clients that the cluster serves; etcd's is the first
   */
  Testbed(Cluster cluster, List<Client> clients) {
    this.cluster = cluster;
    this.clients = clients;
  }

  /** Adds a store's data, and waits until the servers have digested it. */
  Dataset fill(Store store) throws IOException, InterruptedException {
    List<Protocol> all = new ArrayList<>();
    for (Client client : clients) {
      all.add(protocol(new Route(client, cluster.leader(), Transport.PLAINTEXT, 1)));
    }
    Dataset data = new Dataset(store, 1);
    data.fill(new Setup(runner, Duration.ofMinutes(15)), all);
    // Stele reclaims compacted keys after its response, at a pace that leaves most of a core idle.
    // That includes the history of all earlier stores.
    settle(cluster.pids(), QUIET_CORES, Duration.ofSeconds(data.hasCompacted() ? 300 : 10));
    return data;
  }

  /**
   * Replaces the neighbors with those of a shape, and measures what the servers use without load.
   */
  void surround(Shape shape) throws IOException, InterruptedException {
    neighborhood.close();
    neighborhood = new Neighborhood();
    try {
      neighborhood.start(
          shape.neighbors(), cluster.endpoints(Client.ETCD).only(index(shape.node())), setup, 1);
    } catch (IOException incomplete) {
      neighborhood.note(incomplete);
    }
    settle(pids(shape), QUIET_CORES, Duration.ofMillis(500));
    double[] samples = {
      cores(pids(shape), IDLE_SAMPLE),
      cores(pids(shape), IDLE_SAMPLE),
      cores(pids(shape), IDLE_SAMPLE)
    };
    Arrays.sort(samples);
    idleCores = samples[1];
  }

  void dismissNeighbors() {
    neighborhood.close();
  }

  private double cores(List<Long> pids, Duration duration)
      throws IOException, InterruptedException {
    ServerCpu before = ServerCpu.read(pids);
    runner.clock().sleep(duration.toNanos());
    return ServerCpu.read(pids).coresSince(before);
  }

  private void settle(List<Long> pids, double quietCores, Duration atMost)
      throws IOException, InterruptedException {
    long endNanos = System.nanoTime() + atMost.toNanos();
    boolean quiet = false;
    while (!quiet && System.nanoTime() - endNanos < 0) {
      quiet = cores(pids, atMost.dividedBy(30)) < quietCores;
    }
  }

  /** A cluster without a relay uses its second follower instead. */
  private int index(Node node) throws IOException {
    return switch (node) {
      case LEADER -> cluster.leader();
      case FOLLOWER -> (cluster.leader() + 1) % VOTERS;
      case RELAY -> cluster.pids().size() > VOTERS ? VOTERS : (cluster.leader() + 2) % VOTERS;
    };
  }

  /** The servers whose CPU time counts: a relay only if it is used. */
  private List<Long> pids(Shape shape) {
    return shape.node() == Node.RELAY ? cluster.pids() : cluster.pids().subList(0, VOTERS);
  }

  /** Connections stay open, so that no shape pays for handshakes. */
  private Protocol protocol(Route route) throws IOException, InterruptedException {
    Protocol known = protocols.get(route);
    if (known != null) {
      return known;
    }
    Endpoints all =
        route.transport == Transport.TLS
            ? cluster.tlsEndpoints(route.client)
            : cluster.endpoints(route.client);
    Channels channels = new Channels(all.only(route.node), route.connections);
    opened.add(channels);
    Protocol protocol = Protocol.of(route.client, channels, TIMEOUT);
    setup.each(route.connections, 16, each -> protocol.get("none", 0));
    protocols.put(route, protocol);
    return protocol;
  }

  /** Runs a shape's calls without measuring them. */
  void exercise(Shape shape, Client client, Dataset data, Duration duration)
      throws IOException, InterruptedException {
    Route route =
        new Route(client, index(shape.node()), shape.transport(), shape.connections().count);
    int atMost =
        switch (shape.operation()) {
          case RANGE_DELETE, REVOKE -> 32;
          default -> Integer.MAX_VALUE;
        };
    Calls calls = new Calls(shape.operation(), shape.callers(), atMost, data, protocol(route));
    calls.prepare(setup);
    calls.run(runner, duration, new ConcurrentHashMap<>());
    calls.cleanUp(setup);
  }

  /** Runs a shape beside the current neighbors. A failed setup counts as a failed call. */
  Sample measure(Shape shape, Client client, Dataset data, Duration window)
      throws IOException, InterruptedException {
    Map<String, Long> errors = new ConcurrentHashMap<>();
    Sample sample = new Sample(0, 1, 0, errors);
    int node = index(shape.node());
    try {
      Protocol protocol =
          protocol(new Route(client, node, shape.transport(), shape.connections().count));
      Calls calls =
          new Calls(shape.operation(), shape.callers(), Integer.MAX_VALUE, data, protocol);
      try {
        calls.prepare(setup);
        settle(pids(shape), idleCores + 2 * QUIET_CORES, Duration.ofMillis(1_500));
        sample = load(shape, calls, window, errors);
      } finally {
        calls.cleanUp(setup);
      }
    } catch (IOException failure) {
      if (cluster.pids().contains(0L)) {
        throw new IOException("a server exited during '" + shape.name() + "'", failure);
      }
      errors.put(String.valueOf(failure.getMessage()), 1L);
    }
    errors.putAll(neighborhood.errors());
    return sample;
  }

  private Sample load(Shape shape, Calls calls, Duration window, Map<String, Long> errors)
      throws IOException, InterruptedException {
    ServerCpu before = ServerCpu.read(pids(shape));
    long succeeded = calls.run(runner, window, errors);
    long nanos = System.nanoTime() - before.atNanos();
    runner.clock().sleep(TAIL.toNanos());
    ServerCpu after = ServerCpu.read(pids(shape));
    long used = after.nanosSince(before);
    // The idle rate is an estimate, which must not explain away the load.
    long idle = Math.min(used * 2 / 3, (long) (idleCores * (after.atNanos() - before.atNanos())));
    return new Sample(succeeded, nanos, used - idle, errors);
  }

  @Override
  public void close() {
    neighborhood.close();
    opened.forEach(Channels::close);
    runner.close();
  }
}
