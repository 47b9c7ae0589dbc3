// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.liveness;

import dev.stele.client.Keys;
import dev.stele.client.NodeStatus;
import dev.stele.client.PutOptions;
import dev.stele.client.ReadMode;
import dev.stele.client.StoreClient;
import dev.stele.client.error.CorruptException;
import dev.stele.jepsen.sandbox.Sandbox.Tools;
import dev.stele.jepsen.sandbox.ServerNode;
import dev.stele.jepsen.workload.Workload.KeySpace;
import dev.stele.server.lifecycle.StateDiagram;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Stream;
import java.util.zip.CRC32;

/**
 * Deletes voters' data directories, and restarts the nodes with unchanged settings. No operator
 * helps them.
 */
final class LostDisks {
  /** For three voters to return, from the start of the empty node's listeners. */
  private static final Duration REPAIR_BOUND = Duration.ofMinutes(1);

  /** Longer than founders wait for each other, and several elections. */
  private static final Duration REFUSAL_TIME = Duration.ofSeconds(15);

  private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(2);
  private static final String WITNESS = KeySpace.KIND + "/witness";
  private static final String CHANGING = "changing the membership";

  private final Nodes nodes;
  private final StoreClient client;
  private final Progress progress;
  private final Consumer<String> history;
  private long witnessRevision;

  LostDisks(Nodes nodes, StoreClient client, Progress progress, Consumer<String> history) {
    this.nodes = nodes;
    this.client = client;
    this.progress = progress;
    this.history = history;
  }

  void run() throws IOException, InterruptedException, Violation {
    progress.watch(nodes.all());
    progress.requireService();
    twoOfThree();
    lose(follower(), "a follower");
    requireRepair();
    lose(leader(), "the leader");
    requireRepair();

    Node twice = follower();
    loseUntilChange(twice, 1);
    lose(twice, "the node under repair");
    requireRepair();
    lose(twice, "the node that has just rejoined");
    requireRepair();

    // The first change adds the learner, and the second one promotes it.
    for (int change = 1; change <= 2; change++) {
      Node leader = leader();
      loseUntilChange(follower(), change);
      nodes.impair(leader, Outage.KILLED);
      nodes.recover(leader);
      requireRepair();
    }
    withOnlyALaggingPeer();
    requireModelledTransitions();
  }

  private void requireModelledTransitions() throws IOException, Violation {
    for (Node node : nodes.all()) {
      List<String> made = node.server.transitions();
      List<String> unknown =
          made.stream().filter(it -> StateDiagram.entryFor(it).isEmpty()).toList();
      if (made.isEmpty() || !unknown.isEmpty()) {
        throw new Violation(
            "%s has logged %s transitions, and the model lacks %s"
                .formatted(node, made.size(), unknown));
      }
      history.accept(node + " has made " + made.size() + " transitions, which the model allows");
    }
  }

  /** If the empty node voted, its peer would be elected without an acknowledged write. */
  private void withOnlyALaggingPeer() throws IOException, InterruptedException, Violation {
    Node leader = leader();
    Node lagging = follower();
    Node empty = nodes.where(node -> !node.equals(leader) && !node.equals(lagging)).get(0);
    nodes.impair(lagging, Outage.KILLED);
    writeWitness();
    nodes.impair(leader, Outage.KILLED);
    lose(empty, "the only other node with the last write");
    nodes.recover(lagging);
    requireNoService(List.of(lagging, empty));
    nodes.recover(leader);
    requireRepair();
  }

  /** The directories are only moved away, so that the cluster can continue afterwards. */
  private void twoOfThree() throws IOException, InterruptedException, Violation {
    writeWitness();
    progress.requireService();
    Node survivor = follower();
    List<Node> lost = nodes.where(node -> !node.equals(survivor));
    for (Node node : lost) {
      node.server.kill();
    }
    long since = lost.get(0).server.logLength();
    history.accept(lost + " lose their data directories");
    for (Node node : lost) {
      Files.move(node.server.data(), away(node));
      node.server.start();
    }
    for (Node node : lost) {
      node.server.awaitListening(Nodes.START_TIMEOUT);
    }
    String before = dataOf(survivor);
    requireNoService(nodes.all());
    if (!dataOf(survivor).equals(before)) {
      throw new Violation(
          survivor + "'s data has changed from " + before + " to " + dataOf(survivor));
    }
    history.accept(survivor + "'s data is untouched: " + before);
    progress.await(
        lost.get(0) + " points to disaster recovery",
        () -> hasLogged(lost.get(0), "disaster-recovery.md", since),
        it -> it);
    for (Node node : lost) {
      node.server.kill();
      Tools.run("rm", "-rf", node.server.data().toString());
      Files.move(away(node), node.server.data());
      node.server.start();
    }
    for (Node node : lost) {
      node.server.awaitListening(Nodes.START_TIMEOUT);
    }
    history.accept(lost + " have their directories back");
    requireRepair();
  }

