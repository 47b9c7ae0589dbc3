// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.liveness;

import dev.stele.client.ClusterStatus;
import dev.stele.client.Keys;
import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseOptions;
import dev.stele.client.LeaseState;
import dev.stele.client.NodeStatus;
import dev.stele.client.PutOptions;
import dev.stele.client.ReadMode;
import dev.stele.client.Selector;
import dev.stele.client.StateComparison;
import dev.stele.client.StoreClient;
import dev.stele.client.Watch;
import dev.stele.client.WatchBuilder;
import dev.stele.client.Written;
import dev.stele.jepsen.workload.Workload.KeySpace;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** The conditions that the reachable nodes and a long-lived client must meet, each in time. */
final class Progress {
  private static final String PROBE = KeySpace.KIND + "/probe";
  private static final long POLL_MILLIS = 500;

  /** Outlasts an election on a busy machine. */
  private static final Duration TTL = Duration.ofSeconds(24);

  private final Nodes nodes;
  private final StoreClient client;
  private final Duration bound;
  private final Consumer<String> history;

  /** One watch that may use any node, for the whole run. */
  private final Watch roaming;

  private final Map<Node, Watch> pinned = new HashMap<>();
  private @Nullable LeaseHandle lease;
  private long revision;
  private String lastLeader = "";

  Progress(Nodes nodes, StoreClient client, Duration bound, Consumer<String> history) {
    this.nodes = nodes;
    this.client = client;
    this.bound = bound;
    this.history = history;
    this.roaming = probeWatch().start(batch -> {});
  }

  private WatchBuilder probeWatch() {
    return client
        .watch(Selector.prefix(PROBE))
        .from(revision + 1)
        .progressEvery(Duration.ofSeconds(2));
  }

  /** Pins a watch to each of these nodes that has none, until the node is discarded. */
  void watch(List<Node> watched) {
    for (Node node : List.copyOf(pinned.keySet())) {
      if (!nodes.all().contains(node)) {
        pinned.remove(node).close();
      }
    }
    for (Node node : watched) {
      pinned.computeIfAbsent(node, it -> probeWatch().at(it.server.endpoint()).start(batch -> {}));
    }
  }

  String lastLeader() {
    return lastLeader;
  }

  /** Requires a leader, a write, and that write on every reachable member and in every watch. */
  void requireService() throws InterruptedException, Violation {
    long began = System.nanoTime();
    List<Node> members = nodes.reachable().stream().filter(Node::isMember).toList();
    // A node that is cut off would report the status as it sees it.
    try (StoreClient observer = nodes.client(members).build()) {
      Supplier<ClusterStatus> status = () -> observer.cluster().status().join();
      await("a fit node leads", status, it -> hasLeader(it, nodes.where(Node::mayLead)));
      Written written =
          await(
              "a write is acknowledged",
              () ->
                  client
                      .facts()
                      .raw()
                      .put(Keys.bytes(PROBE), new byte[0], PutOptions.none())
                      .join(),
              it -> true);
      revision = written.revision();
      lastLeader = written.info().leader();
      for (Node node : members) {
        await(node + " catches up to revision " + revision, status, it -> hasCaughtUp(it, node));
      }
    }
    requireCurrent("the watch at any node", roaming);
    for (Node node : members) {
      requireCurrent("the watch at " + node, Objects.requireNonNull(pinned.get(node)));
    }
    // A node at its connection limit is ready for the clients that it has.
    for (Node node : nodes.where(node -> node.isMember() && node.outage != Outage.CROWDED)) {
      await(node + " is not ready, or else serves", () -> servesIfReady(node), it -> it);
    }
    history.accept(members + " serve after " + secondsSince(began) + ", led by " + lastLeader);
  }

  /** A ready node has delivered the latest write to its watch, and serves a linearizable read. */
  private boolean servesIfReady(Node node) {
    if (!node.server.isReady()) {
      return true;
    }
    if (Objects.requireNonNull(pinned.get(node)).position() < revision) {
      return false;
    }
    try (StoreClient reader = nodes.client(List.of(node)).build()) {
      return reader
              .facts()
              .raw()
              .get(Keys.bytes(PROBE), ReadMode.linearizable())
              .join()
              .info()
              .revision()
          >= revision;
    }
  }

