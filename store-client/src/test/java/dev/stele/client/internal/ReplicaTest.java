// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import static dev.stele.client.internal.FakeWatches.delete;
import static dev.stele.client.internal.FakeWatches.fact;
import static dev.stele.client.internal.FakeWatches.problem;
import static dev.stele.client.internal.FakeWatches.put;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;

import dev.stele.client.Keys;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.error.StaleException;
import dev.stele.client.error.UnavailableException;
import dev.stele.client.kind.DesiredState;
import dev.stele.client.replica.Replica;
import dev.stele.client.replica.ReplicaBuilder;
import dev.stele.client.replica.ReplicaSource;
import dev.stele.client.replica.ReplicaView;
import dev.stele.client.replica.Staleness;
import dev.stele.client.replica.Verdict;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests that a replica follows the store, and serves reads during an outage. */
final class ReplicaTest {
  private static final Duration SPREAD = Duration.ofSeconds(10);

  private final FakeCluster cluster = new FakeCluster();

  @AfterEach
  void close() {
    cluster.close();
  }

  private FakeWatches.Stream a() {
    return cluster.a.watches.last();
  }

  private ReplicaBuilder draft() {
    return cluster.client("a:1").replica(Selector.prefix("desired/"));
  }

  private static List<String> names(ReplicaView view) {
    return view.list(dev.stele.client.kind.Kinds.raw("desired"), "").stream()
        .map(found -> found.key().name())
        .toList();
  }

  /** One that has a, of revision 2, and b, of 9, at revision 10. */
  private Replica listed() {
    return listed(draft());
  }

  private Replica listed(ReplicaBuilder draft) {
    Replica replica = draft.start();
    a().begins().page(10, true, fact(2, "desired/a"), fact(9, "desired/b"));
    return replica;
  }

  @Test
  void withoutAFileListsAllFactsThenWatches() {
    try (Replica replica = listed()) {
      assertThat(a().lastCreate().getInitialState()).isTrue();
      replica.awaitReady(Duration.ZERO);
      assertThat(replica.view().source()).isEqualTo(ReplicaSource.LIST);
      assertThat(names(replica.view())).containsExactly("a", "b");

      a().events(false, put(11, "desired/c"), delete(11, "desired/a"));
      assertThat(names(replica.view())).containsExactly("b", "c");
      assertThat(replica.view().revision()).isEqualTo(11);
      assertThat(replica.view().source()).isEqualTo(ReplicaSource.WATCH);
    }
  }

  @Test
  void viewIsImmutable() {
    try (Replica replica = listed()) {
      ReplicaView before = replica.view();
      a().events(false, delete(11, "desired/a"));
      assertThat(names(before)).containsExactly("a", "b");
      assertThat(before.revision()).isEqualTo(10);
    }
  }

  @Test
  void partialRevisionsAndPartialListsAreNeverVisible() {
    try (Replica replica = draft().start()) {
      a().begins().page(10, false, fact(2, "desired/a"));
      assertThatThrownBy(replica::view).isInstanceOf(UnavailableException.class);
      a().page(10, true, fact(9, "desired/b"));
      for (int i = 0; i < 9; i++) {
        a().events(true, put(11, "desired/" + i, 1 << 20));
      }
      assertThat(names(replica.view())).containsExactly("a", "b");
      a().events(false, put(11, "desired/9"));
      assertThat(replica.view().size()).isEqualTo(12);
    }
  }

  @Test
  void aFactIsReadWithTheTypeOfItsBody() {
    try (Replica replica = draft().start()) {
      a().begins().page(10, true, fact(7, Keys.desired("web"), DesiredState.replicas(3)));
      assertThat(replica.get(Keys.desired("web")).orElseThrow().body().replicas()).isEqualTo(3);
      assertThat(replica.get(Keys.desired("db"))).isEmpty();
      assertThatThrownBy(() -> replica.get(Keys.member("web")))
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining("member/web is not selected");
    }
  }

  @Test
  void ageGrowsUntilTheStoreConfirmsThatNothingHasChanged() {
    try (Replica replica = listed()) {
      a().mark(10);
      assertThat(replica.view().age()).isZero();
      cluster.time.advance(Duration.ofSeconds(4));
      assertThat(replica.view().age()).isEqualTo(Duration.ofSeconds(4));
      a().mark(10);
      assertThat(replica.view().age()).isZero();
    }
  }

