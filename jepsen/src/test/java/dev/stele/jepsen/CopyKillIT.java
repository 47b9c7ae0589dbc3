// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.ConfigDocument;
import dev.stele.jepsen.cluster.Failpoint;
import dev.stele.jepsen.cluster.Launcher;
import dev.stele.jepsen.cluster.Launcher.Finished;
import dev.stele.jepsen.cluster.ProcessCluster;
import dev.stele.jepsen.cluster.ProcessCluster.Node;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;

/**
 * A node that lacks more than the log has copies another node's state, and one of the two is killed
 * at a step of that. After their restart both always have everything, and the same state (G3, G10,
 * G13). {@code -Dsteps=all} tests every step.
 */
@Tag("long")
public final class CopyKillIT {
  private static final String STORAGE = "dev.stele.server.storage.";
  private static final String PURGE_LOG =
      "org.apache.ratis.server.raftlog.segmented.SegmentedRaftLogWorker$PurgeLog";

  private static final int BASE_PORT = 18_400;

  /** Steps of the short run; the others need {@code -Dsteps=all}. */
  private static final int FEW = 2;

  private static final int WRITES_AT_ONCE = 64;
  private static final int KEYS = 1_000;

  private static final Pattern SEGMENT = Pattern.compile("log_(?:inprogress_)?(\\d+)(?:-\\d+)?");

  private static final boolean ALL = System.getProperty("steps", "").equals("all");

  /** Steps of the node that copies. */
  public static final List<Failpoint> STEPS_OF_WHO_COPIES =
      List.of(
          new Failpoint(STORAGE + "StoreDirectory", "adoptNext", "AT ENTRY"),
          new Failpoint(STORAGE + "CheckpointReceiver$StagedCheckpoint", "add", "AT ENTRY", 3),
          new Failpoint(STORAGE + "StoreDirectory", "adoptNext", "AFTER INVOKE rename"),
          new Failpoint(STORAGE + "CheckpointReceiver", "begin", "AT EXIT"),
          new Failpoint(STORAGE + "CheckpointReceiver$StagedCheckpoint", "complete", "AT ENTRY"),
          new Failpoint(STORAGE + "StoreDirectory", "pointNext", "AT ENTRY"),
          new Failpoint(STORAGE + "StoreDirectory", "pointNext", "AT EXIT"),
          new Failpoint(STORAGE + "StoreDirectory", "adoptNext", "AT EXIT"),
          new Failpoint(STORAGE + "rocks.RocksDatabase", "flush", "AT ENTRY"),
          new Failpoint(STORAGE + "rocks.RocksDatabase", "flush", "AT EXIT"));

  /** Steps of the node whose state is copied. */
  public static final List<Failpoint> STEPS_OF_WHO_GIVES =
      List.of(
          new Failpoint(STORAGE + "CheckpointWriter$Copy", "read", "AT ENTRY", 3),
          new Failpoint(PURGE_LOG, "execute", "AT ENTRY"),
          new Failpoint(STORAGE + "RocksStateStore", "copyTo", "AT EXIT"),
          new Failpoint(STORAGE + "CheckpointWriter", "take", "AT ENTRY"),
          new Failpoint(PURGE_LOG, "execute", "AT EXIT"));

  @TempDir Path directory;

  private final Launcher launcher = new Launcher(Path.of("..", "stele").toAbsolutePath());
  private final Random random = new Random(1);
  private ProcessCluster cluster;
  private Path data;

  @BeforeEach
  void startThreeNodesThatKeepLittleOfTheirLogs() {
    data = directory.resolve("data");
    cluster =
        new ProcessCluster(
            launcher,
            data,
            BASE_PORT,
            "raft.segment-size=1MiB",
            "raft.keep-log=1MiB",
            "storage.flush-interval=1s");
    cluster.start();
  }

  @AfterEach
  void stopThem() {
    cluster.close();
  }

  @Test
  void snapshotInstallRestartsAfterTheReceiverIsKilled() throws IOException {
    for (Failpoint step : few(STEPS_OF_WHO_COPIES)) {
      Node behind = follower(0);
      killAndWriteMoreThanTheLogKeeps(behind);
      assertThatThrownBy(() -> cluster.start(dyingBy(step))).as("%s", step).isNotNull();
      assertThat(log(behind)).contains(step.lastWords());
      cluster.start();
      assertAllNodesHoldTheSame(step);
      System.out.println("killed who copies: " + step);
    }
  }

