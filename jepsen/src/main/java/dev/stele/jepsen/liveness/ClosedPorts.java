// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.liveness;

import dev.stele.client.Keys;
import dev.stele.client.PutOptions;
import dev.stele.client.ReadMode;
import dev.stele.client.StoreClient;
import dev.stele.jepsen.sandbox.NamespaceNetwork;
import dev.stele.jepsen.workload.Workload.KeySpace;
import java.io.IOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/** Runs the {@link PortCase}s: an election must need no port but Raft's. */
final class ClosedPorts {
  /** G14's time, counted from when all restarted nodes listen. */
  private static final Duration RECOVERY = Duration.ofSeconds(10);

  /** A follower may hold a write for this long, because it cannot forward the write. */
  private static final Duration WRITE_TIMEOUT = Duration.ofSeconds(2);

  private static final long POLL_MILLIS = 50;

  private final NamespaceNetwork network;
  private final Nodes nodes;
  private final StoreClient client;
  private final Progress progress;
  private final Consumer<String> history;

  ClosedPorts(
      NamespaceNetwork network,
      Nodes nodes,
      StoreClient client,
      Progress progress,
      Consumer<String> history) {
    this.network = network;
    this.nodes = nodes;
    this.client = client;
    this.progress = progress;
    this.history = history;
  }

  /** Runs each case once, from the case that the seed selects, until the duration has passed. */
  void run(long seed, Duration duration) throws IOException, InterruptedException, Violation {
    progress.watch(nodes.all());
    progress.requireService();
    long until = System.nanoTime() + duration.toNanos();
    int cases = PortCase.CASES.size();
    int done = 0;
    do {
      int index = Math.floorMod(seed - 1 + done, cases);
      run("case " + (index + 1), PortCase.CASES.get(index), KeySpace.KIND + "/ports/" + index);
      done++;
    } while (done < cases && System.nanoTime() - until < 0);
    progress.requireEqualStates();
    history.accept(done + " of " + cases + " cases have run");
  }

  private void run(String name, PortCase test, String key)
      throws IOException, InterruptedException, Violation {
    history.accept(name + ": " + test);
    List<Node> leaderFirst =
        nodes.all().stream()
            .sorted(Comparator.comparing(node -> !node.id().equals(progress.lastLeader())))
            .toList();
    List<Node> restarted = test.restart().among(leaderFirst);
    Firewall firewall =
        new Firewall(
            test.ports(),
            test.direction(),
            test.action(),
            restarted.stream().map(node -> node.server.number()).collect(Collectors.toSet()));
    history.accept("probes confirm " + firewall.close(network) + " blocked routes");
    restart(restarted, test.stop());

    long listening = System.nanoTime();
    Node leader = awaitWriteAtLeader(name, key);
    history.accept(
        "%s: %s leads, and acknowledges a write %s after %s listen"
            .formatted(name, leader, Progress.secondsSince(listening), restarted));

    Firewall.open(network);
    for (Node node : nodes.all()) {
      progress.await(node + " is ready after the ports open", node.server::isReady, it -> it);
    }
    progress.requireService();
    boolean kept =
        progress
            .await(
                "a read succeeds",
                () -> client.facts().raw().get(Keys.bytes(key), ReadMode.linearizable()).join(),
                _ -> true)
            .fact()
            .isPresent();
    if (!kept) {
      throw new Violation(name + ": the write that " + leader + " acknowledged is lost");
    }
  }

  /** All of these nodes are down before the first starts again. */
  private static void restart(List<Node> restarted, PortCase.Stop stop) throws IOException {
    for (Node node : restarted) {
      node.server.signal(stop.name());
    }
    for (Node node : restarted) {
      node.server.awaitExit();
    }
    for (Node node : restarted) {
      node.server.start();
    }
    for (Node node : restarted) {
      for (int port : Firewall.Ports.ALL.numbers) {
        node.server.awaitListening(port, Nodes.START_TIMEOUT);
      }
    }
  }

  /**
   * Writes to every node at once, because a follower may be unable to forward a write or to report
   * the cluster's status. The clients are new, so that no earlier backoff delays them.
   */
  private Node awaitWriteAtLeader(String name, String key) throws InterruptedException, Violation {
    long until = System.nanoTime() + RECOVERY.toNanos();
    CompletableFuture<Node> leader = new CompletableFuture<>();
    Map<Node, StoreClient> writers = new HashMap<>();
    Map<Node, CompletableFuture<Void>> writes = new HashMap<>();
    try {
      for (Node node : nodes.all()) {
        writers.put(node, nodes.client(List.of(node)).requestTimeout(WRITE_TIMEOUT).build());
      }
      while (!leader.isDone()) {
        if (System.nanoTime() - until > 0) {
          throw new Violation(
              "%s: no leader has acknowledged a write within %s s of the restart"
                  .formatted(name, RECOVERY.toSeconds()));
        }
        writes.values().removeIf(CompletableFuture::isDone);
        writers.forEach(
            (node, writer) -> writes.computeIfAbsent(node, _ -> write(writer, key, node, leader)));
        TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
      }
      return leader.join();
    } finally {
      writers.values().forEach(StoreClient::close);
    }
  }

  private static CompletableFuture<Void> write(
      StoreClient writer, String key, Node node, CompletableFuture<Node> leader) {
    return writer
        .facts()
        .raw()
        .put(Keys.bytes(key), new byte[0], PutOptions.none())
        .thenAccept(written -> {
          if (written.info().leader().equals(node.id())) {
            leader.complete(node);
          }
        });
  }
}