  @Test
  void nodesTimeWithoutLeaderContactCountsAsAge() {
    try (Replica replica = listed()) {
      cluster.time.advance(Duration.ofSeconds(4));
      cluster.a.header = cluster.a.header.toBuilder().setLeaderContactAgeMillis(1_500).build();
      a().mark(10);
      assertThat(replica.view().age()).isEqualTo(Duration.ofMillis(1_500));
    }
  }

  @Test
  void laggingEventsDoNotResetAge() {
    try (Replica replica = listed()) {
      a().mark(10);
      cluster.time.advance(Duration.ofSeconds(4));
      cluster.a.header = cluster.a.header.toBuilder().setRevision(20).build();
      a().events(false, put(11, "desired/c"));
      assertThat(replica.view().age()).isEqualTo(Duration.ofSeconds(4));
      cluster.time.advance(Duration.ofSeconds(1));
      a().events(false, put(20, "desired/d"));
      assertThat(replica.view().age()).isZero();
    }
  }

  @Test
  void freshReadReportsAStaleReplica() {
    try (Replica replica = listed()) {
      Staleness staleness = Staleness.atMost(Duration.ofSeconds(30));
      a().mark(10).breaks();
      cluster.time.advance(Duration.ofSeconds(30));
      assertThat(replica.get(Keys.raw("desired/a"), staleness)).isPresent();
      cluster.time.advance(Duration.ofMillis(1));
      assertThatThrownBy(() -> replica.get(Keys.raw("desired/a"), staleness))
          .isInstanceOfSatisfying(
              StaleException.class,
              stale -> assertThat(stale.age()).isEqualTo(Duration.ofMillis(30_001)));
      assertThat(replica.get(Keys.raw("desired/a"))).isPresent();
    }
  }

  @Test
  void rejectedStateIsHiddenAndReportedToTheStore() {
    ReplicaBuilder draft =
        draft()
            .name("edge-7")
            .validator(view ->
                names(view).contains("bad") ? Verdict.refuse("bad is bad") : Verdict.accept());
    try (Replica replica = listed(draft)) {
      a().events(false, put(11, "desired/bad"));
      assertThat(names(replica.view())).containsExactly("a", "b");
      assertThat(replica.status().refused().orElseThrow().revision()).isEqualTo(11);
      assertThat(replica.status().refused().orElseThrow().reason()).isEqualTo("bad is bad");

      a().events(false, delete(12, "desired/bad"), put(12, "desired/good"));
      assertThat(names(replica.view())).containsExactly("a", "b", "good");
      assertThat(replica.status().refused()).isEmpty();
      assertThat(reports()).containsExactly("10 ", "11 bad is bad", "12 ");
    }
  }

  private List<String> reports() {
    return a().requests.stream()
        .filter(request -> request.hasReport())
        .map(request -> request.getReport().getRevision() + " " + request.getReport().getRefusal())
        .toList();
  }

  @Test
  void rejectedStateIsRevalidatedLater() {
    boolean[] broken = {false};
    ReplicaBuilder draft =
        draft().validator(view -> broken[0] ? Verdict.refuse("") : Verdict.accept());
    try (Replica replica = listed(draft)) {
      broken[0] = true;
      a().events(false, put(11, "desired/c"));
      assertThat(replica.status().refused().orElseThrow().reason()).isEqualTo("no reason given");
      broken[0] = false;
      a().mark(11);
      assertThat(replica.view().revision()).isEqualTo(10);
      for (int i = 0; i < 6; i++) {
        cluster.time.advance(SPREAD);
        a().mark(11);
      }
      assertThat(replica.view().revision()).isEqualTo(11);
    }
  }

  @Test
  void theAgeOfAStateGrowsWhileALaterOneIsRefused() {
    ReplicaBuilder draft =
        draft().validator(view -> view.size() > 2 ? Verdict.refuse("big") : Verdict.accept());
    try (Replica replica = listed(draft)) {
      a().mark(10).events(false, put(11, "desired/c"));
      cluster.time.advance(Duration.ofSeconds(5));
      a().mark(11);
      assertThat(replica.view().age()).isEqualTo(Duration.ofSeconds(5));
    }
  }

