// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.protobuf.ByteString;
import dev.stele.proto.v1.FactsGrpc;
import dev.stele.proto.v1.GetRequest;
import dev.stele.proto.v1.GetResponse;
import dev.stele.proto.v1.ReadMode;
import dev.stele.server.api.Refused;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.core.model.Reason;
import dev.stele.server.lifecycle.Damage;
import dev.stele.server.lifecycle.Event;
import dev.stele.server.lifecycle.State;
import dev.stele.server.port.Alarm;
import dev.stele.server.port.Leadership.Role;
import dev.stele.server.testing.FreePorts;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import io.micrometer.core.instrument.Gauge;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

@Tag("integration")
@Execution(ExecutionMode.CONCURRENT)
final class LifecycleDriverTest {
  private static final Duration SOON = Duration.ofSeconds(30);

  /** On JDK 25 with two CPUs, the default executor has a single thread. */
  private static final Executor OWN_THREAD = task -> new Thread(task).start();

  private final List<String> faults = new CopyOnWriteArrayList<>();
  @TempDir private Path data;
  private LifecycleDriver driver;
  private ReopeningNode node;

  /** What happens each time before the node is opened, while it is closed. */
  private volatile Runnable whileClosed = () -> {};

  @BeforeEach
  void open() throws Exception {
    int raft = FreePorts.find();
    StoreConfig config =
        StoreConfig.of(
            Map.of(
                "cluster.nodes",
                "n0=127.0.0.1:1/127.0.0.1:" + raft,
                "node.data-dir",
                data.toString(),
                "api.listen",
                "127.0.0.1:0",
                "raft.listen",
                "127.0.0.1:" + raft,
                "http.listen",
                "127.0.0.1:0",
                "raft.min-free-space",
                "0B",
                "node.stop-timeout",
                "10m"));
    driver =
        LifecycleDriver.open(
            config,
            StoreServer.Options.embedded()
                .withApplied(store -> {
                  whileClosed.run();
                  return store;
                }),
            (what, cause) -> faults.add(what + ": " + cause));
    node = driver.node();
    driver.start(() -> faults.add("removed"));
  }

  private void reopen() {
    NodeComponents before = node.last();
    driver.report(new Event.Reopen());
    await().atMost(SOON).until(() -> !node.last().equals(before) && node.isOpen());
  }

  private void awaitServing() {
    await().atMost(SOON).until(() -> driver.state() instanceof State.Serving);
  }

  @Test
  void aCorruptNodeStaysCorruptAfterAReopen() {
    awaitServing();

    driver.report(new Event.DamageFound(Damage.corrupt("a bad block")));

    assertThat(node.last().storage().alarms().raised()).containsEntry(Alarm.CORRUPT, "a bad block");

    reopen();
    assertThat(node.last().storage().alarms().raised()).containsEntry(Alarm.CORRUPT, "a bad block");
    driver.end(NodeComponents::kill);
    assertThat(data.resolve("CORRUPT")).hasContent("a bad block\ncode: corrupt");
  }

  @Test
  void aFailedWriteOfTheDamageIsRetriedAndOnlyThenEndsADispute() throws IOException {
    awaitServing();
    Path disputed = Files.writeString(data.resolve("DISPUTED"), "the states differ");
    Path blocked = Files.createDirectory(data.resolve("CORRUPT.tmp"));

    driver.report(new Event.DamageFound(Damage.corrupt("a bad block")));
    reopen();

    assertThat(driver.obstacle()).contains("a bad block");
    assertThat(data.resolve("CORRUPT")).doesNotExist();
    assertThat(disputed).exists();
    Files.delete(blocked);
    await().atMost(SOON).until(() -> Files.notExists(disputed));
    assertThat(data.resolve("CORRUPT")).exists();
    driver.end(NodeComponents::kill);
    assertThat(faults).isEmpty();
  }

  @Test
  void aNodeWhoseDirectoryIsExchangedStops() throws IOException {
    awaitServing();

    Files.move(data.resolve("lock"), data.resolve("covered"));
    Files.createFile(data.resolve("lock"));

    await().atMost(SOON).until(() -> !faults.isEmpty());
    assertThat(faults).singleElement().asString().contains("a volume was mounted");
    assertThat(driver.obstacle()).isPresent();
    driver.end(NodeComponents::kill);
  }

