// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import static dev.stele.client.internal.FakeWatches.delete;
import static dev.stele.client.internal.FakeWatches.fact;
import static dev.stele.client.internal.FakeWatches.problem;
import static dev.stele.client.internal.FakeWatches.put;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.client.Selector;
import dev.stele.client.error.UnavailableException;
import dev.stele.client.informer.Informer;
import dev.stele.client.kind.Kinds;
import dev.stele.client.replica.Replica;
import dev.stele.client.replica.ReplicaBuilder;
import dev.stele.client.replica.ReplicaSource;
import dev.stele.client.replica.ReplicaView;
import dev.stele.client.replica.Verdict;
import dev.stele.snapshot.SnapshotHeader;
import dev.stele.snapshot.place.PublishedSnapshot;
import dev.stele.snapshot.place.SnapshotPlace;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests that a replica starts from files, and lists the store only if no file is recent enough. */
final class ReplicaFilesTest {
  private static final Duration SPREAD = Duration.ofSeconds(10);

  private final FakeCluster cluster = new FakeCluster();
  @TempDir private Path directory;
  private SnapshotFolder published;

  @BeforeEach
  void makeFolder() throws IOException {
    published = new SnapshotFolder(Files.createDirectory(directory.resolve("published")));
  }

  @AfterEach
  void close() {
    cluster.close();
  }

  private FakeWatches.Stream a() {
    return cluster.a.watches.last();
  }

  /** If each lot were zero, the client would look for the store every millisecond. */
  private void stopTheStore() throws InterruptedException {
    cluster.stop("a:1");
    cluster.time.random = 0.05;
  }

  private ReplicaBuilder draft() {
    return cluster.client("a:1").replica(Selector.prefix("desired/"));
  }

  private ReplicaBuilder withPlace() {
    return draft().place(published.place());
  }

  private ReplicaBuilder withCopy() {
    return draft().cache(directory.resolve("cache"));
  }

  private static List<String> names(Replica replica) {
    return names(replica.view());
  }

  private static List<String> names(ReplicaView view) {
    return view.list(Kinds.raw("desired"), "").stream().map(found -> found.key().name()).toList();
  }

  @Test
  void startFromASnapshotRequestsOnlyLaterChanges() throws IOException {
    published.publish(20, "config/x", "desired/a", "desired/b", "endpoint/y");
    try (Replica replica = withPlace().start()) {
      assertThat(names(replica)).containsExactly("a", "b");
      assertThat(replica.view().source()).isEqualTo(ReplicaSource.SNAPSHOT);
      assertThat(replica.view().size()).isEqualTo(2);
      assertThat(a().creates()).hasSize(1);
      assertThat(a().lastCreate().getFromRevision()).isEqualTo(21);
      assertThat(a().requests.get(0).getHeader().getEpoch()).isEqualTo(1);
      a().begins().events(false, put(21, "desired/c"));
      assertThat(names(replica)).containsExactly("a", "b", "c");
    }
  }

  @Test
  void replicasStartedFromFilesStaggerTheirWatches() throws IOException {
    published.publish(20, "desired/a");
    cluster.time.random = 0.5;
    try (Replica replica = withPlace().start()) {
      assertThat(names(replica)).containsExactly("a");
      cluster.time.advance(Duration.ofMillis(999));
      assertThat(cluster.a.watches.streams).isEmpty();
      cluster.time.advance(Duration.ofMillis(1));
      assertThat(a().lastCreate().getFromRevision()).isEqualTo(21);
    }
  }

  @Test
  void snapshotAgeUsesTheWallClockAndIsNeverNegative() throws IOException {
    published.publish(20, "desired/a");
    cluster.time.wallMicros = Duration.ofHours(2).toNanos() / 1_000;
    try (Replica replica = withPlace().start()) {
      assertThat(replica.view().age()).isEqualTo(Duration.ofHours(2));
    }
    cluster.time.wallMicros = -Duration.ofHours(1).toNanos() / 1_000;
    try (Replica replica = withPlace().start()) {
      assertThat(replica.view().age()).isEqualTo(Duration.ofHours(1));
    }
  }

  private void spoil(PublishedSnapshot snapshot, UnaryOperator<byte[]> how) throws IOException {
    Path file = published.file(snapshot);
    Files.write(file, how.apply(Files.readAllBytes(file)));
  }