  @Test
  void anotherPeerSendsTheSnapshotAfterTheSenderIsKilled() throws IOException {
    for (Failpoint step : few(STEPS_OF_WHO_GIVES)) {
      Node behind = follower(0);
      Node gives = follower(1);
      cluster.kill(gives);
      cluster.start(dyingBy(step));
      killAndWriteMoreThanTheLogKeeps(behind);
      startWhateverDies();
      assertThat(log(gives)).contains(step.lastWords());
      assertAllNodesHoldTheSame(step);
      System.out.println("killed who gives: " + step);
    }
  }

  private static List<Failpoint> few(List<Failpoint> steps) {
    return ALL ? steps : steps.subList(0, FEW);
  }

  private Launcher dyingBy(Failpoint step) throws IOException {
    return launcher.with(Map.of("STELE_JAVA_OPTS", step.javaOptions(directory)));
  }

  /** Starts the nodes. The one to be killed may end at any moment of the start. */
  private void startWhateverDies() {
    try {
      cluster.start();
    } catch (IllegalStateException oneDied) {
      System.out.println("while starting: " + oneDied.getMessage().lines().findFirst().orElse(""));
    }
    cluster.start();
  }

  private Node follower(int which) {
    String leader = cluster.leader().id();
    return cluster.nodes().stream()
        .filter(node -> !node.id().equals(leader))
        .skip(which)
        .findFirst()
        .orElseThrow();
  }

  /**
   * Writes until no possible leader's log has the entries that {@code behind} lacks, or until a
   * node has been killed at its step.
   */
  private void killAndWriteMoreThanTheLogKeeps(Node behind) {
    long applied = applied(behind);
    cluster.kill(behind);
    List<Node> others = cluster.nodes().stream().filter(node -> !node.equals(behind)).toList();
    // The writes in flight when a node dies at its step wait for this timeout.
    try (StoreClient store =
        StoreClient.builder()
            .endpoints(cluster.endpoints())
            .requestTimeout(Duration.ofSeconds(3))
            .build()) {
      for (Node other : others) {
        Path log = cluster.directory(other).resolve("raft");
        await()
            .atMost(Duration.ofMinutes(2))
            .until(() -> {
              write(store);
              return !others.stream().allMatch(Node::isRunning) || firstEntry(log) > applied + 1;
            });
      }
    }
  }

  private long applied(Node node) {
    Finished status =
        launcher.run(
            Duration.ofSeconds(30),
            "cluster",
            "status",
            "--endpoints",
            cluster.endpoints(),
            "-o",
            "json");
    for (JsonNode each : status.json().get("nodes")) {
      if (each.get("id").asString().equals(node.id())) {
        return each.get("applied").asLong();
      }
    }
    throw new IllegalStateException("no " + node + " in " + status);
  }

  /** The log's files are named after their first entries. */
  private static long firstEntry(Path raft) throws IOException {
    // Only names are read, because the node deletes segments meanwhile.
    try (Stream<Path> groups = Files.list(raft)) {
      return groups
          .map(group -> group.resolve("current"))
          .filter(Files::isDirectory)
          .flatMap(current -> Stream.of(current.toFile().list()))
          .map(SEGMENT::matcher)
          .filter(Matcher::matches)
          .mapToLong(name -> Long.parseLong(name.group(1)))
          .min()
          .orElse(0);
    }
  }

  /** Only the log's growth matters, so a write may fail. */
  private void write(StoreClient store) {
    CompletableFuture<?>[] writes = new CompletableFuture<?>[WRITES_AT_ONCE];
    for (int i = 0; i < writes.length; i++) {
      byte[] value = new byte[4096];
      random.nextBytes(value);
      ConfigDocument document = ConfigDocument.of("application/octet-stream", value);
      writes[i] = store.facts().put(Keys.config("load/" + random.nextInt(KEYS)), document);
    }
    CompletableFuture.allOf(writes).exceptionally(failure -> null).join();
  }

  private String log(Node node) throws IOException {
    try (Stream<Path> files = Files.walk(data, 2)) {
      Path log =
          files
              .filter(file -> file.endsWith(Path.of(node.id(), "server.log")))
              .findFirst()
              .orElseThrow();
      return Files.readString(log);
    }
  }

  private void assertAllNodesHoldTheSame(Failpoint step) {
    Finished compared =
        launcher.run(
            Duration.ofMinutes(1),
            "hash",
            "--endpoints",
            cluster.endpoints(),
            "--timeout",
            "30s",
            "-o",
            "json");
    assertThat(compared.exitCode()).as("%s: %s", step, compared).isZero();
    assertThat(compared.json().get("equal").asBoolean()).isTrue();
  }
}
