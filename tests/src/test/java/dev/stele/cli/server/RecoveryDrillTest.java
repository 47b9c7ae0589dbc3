// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.server;

import static dev.stele.cli.server.LocalRelay.put;
import static dev.stele.cli.server.LocalRelay.read;
import static dev.stele.cli.server.LocalRelay.stele;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import dev.stele.client.Keys;
import dev.stele.client.ReadMode;
import dev.stele.client.StoreClient;
import dev.stele.client.StoreClientBuilder;
import dev.stele.client.error.SteleException;
import dev.stele.client.kind.KindPolicy;
import dev.stele.server.boot.DataRestore;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.lifecycle.StateDiagram;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.restore.SnapshotRestore;
import dev.stele.server.testing.LocalCluster;
import dev.stele.snapshot.SnapshotReader;
import dev.stele.testsupport.AtOnce;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.SplittableRandom;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.slf4j.LoggerFactory;

/**
 * Seeded series of accidents, each followed by the manual's remedy, while {@link DrillClients} run.
 * Seed N begins with accident N modulo their number. {@code -Ddrill.seed} is the first seed, and
 * {@code -Ddrill.seeds} their number.
 */
@Tag("integration")
@Execution(ExecutionMode.CONCURRENT)
final class RecoveryDrillTest {
  private static final int ACCIDENTS_PER_SEED = 3;

  /** The first seeds combine only the first accidents, which are those of disks and restores. */
  private static final int DISK_ACCIDENTS = 7;

  private enum Accident {
    ALL_WIPED,
    TWO_WIPED,
    TWO_LOST,
    ROLLED_BACK,
    SWAPPED,
    FOREIGN_DIRECTORY,
    RESTORED_TWICE,
    MOVED,
    RETURNED
  }

  @TempDir Path folder;
  private LocalCluster cluster;
  private DrillClients clients;
  private List<StoreConfig> configs;
  private int files;
  private final ListAppender<ILoggingEvent> log = new ListAppender<>();

  private static Logger lifecycleLog() {
    return (Logger) LoggerFactory.getLogger("dev.stele.server.boot.CurrentState");
  }

  @BeforeAll
  static void logTransitions() {
    lifecycleLog().setLevel(Level.INFO);
  }

  @AfterAll
  static void resetLogLevel() {
    lifecycleLog().setLevel(null);
  }

  /** Also records those of the seeds that run at the same time. */
  @BeforeEach
  void recordTransitions() {
    log.list = new CopyOnWriteArrayList<>();
    log.start();
    lifecycleLog().addAppender(log);
  }

  @AfterEach
  void theModelAllowsEveryTransition() {
    lifecycleLog().detachAppender(log);
    assertThat(StateDiagram.logged(log.list.stream().map(ILoggingEvent::getFormattedMessage)))
        .isNotEmpty()
        .filteredOn(transition -> StateDiagram.entryFor(transition).isEmpty())
        .isEmpty();
  }