  @Test
  void unusableSnapshotsArePassedOverForAnOlderOne() throws IOException {
    published.publish(10, "desired/old");
    published.publish(20, "desired/good");
    spoil(published.publish(21, "desired/cut"), bytes -> Arrays.copyOf(bytes, bytes.length - 9));
    spoil(
        published.publish(22, "desired/flipped"),
        bytes -> {
          bytes[bytes.length / 2] ^= 1;
          return bytes;
        });
    Files.write(published.file(published.publish(23)), new byte[0]);
    Files.writeString(published.file(published.publish(24)), "a letter to somebody");
    SnapshotHeader some = SnapshotFolder.header(1, 25);
    published.publish(
        new SnapshotHeader(some.clusterId(), 1, 25, 1, 0, Instant.EPOCH, List.of("config"), "test"),
        "config/x");
    Files.delete(published.file(published.publish(26)));
    try (Replica replica = withPlace().start()) {
      assertThat(names(replica)).containsExactly("good");
      assertThat(replica.status().passedOver()).hasSize(6);
      assertThat(a().lastCreate().getFromRevision()).isEqualTo(21);
    }
  }

  @Test
  void aSnapshotThatIsTooLargeIsPassedOver() throws IOException {
    published.publish(10, "desired/a");
    published.publish(
        20, IntStream.range(0, 5_000).mapToObj(i -> "desired/" + i).toArray(String[]::new));
    try (Replica replica = withPlace().maxBytes(ReplicaBuilder.MIN_BYTES).start()) {
      assertThat(names(replica)).containsExactly("a");
      assertThat(replica.status().passedOver().toString()).contains("maxBytes");
    }
  }

  @Test
  void aSnapshotThatTheApplicationRefusesIsPassedOverToo() throws IOException {
    published.publish(10, "desired/old");
    published.publish(20, "desired/bad");
    ReplicaBuilder draft =
        withPlace()
            .validator(view ->
                names(view).contains("bad") ? Verdict.refuse("bad is bad") : Verdict.accept());
    try (Replica replica = draft.start()) {
      assertThat(names(replica)).containsExactly("old");
      assertThat(replica.status().passedOver().toString()).contains("bad is bad");
    }
  }

  /** Leaves a copy with a and b at revision 10. */
  private void leaveCopy() {
    try (Replica replica = withCopy().start()) {
      a().begins().page(10, true, fact(2, "desired/a"), fact(9, "desired/b"));
      assertThat(replica.view().size()).isEqualTo(2);
    }
  }

  @Test
  void servesFromItsCopyDuringAnOutageAndConvergesLater() throws Exception {
    leaveCopy();
    stopTheStore();
    cluster.time.wallClockGoesOn(Duration.ofMinutes(3));
    try (Replica replica = withCopy().start()) {
      replica.awaitReady(Duration.ZERO);
      assertThat(names(replica)).containsExactly("a", "b");
      assertThat(replica.view().source()).isEqualTo(ReplicaSource.DISK_COPY);
      assertThat(replica.view().age()).isEqualTo(Duration.ofMinutes(3));
      cluster.time.advance(Duration.ofMinutes(1));
      assertThat(replica.view().age()).isEqualTo(Duration.ofMinutes(4));
      assertThat(replica.status().trouble()).isPresent();

      cluster.restart("a:1", cluster.a);
      cluster.time.advance(Duration.ofSeconds(2));
      assertThat(a().lastCreate().getFromRevision()).isEqualTo(11);
      a().begins();
      assertThat(replica.view().age()).isZero();
      assertThat(replica.status().trouble()).isEmpty();
      a().events(false, put(11, "desired/c"));
      assertThat(names(replica)).containsExactly("a", "b", "c");
    }
  }

  @Test
  void aValidatorCanCompareTheStoresStatesWithTheCopy() {
    leaveCopy();
    cluster.a.header = cluster.a.header.toBuilder().setRevision(12).build();
    List<List<String>> seen = new ArrayList<>();
    ReplicaBuilder draft =
        withCopy()
            .validator(view -> {
              seen.add(names(view));
              return view.size() < seen.get(0).size() / 2
                  ? Verdict.refuse("lost half")
                  : Verdict.accept();
            });
    try (Replica replica = draft.start()) {
      a().begins().events(false, delete(11, "desired/a")).events(false, delete(12, "desired/b"));
      assertThat(seen).containsExactly(List.of("a", "b"), List.of("b"), List.of());
      assertThat(names(replica)).containsExactly("b");
    }
  }

