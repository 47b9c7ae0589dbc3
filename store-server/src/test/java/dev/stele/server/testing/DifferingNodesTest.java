// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.testing;

import static dev.stele.server.testing.RawClient.reason;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;
import static org.awaitility.Awaitility.await;

import com.google.common.base.Throwables;
import dev.stele.proto.v1.NodeAlarm;
import dev.stele.proto.v1.NodeStatus;
import dev.stele.server.common.DurableFiles;
import dev.stele.server.common.RejoinRequest;
import dev.stele.server.common.RejoinRequest.State;
import dev.stele.server.integrity.DifferingStore;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.stream.Stream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** Nodes whose rules have a bug are found and do no harm. */
@Tag("integration")
@Execution(ExecutionMode.CONCURRENT)
final class DifferingNodesTest {
  /** The time that guarantee G10 names. */
  private static final Duration FOUND = Duration.ofSeconds(10);

  private static final int OFFSET = 20;
  private static final Duration MAX_WAIT = Duration.ofSeconds(30);
  private static final int RESTARTS = 5;

  /** Longer than a round of comparison. */
  private static final Duration WRITING = Duration.ofSeconds(3);

  /**
   * The body that each node stores for puts below {@code config/odd/}. Empty for the correct one.
   */
  private final AtomicReferenceArray<String> kept =
      new AtomicReferenceArray<>(new String[] {"", "", ""});

  private final List<RawClient> clients = new ArrayList<>();
  private LocalCluster cluster;

  @BeforeEach
  void start() throws InterruptedException {
    cluster =
        LocalCluster.start(
            3,
            SteadyLeader.with(Map.of()),
            node -> store -> new DifferingStore(store, "config/odd/", () -> kept.get(node), true));
    cluster.endpoints().forEach(endpoint -> clients.add(new RawClient(endpoint)));
  }

  @AfterEach
  void stop() {
    clients.forEach(RawClient::close);
    cluster.close();
  }

  @Test
  void divergedFollowerIsDetectedWhenIdleAndStopsServing() throws Exception {
    int leader = cluster.awaitLeader(MAX_WAIT);
    int odd = (leader + 1) % 3;
    kept.set(odd, "wrong");
    clients.get(leader).put("config/odd/a", "right");
    awaitAlarm(odd, "CORRUPT", FOUND);

    assertRefused(() -> clients.get(odd).getLocal("config/odd/a"));
    assertRefused(() -> clients.get(odd).put("config/b", "x"));
    assertThat(ready(odd)).startsWith("503 not ready: CORRUPT, at log index ");
    assertThat(status(leader, odd).getHealthy()).isFalse();
    clients.get(leader).put("config/b", "x");
    assertThat(clients.get(3 - leader - odd).get("config/b").hasFact()).isTrue();
    assertThat(ready(leader)).doesNotContain("CORRUPT", "DISPUTED");
    await().atMost(MAX_WAIT).until(() -> ready(leader).equals("200 ok"));

    kept.set(odd, "");
    cluster.kill(odd);
    cluster.restart(odd);
    assertRefused(() -> clients.get(odd).getLocal("config/b"));
    assertThat(PeerAnswers.answered(() -> status(leader, odd)).getAlarmsList())
        .extracting(NodeAlarm::getName)
        .contains("CORRUPT");

    // Until it follows, the other node could not replace the leader without a timeout.
    await()
        .atMost(MAX_WAIT)
        .until(() -> cluster.node(odd).leadership().standing().leader().isPresent());
    // The node still votes: with another node stopped it is part of the majority, but never leads.
    cluster.kill(leader);
    assertThat(cluster.awaitLeader(MAX_WAIT)).isEqualTo(3 - leader - odd);
    clients.get(3 - leader - odd).put("config/c", "x");
  }

  @Test
  void divergedLeaderHandsOverAndOthersContinue() throws Exception {
    int odd = cluster.awaitLeader(MAX_WAIT);
    kept.set(odd, "wrong");
    clients.get(odd).put("config/odd/a", "right");
    awaitAlarm(odd, "CORRUPT", FOUND);
    int next = await().atMost(FOUND).until(() -> cluster.awaitLeader(FOUND), it -> it != odd);
    clients.get(next).put("config/b", "x");
    assertThat(clients.get(next).get("config/odd/a").getFact().getBody())
        .isEqualTo(RawClient.body("right"));
    assertRefused(() -> clients.get(odd).put("config/b", "x"));
  }

