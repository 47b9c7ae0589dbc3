// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.protobuf.ByteString;
import dev.stele.proto.v1.HashResponse;
import dev.stele.proto.v1.PutRequest;
import dev.stele.proto.v1.RequestHeader;
import dev.stele.proto.v1.ResponseHeader;
import dev.stele.proto.v1.SessionTag;
import dev.stele.proto.v1.WatchResponse;
import dev.stele.server.api.WatchCall;
import dev.stele.server.boot.StoreServer;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** A node was away for longer than the others keep their log. It copies a state and continues. */
@Tag("integration")
@Execution(ExecutionMode.CONCURRENT)
final class CatchUpTest {
  private static final Duration SOON = Duration.ofSeconds(60);

  /** After this time without an event, a watch is considered complete. */
  private static final Duration MAX_WAIT = Duration.ofSeconds(1);

  private static final long KEPT_BYTES = 1 << 20;
  private static final int BODY_BYTES = 11_000;
  private static final Pattern COPYING =
      Pattern.compile("installing a snapshot from n\\d: (\\d+)%");

  /** Enough writes for eight files of the log. */
  private static final int MANY = 560;

  private final Random random = new Random(7);
  private LocalCluster cluster;

  /** A copy takes some seconds. */
  @BeforeEach
  void start() throws InterruptedException {
    cluster =
        LocalCluster.start(
            3,
            SteadyLeader.with(
                Map.of(
                    "raft.segment-size",
                    "1MiB",
                    "raft.keep-log",
                    KEPT_BYTES + "B",
                    "raft.checkpoint-rate",
                    "1MiB",
                    "storage.compression",
                    "none",
                    "storage.flush-interval",
                    "200ms")));
  }

  @AfterEach
  void close() {
    cluster.close();
  }

  @Test
  void nodeThatWasDownTooLongCatchesUpBySnapshot() throws InterruptedException {
    int leader = cluster.awaitLeader(SOON);
    int away = (leader + 1) % 3;
    write(leader, "config/before", 1);
    cluster.kill(away);

    write(leader, "config/while", MANY);

    await().atMost(SOON).untilAsserted(() -> assertThat(logBytes(leader)).isLessThan(6 << 20));
    cluster.restart(away);
    StoreServer back = cluster.node(away);
    String address = back.apiAddress().toString();
    awaitAsFarAs(leader, away);
    assertEqualStates(leader);
    assertThat(back.apiAddress()).hasToString(address);
    assertThat(back.awaitReady(SOON)).isTrue();
    assertThat(back.fault()).isEmpty();
    // The node takes part again: without it there is no majority.
    cluster.kill((leader + 2) % 3);
    write(leader, "config/after", 3);
    awaitAsFarAs(leader, away);
    // It can also restart with its log.
    cluster.kill(away);
    cluster.restart(away);
    awaitAsFarAs(leader, away);
  }

  /** The node gets heartbeats throughout the download, but its state is as old as before. */
  @Test
  void nodeInstallingSnapshotDoesNotReportFreshState() throws InterruptedException {
    int leader = cluster.awaitLeader(SOON);
    int away = leaveBehind(leader);
    // This takes longer than the election timeout.
    awaitCopied(leader, away, 50);
    try (RawClient client = new RawClient(cluster.endpoints().get(away))) {
      ResponseHeader header = client.getLocal("config/while1").getHeader();
      assertThat(header.getRevision()).isLessThan(cluster.node(leader).revision());
      assertThat(header.getLeader()).isEqualTo("n" + leader);
      assertThat(header.getLeaderContactAgeMillis()).isGreaterThan(SOON.toMillis());

      awaitAsFarAs(leader, away);
      await()
          .atMost(SOON)
          .until(() ->
              client.getLocal("config/while1").getHeader().getLeaderContactAgeMillis()
                  < SOON.toMillis());
    }
  }

  @Test
  void snapshotDownloadResumesAfterRestart() throws InterruptedException {
    int leader = cluster.awaitLeader(SOON);
    int away = leaveBehind(leader);
    long percent = awaitCopied(leader, away, 30);

    cluster.kill(away);
    cluster.restart(away);

    assertThat(awaitCopied(leader, away, 0)).isGreaterThanOrEqualTo(percent);
    awaitAsFarAs(leader, away);
    assertEqualStates(leader);
  }