  private static Path away(Node node) {
    return node.server.data().resolveSibling("away");
  }

  private static boolean hasLogged(Node node, String words, long since) {
    try {
      return node.server.hasLogged(words, since);
    } catch (IOException e) {
      throw new CompletionException(e);
    }
  }

  private void lose(Node node, String role) throws IOException {
    history.accept(node + ", " + role + ", loses its data directory");
    node.server.kill();
    Tools.run("rm", "-rf", node.server.data().toString());
    node.server.start();
    node.server.awaitListening(Nodes.START_TIMEOUT);
  }

  /** Returns when the leader has begun this many changes for the repair. */
  private void loseUntilChange(Node node, int changes) throws IOException, InterruptedException {
    ServerNode leader = leader().server;
    long since = leader.logLength();
    lose(node, "a follower");
    long until = System.nanoTime() + REPAIR_BOUND.toNanos();
    for (int seen = 0; seen < changes; ) {
      if (leader.hasLogged(CHANGING, since)) {
        seen++;
        since = leader.logLength();
      } else if (System.nanoTime() - until > 0) {
        // Another node may have become the leader.
        history.accept(leader + " has begun only " + seen + " changes");
        return;
      }
      TimeUnit.MILLISECONDS.sleep(20);
    }
    history.accept(leader + " has begun change " + changes + " of the repair");
  }

  private void requireRepair() throws InterruptedException, Violation {
    long began = System.nanoTime();
    while (!nodes.all().stream().allMatch(node -> node.server.isReady()) || !hasThreeVoters()) {
      if (System.nanoTime() - began > REPAIR_BOUND.toNanos()) {
        throw new Violation("three voters have not returned within a minute");
      }
      TimeUnit.MILLISECONDS.sleep(250);
    }
    history.accept("three voters after " + Progress.secondsSince(began));
    progress.requireEqualStates();
  }

  private boolean hasThreeVoters() {
    try {
      return client.cluster().status().join().nodes().stream()
              .filter(it ->
                  it.role() == NodeStatus.Role.LEADER || it.role() == NodeStatus.Role.FOLLOWER)
              .count()
          == Nodes.VOTERS;
    } catch (CompletionException unavailable) {
      return false;
    }
  }

  private void writeWitness() throws InterruptedException, Violation {
    witnessRevision =
        progress
            .await(
                "a write is acknowledged",
                () ->
                    client
                        .facts()
                        .raw()
                        .put(Keys.bytes(WITNESS), new byte[0], PutOptions.none())
                        .join(),
                any -> true)
            .revision();
  }

  /** With new clients, which would accept a new, empty cluster. */
  private void requireNoService(List<Node> running) throws InterruptedException, Violation {
    long until = System.nanoTime() + REFUSAL_TIME.toNanos();
    while (System.nanoTime() - until < 0) {
      for (Node node : running) {
        try (StoreClient reader =
            nodes.client(List.of(node)).requestTimeout(PROBE_TIMEOUT).build()) {
          long revision =
              reader
                  .facts()
                  .raw()
                  .get(Keys.bytes(WITNESS), ReadMode.linearizable())
                  .join()
                  .info()
                  .revision();
          throw new Violation(
              node
                  + " serves revision "
                  + revision
                  + " with the vote of an empty node. A write was acknowledged at revision "
                  + witnessRevision);
        } catch (CompletionException refused) {
          TimeUnit.MILLISECONDS.sleep(250);
        }
      }
    }
    history.accept(running + " have refused to serve for " + REFUSAL_TIME.toSeconds() + " s");
  }

  /** The node's revision, and a checksum of its votes and its log. */
  private String dataOf(Node node) throws IOException, Violation {
    CRC32 checksum = new CRC32();
    try (Stream<Path> files = Files.walk(node.server.data().resolve("raft"))) {
      for (Path file : files.filter(Files::isRegularFile).sorted().toList()) {
        checksum.update(Files.readAllBytes(file));
      }
    }
    try (StoreClient reader = nodes.client(List.of(node)).build()) {
      long revision =
          reader.facts().raw().get(Keys.bytes(WITNESS), ReadMode.local()).join().info().revision();
      if (revision < witnessRevision) {
        throw new Violation(node + " has lost revision " + witnessRevision);
      }
      return "revision " + revision + ", log checksum " + Long.toHexString(checksum.getValue());
    } catch (CompletionException failed) {
      if (failed.getCause() instanceof CorruptException corrupt) {
        throw new Violation(
            "the empty nodes have elected a leader without "
                + node
                + "'s data: "
                + corrupt.getMessage());
      }
      throw failed;
    }
  }

  private Node leader() {
    return nodes.where(node -> node.id().equals(progress.lastLeader())).get(0);
  }

  private Node follower() {
    return nodes.where(node -> !node.equals(leader())).get(0);
  }
}