  static LongStream seeds() {
    long first = Long.getLong("drill.seed", 0);
    return LongStream.range(first, first + Long.getLong("drill.seeds", Accident.values().length));
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void nothingIsLostOrMixed(long seed) throws Exception {
    SplittableRandom random = new SplittableRandom(seed);
    try (LocalCluster started = LocalCluster.start(3, Map.of("cluster.rejoin", "damaged"));
        DrillClients running = new DrillClients(started.endpoints(), folder.resolve("backups"))) {
      cluster = started;
      clients = running;
      configs = IntStream.range(0, 3).mapToObj(node -> cluster.node(node).config()).toList();
      Accident[] all = Accident.values();
      int kinds = seed < DISK_ACCIDENTS ? DISK_ACCIDENTS : all.length;
      for (int round = 0; round < ACCIDENTS_PER_SEED; round++) {
        Accident accident = all[round == 0 ? (int) (seed % all.length) : random.nextInt(kinds)];
        int node = random.nextInt(3);
        try {
          clients.awaitWrites();
          happen(accident, node, (node + 1) % 3, (node + 2) % 3);
          cluster.mend();
          clients.check(next());
          await()
              .atMost(LocalCluster.START_TIMEOUT)
              .untilAsserted(() ->
                  assertThat(stele("hash", "--endpoints", cluster.endpoints().get(0)))
                      .endsWith("exit code 0"));
          awaitHealthy();
        } catch (Exception | AssertionError e) {
          throw new AssertionError(
              "seed " + seed + ", round " + round + ": " + accident + " at n" + node + ": " + e, e);
        }
      }
    }
  }

  /** A refused peer is reported for a minute, and the other findings are of the machine's load. */
  private void awaitHealthy() {
    await()
        .atMost(LocalCluster.START_TIMEOUT)
        .untilAsserted(() -> {
          String report = stele("doctor", "-o", "json", "--endpoints", cluster.endpoints().get(0));
          assertThat(report).contains("\"findings\"");
          assertThat(
                  Pattern.compile("\"rule\" ?: ?\"([a-z-]+)")
                      .matcher(report)
                      .results()
                      .map(it -> it.group(1)))
              .as(report)
              .isSubsetOf("foreign-peer", "frequent-elections", "slow-disk", "slow-commits");
        });
  }

  private void awaitUnready(int node, String why) {
    await()
        .atMost(LocalCluster.START_TIMEOUT)
        .untilAsserted(() -> assertThat(cluster.node(node).whyNotReady().orElse("")).contains(why));
  }

  private void happen(Accident accident, int a, int b, int c) throws Exception {
    switch (accident) {
      case ALL_WIPED -> allWiped();
      case TWO_WIPED -> twoWiped(a, b, c);
      case TWO_LOST -> twoLost(a, b, c);
      case ROLLED_BACK -> rolledBack(a, b, c);
      case MOVED -> moved(a);
      case RETURNED -> returned(a, b);
      case SWAPPED -> swapped(a, b);
      case FOREIGN_DIRECTORY -> foreignDirectory();
      case RESTORED_TWICE -> restoredTwice(a, b, c);
    }
  }

  /** The nodes restart empty, and the publisher meets the cluster that they form. */
  private void allWiped() throws Exception {
    crash();
    setAside(0, 1, 2);
    cluster.mend();
    writeForeign(0);
    for (int attempt = 0; attempt < 3; attempt++) {
      assertThat(clients.tryPublish()).doesNotEndWith("exit code 0");
    }
    crash();
    Path backup = next();
    clients.excuseAfter(clients.lastBackup(backup).revision());
    restore(backup, 0, 1, 2);
  }

  /**
   * The two wait. If the operator lets them form a cluster, it stops when the survivor meets it.
   */
  private void twoWiped(int survivor, int b, int c) throws Exception {
    long held = crashKnowing(survivor);
    setAside(b, c);
    List<Integer> empty = List.of(b, c);
    empty.forEach(cluster::restart);
    empty.forEach(node -> awaitUnready(node, "waits for n" + survivor + " before"));
    empty.forEach(cluster::kill);
    empty.forEach(node -> cluster.restart(node, TwoClustersTest::foundingByMajority));
    awaitReady(b, c);
    writeForeign(b);
    cluster.restart(survivor);
    for (int node : empty) {
      awaitUnready(node, "an older one lists it as a member");
    }
    AtOnce.forEach(3, this::assertDoesNotServe);
    assertThat(data(survivor).resolve("CORRUPT")).doesNotExist();
    crash();
    restore(recover(survivor, held), 0, 1, 2);
  }

  /** The survivor is not restored with the others, and returns with its old data. */
  private void twoLost(int survivor, int b, int c) throws Exception {
    Path rescued = recover(survivor, crashKnowing(survivor));
    restore(rescued, b, c);
    start(b, c);
    cluster.restart(survivor);
    assertDoesNotServe(survivor);
    awaitForeignPeer(b);
    clients.awaitWrites();
    cluster.kill(survivor);
    restore(rescued, survivor);
  }

  /** Two nodes elect a leader without the latest writes, which only the third has. */
  private void rolledBack(int ahead, int back, int lagging) throws Exception {
    clients.pause();
    cluster.kill(back);
    cluster.kill(lagging);
    Path image = copy(data(back), next());
    start(back);
    try (StoreClient client = client(ahead).build()) {
      clients.writeAt(client);
      read(client, "app/any", ReadMode.linearizable());
    }
    long held = cluster.node(ahead).revision();
    cluster.kill(back);
    long term = term(ahead);
    cluster.stop(ahead);
    setAside(back);
    Files.move(image, data(back));
    do {
      crash();
      start(back, lagging);
    } while (term(back) <= term + 1);
    writeForeign(back);
    cluster.restart(ahead);
    await()
        .atMost(LocalCluster.START_TIMEOUT)
        .until(() -> Files.exists(data(ahead).resolve("CORRUPT")));
    assertDoesNotServe(ahead);
    await()
        .atMost(LocalCluster.START_TIMEOUT)
        .untilAsserted(() ->
            assertThat(stele("doctor", "--endpoints", cluster.endpoints().get(back)))
                .contains("stele snapshot recover"));
    crash();
    restore(recover(ahead, held), 0, 1, 2);
    cluster.mend();
    clients.resume();
  }

  /** Only the node's own settings change. It then moves back, for the other accidents. */
  private void moved(int node) throws InterruptedException {
    cluster.kill(node);
    cluster.restart(
        node, old -> MovedConfigs.listing(old, List.of(MovedConfigs.elsewhere(node))).build());
    cluster.mend();
    clients.awaitWrites();
    cluster.kill(node);
  }

  /** A node is removed while it is down, and added again. Then its old disk comes back. */
  private void returned(int node, int other) throws Exception {
    cluster.kill(node);
    cluster.remove(node, LocalCluster.START_TIMEOUT);
    Path old = Files.move(data(node), next());
    cluster.restart(node);
    NodeAddress at = cluster.address(node);
    await()
        .atMost(LocalCluster.START_TIMEOUT)
        .untilAsserted(() ->
            assertThat(
                    stele(
                        "cluster",
                        "add",
                        at.id(),
                        "--api",
                        at.api(),
                        "--raft",
                        at.raft(),
                        "--endpoints",
                        cluster.endpoints().get(other)))
                .endsWith("exit code 0"));
    cluster.mend();
    cluster.kill(node);
    swap(data(node), old);
    // Without cluster.rejoin: damaged, with which it would replace the new incarnation.
    cluster.restart(node, own -> MovedConfigs.listing(own, own.cluster().nodes()).build());
    awaitUnready(node, "this data is obsolete");
    cluster.kill(node);
    swap(data(node), old);
  }

  private void swapped(int a, int b) throws IOException {
    cluster.kill(a);
    cluster.kill(b);
    swap(data(a), data(b));
    for (int node : List.of(a, b)) {
      assertThatThrownBy(() -> cluster.restart(node))
          .hasMessageContaining("belongs to node")
          .hasMessageNotContaining("delete");
    }
    swap(data(a), data(b));
  }

  /** n0's address then leads to another cluster, with the same name and secret. */
  private void foreignDirectory() throws Exception {
    Path foreign = next();
    long foreignRevision;
    try (LocalCluster other = LocalCluster.start(1)) {
      writeForeign(other.endpoints().get(0));
      foreignRevision = other.node(0).revision();
      other.stop(0);
      Files.move(other.directory().resolve("n0"), foreign);
    }
    cluster.kill(0);
    swap(data(0), foreign);
    // The leader's first call makes n0 unready. Until then, it may serve the foreign cluster.
    clients.withoutPublisher(() -> {
      cluster.restart(0);
      awaitUnready(0, "an older one lists it as a member");
    });
    assertThat(cluster.node(0).awaitReady(Duration.ZERO)).isFalse();
    clients.awaitWrites();
    assertDoesNotServe(0);
    cluster.kill(0);
    Path kept = next();
    assertThat(stele("snapshot", "recover", data(0).toString(), kept.toString()))
        .endsWith("exit code 0");
    assertThat(revision(kept))
        .as("the foreign cluster's two writes, and no others")
        .isEqualTo(foreignRevision);
    swap(data(0), foreign);
  }

  /** The clients use both attempts, and a member of the first is there at the election. */
  private void restoredTwice(int old, int b, int c) throws Exception {
    Path backup = next();
    assertThat(
            stele(
                "snapshot",
                "save",
                backup.toString(),
                "--timeout=30s",
                "--endpoints",
                cluster.endpoints().get(old)))
        .endsWith("exit code 0");
    crash();
    long saved = revision(backup);
    clients.excuseAfter(saved);
    restore(backup, 0, 1, 2);
    cluster.mend();
    clients.awaitWrites();
    cluster.stop(old);
    crash();
    clients.excuseAfter(saved);
    restore(backup, b, c);
    cluster.restart(old);
    start(b, c);
    assertDoesNotServe(old);
    cluster.kill(old);
    restore(backup, old);
  }

  /** Crashes all nodes, and returns a revision that {@code node} had applied. */
  private long crashKnowing(int node) {
    long held = cluster.node(node).revision();
    crash();
    return held;
  }

  private Path recover(int node, long held) throws IOException {
    Path file = next();
    assertThat(stele("snapshot", "recover", data(node).toString(), file.toString()))
        .endsWith("exit code 0");
    assertThat(revision(file)).isGreaterThanOrEqualTo(held);
    clients.excuseAfter(revision(file));
    return file;
  }

  private static long revision(Path file) throws IOException {
    try (SnapshotReader reader = SnapshotReader.open(file)) {
      return reader.header().revision();
    }
  }

  private void awaitForeignPeer(int node) {
    String endpoint = cluster.endpoints().get(node);
    await()
        .atMost(LocalCluster.START_TIMEOUT)
        .untilAsserted(() ->
            assertThat(stele("cluster", "status", "--endpoints", endpoint))
                .contains("FOREIGN_PEER"));
  }

  private void restore(Path file, int... nodes) throws IOException {
    setAside(nodes);
    for (int node : nodes) {
      try (SnapshotRestore backup = SnapshotRestore.open(file, OptionalLong.empty())) {
        DataRestore.run(backup, configs.get(node), bytes -> {});
      }
    }
  }

  private void assertDoesNotServe(int node) {
    try (StoreClient client = client(node).requestTimeout(Duration.ofSeconds(3)).build()) {
      assertThatThrownBy(() -> read(client, DrillClients.FOREIGN, ReadMode.linearizable()))
          .hasCauseInstanceOf(SteleException.class);
    }
  }

  private void writeForeign(int node) {
    writeForeign(cluster.endpoints().get(node));
  }

  private static void writeForeign(String endpoint) {
    try (StoreClient client = LocalRelay.client(List.of(endpoint)).discovery(false).build()) {
      client.facts().put(Keys.kind("app"), KindPolicy.bytes()).join();
      put(client, DrillClients.FOREIGN, "of another history");
      read(client, DrillClients.FOREIGN, ReadMode.linearizable());
    }
  }

  private StoreClientBuilder client(int node) {
    return LocalRelay.client(List.of(cluster.endpoints().get(node))).discovery(false);
  }

  private void start(int... nodes) throws InterruptedException {
    IntStream.of(nodes).forEach(cluster::restart);
    awaitReady(nodes);
  }

  private void awaitReady(int... nodes) throws InterruptedException {
    for (int node : nodes) {
      assertThat(cluster.node(node).awaitReady(LocalCluster.START_TIMEOUT))
          .as("n%d is ready", node)
          .isTrue();
    }
  }

  private void crash() {
    AtOnce.forEach(3, cluster::kill);
  }

  private long term(int node) {
    return cluster.node(node).leadership().standing().term();
  }

  private Path data(int node) {
    return configs.get(node).node().dataDir();
  }

  private Path next() {
    return folder.resolve("file-" + files++);
  }

  private void setAside(int... nodes) throws IOException {
    for (int node : nodes) {
      Files.move(data(node), next());
    }
  }

  private void swap(Path one, Path other) throws IOException {
    Path held = Files.move(one, next());
    Files.move(other, one);
    Files.move(held, other);
  }

  static Path copy(Path from, Path to) throws IOException {
    try (Stream<Path> all = Files.walk(from)) {
      for (Path file : all.toList()) {
        Files.copy(file, to.resolve(from.relativize(file)));
      }
    }
    return to;
  }
}
