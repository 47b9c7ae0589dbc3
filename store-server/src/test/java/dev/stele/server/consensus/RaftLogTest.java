// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import static dev.stele.server.consensus.TestNode.now;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.stele.server.consensus.ratis.DamagedLogException;
import dev.stele.server.consensus.ratis.TestCluster;
import dev.stele.server.port.CommandLog.Proposal;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.ReadIndex.Admitted;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks when files of the log are removed. */
@Tag("integration")
final class RaftLogTest {
  private static final int SEGMENT_BYTES = 1 << 20;
  private static final String BODY = "x".repeat(16_000);
  private static final int WRITES_OF_THREE_FILES = 220;

  @TempDir Path directory;

  @Test
  void durableEntriesArePurgedInWholeSegments() throws Exception {
    try (TestCluster cluster = smallFiles(3).start()) {
      fill(cluster);
      cluster.awaitEqualStates();
      assertThat(closedFiles("n1")).hasSizeGreaterThan(2);

      cluster.up().forEach(TestNode::flush);

      for (TestNode node : cluster.up()) {
        await()
            .atMost(TestNode.MAX_WAIT)
            .untilAsserted(() -> assertThat(closedFiles(node.id)).hasSizeLessThan(2));
        assertThat(firstIndexOfLog(node.id)).isLessThan(node.store.durable().index());
      }
      assertRestarts(cluster);
    }
  }

  @Test
  void entriesNotYetDurableInStoreAreKept() throws Exception {
    try (TestCluster cluster = smallFiles(1).start()) {
      fill(cluster);
      TestNode node = cluster.leader();

      node.consensus.durable(LogPosition.NONE);
      fill(cluster);

      assertThat(firstIndexOfLog(node.id)).isZero();
    }
  }

  @Test
  void nothingIsPurgedThatAStoppedVoterNeeds() throws Exception {
    try (TestCluster cluster = smallFiles(3).start()) {
      cluster.write("config/first", "1");
      cluster.awaitEqualStates();
      TestNode stopped =
          cluster.up().stream().filter(node -> !node.leads()).findFirst().orElseThrow();
      stopped.kill();
      fill(cluster);
      List<TestNode> others = cluster.up();
      for (TestNode node : others) {
        // Restart the others, so that they don't remember how far the stopped node is.
        node.flush();
        node.kill();
        node.start();
      }
      fill(cluster);
      others.forEach(TestNode::flush);

      stopped.start();
      cluster.awaitEqualStates();

      assertThat(stopped.faults).isEmpty();
      assertThat(stopped.body("config/fill")).contains(BODY);
      stopped.flush();
      others.forEach(TestNode::flush);
      await()
          .atMost(TestNode.MAX_WAIT)
          .untilAsserted(() -> assertThat(closedFiles(others.get(0).id)).hasSizeLessThan(3));
    }
  }

  @Test
  void laggingFollowerCatchesUpFromTheOpenSegmentWithoutFillingTheCache() throws Exception {
    try (TestCluster cluster = new TestCluster.Plan(directory).nodes(3).start()) {
      cluster.write("config/first", "1");
      cluster.awaitEqualStates();
      TestNode stopped =
          cluster.up().stream().filter(node -> !node.leads()).findFirst().orElseThrow();
      stopped.kill();
      for (int i = 0; i < 100; i++) {
        cluster.write("config/fill", BODY);
      }
      List<TestNode> others = cluster.up();

      stopped.start();
      cluster.awaitEqualStates();
      cluster.write("config/last", "1");

      assertThat(stopped.body("config/fill")).contains(BODY);
      for (TestNode node : others) {
        assertThat(node.consensus.cachedLogBytes()).isBetween(1L, 30L * BODY.length());
      }
    }
  }

  @Test
  void aLogThatCannotBeWrittenStopsTheNode() throws Exception {
    try (TestCluster cluster = smallFiles(1).start()) {
      cluster.write("config/first", "1");
      TestNode node = cluster.leader();
      for (int index = 1; index <= WRITES_OF_THREE_FILES; index++) {
        Path segment = current(node.id).resolve("log_inprogress_" + index);
        // An election starts a new segment, so the open one need not be the first.
        if (!Files.exists(segment)) {
          // Opening a dangling link fails, like a full or broken disk.
          Files.createSymbolicLink(segment, Path.of("nowhere", "at", "all"));
        }
      }

      fillUntilItStops(node);

      assertThat(node.faults).hasSize(1);
      assertThat(node.faults.get(0)).contains("cannot write the Raft log");
      long deadlineNanos = TestNode.deadlineNanos(Duration.ofSeconds(1));
      assertThat(
              now(node.consensus.log().propose(TestNode.put("config/after", "1"), deadlineNanos)))
          .isNotInstanceOf(Proposal.Decided.class);
    }
  }

  @Test
  void aRatisThatClosedItselfStopsTheNode() throws Exception {
    try (TestCluster cluster = smallFiles(1).start()) {
      cluster.write("config/first", "1");
      TestNode node = cluster.leader();
      Files.move(current(node.id), current(node.id).resolveSibling("gone"));

      fillUntilItStops(node);

      assertThat(node.faults).hasSize(1);
      assertThat(node.faults.get(0)).contains("Ratis shut down unexpectedly");
    }
  }

