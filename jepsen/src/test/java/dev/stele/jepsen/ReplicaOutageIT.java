// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.client.Fact;
import dev.stele.client.Keys;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.DesiredState;
import dev.stele.client.replica.Replica;
import dev.stele.client.replica.ReplicaSource;
import dev.stele.jepsen.cluster.Launcher;
import dev.stele.jepsen.cluster.ProcessCluster;
import dev.stele.jepsen.replicas.CountedWay;
import dev.stele.jepsen.replicas.Publication;
import dev.stele.snapshot.place.SnapshotPlace;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Queue;
import java.util.function.Function;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Replicas answer while every node is down, and reconnect without overloading the nodes (G12).
 * {@code -Dreplicas=1000} sets their number.
 */
@Tag("long")
final class ReplicaOutageIT {
  private static final int REPLICAS = Integer.getInteger("replicas", 200);
  private static final int FACTS = 5_000;
  private static final int BASE_PORT = 19_500;

  /** Time for a JVM to start, an election, a machine that is busy. */
  private static final Duration LONG = Duration.ofMinutes(2);

  /** A replica that finds a node without a leader asks again, a few times. */
  private static final long TRIES = 10;

  @TempDir Path directory;

  private final List<Replica> replicas = new ArrayList<>();
  private final List<CountedWay> ways = new ArrayList<>();
  private long awayNanos;

  @Test
  void replicasStartDuringAnOutageAndReconnectWithoutAStampede() throws Exception {
    Launcher launcher = new Launcher(Path.of("..", "stele").toAbsolutePath());
    try (ProcessCluster cluster =
        new ProcessCluster(launcher, directory.resolve("data"), BASE_PORT)) {
      cluster.start();
      for (ProcessCluster.Node node : cluster.nodes()) {
        ways.add(new CountedWay(node.client()));
      }
      SnapshotPlace place;
      try (StoreClient store = Publication.connect(cluster.endpoints())) {
        Publication.fill(store, FACTS);
        place = Publication.publish(store, directory.resolve("published"));
        leaveCopy(store);
      }
      cluster.killAll();
      awayNanos = System.nanoTime();

      String endpoints = String.join(",", ways.stream().map(CountedWay::address).toList());
      try (place;
          StoreClient store = Publication.connect(endpoints)) {
        startAll(store, place);
        cluster.start();
        converge(cluster.endpoints());
      } finally {
        replicas.forEach(Replica::close);
      }
    } finally {
      for (CountedWay way : ways) {
        way.close();
      }
    }
  }

  /** For a process that had started before. */
  private void leaveCopy(StoreClient store) {
    try (Replica before =
        store.replica(Selector.prefix("desired/")).cache(directory.resolve("cache")).start()) {
      before.awaitReady(LONG);
    }
  }

  /** One of them starts from its disk copy, the others like new machines. */
  private void startAll(StoreClient store, SnapshotPlace place) {
    long startNanos = System.nanoTime();
    replicas.add(
        store.replica(Selector.prefix("desired/")).cache(directory.resolve("cache")).start());
    while (replicas.size() < REPLICAS) {
      replicas.add(store.replica(Selector.prefix("desired/")).place(place).start());
    }
    for (Replica replica : replicas) {
      replica.awaitReady(LONG);
      assertThat(replica.view().size()).isEqualTo(FACTS);
      assertThat(replica.view().age()).isPositive();
      assertThat(replica.get(Keys.desired("svc-7")).orElseThrow().body().replicas()).isEqualTo(7);
    }
    assertThat(replicas.get(0).view().source()).isEqualTo(ReplicaSource.DISK_COPY);
    System.out.printf(
        "%d replicas of %,d facts ready within %.1f s, with every node down; the first says it is"
            + " %s old%n",
        REPLICAS, FACTS, seconds(startNanos), replicas.get(0).view().age());
  }

  private void converge(String endpoints) {
    long backNanos = System.nanoTime();
    Fact<DesiredState> last;
    try (StoreClient store = Publication.connect(endpoints)) {
      last = store.facts().put(Keys.desired("svc-7"), DesiredState.replicas(70)).join();
    }
    await()
        .atMost(LONG)
        .until(() ->
            replicas.stream().allMatch(replica -> replica.view().revision() >= last.modRevision()));
    double took = seconds(backNanos);
    assertThat(replicas)
        .allSatisfy(replica -> {
          assertThat(replica.get(Keys.desired("svc-7"))).contains(last);
          assertThat(replica.view().age()).isLessThan(LONG);
        });
    long requests = ways.stream().mapToLong(way -> way.requests().size()).sum();
    long bytes = ways.stream().mapToLong(CountedWay::bytes).sum();
    System.out.printf(
        "all nodes served %.1f s after the last was killed, all replicas had the newest change %.1f s"
            + " later; in each second since the kill%n  connections %s%n  requests %s, %d in all%n"
            + "%,d bytes from the store to each%n",
        (backNanos - awayNanos) / 1e9,
        took,
        Arrays.toString(perSecond(CountedWay::connections)),
        Arrays.toString(perSecond(CountedWay::requests)),
        requests,
        bytes / REPLICAS);
    assertThat(requests).isLessThan(TRIES * REPLICAS);
    assertThat(bytes / REPLICAS).as("a list of all facts would be more").isLessThan(FACTS * 10L);
  }

  /** At all nodes, since they were killed. */
  private long[] perSecond(Function<CountedWay, Queue<Long>> what) {
    List<Long> times = ways.stream().flatMap(way -> what.apply(way).stream()).toList();
    return CountedWay.perSecond(times, awayNanos, Duration.ofNanos(System.nanoTime() - awayNanos));
  }

  private static double seconds(long sinceNanos) {
    return (System.nanoTime() - sinceNanos) / 1e9;
  }
}
