// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;
import static org.awaitility.Awaitility.await;

import dev.stele.proto.v1.GetResponse;
import dev.stele.proto.v1.ReadMode;
import dev.stele.testsupport.AtOnce;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** What a cluster preserves, and what it refuses, when nodes fail. */
@Tag("integration")
@Execution(ExecutionMode.CONCURRENT)
final class LostNodesTest {
  private static final Duration SOON = Duration.ofSeconds(20);

  private LocalCluster cluster;
  private RawClient[] clients;

  @BeforeEach
  void startCluster() throws InterruptedException {
    cluster = SteadyLeader.start(3);
    clients = cluster.endpoints().stream().map(RawClient::new).toArray(RawClient[]::new);
  }

  @AfterEach
  void stopCluster() {
    for (RawClient client : clients) {
      client.close();
    }
    cluster.close();
  }

  @Test
  void writesResumeWhenTheLeaderIsKilled() throws InterruptedException {
    int leader = cluster.awaitLeader(SOON);
    long before = clients[leader].put("config/a", "before").getRevision();
    cluster.kill(leader);
    int survivor = (leader + 1) % 3;
    long after = putUntilTaken(survivor, "config/a", "after");
    assertThat(after).isGreaterThan(before);
    cluster.restart(leader);
    assertThat(cluster.node(leader).awaitReady(SOON)).isTrue();
    assertThat(getAgain(leader, "config/a").getFact().getModRevision()).isEqualTo(after);
  }

  @Test
  void acknowledgedWritesSurviveCrashOfAllNodes() throws InterruptedException {
    Map<String, Long> acknowledged = new ConcurrentHashMap<>();
    AtomicBoolean writing = new AtomicBoolean(true);
    CountDownLatch enough = new CountDownLatch(400);
    ExecutorService writers = Executors.newFixedThreadPool(6);
    try {
      for (int writer = 0; writer < 6; writer++) {
        int id = writer;
        writers.execute(() -> writeWhile(writing, id, acknowledged, enough));
      }
      assertThat(enough.await(60, TimeUnit.SECONDS)).isTrue();
      AtOnce.forEach(3, cluster::kill);
    } finally {
      writing.set(false);
      writers.shutdown();
      assertThat(writers.awaitTermination(30, TimeUnit.SECONDS)).isTrue();
    }
    IntStream.range(0, 3).forEach(cluster::restart);
    assertThat(cluster.awaitReady(SOON)).isTrue();
    assertThat(acknowledged).hasSizeGreaterThanOrEqualTo(400);
    try (RawClient reader = new RawClient(cluster.endpoints().get(0))) {
      acknowledged.forEach((key, revision) ->
          assertThat(reader.get(key).getFact().getModRevision()).as(key).isEqualTo(revision));
    }
  }

  private void writeWhile(
      AtomicBoolean writing, int writer, Map<String, Long> acknowledged, CountDownLatch enough) {
    for (int i = 0; writing.get(); i++) {
      String key = "config/w" + writer + "/" + i;
      try {
        long revision = clients[writer % 3].put(key, "x", Duration.ofSeconds(2)).getRevision();
        acknowledged.put(key, revision);
        enough.countDown();
      } catch (StatusRuntimeException notAcknowledged) {
        assertThat(RawClient.reason(notAcknowledged))
            .isIn(
                "UNAVAILABLE",
                "NO_QUORUM",
                "NOT_LEADER",
                "OUTCOME_UNKNOWN",
                "DEADLINE_EXCEEDED",
                "CANCELLED");
      }
    }
  }

  @Test
  void stoppedClusterResumesWithItsState() throws InterruptedException {
    long revision = clients[0].put("config/a", "kept").getRevision();
    IntStream.range(0, 3).forEach(cluster::stop);
    IntStream.range(0, 3).forEach(cluster::restart);
    assertThat(cluster.awaitReady(SOON)).isTrue();
    assertThat(getAgain(2, "config/a").getFact().getModRevision()).isEqualTo(revision);
    // One attempt, because one that timed out could take a revision too.
    try (RawClient client = new RawClient(cluster.endpoints().get(1))) {
      assertThat(client.put("config/a", "next").getRevision()).isEqualTo(revision + 1);
    }
  }