  @Test
  void aDamagedCopyIsPassedOver() throws IOException {
    leaveCopy();
    try (var files = Files.list(directory.resolve("cache"))) {
      Path copy = files.findFirst().orElseThrow();
      byte[] bytes = Files.readAllBytes(copy);
      Files.write(copy, Arrays.copyOf(bytes, bytes.length / 2));
    }
    try (Replica replica = withCopy().start()) {
      assertThatThrownBy(replica::view)
          .isInstanceOf(UnavailableException.class)
          .hasMessageContaining("truncated");
      assertThat(a().lastCreate().getInitialState()).isTrue();
    }
  }

  @Test
  void theCopyHasAStateThatWasSeenJustBeforeTheClose() {
    Informer first = informerWithCopy();
    var unused = first.atLeast(10).thenRun(first::close);
    a().begins().page(10, true, fact(2, "desired/a"));
    try (Informer next = informerWithCopy()) {
      assertThat(next.view().revision()).isEqualTo(10);
    }
  }

  private Informer informerWithCopy() {
    return cluster
        .client("a:1")
        .informer()
        .select(Kinds.raw("desired"), "")
        .cache(directory.resolve("cache"))
        .start();
  }

  @Test
  void theCopyOfAnotherSelectionIsNotRead() {
    leaveCopy();
    Replica other =
        cluster
            .client("a:1")
            .replica(Selector.prefix("desired/a"))
            .cache(directory.resolve("cache"))
            .start();
    assertThat(a().lastCreate().getInitialState()).isTrue();
    other.close();
  }

  @Test
  void aRecentCopyIsEnoughAndAnOldOneGivesWayToANewerSnapshot() throws IOException {
    leaveCopy();
    published.publish(20, "desired/newer");
    try (Replica replica = withCopy().place(published.place()).start()) {
      assertThat(names(replica)).containsExactly("a", "b");
    }
    cluster.time.wallClockGoesOn(Duration.ofMinutes(6));
    try (Replica replica = withCopy().place(published.place()).start()) {
      assertThat(names(replica)).containsExactly("newer");
      assertThat(a().lastCreate().getFromRevision()).isEqualTo(21);
    }
  }

  @Test
  void anOldCopyIsBetterThanAnOlderSnapshotOrOneOfAnotherCluster() throws IOException {
    leaveCopy();
    published.publish(9, "desired/older");
    published.publish(
        new SnapshotHeader("other", 1, 99, 1, 0, Instant.EPOCH, List.of(), "test"), "desired/x");
    cluster.time.wallClockGoesOn(Duration.ofMinutes(6));
    try (Replica replica = withCopy().place(published.place()).start()) {
      assertThat(names(replica)).containsExactly("a", "b");
    }
  }

  @Test
  void recoversFromCompactionWithANewerSnapshot() throws IOException {
    published.publish(20, "desired/a");
    try (Replica replica = withPlace().start()) {
      published.publish(29, "desired/before");
      published.publish(30, "desired/b");
      a().refuses(problem("COMPACTED").setFloor(30));
      assertThat(a().lastCreate().getFromRevision()).isEqualTo(31);
      assertThat(names(replica)).as("until a node goes on from there").containsExactly("a");
      cluster.a.header = cluster.a.header.toBuilder().setRevision(30).build();
      a().begins();
      assertThat(names(replica)).containsExactly("b");
    }
  }

  @Test
  void relistsWithJitterIfNoSnapshotCoversTheGap() throws IOException {
    published.publish(20, "desired/a");
    try (Replica replica = withPlace().start()) {
      cluster.time.random = 0.5;
      a().refuses(problem("COMPACTED").setFloor(30));
      cluster.time.advance(Duration.ofMillis(4_999));
      assertThat(a().lastCreate().getFromRevision()).isEqualTo(21);
      cluster.time.advance(Duration.ofMillis(1));
      assertThat(a().lastCreate().getInitialState()).isTrue();
      a().begins().page(40, true, fact(35, "desired/b"));
      assertThat(names(replica)).containsExactly("b");
    }
  }