  @Test
  void downloadFallsBackToLeaderWhenSourceIsLost() throws InterruptedException {
    int leader = cluster.awaitLeader(SOON);
    int giver = (leader + 2) % 3;
    int away = leaveBehind(leader);
    awaitCopied(leader, away, 30);

    cluster.kill(giver);

    awaitAsFarAs(leader, away);
    write(leader, "config/after", 1);
    cluster.restart(giver);
    awaitAsFarAs(leader, giver);
    assertEqualStates(leader);
  }

  /** Otherwise the node would keep its own configuration, and miss changes of membership. */
  @Test
  void snapshotHasItsConfigurationIfEverySourceLostTheFile() throws Exception {
    int source = cluster.awaitLeader(SOON);
    int successor = (source + 2) % 3;
    int away = (source + 1) % 3;
    write(source, "config/before", 1);
    awaitAsFarAs(source, successor);
    awaitAsFarAs(source, away);
    byte[] earlier = Files.readAllBytes(configuration(away));
    cluster.kill(away);
    // A new term begins with a configuration entry.
    try (RawClient client = new RawClient(cluster.endpoints().get(source))) {
      await().atMost(SOON).until(() -> client.handOverTo(successor));
    }
    write(successor, "config/while", MANY);
    await().atMost(SOON).untilAsserted(() -> assertThat(logBytes(successor)).isLessThan(6 << 20));
    awaitAsFarAs(successor, source);
    byte[] current = Files.readAllBytes(configuration(source));
    Files.delete(configuration(source));
    Files.delete(configuration(successor));

    cluster.restart(away);

    awaitAsFarAs(successor, away);
    assertThat(Files.readAllBytes(configuration(away))).isEqualTo(current).isNotEqualTo(earlier);
  }

  private Path configuration(int node) throws IOException {
    try (Stream<Path> groups = Files.list(cluster.directory().resolve("n" + node + "/raft"))) {
      Path group = groups.filter(Files::isDirectory).findFirst().orElseThrow();
      return group.resolve("current/raft-meta.conf");
    }
  }

  @Test
  void writesContinueAndAWatchMissesNothing() throws InterruptedException {
    int leader = cluster.awaitLeader(SOON);
    int away = leaveBehind(leader);
    long from = cluster.node(away).revision() + 1;
    List<Long> seen = new ArrayList<>();
    try (RawClient client = new RawClient(cluster.endpoints().get(leader))) {
      while (cluster.node(away).revision() < from + MANY) {
        // Each write must be acknowledged, or this test fails.
        client.put("config/now", "x");
        if (seen.isEmpty()) {
          follow(away, from, seen);
        }
      }
      long last = client.put("config/last", "x").getRevision();
      while (seen.isEmpty() || seen.get(seen.size() - 1) < last) {
        follow(away, from + seen.size(), seen);
      }
      assertThat(seen).isEqualTo(LongStream.rangeClosed(from, last).boxed().toList());
    }
  }

  @Test
  void writesStayDeduplicatedAfterSnapshotInstall() throws InterruptedException {
    int leader = cluster.awaitLeader(SOON);
    PutRequest once = once(leader);
    long revision = put(leader, once);
    int away = leaveBehind(leader);
    awaitAsFarAs(leader, away);
    try (RawClient client = new RawClient(cluster.endpoints().get(leader))) {
      await().atMost(SOON).until(() -> client.handOverTo(away));
    }
    assertThat(cluster.awaitLeader(SOON)).isEqualTo(away);

    assertThat(put(away, once)).isEqualTo(revision);
    try (RawClient client = new RawClient(cluster.endpoints().get(away))) {
      assertThat(client.get("config/once").getFact().getVersion()).isEqualTo(1);
    }
  }