  @Test
  void withoutAMajorityNothingIsWrittenUntilThereIsOne() throws Exception {
    int leader = cluster.awaitLeader(MAX_WAIT);
    int odd = (leader + 1) % 3;
    int away = 3 - leader - odd;
    cluster.stop(away);
    kept.set(odd, "wrong");
    clients.get(leader).put("config/odd/a", "right");
    awaitAlarm(odd, "DISPUTED", FOUND);
    awaitAlarm(leader, "DISPUTED", FOUND);
    assertRefused(() -> clients.get(leader).put("config/b", "x"));
    assertRefused(() -> clients.get(odd).put("config/b", "x"));
    assertRefused(() -> clients.get(leader).get("config/odd/a"));
    assertThat(clients.get(leader).getLocal("config/odd/a").hasFact()).isTrue();
    assertThat(ready(leader)).startsWith("503 not ready: DISPUTED, at log index ");

    cluster.restart(away);
    awaitAlarm(odd, "CORRUPT", MAX_WAIT);
    await().atMost(MAX_WAIT).until(() -> ready(leader).equals("200 ok"));
    clients.get(away).put("config/b", "x");
  }

  @Test
  void aNodeWithoutDataEndsADisputeOnlyOnRequest() throws Exception {
    int leader = cluster.awaitLeader(MAX_WAIT);
    int odd = (leader + 1) % 3;
    int lost = 3 - leader - odd;
    Path data = cluster.directory().resolve("n" + lost);
    cluster.kill(lost);
    DurableFiles.REAL.delete(data);
    kept.set(odd, "wrong");
    clients.get(leader).put("config/odd/a", "right");
    awaitAlarm(leader, "DISPUTED", MAX_WAIT);
    cluster.restart(lost);
    await()
        .atMost(MAX_WAIT)
        .until(
            () -> cluster.node(lost).whyNotReady().orElse("").matches(".*REJOINING.*DISPUTED.*"));
    assertRefused(() -> clients.get(leader).put("config/b", "x"));

    new RejoinRequest(data).make();

    assertThat(cluster.node(lost).awaitReady(MAX_WAIT.multipliedBy(2))).isTrue();
    awaitAlarm(odd, "CORRUPT", MAX_WAIT);
    await().atMost(MAX_WAIT).until(() -> ready(leader).equals("200 ok"));
    clients.get(leader).put("config/b", "x");
  }

  @Test
  void threeThatAllDifferAreAllInDispute() throws InterruptedException {
    int leader = cluster.awaitLeader(MAX_WAIT);
    kept.set(0, "one");
    kept.set(1, "another");
    clients.get(leader).put("config/odd/a", "right");
    for (int node = 0; node < 3; node++) {
      awaitAlarm(node, "DISPUTED", FOUND);
    }
    // Only now: a node forwards requests to the leader, which may be the last to learn of it.
    for (RawClient client : clients) {
      assertRefused(() -> client.put("config/b", "x"));
    }
  }

  @Test
  void theLeaderOfADisputeKeepsItsData() throws Exception {
    threeThatAllDifferAreAllInDispute();
    int leader = cluster.awaitLeader(MAX_WAIT);
    RejoinRequest request = new RejoinRequest(cluster.directory().resolve("n" + leader));

    request.make();

    await().atMost(MAX_WAIT).until(request::state, Set.of(State.REFUSED, State.NONE)::contains);
    assertThat(request.takeRefusal()).contains("DISPUTED");
    assertThat(cluster.leader()).hasValue(leader);
  }