  @Test
  void switchesToANewEpochAtomically() throws IOException {
    published.publish(20, "desired/a", "desired/b");
    try (Replica replica = withPlace().start()) {
      a().begins();
      cluster.a.header = cluster.a.header.toBuilder().setEpoch(2).setRevision(1_000).build();
      a().mark(1_000);
      cluster.time.advance(SPREAD);
      assertThat(a().lastCreate().getInitialState()).isTrue();
      a().begins().page(1_000, false, fact(3, "desired/a"));
      assertThat(names(replica)).containsExactly("a", "b");
      assertThat(replica.view().epoch()).isEqualTo(1);
      a().page(1_000, true, fact(3, "desired/c"));
      assertThat(names(replica)).containsExactly("a", "c");
      assertThat(replica.view().epoch()).isEqualTo(2);
    }
  }

  @Test
  void aNewEpochMayComeFromAFile() throws IOException {
    published.publish(20, "desired/a");
    try (Replica replica = withPlace().start()) {
      published.publish(SnapshotFolder.header(2, 1_000), "desired/b");
      cluster.a.header = cluster.a.header.toBuilder().setEpoch(2).setRevision(1_000).build();
      a().refuses(problem("WRONG_EPOCH"));
      assertThat(a().lastCreate().getFromRevision()).isEqualTo(1_001);
      a().begins();
      assertThat(names(replica)).containsExactly("b");
      assertThat(replica.view().epoch()).isEqualTo(2);
    }
  }

  @Test
  void snapshotOfAnotherClusterNeverReplacesTheView() throws IOException {
    published.publish(20, "desired/a");
    try (Replica replica = withPlace().start()) {
      published.publish(
          new SnapshotHeader("other", 1, 99, 1, 0, Instant.EPOCH, List.of(), "test"),
          "desired/theirs");
      a().refuses(problem("WRONG_EPOCH"));
      assertThat(names(replica)).containsExactly("a");
      cluster.time.advance(SPREAD);
      assertThat(a().lastCreate().getInitialState()).isTrue();
    }
  }

  @Test
  void retriesTheSnapshotLocationWhileTheStoreIsDown() throws Exception {
    stopTheStore();
    try (Replica replica = withPlace().start()) {
      assertThatThrownBy(replica::view).isInstanceOf(UnavailableException.class);
      published.publish(20, "desired/a");
      cluster.time.advance(Duration.ofSeconds(20));
      assertThat(names(replica)).containsExactly("a");
      cluster.restart("a:1", cluster.a);
      cluster.time.advance(Duration.ofSeconds(2));
      assertThat(a().lastCreate().getFromRevision()).isEqualTo(21);
    }
  }

  @Test
  void bodiesAreThoseOfTheFile() throws IOException {
    published.publish(20, "desired/a");
    try (Replica replica = withPlace().start()) {
      byte[] body = replica.view().iterator().next().body();
      assertThat(new String(body, StandardCharsets.UTF_8)).isEqualTo("of 20");
    }
  }

  @ParameterizedTest
  @CsvSource({"0, 1", "0, 2", "0, 9", "1, 1", "1, 2", "1, 3", "1, 9"})
  void reachesTheNewestSnapshotWhicheverCallsToThePlaceFail(int first, int length)
      throws Exception {
    published.publish(20, "desired/old");
    published.publish(30, "desired/new");
    stopTheStore();
    cluster.time.wallClockGoesOn(Duration.ofHours(1));
    AtomicInteger calls = new AtomicInteger();
    SnapshotPlace failing =
        published.place(() -> {
          int call = calls.getAndIncrement();
          if (call >= first && call < first + length) {
            throw new IOException("outage");
          }
        });
    try (Replica replica = withCopy().place(failing).start()) {
      assertThat(replica.status().passedOver()).isNotEmpty();
      cluster.time.advance(Duration.ofMinutes(3));
      assertThat(names(replica)).containsExactly("new");

      cluster.restart("a:1", cluster.a);
      cluster.time.advance(Duration.ofSeconds(2));
      assertThat(a().lastCreate().getFromRevision()).isEqualTo(31);
    }
  }

  @Test
  void aLateSnapshotDoesNotReplaceTheStoresState() throws IOException {
    published.publish(20, "desired/old");
    AtomicInteger calls = new AtomicInteger();
    SnapshotPlace late =
        published.place(() -> {
          int call = calls.getAndIncrement();
          if (call < 2) {
            throw new IOException("outage");
          } else if (call == 2) {
            a().begins().page(40, true, fact(35, "desired/new"));
          }
        });
    try (Replica replica = withCopy().place(late).start()) {
      cluster.time.advance(Duration.ofSeconds(10));
      assertThat(names(replica)).containsExactly("new");
    }
  }
}
