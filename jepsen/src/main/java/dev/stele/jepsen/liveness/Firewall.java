// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.liveness;

import dev.stele.jepsen.sandbox.NamespaceNetwork;
import dev.stele.jepsen.sandbox.Network;
import dev.stele.jepsen.sandbox.Sandbox.Tools;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.Collectors;

/**
 * Rules for nft that close ports between the nodes, and from a node to its own address. The harness
 * still reaches every port.
 *
 * @param targets the numbers of the nodes to which {@code direction} refers
 */
record Firewall(Ports ports, Direction direction, Action action, Set<Integer> targets) {
  /** Adding the table first lets the deletion succeed where there is no table. */
  private static final String RESET = "add table ip stele; delete table ip stele;";

  /** On a busy machine, the probe of an open port can time out. */
  private static final int PROBE_ATTEMPTS = 5;

  enum Ports {
    API("the API port", Network.API_PORT),
    HTTP("the HTTP port", Network.HTTP_PORT),
    ETCD("the etcd port", Network.ETCD_PORT),
    JSON("the JSON port", Network.WEB_PORT),
    /** In the order in which a node opens its listeners. */
    ALL(
        "all ports but Raft's",
        Network.API_PORT,
        Network.WEB_PORT,
        Network.ETCD_PORT,
        Network.HTTP_PORT);

    final String description;

    @SuppressWarnings("ImmutableEnumChecker") // List.of is immutable.
    final List<Integer> numbers;

    Ports(String description, Integer... numbers) {
      this.description = description;
      this.numbers = List.of(numbers);
    }
  }

  /** If every node had the same rules, the three directions would block the same calls. */
  enum Direction {
    /** Blocks the calls to the targets. */
    INBOUND,
    /** Blocks the calls from the targets. */
    OUTBOUND,
    /** Blocks the calls to and from every node. */
    BOTH
  }

  enum Action {
    DROP("drop"),
    REJECT("reject with tcp reset");

    private final String statement;

    Action(String statement) {
      this.statement = statement;
    }
  }

  private record Call(int from, int to, int port) {}

  private interface Policy {
    boolean blocks(int from, int to, int port);
  }

  boolean blocks(int from, int to, int port) {
    return ports.numbers.contains(port) && (filtersOutput(from) || filtersInput(to));
  }

  private boolean filtersInput(int node) {
    return direction == Direction.BOTH
        || (direction == Direction.INBOUND && targets.contains(node));
  }

  private boolean filtersOutput(int node) {
    return direction == Direction.BOTH
        || (direction == Direction.OUTBOUND && targets.contains(node));
  }

  /**
   * Installs the rules, which also affect established connections. All nodes must be listening.
   *
   * @return the number of combinations of caller, callee and port that probes found closed
   * @throws IOException if the rules block other calls than they should
   */
  long close(NamespaceNetwork network) throws IOException {
    String harness = network.address(Network.HARNESS);
    for (int node = 1; node <= Nodes.VOTERS; node++) {
      String input = filtersInput(node) ? chain("input", harness) : "";
      String output = filtersOutput(node) ? chain("output", harness) : "";
      nft(network, node, "add table ip stele;" + input + output);
    }
    return verify(network, this::blocks);
  }

  /** Removes all rules. All nodes must be listening. */
  static void open(NamespaceNetwork network) throws IOException {
    for (int node = 1; node <= Nodes.VOTERS; node++) {
      nft(network, node, RESET);
    }
    verify(network, (_, _, _) -> false);
  }

  private String chain(String hook, String harness) {
    String numbers = ports.numbers.stream().map(String::valueOf).collect(Collectors.joining(","));
    return """
    add chain ip stele %1$s { type filter hook %1$s priority 0; };
    add rule ip stele %1$s ip saddr != %2$s tcp dport { %3$s } %4$s;
    """
        .formatted(hook, harness, numbers, action.statement);
  }

  private static void nft(NamespaceNetwork network, int node, String commands) throws IOException {
    Tools.run(network.at(node, List.of("nft", commands)));
  }

  /** Connects from each node to each port of each node. Returns the number of blocked calls. */
  private static long verify(NamespaceNetwork network, Policy policy) throws IOException {
    List<Call> calls = new ArrayList<>();
    for (int from = 1; from <= Nodes.VOTERS; from++) {
      for (int to = 1; to <= Nodes.VOTERS; to++) {
        calls.add(new Call(from, to, Network.RAFT_PORT));
        for (int port : Ports.ALL.numbers) {
          calls.add(new Call(from, to, port));
        }
      }
    }
    List<Call> blocked =
        calls.stream().filter(it -> policy.blocks(it.from(), it.to(), it.port())).toList();
    List<Call> failed = calls;
    for (int attempt = 0; attempt < PROBE_ATTEMPTS; attempt++) {
      failed = failing(network, failed);
      if (failed.equals(blocked)) {
        return blocked.size();
      }
    }
    throw new IOException("the firewall should block " + blocked + ", but blocks " + failed);
  }

  /** The probes run at the same time, because each dropped call takes a second. */
  private static List<Call> failing(NamespaceNetwork network, List<Call> calls) {
    List<CompletableFuture<Boolean>> probes = new ArrayList<>();
    try (ExecutorService threads = Executors.newCachedThreadPool()) {
      for (Call call : calls) {
        probes.add(
            CompletableFuture.supplyAsync(
                () -> network.connects(call.from(), call.to(), call.port()), threads));
      }
    }
    return calls.stream().filter(call -> !probes.get(calls.indexOf(call)).join()).toList();
  }
}