  /**
   * Records the revisions that a watch at {@code node} shows, until it ends or has shown enough.
   */
  private void follow(int node, long from, List<Long> seen) {
    ManagedChannel channel =
        NettyChannelBuilder.forTarget("dns:///" + cluster.endpoints().get(node))
            .usePlaintext()
            .build();
    try (WatchCall call = WatchCall.open(channel)) {
      call.send(WatchCall.create(1, "config/").setFromRevision(from).setStayWithoutLeader(true));
      Optional<WatchResponse> response = call.nextWithin(MAX_WAIT);
      while (response.isPresent()) {
        response
            .get()
            .getEvents()
            .getEventsList()
            .forEach(event -> seen.add(event.getFact().getModRevision()));
        response = call.nextWithin(MAX_WAIT);
      }
    } finally {
      channel.shutdownNow();
    }
  }

  private PutRequest once(int node) {
    try (RawClient client = new RawClient(cluster.endpoints().get(node))) {
      long storeTimeMillis = client.put("config/a", "x").getHeader().getStoreTimeMillis();
      return PutRequest.newBuilder()
          .setHeader(
              RequestHeader.newBuilder()
                  .setSession(
                      SessionTag.newBuilder()
                          .setId(
                              ByteString.copyFrom(
                                  new byte[] {
                                    1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16
                                  }))
                          .setSequence(1)
                          .setAcknowledgedBelow(1)
                          .setStoreTimeMillis(storeTimeMillis)))
          .setKey(RawClient.utf8("config/once"))
          .setBody(RawClient.body("x"))
          .build();
    }
  }

  private long put(int node, PutRequest request) {
    try (RawClient client = new RawClient(cluster.endpoints().get(node))) {
      return client.put(request, Duration.ofSeconds(10)).getRevision();
    }
  }

  /** Stops a follower, writes more than the log keeps for it, and restarts it. */
  private int leaveBehind(int leader) throws InterruptedException {
    int away = (leader + 1) % 3;
    awaitAsFarAs(leader, away);
    cluster.kill(away);
    write(leader, "config/while", MANY);
    await().atMost(SOON).untilAsserted(() -> assertThat(logBytes(leader)).isLessThan(6 << 20));
    cluster.restart(away);
    return away;
  }

  /** Waits until the leader learns that this part of a copy has arrived. Returns the part. */
  private long awaitCopied(int leader, int node, long percent) {
    long[] copied = {-1};
    try (RawClient client = new RawClient(cluster.endpoints().get(leader))) {
      await()
          .atMost(SOON)
          .pollInterval(Duration.ofMillis(20))
          .until(() -> {
            copied[0] = percent(client, node);
            return copied[0] >= percent;
          });
    }
    return copied[0];
  }

  private static long percent(RawClient client, int node) {
    return client.status().getNodesList().stream()
        .filter(status -> status.getId().equals("n" + node))
        .map(status -> COPYING.matcher(status.getDetail()))
        .filter(Matcher::matches)
        .mapToLong(detail -> Long.parseLong(detail.group(1)))
        .findFirst()
        .orElse(-1);
  }

  private void write(int node, String key, int times) {
    byte[] bytes = new byte[BODY_BYTES];
    try (RawClient client = new RawClient(cluster.endpoints().get(node))) {
      for (int i = 0; i < times; i++) {
        random.nextBytes(bytes);
        client.put(key + i % 50, Base64.getEncoder().encodeToString(bytes));
      }
    }
  }

  private void awaitAsFarAs(int leader, int node) {
    await()
        .atMost(SOON)
        .untilAsserted(() ->
            assertThat(cluster.node(node).revision()).isEqualTo(cluster.node(leader).revision()));
  }

  private void assertEqualStates(int node) {
    try (RawClient client = new RawClient(cluster.endpoints().get(node))) {
      await()
          .atMost(SOON)
          .untilAsserted(() -> {
            HashResponse hashes = client.hash();
            assertThat(hashes.getEqual()).as("%s", hashes).isTrue();
          });
    }
  }

  private long logBytes(int node) {
    return bytes(cluster.directory().resolve("n" + node).resolve("raft").toFile());
  }

  /** Files.walk would fail at a segment that is purged or renamed meanwhile. */
  private static long bytes(File file) {
    File[] children = file.listFiles();
    return children == null
        ? file.length()
        : Stream.of(children).mapToLong(CatchUpTest::bytes).sum();
  }
}
