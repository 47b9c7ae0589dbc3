// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.proto.peer.v1.NodeResponse;
import dev.stele.server.common.NodeTls;
import dev.stele.server.consensus.CheckpointDownloader.Setup;
import dev.stele.server.consensus.ratis.InstallRequest;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.port.Ticker;
import io.grpc.stub.StreamObserver;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("integration")
final class CheckpointDownloaderTest {
  private static final Duration SOON = Duration.ofSeconds(30);

  private final byte[] state = new byte[50_500];
  private final MapIntake intake = new MapIntake();
  private final AtomicLong committed = new AtomicLong(5);
  private final AtomicInteger copies = new AtomicInteger();
  private final List<String> notes = new CopyOnWriteArrayList<>();
  private final List<String> faults = new CopyOnWriteArrayList<>();
  private final SimpleMeterRegistry meters = new SimpleMeterRegistry();
  private final List<NodeAddress> nodes = new ArrayList<>();
  private volatile Runnable onNote = () -> {};
  private Giver follower;
  private Giver leader;
  private CheckpointDownloader downloader;

  @BeforeEach
  void open() throws IOException {
    new Random(7).nextBytes(state);
    follower = new Giver("n3", state);
    leader = new Giver("n1", state);
    leader.tellsAfter = follower.reported;
    nodes.add(leader.address());
    nodes.add(new NodeAddress("n2", "127.0.0.1:1", "127.0.0.1:1"));
    nodes.add(follower.address());
    downloader =
        new CheckpointDownloader(
            new Setup(
                new PeerIdentity("n2", "secret"),
                NodeTls.OFF,
                "group",
                () -> nodes,
                intake,
                committed::get,
                this::note,
                copies::incrementAndGet,
                Ticker.SYSTEM,
                meters,
                (what, cause) -> faults.add(what + cause)));
  }

  private void note(LogPosition position, Bytes configuration) {
    // A start may use the copy from now on.
    assertThat(intake.whole).isEmpty();
    onNote.run();
    notes.add(position.index() + new String(configuration.unsafeArray(), StandardCharsets.UTF_8));
  }

  @AfterEach
  void close() {
    downloader.close();
    follower.close();
    leader.close();
    assertThat(faults).isEmpty();
  }

  private void need(long index) {
    downloader.needed(new InstallRequest(index, "n1", List.of()));
  }

  private void awaitCopy() {
    await().atMost(SOON).until(() -> copies.get() > 0);
    assertThat(copies).hasValue(1);
    assertThat(intake.file("1.sst")).isEqualTo(state);
  }

  @Test
  void aFollowerIsAskedBeforeTheLeader() {
    need(90);
    need(90);
    awaitCopy();
    assertThat(follower.readFrom).containsExactly(0L);
    assertThat(leader.readFrom).isEmpty();
    assertThat(notes).containsExactly("100nodes");
    assertThat(meters.get("stele.checkpoint.bytes").counter().count()).isEqualTo(state.length);
  }

  @Test
  void aNodeThatIsStillCreatingItsCheckpointIsWaitedFor() {
    follower.reports.set(100);

    need(90);

    awaitCopy();
    assertThat(leader.readFrom).isEmpty();
    assertThat(downloader.steps()).isGreaterThan(100);
  }

  @Test
  void aSnapshotThatAPurgeOvertakesDuringItsVerificationIsReplacedBeforeTheNodeReopens() {
    List<String> statuses = new CopyOnWriteArrayList<>();
    intake.onVerified =
        () -> {
          statuses.add(downloader.copying().orElseThrow());
          follower.index = 200;
          need(150);
        };

    need(90);

    awaitCopy();
    assertThat(notes).containsExactly("200nodes");
    assertThat(statuses).startsWith("verifying the snapshot from n3: 100%");
  }

  @Test
  void laggingFollowerIsSkipped() {
    follower.index = 80;
    need(90);
    awaitCopy();
    assertThat(follower.readFrom).isEmpty();
    assertThat(leader.readFrom).containsExactly(0L);
  }

  @Test
  void unresponsiveNodeDoesNotBlockDownload() {
    follower.silent = true;
    follower.reported.complete(null);
    CompletableFuture<Boolean> waitedForIt = new CompletableFuture<>();
    onNote = () -> waitedForIt.complete(follower.kept.join().isCancelled());
    need(90);
    awaitCopy();
    assertThat(leader.readFrom).containsExactly(0L);
    assertThat(waitedForIt).isCompletedWithValue(false);
  }

  @Test
  void slowNodeIsUsedWhenNoOtherResponds() {
    follower.silent = true;
    leader.close();
    need(90);
    StreamObserver<NodeResponse> late = follower.kept.join();
    follower.silent = false;
    follower.answer(late);
    awaitCopy();
    assertThat(follower.readFrom).containsExactly(0L);
  }

  @Test
  void neverDownloadsFromCorruptNode() {
    follower.alarm = Optional.of("CORRUPT");
    need(90);
    awaitCopy();
    assertThat(follower.readFrom).isEmpty();
    assertThat(leader.readFrom).containsExactly(0L);
  }

  @Test
  void downloadsFromLeaderDuringHashDispute() {
    follower.alarm = Optional.of("DISPUTED");
    leader.alarm = Optional.of("DISPUTED");
    leader.leads = true;
    need(90);
    awaitCopy();
    assertThat(follower.readFrom).isEmpty();
  }

  @Test
  void downloadIsDiscardedIfSourceTurnsOutCorrupt() {
    follower.alarmAtEnd = Optional.of("CORRUPT");
    need(90);
    awaitCopy();
    assertThat(follower.readFrom).isNotEmpty();
    assertThat(leader.readFrom).containsExactly(0L);
  }

  @Test
  void interruptedDownloadResumes() {
    follower.breaksAt = 20_000;
    leader.index = 80;
    need(90);
    awaitCopy();
    assertThat(follower.readFrom).hasSize(2).startsWith(0L);
    assertThat(follower.readFrom.get(1)).isBetween(1_000L, 20_000L);
  }

  @Test
  void corruptCheckpointIsRejectedAndDownloadedAgain() {
    intake.damaged = true;
    need(90);
    awaitCopy();
    assertThat(intake.whole).isPresent();
  }

  @Test
  void rejectedCheckpointIsNotDownloaded() {
    intake.refusal = "it is of another cluster";
    need(90);
    await().during(Duration.ofSeconds(1)).atMost(SOON).until(() -> copies.get() == 0);
    assertThat(follower.readFrom).isEmpty();
    assertThat(notes).isEmpty();
  }

  @Test
  void skipsDownloadOnceLogHasCaughtUp() {
    follower.index = 0;
    leader.index = 0;
    need(90);
    await().atMost(SOON).until(() -> downloader.copying().isPresent());
    committed.set(95);
    await().atMost(SOON).until(() -> downloader.copying().isEmpty());
    follower.index = 100;
    assertThat(copies).hasValue(0);
    committed.set(5);
    await()
        .atMost(SOON)
        .until(() -> {
          need(90);
          return copies.get() > 0;
        });
  }
}