  private static boolean hasLeader(ClusterStatus status, List<Node> among) {
    return status.nodes().stream()
        .filter(it -> it.role() == NodeStatus.Role.LEADER && it.healthy())
        .anyMatch(it -> among.stream().anyMatch(node -> node.id().equals(it.id())));
  }

  private boolean hasCaughtUp(ClusterStatus status, Node node) {
    return status.nodes().stream()
        .anyMatch(it -> it.id().equals(node.id()) && it.healthy() && it.revision() >= revision);
  }

  private void requireCurrent(String name, Watch watch) throws InterruptedException, Violation {
    await(
        name + " reaches revision " + revision, watch::status, it -> watch.position() >= revision);
  }

  /** Something that the cluster must do. */
  interface Task {
    void run() throws IOException, InterruptedException, Violation;
  }

  /**
   * Requires that a new lease survives {@code task}, and is renewed. The lease then stays open, so
   * that the client's renewals go through the next history, in which it may be lost.
   */
  void requireLeaseDuring(Task task) throws IOException, InterruptedException, Violation {
    LeaseHandle held =
        await(
            "a lease is granted",
            () ->
                client
                    .leases()
                    .acquire("liveness/" + System.nanoTime(), LeaseOptions.ttl(TTL))
                    .join(),
            it -> true);
    long granted = System.nanoTime();
    if (lease != null) {
      lease.close();
    }
    lease = held;
    task.run();
    await(
        "the lease is renewed",
        held::status,
        it ->
            it.state() == LeaseState.LOST
                || held.remaining().plusNanos(System.nanoTime() - granted).compareTo(TTL) > 0);
    if (held.state() == LeaseState.LOST) {
      throw new Violation("a lease was lost while a quorum was up: " + held.status());
    }
  }

  /** Requires that a membership change completes. */
  void require(Change change) throws InterruptedException, Violation {
    long began = System.nanoTime();
    if (!change.advance(bound)) {
      throw unmet("the operator can " + change, change.obstacle());
    }
    history.accept("done after " + secondsSince(began) + ": " + change);
  }

  /** Requires the same state on all nodes, and compacts what the watches no longer need. */
  void requireEqualStates() throws InterruptedException, Violation {
    requireService();
    StateComparison states =
        await(
            "all nodes report their state hash",
            () -> client.cluster().compareStates().join(),
            StateComparison::complete);
    if (!states.equal()) {
      throw new Violation("the nodes' states differ: " + states.nodes());
    }
    await("history is compacted", () -> client.cluster().compact(revision).join(), it -> true);
  }

  /** Repeats {@code attempt} until its result is {@code sufficient}. */
  <T> T await(String condition, Supplier<T> attempt, Predicate<T> sufficient)
      throws InterruptedException, Violation {
    long until = System.nanoTime() + bound.toNanos();
    while (true) {
      for (Node node : nodes.where(node -> node.isMember() && node.hasExitedWithoutCause())) {
        throw new Violation(node + " has exited by itself; see its log");
      }
      String seen;
      try {
        T result = attempt.get();
        if (sufficient.test(result)) {
          return result;
        }
        seen = result instanceof ClusterStatus status ? describe(status) : String.valueOf(result);
      } catch (CompletionException failed) {
        seen = String.valueOf(failed.getCause());
      }
      if (System.nanoTime() - until > 0) {
        throw unmet(condition, seen);
      }
      TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
    }
  }

  private Violation unmet(String condition, String seen) {
    return new Violation(
        "not within " + bound.toSeconds() + " s: " + condition + ". Last seen: " + seen);
  }

  private static String describe(ClusterStatus status) {
    return status.nodes().stream()
        .map(it ->
            String.format(
                Locale.ROOT,
                "%n  %s %s, term %d, revision %d %s",
                it.id(),
                it.role(),
                it.term(),
                it.revision(),
                it.detail()))
        .collect(Collectors.joining());
  }

  static String secondsSince(long nanos) {
    return String.format(Locale.ROOT, "%.1f s", (System.nanoTime() - nanos) / 1e9);
  }
}
