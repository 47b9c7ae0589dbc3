// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.liveness;

import dev.stele.client.Keys;
import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseOptions;
import dev.stele.client.LeaseState;
import dev.stele.client.PutOptions;
import dev.stele.client.ReadMode;
import dev.stele.client.StoreClient;
import dev.stele.client.StoreClientBuilder;
import dev.stele.jepsen.sandbox.LoopbackNetwork.Lookups;
import dev.stele.jepsen.sandbox.Network;
import dev.stele.jepsen.sandbox.SandboxCluster;
import dev.stele.jepsen.sandbox.ServerNode;
import dev.stele.jepsen.workload.RightsWorkload;
import dev.stele.jepsen.workload.Workers.Clients;
import dev.stele.jepsen.workload.Workload.KeySpace;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Name lookups fail and then hang, for all nodes, relays and clients. No call may fail, and no
 * lease may be lost. Then each node gets a new address, where the others must find it.
 */
final class DnsOutage {
  /** Outlasts the nodes' DNS cache, and then a lease. */
  private static final Duration MIN_PHASE = Duration.ofSeconds(20);

  private static final Duration TTL = Duration.ofSeconds(12);
  private static final long PAUSE_MILLIS = 200;

  private final SandboxCluster cluster;
  private final Nodes nodes;
  private final StoreClient operator;
  private final Progress progress;
  private final Consumer<String> history;
  private final List<Holder> holders = new ArrayList<>();
  private int calls;

  /** A client that calls only one node or relay, so that no other can hide a failure there. */
  private record Holder(ServerNode server, StoreClient client, LeaseHandle lease) {}

  DnsOutage(
      SandboxCluster cluster,
      Nodes nodes,
      StoreClient operator,
      Progress progress,
      Consumer<String> history) {
    this.cluster = cluster;
    this.nodes = nodes;
    this.operator = operator;
    this.progress = progress;
    this.history = history;
  }

  void run(Duration duration) throws IOException, InterruptedException, Violation {
    RightsWorkload.permissions()
        .forEach((key, body) ->
            operator
                .facts()
                .raw()
                .put(Keys.bytes(key), KeySpace.bytes(body), PutOptions.none())
                .join());
    cluster.startRelays(Nodes.START_TIMEOUT);
    progress.watch(nodes.all());
    progress.requireService();
    Duration phase = Collections.max(List.of(MIN_PHASE, duration.dividedBy(2)));
    try {
      for (ServerNode server : servers()) {
        StoreClient client = clientOf(server);
        holders.add(
            new Holder(
                server,
                client,
                client.leases().acquire("dns/" + server.id(), LeaseOptions.ttl(TTL)).join()));
      }
      endure(Lookups.FAIL, phase);
      endure(Lookups.HANG, phase);
      history.accept(
          calls + " calls succeeded, none failed, and " + holders.size() + " leases were kept");
    } finally {
      set(Lookups.SUCCEED);
      holders.forEach(holder -> holder.client().close());
    }
    moveNodes();
  }

  private void endure(Lookups outcome, Duration phase)
      throws IOException, InterruptedException, Violation {
    set(outcome);
    callFor(phase.dividedBy(2));
    // A new leader needs connections that did not exist before.
    List<Node> followers = nodes.where(node -> !node.id().equals(progress.lastLeader()));
    progress.require(Change.transfer(operator.cluster(), followers.get(0)));
    callFor(phase.dividedBy(2));
    progress.requireService();
    for (ServerNode server : servers()) {
      if (!server.reportsDnsFailure()) {
        throw new Violation("the metrics of " + server + " do not show that DNS fails");
      }
    }
    // Otherwise these failures would also pass for evidence of the next phase.
    set(Lookups.SUCCEED);
    for (ServerNode server : servers()) {
      progress.await(server + " resolves all names again", () -> resolves(server), it -> it);
    }
  }

  private static boolean resolves(ServerNode server) {
    try {
      return !server.reportsDnsFailure();
    } catch (IOException e) {
      throw new CompletionException(e);
    }
  }

  private void callFor(Duration time) throws InterruptedException, Violation {
    long until = System.nanoTime() + time.toNanos();
    while (System.nanoTime() - until < 0) {
      for (Holder holder : holders) {
        try {
          calls += writeAndRead(holder.client());
        } catch (CompletionException failed) {
          throw new Violation("a call to " + holder.server() + " failed: " + failed.getCause());
        }
        if (holder.lease().state() == LeaseState.LOST) {
          throw new Violation(
              "a lease was lost at " + holder.server() + ": " + holder.lease().status());
        }
      }
      TimeUnit.MILLISECONDS.sleep(PAUSE_MILLIS);
    }
  }

  /** Returns the number of calls. */
  private static int writeAndRead(StoreClient client) {
    String key = KeySpace.KIND + "/dns";
    client.facts().raw().put(Keys.bytes(key), new byte[0], PutOptions.none()).join();
    client.facts().raw().get(Keys.bytes(key), ReadMode.linearizable()).join();
    return 2;
  }

  private void moveNodes() throws IOException, InterruptedException, Violation {
    for (ServerNode node : cluster.nodes()) {
      for (int from : processes()) {
        if (from != node.number()) {
          nodes.network().move(from, node.number());
        }
      }
    }
    history.accept("all nodes have new addresses");
    progress.requireEqualStates();
    history.accept("all nodes have the same state");
    for (ServerNode server : servers()) {
      try (StoreClient client = clientOf(server)) {
        progress.await(server + " serves again", () -> writeAndRead(client), any -> true);
      }
      history.accept(server + " serves a new client");
    }
  }

  private void set(Lookups outcome) throws IOException {
    for (int from : processes()) {
      nodes.network().lookups(from, outcome);
    }
    history.accept("all lookups " + outcome.name().toLowerCase(Locale.ROOT));
  }

  private List<ServerNode> servers() {
    return Stream.concat(cluster.nodes().stream(), cluster.relays().stream()).toList();
  }

  private List<Integer> processes() {
    return Stream.concat(servers().stream().map(ServerNode::number), Stream.of(Network.HARNESS))
        .toList();
  }

  private StoreClient clientOf(ServerNode server) {
    StoreClientBuilder client =
        StoreClient.builder().endpoints(server.endpoint()).discovery(false).requestTimeout(TTL);
    cluster.identify(client, Clients.EVERYBODY);
    return client.build();
  }
}