  @Test
  void busyClusterWithRestartsRaisesNoAlarm() throws Exception {
    Random random = new Random(10);
    for (int restart = 0; restart < RESTARTS; restart++) {
      int node = random.nextInt(3);
      int writer = (node + 1) % 3;
      if (random.nextBoolean()) {
        cluster.kill(node);
      } else {
        cluster.stop(node);
      }
      write(writer, random);
      cluster.restart(node);
      write(writer, random);
      assertThat(cluster.awaitReady(MAX_WAIT)).isTrue();
    }
    assertThat(clients.get(0).hashOfAll().getEqual()).isTrue();
    // After a slow restart, VOTER_DOWN takes a moment to clear.
    await()
        .atMost(MAX_WAIT)
        .untilAsserted(() ->
            assertThat(clients.get(0).status().getNodesList())
                .allSatisfy(node -> assertThat(node.getAlarmsList()).isEmpty()));
  }

  private void write(int node, Random random) {
    long endNanos = System.nanoTime() + WRITING.toNanos();
    while (System.nanoTime() - endNanos < 0) {
      clients.get(node).put("config/odd/" + random.nextInt(50), "x" + random.nextInt());
    }
  }

  private void awaitAlarm(int node, String alarm, Duration within) {
    await().atMost(within).until(() -> hasAlarm(node, alarm));
  }

  private boolean hasAlarm(int node, String alarm) {
    return status(node, node).getAlarmsList().stream()
        .anyMatch(raised -> raised.getName().equals(alarm));
  }

  @Test
  void aByteThatFlippedOnTheDiskIsFoundByTheScrub() throws Exception {
    cluster.close();
    clients.forEach(RawClient::close);
    clients.clear();
    cluster =
        LocalCluster.start(
            3, Map.of("storage.scrub-interval", "1s", "storage.flush-interval", "100ms"));
    cluster.endpoints().forEach(endpoint -> clients.add(new RawClient(endpoint)));
    int damaged = (cluster.awaitLeader(MAX_WAIT) + 1) % 3;
    clients.get(damaged).put("config/a", "x".repeat(10_000));
    Path store = cluster.directory().resolve("n" + damaged);
    List<Path> flipped = new ArrayList<>();
    await()
        .atMost(MAX_WAIT)
        .ignoreExceptionsMatching(e -> Throwables.getRootCause(e) instanceof NoSuchFileException)
        .until(() -> {
          // A compaction may replace the file before the scrub reads it.
          if (flipped.stream().noneMatch(Files::exists)) {
            flipOneByte(store).ifPresent(flipped::add);
          }
          return hasAlarm(damaged, "CORRUPT");
        });

    assertThat(ready(damaged)).contains("CORRUPT, file ", ".sst of ", " is damaged");
    assertRefused(() -> clients.get(damaged).get("config/a"));
    clients.get((damaged + 1) % 3).put("config/b", "x");
  }

  /** Returns the damaged file. Empty if RocksDB has not written one yet. */
  private static Optional<Path> flipOneByte(Path store) throws IOException {
    Optional<Path> found;
    try (Stream<Path> files = Files.walk(store)) {
      // RocksDB would overwrite the byte in a file that it has only just created.
      found =
          files
              .filter(file -> file.toString().endsWith(".sst") && file.toFile().length() > OFFSET)
              .findFirst();
    }
    if (found.isPresent()) {
      try (FileChannel file =
          FileChannel.open(found.get(), StandardOpenOption.READ, StandardOpenOption.WRITE)) {
        ByteBuffer one = ByteBuffer.allocate(1);
        file.read(one, OFFSET);
        file.write(one.put(0, (byte) (one.get(0) ^ 1)).rewind(), OFFSET);
      }
    }
    return found;
  }

  private NodeStatus status(int asked, int node) {
    return clients.get(asked).status().getNodesList().stream()
        .filter(one -> one.getId().equals("n" + node))
        .findFirst()
        .orElseThrow();
  }

  private static void assertRefused(ThrowingCallable call) {
    StatusRuntimeException refused = catchThrowableOfType(StatusRuntimeException.class, call);
    assertThat(refused).isNotNull();
    assertThat(reason(refused)).isEqualTo("CORRUPT");
  }

  private String ready(int node) throws IOException, InterruptedException {
    URI uri = URI.create("http://" + cluster.node(node).httpAddress() + "/readyz");
    HttpResponse<String> response =
        HttpClient.newHttpClient()
            .send(HttpRequest.newBuilder(uri).build(), HttpResponse.BodyHandlers.ofString());
    return response.statusCode() + " " + response.body().strip();
  }
}