  @Test
  void aLeaderThatIsStoppedHandsOver() throws InterruptedException {
    int leader = cluster.awaitLeader(SOON);
    cluster.stop(leader);
    assertThat(cluster.awaitLeader(SOON)).isNotEqualTo(leader);
    assertThat(clients[(leader + 1) % 3].put("config/a", "x").getRevision()).isPositive();
  }

  @Test
  void withoutQuorumReadFailsAndLocalReadReportsStaleness() throws InterruptedException {
    int survivor = cluster.awaitLeader(SOON);
    long revision = clients[survivor].put("config/a", "x").getRevision();
    cluster.kill((survivor + 1) % 3);
    // Directly after a read that a majority confirmed, without a write in between.
    assertThat(clients[survivor].get("config/a").getFact().getModRevision()).isEqualTo(revision);
    cluster.kill((survivor + 2) % 3);
    assertRefusedInTime(survivor);
    assertRefusedInTime(survivor);

    GetResponse local = clients[survivor].getLocal("config/a");
    assertThat(local.getFact().getModRevision()).isEqualTo(revision);
    await()
        .atMost(SOON)
        .untilAsserted(() ->
            assertThat(
                    clients[survivor].getLocal("config/a").getHeader().getLeaderContactAgeMillis())
                .isGreaterThan(500));
  }

  /**
   * Expects an answer from the node before the caller's deadline. The node reserves 100 ms for the
   * way back. On a busy machine that may not be enough, so the question is repeated.
   */
  private void assertRefusedInTime(int node) {
    String reason =
        await().atMost(SOON).until(() -> refusal(node), said -> !said.equals("DEADLINE_EXCEEDED"));
    assertThat(reason).isEqualTo("NO_QUORUM");
  }

  private String refusal(int node) {
    StatusRuntimeException refused =
        catchThrowableOfType(
            StatusRuntimeException.class,
            () ->
                clients[node].get(
                    "config/a", ReadMode.getDefaultInstance(), Duration.ofSeconds(2)));
    assertThat(refused).isNotNull();
    return RawClient.reason(refused);
  }

  @Test
  void partitionedLeaderServesNoStaleRead() throws InterruptedException {
    int old = cluster.awaitLeader(SOON);
    int other = (old + 1) % 3;
    clients[old].put("config/a", "old");
    assertThat(clients[old].get("config/a").hasFact()).isTrue();
    cluster.isolate(old);
    long replaced = putUntilTaken(other, "config/a", "new");
    assertRefusedInTime(old);
    assertThatThrownBy(() -> clients[old].put("config/b", "x", Duration.ofSeconds(1)))
        .isInstanceOf(StatusRuntimeException.class);
    cluster.heal();
    await()
        .atMost(SOON)
        .ignoreExceptions()
        .until(
            () ->
                clients[old].get("config/a", ReadMode.getDefaultInstance(), Duration.ofSeconds(5)),
            got -> got.getFact().getModRevision() == replaced);
  }

  /** Reads over a new connection. An old one may still be waiting before it reconnects. */
  private GetResponse getAgain(int node, String key) {
    try (RawClient client = new RawClient(cluster.endpoints().get(node))) {
      return client.get(key);
    }
  }

  /** Retries until a write is acknowledged. Earlier attempts may also have taken effect. */
  private long putUntilTaken(int node, String key, String text) {
    long[] revision = new long[1];
    await()
        .atMost(SOON)
        .ignoreExceptionsInstanceOf(StatusRuntimeException.class)
        .until(() -> {
          revision[0] = clients[node].put(key, text, Duration.ofSeconds(2)).getRevision();
          return true;
        });
    return revision[0];
  }
}
