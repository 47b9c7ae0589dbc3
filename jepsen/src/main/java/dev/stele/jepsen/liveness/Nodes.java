// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.liveness;

import dev.stele.client.StoreClient;
import dev.stele.client.StoreClientBuilder;
import dev.stele.jepsen.liveness.Node.Membership;
import dev.stele.jepsen.sandbox.LoopbackNetwork;
import dev.stele.jepsen.sandbox.Network;
import dev.stele.jepsen.sandbox.Sandbox.Tools;
import dev.stele.jepsen.sandbox.SandboxCluster;
import dev.stele.jepsen.sandbox.ServerNode;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.IntStream;

/** The nodes that exist now. Unlike the faults of a test run, their outages overlap freely. */
final class Nodes {
  static final int VOTERS = 3;

  /** For the voters, and for a newcomer in each episode of a round. */
  static final int ADDRESSES = VOTERS + Round.MAX_EPISODES;

  /** The start of a JVM is not under test, and can take minutes on an overloaded machine. */
  static final Duration START_TIMEOUT = Duration.ofMinutes(10);

  private final SandboxCluster cluster;
  private final GrayFaults gray;
  private final Consumer<String> history;
  private final List<Node> all = new ArrayList<>();

  Nodes(SandboxCluster cluster, Consumer<String> history) {
    this.cluster = cluster;
    this.gray = new GrayFaults(cluster);
    this.history = history;
    cluster.nodes().forEach(server -> all.add(new Node(server, Membership.VOTER)));
  }

  /**
   * Whether {@code some} nodes are a majority of the voters, however the unfinished changes end. At
   * worst, an uncertain node is a voter exactly if it is not among them.
   */
  static boolean isQuorum(Collection<Membership> some, Collection<Membership> others) {
    return some.stream().filter(it -> it == Membership.VOTER).count()
        > others.stream()
            .filter(it -> it == Membership.VOTER || it == Membership.UNCERTAIN)
            .count();
  }

  boolean isQuorum(List<Node> some) {
    return isQuorum(
        some.stream().map(node -> node.membership).toList(),
        where(node -> !some.contains(node)).stream().map(node -> node.membership).toList());
  }

  List<Node> where(Predicate<Node> condition) {
    return all.stream().filter(condition).toList();
  }

  List<Node> all() {
    return List.copyOf(all);
  }

  List<Node> voters() {
    return where(node -> node.membership == Membership.VOTER);
  }

  List<Node> reachable() {
    return where(node -> node.outage == null);
  }

  /** Fails in a sandbox with namespaces. */
  LoopbackNetwork network() {
    return (LoopbackNetwork) cluster.network();
  }

  /** A client that calls only these nodes. */
  StoreClientBuilder client(List<Node> some) {
    return client()
        .endpoints(some.stream().map(node -> node.server.endpoint()).toList())
        .discovery(false);
  }

  /** A client with all permissions. */
  StoreClientBuilder client() {
    StoreClientBuilder client = StoreClient.builder();
    cluster.identify(client, cluster.nodes().get(0).id());
    return client;
  }

  /** Every address that a node can have. */
  List<String> endpoints() {
    return IntStream.rangeClosed(1, ADDRESSES)
        .mapToObj(number -> network().host(number) + ":" + Network.API_PORT)
        .toList();
  }

  /** Starts a node that waits to be added. It may get the address of a discarded node. */
  Node startNewcomer(int advertisedRaftPort) throws IOException {
    int number =
        IntStream.rangeClosed(1, ADDRESSES)
            .filter(free -> where(node -> node.server.number() == free).isEmpty())
            .max()
            .orElseThrow();
    Node node = new Node(cluster.newcomer(number, advertisedRaftPort), Membership.OUTSIDE);
    node.disturbed = true;
    all.add(node);
    node.server.start();
    node.server.awaitListening(START_TIMEOUT);
    return node;
  }

  /** Begins an outage, unless the node has one, or has exited after its removal. */
  void impair(Node node, Outage outage) throws IOException {
    if (node.outage != null || !node.server.isAlive()) {
      return;
    }
    node.outage = outage;
    node.disturbed = true;
    history.accept(node + " " + outage.description);
    if (outage == Outage.KILLED) {
      node.server.kill();
    } else if (outage == Outage.PAUSED) {
      signal(node.server, "STOP");
    }
    node.cure = gray.begin(node.server, outage);
    cutLinks();
  }

  /** Ends a node's outage. A member is listening again on return. */
  void recover(Node node) throws IOException {
    Outage outage = node.outage;
    if (outage == null) {
      return;
    }
    node.outage = null;
    cure(node);
    if (outage.mayExit()) {
      // It may be about to exit.
      node.server.kill();
    }
    if (outage == Outage.KILLED || outage.mayExit()) {
      node.server.start();
      if (node.isMember()) {
        node.server.awaitListening(START_TIMEOUT);
      }
    } else if (outage == Outage.PAUSED) {
      signal(node.server, "CONT");
    }
    cutLinks();
    history.accept(node + " is back");
  }

  private static void cure(Node node) throws IOException {
    try {
      node.cure.close();
    } catch (IOException failed) {
      // An exited process can't be resumed.
      if (node.server.isAlive()) {
        throw failed;
      }
    }
    node.cure = () -> {};
  }

  /** A removed node may exit at any moment. */
  private static void signal(ServerNode server, String name) throws IOException {
    try {
      server.signal(name);
    } catch (IOException failed) {
      if (server.isAlive()) {
        throw failed;
      }
    }
  }

  /** Kills a node that is no longer in the cluster, and frees its address and its disk space. */
  void discard(Node node) throws IOException {
    node.server.kill();
    cure(node);
    all.remove(node);
    cutLinks();
    Tools.run("rm", "-rf", node.server.data().toString());
  }

  /** Cuts exactly the links that the current outages affect. */
  private void cutLinks() {
    for (int from = 1; from <= ADDRESSES; from++) {
      for (int to = 1; to <= ADDRESSES; to++) {
        if (from != to && (loses(from, Outage.MUTE) || loses(to, Outage.DEAF))) {
          network().cut(from, to);
        } else if (from != to) {
          network().heal(from, to);
        }
      }
    }
  }

  private boolean loses(int number, Outage direction) {
    return where(node -> node.server.number() == number).stream()
        .anyMatch(node -> node.outage == direction || node.outage == Outage.ISOLATED);
  }
}