  @ParameterizedTest
  @CsvSource({"empty, true", "empty, false", "truncated, true", "missing, true", "missing, false"})
  void lostConfigurationIsRecoveredFromTheLog(String damage, boolean flushed) throws Exception {
    try (TestCluster cluster = smallFiles(1).start()) {
      TestNode node = purged(cluster);
      // A new term begins with a configuration entry.
      assertRestarts(cluster);
      if (flushed) {
        node.flush();
      }
      node.kill();
      damageConfiguration(node, damage);

      node.start();

      cluster.write("config/after", "1");
      assertThat(node.faults).isEmpty();
    }
  }

  /** Ratis would fall back on the first peers, which need not be a quorum of today's voters. */
  @ParameterizedTest
  @ValueSource(strings = {"empty", "truncated", "missing"})
  void lostConfigurationThatTheLogLacksIsRefused(String damage) throws Exception {
    try (TestCluster cluster = smallFiles(1).start()) {
      TestNode node = purged(cluster);
      node.kill();
      damageConfiguration(node, damage);

      assertThatThrownBy(node::start)
          .isInstanceOf(DamagedLogException.class)
          .hasMessageContaining("raft-meta.conf");
    }
  }

  @Test
  void configurationThatCannotBeSavedStopsTheNode() throws Exception {
    try (TestCluster cluster = smallFiles(3).start()) {
      cluster.write("config/first", "1");
      cluster.awaitEqualStates();
      TestNode leader = cluster.leader();
      TestNode node = cluster.up().stream().filter(it -> !it.leads()).findFirst().orElseThrow();
      // As a full disk leaves it.
      damageConfiguration(node, "empty");
      Files.createDirectories(current(node.id).resolve("raft-meta.conf.tmp/in-the-way"));

      leader.kill();
      leader.start();

      await().atMost(TestNode.MAX_WAIT).until(() -> !node.faults.isEmpty());
      assertThat(node.faults.get(0)).contains("cannot save the Raft configuration");
    }
  }

  private TestNode purged(TestCluster cluster) {
    fill(cluster);
    TestNode node = cluster.leader();
    node.flush();
    await().atMost(TestNode.MAX_WAIT).until(() -> firstIndexOfLog(node.id) > 0);
    return node;
  }

  private void damageConfiguration(TestNode node, String damage) throws IOException {
    Path file = current(node.id).resolve("raft-meta.conf");
    byte[] intact = Files.readAllBytes(file);
    Files.delete(file);
    if (!damage.equals("missing")) {
      Files.write(file, Arrays.copyOf(intact, damage.equals("empty") ? 0 : intact.length / 2));
    }
  }

  private static void fillUntilItStops(TestNode node) throws Exception {
    for (int i = 0; i < WRITES_OF_THREE_FILES && node.faults.isEmpty(); i++) {
      // The write that meets the failure is pending until its deadline.
      CompletableFuture<Proposal> write = node.write("config/fill", BODY);
      await()
          .atMost(TestNode.MAX_WAIT)
          .pollInterval(Duration.ofMillis(2))
          .until(() -> write.isDone() || !node.faults.isEmpty());
    }
    await().atMost(TestNode.MAX_WAIT).until(() -> !node.faults.isEmpty());
  }

  private static void assertRestarts(TestCluster cluster) throws Exception {
    List<TestNode> nodes = cluster.up();
    nodes.forEach(TestNode::kill);
    for (TestNode node : nodes) {
      node.start();
    }
    assertThat(now(cluster.leader().read(TestNode.MAX_WAIT))).isInstanceOf(Admitted.class);
    assertThat(cluster.leader().body("config/fill")).contains(BODY);
  }

  private static void fill(TestCluster cluster) {
    for (int i = 0; i < WRITES_OF_THREE_FILES; i++) {
      cluster.write("config/fill", BODY);
    }
  }

  private TestCluster.Plan smallFiles(int nodes) {
    return new TestCluster.Plan(directory)
        .nodes(nodes)
        .settings(it -> it.withLog(SEGMENT_BYTES, 0));
  }

  private List<String> closedFiles(String id) {
    return files(id).filter(name -> name.matches("log_\\d+-\\d+")).toList();
  }

  private long firstIndexOfLog(String id) {
    return files(id)
        .filter(name -> name.startsWith("log_"))
        .map(name -> name.replace("log_inprogress_", "").replace("log_", ""))
        .mapToLong(name -> Long.parseLong(name.split("-", -1)[0]))
        .min()
        .orElseThrow();
  }

  private Stream<String> files(String id) {
    try (Stream<Path> files = Files.list(current(id))) {
      return files.map(file -> file.getFileName().toString()).toList().stream();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private Path current(String id) throws IOException {
    try (Stream<Path> found =
        Files.find(directory.resolve(id), 2, (path, it) -> path.endsWith("current"))) {
      return found.findFirst().orElseThrow();
    }
  }
}