  @Test
  void aValidatorThatThrowsRefuses() {
    ReplicaBuilder draft =
        draft()
            .validator(view -> {
              throw new IllegalStateException("no parser");
            });
    try (Replica replica = listed(draft)) {
      assertThatThrownBy(() -> replica.awaitReady(Duration.ZERO))
          .isInstanceOf(UnavailableException.class)
          .hasMessageContaining("no parser");
    }
  }

  @Test
  void aValidatorThatThrowsAnErrorIsAskedAgain() {
    boolean[] broken = {false};
    ReplicaBuilder draft =
        draft()
            .validator(view -> {
              if (broken[0]) {
                throw new StackOverflowError();
              }
              return Verdict.accept();
            });
    try (Replica replica = listed(draft)) {
      broken[0] = true;
      a().events(false, put(11, "desired/c"));
      assertThat(replica.status().refused().orElseThrow().reason()).contains("StackOverflowError");
      broken[0] = false;
      a().events(false, put(12, "desired/d"));
      assertThat(replica.view().revision()).isEqualTo(12);
    }
  }

  @Test
  void continuesWithoutReportsAfterItsNameIsTaken() {
    try (Replica replica = listed(draft().name("edge-7"))) {
      a().ends(problem("FENCED"));
      assertThat(a().lastCreate().getFromRevision()).isEqualTo(11);
      assertThat(a().lastCreate().hasWatcher()).isFalse();
      a().begins().events(false, put(11, "desired/c"));
      assertThat(names(replica.view())).containsExactly("a", "b", "c");
      assertThat(replica.status().trouble().orElseThrow()).contains("edge-7");
    }
  }

  @Test
  void oversizedStateIsRejectedAndRetriedWithBackoff() {
    try (Replica replica = listed(draft().maxBytes(ReplicaBuilder.MIN_BYTES))) {
      cluster.time.random = 0.999;
      a().events(false, put(11, "desired/c", 1 << 20));
      assertThat(names(replica.view())).containsExactly("a", "b");
      assertThat(replica.status().trouble().orElseThrow()).contains("maxBytes");
      int creates = creates();
      for (int i = 0; i < 60; i++) {
        cluster.time.advance(SPREAD);
        if (creates() > creates) {
          creates = creates();
          a().begins().page(11, true, fact(11, "desired/c", 1 << 20));
        }
      }
      assertThat(creates).isLessThan(12);
      assertThat(names(replica.view())).containsExactly("a", "b");
    }
  }

  private int creates() {
    return cluster.a.watches.streams.stream().mapToInt(stream -> stream.creates().size()).sum();
  }

  @Test
  void reconnectsWithBackoffDuringAnOutage() throws Exception {
    try (Replica replica = listed()) {
      cluster.time.random = 0.5;
      cluster.stop("a:1");
      cluster.time.advance(Duration.ofSeconds(6));
      assertThat(cluster.time.delays()).allMatch(delay -> delay.compareTo(SPREAD) < 0);
      cluster.time.advance(Duration.ofMinutes(2));
      assertThat(cluster.time.delays()).endsWith(SPREAD.dividedBy(2));

      cluster.restart("a:1", cluster.a);
      cluster.time.advance(SPREAD);
      a().begins();
      assertThat(replica.status().trouble()).isEmpty();
    }
  }

  @Tag("integration")
  @Test
  void closingTheReplicaEndsPendingWaits() {
    Replica replica = listed();
    replica.close();
    assertTimeoutPreemptively(
        SPREAD,
        () -> assertThat(replica.awaitChange(replica.view(), Duration.ofMinutes(5))).isEmpty());
  }

  @Test
  void aClosedClientLeavesItReadable() {
    StoreClient client = cluster.client("a:1");
    try (Replica replica = listed(client.replica(Selector.prefix("desired/")))) {
      client.close();
      assertThat(names(replica.view())).containsExactly("a", "b");
      assertThat(replica.status().trouble()).contains("the client is closed");
    }
  }

  @Test
  void theFirstListStartsWithoutJitter() {
    cluster.time.random = 0.999;
    try (Replica _ = draft().start()) {
      assertThat(creates()).isEqualTo(1);
    }
  }
}