  private void awaitLeader() {
    await()
        .atMost(SOON)
        .untilAsserted(() -> assertThat(node.standing().role()).isEqualTo(Role.LEADER));
  }

  @Test
  void reopenedNodeKeepsItsPorts() {
    awaitLeader();
    int api = node.last().api().port();
    int http = node.last().http().port();
    NodeComponents before = node.last();
    reopen();

    assertThat(node.last()).isNotSameAs(before);
    assertThat(node.last().api().port()).isEqualTo(api);
    assertThat(node.last().http().port()).isEqualTo(http);
    awaitLeader();
    driver.end(NodeComponents::close);
    assertThat(faults).isEmpty();
  }

  /** The node has that state only once it is open again, so it must not wait for the read. */
  @Test
  void readAwaitingRevisionDoesNotBlockReopen() {
    awaitLeader();
    await().atMost(SOON).until(() -> node.last().store().meta().identity().isPresent());
    ManagedChannel channel =
        NettyChannelBuilder.forAddress("127.0.0.1", node.last().api().port())
            .usePlaintext()
            .build();
    try {
      CompletableFuture<Refused> refused =
          CompletableFuture.supplyAsync(
              () -> Refused.by(() -> readAtRevision(channel, 1_000)), OWN_THREAD);
      Gauge calls = node.last().storage().metrics().registry().get("stele.api.calls").gauge();
      await().atMost(SOON).until(() -> calls.value() > 0);

      CompletableFuture<Void> reopening = CompletableFuture.runAsync(this::reopen, OWN_THREAD);

      assertThat(reopening).succeedsWithin(SOON);
      assertThat(refused)
          .succeedsWithin(SOON)
          .extracting(Refused::reason)
          .isEqualTo(Reason.NO_QUORUM);
    } finally {
      channel.shutdownNow();
      driver.end(NodeComponents::kill);
    }
  }

  private static GetResponse readAtRevision(ManagedChannel channel, long revision) {
    return FactsGrpc.newBlockingStub(channel)
        .withDeadlineAfter(5, TimeUnit.MINUTES)
        .get(
            GetRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8("config/a"))
                .setRead(ReadMode.newBuilder().setAtLeast(revision))
                .build());
  }

  @Test
  void stopDuringReopenStopsNode() throws InterruptedException {
    awaitLeader();
    Thread stopping = Thread.currentThread();
    CountDownLatch closed = new CountDownLatch(1);
    whileClosed =
        () -> {
          closed.countDown();
          await().atMost(SOON).until(() -> stopping.getState() == Thread.State.BLOCKED);
        };
    driver.report(new Event.Reopen());
    assertThat(closed.await(SOON.toSeconds(), TimeUnit.SECONDS)).isTrue();
    assertThat(node.isOpen()).isFalse();
    assertThat(node.standing().role()).isEqualTo(Role.NONE);
    assertThat(node.revision()).isNotNegative();

    driver.end(NodeComponents::kill);

    assertThat(node.isOpen()).isFalse();
    driver.report(new Event.Reopen());
    assertThat(node.isOpen()).isFalse();
    assertThat(faults).isEmpty();
  }

  @Test
  void failedReopenIsReportedOnce() throws Exception {
    awaitLeader();
    int api = node.last().api().port();
    CompletableFuture<ServerSocket> thief = new CompletableFuture<>();
    whileClosed = () -> thief.complete(listen(api));
    driver.report(new Event.Reopen());
    await().atMost(SOON).until(() -> !faults.isEmpty());

    try (ServerSocket taken = thief.join()) {
      assertThat(taken.isBound()).isTrue();
      assertThat(faults).singleElement().asString().contains("could not restart");
      assertThat(node.isOpen()).isFalse();
      driver.end(NodeComponents::close);
    }
  }

  private static ServerSocket listen(int port) {
    try {
      return new ServerSocket(port);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
