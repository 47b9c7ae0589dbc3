// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.client.Keys;
import dev.stele.client.RetryBudget;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.Watch;
import dev.stele.client.WatchState;
import dev.stele.client.error.Reason;
import dev.stele.client.internal.FakeNode.Reply;
import dev.stele.proto.v1.GetRequest;
import dev.stele.proto.v1.RevisionRequest;
import dev.stele.proto.v1.WatchRequest;
import io.grpc.Status;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Three regions, 60 ms apart. Node a leads, and the client is next to c, but tries b first. */
final class NearbyNodeTest {
  private final FakeCluster cluster = new FakeCluster();
  private final FakeNode a = cluster.a;
  private final FakeNode b = cluster.b;
  private final FakeNode c = cluster.c;
  private StoreClient client = cluster.client("b:1", "a:1", "c:1");

  NearbyNodeTest() {
    for (FakeNode node : List.of(a, b, c)) {
      node.endpoints = List.of("a:1", "b:1", "c:1");
      node.header = node.header.toBuilder().setNodesHash(7).build();
    }
    takes(a, 60, 120);
    takes(b, 60, 120);
    takes(c, 1, 61);
  }

  @AfterEach
  void close() {
    cluster.close();
  }

  private void takes(FakeNode node, long helloMillis, long readMillis) {
    node.usualHello = new Reply.Delayed(cluster.time, helloMillis, null);
    node.usual = new Reply.Delayed(cluster.time, readMillis, null);
  }

  /** Makes a get, which must succeed, and returns its duration in milliseconds. */
  private int get() {
    CompletableFuture<?> get = client.facts().get(Keys.raw("x/a"));
    int millis = 0;
    for (; !get.isDone() && millis < 10_000; millis++) {
      cluster.time.advance(Duration.ofMillis(1));
    }
    assertThat(get).isCompleted();
    return millis;
  }

  /** Makes up to five gets a second, and returns the duration of the last one. */
  private int getFor(int seconds) {
    long untilNanos = cluster.time.nanoTime() + Duration.ofSeconds(seconds).toNanos();
    while (untilNanos - cluster.time.nanoTime() > 0) {
      cluster.time.advance(Duration.ofMillis(Math.max(0, 200 - get())));
    }
    return get();
  }

  /** Makes a get every ten seconds. */
  private void getRarelyFor(int seconds) {
    for (int i = 0; i < seconds / 10; i++) {
      get();
      cluster.time.advance(Duration.ofSeconds(10));
    }
  }

  @Test
  void getsGoToTheNearbyFollowerAndWritesToTheLeader() {
    assertThat(getFor(4)).isEqualTo(61);
    int others = a.calls() + a.hellos() + b.calls() + b.hellos();
    assertThat(getFor(20)).isEqualTo(61);
    assertThat(a.calls() + a.hellos() + b.calls() + b.hellos()).isEqualTo(others);

    int atLeader = a.calls();
    CompletableFuture<?> delete = client.facts().delete(Keys.raw("x/a"));
    cluster.time.advance(Duration.ofSeconds(1));
    assertThat(delete).isCompleted();
    assertThat(a.calls()).isEqualTo(atLeader + 1);
  }

  @Test
  void onOneNetworkNothingIsMeasured() {
    List.of(a, b).forEach(node -> takes(node, 2, 4));
    takes(c, 0, 1);
    getFor(30);
    assertThat(c.calls() + c.hellos()).isZero();
    assertThat(a.calls(RevisionRequest.class) + b.calls(RevisionRequest.class)).isZero();
  }

  @ParameterizedTest
  @CsvSource({
    "1, 121", // Its vote does not suffice.
    "1, 100", // The gain is small.
    "40, 61" // It is faster, but not clearly closer.
  })
  void getsStayAtTheLeaderAndSurveysBecomeRare(int helloMillis, int readMillis) {
    takes(c, helloMillis, readMillis);
    getRarelyFor(300);
    int hellos = c.hellos();
    getRarelyFor(290);
    assertThat(c.calls(GetRequest.class)).isZero();
    assertThat(c.hellos() - hellos).isBetween(1, 16);
  }

  @Test
  void aBusyLeaderIsNotTakenForADistantOne() {
    takes(a, 1, 40);
    takes(c, 1, 20);
    for (int i = 0; i < 100; i++) {
      a.delaysHello(cluster.time, 10 + 7 * (i % 5));
    }
    getFor(10);
    assertThat(c.hellos()).isPositive();
    assertThat(c.calls(GetRequest.class)).isZero();
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 60_000})
  void aNodeThatWasSlowOrSilentAtFirstIsSoonFound(int helloMillis) {
    takes(c, helloMillis, 200);
    getFor(30);
    takes(c, 1, 61);
    assertThat(getFor(22)).isEqualTo(61);
  }

  @Test
  void addressesBehindALoadBalancerAreNotTried() {
    List.of(a, b, c).forEach(node -> node.endpoints = List.of("b:1", "c:1", "d:1"));
    a.header = a.header.toBuilder().setLeaderEndpoint("d:1").build();
    client = cluster.client("a:1");
    getFor(20);
    assertThat(b.hellos() + c.hellos()).isZero();
  }

  @ParameterizedTest
  @ValueSource(strings = {"stalled", "lagging", "leaderless", "overloaded", "unhealthy"})
  void aBadNodeFailsNoGetIsLeftAndIsUsedAgain(String fault) {
    cluster.budget = RetryBudget.none();
    client = cluster.client("b:1", "a:1", "c:1");
    getFor(4);
    switch (fault) {
      case "stalled" -> c.usual = Reply.Silence.INSTANCE;
      case "lagging" -> takes(c, 1, 200);
      case "unhealthy" -> c.header = c.header.toBuilder().setUnhealthy(true).build();
      case "leaderless" ->
          c.usual = new Reply.Failure(Errors.of(Status.Code.UNAVAILABLE, Reason.NO_QUORUM));
      default ->
          c.usual = new Reply.Failure(Errors.of(Status.Code.RESOURCE_EXHAUSTED, Reason.OVERLOADED));
    }
    assertThat(get()).isLessThanOrEqualTo(360);
    getFor(3);
    long gets = c.calls(GetRequest.class);
    assertThat(getFor(30)).isEqualTo(120);
    assertThat(c.calls(GetRequest.class)).isEqualTo(gets);

    takes(c, 1, 61);
    c.header = c.header.toBuilder().clearUnhealthy().build();
    assertThat(getFor(12)).isEqualTo(61);
  }

  @Test
  void aNewLeaderIsMeasuredAgain() {
    takes(c, 1, 121);
    getRarelyFor(100);
    takes(c, 1, 61);
    for (FakeNode node : List.of(a, b, c)) {
      node.header =
          node.header.toBuilder().setTerm(2).setLeader("b:1").setLeaderEndpoint("b:1").build();
    }
    assertThat(getFor(4)).isEqualTo(61);
  }

  private Watch liveWatchAtB() {
    Watch watch = client.watch(Selector.all()).start(new Seen());
    b.watches.last().begins().mark(10);
    return watch;
  }

  /** Lets time pass without gets, while b answers requests for progress. */
  private void watchFor(int seconds) {
    for (int i = 0; i < 10 * seconds; i++) {
      FakeWatches.Stream stream = b.watches.last();
      if (!stream.gone && stream.requests.removeIf(WatchRequest::hasProgress)) {
        stream.mark(15);
      }
      cluster.time.advance(Duration.ofMillis(100));
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aWatchMovesToTheNearbyNodeFromARecentRevision(boolean leads) {
    FakeNode near = leads ? a : c;
    if (leads) {
      takes(a, 1, 61);
      takes(c, 60, 120);
    }
    Watch watch = liveWatchAtB();
    watchFor(5);
    assertThat(b.watches.last().gone).isTrue();
    assertThat(near.watches.last().lastCreate().getFromRevision()).isEqualTo(16);
    near.watches.last().begins().mark(15);
    watchFor(20);
    assertThat(watch.status().state()).isEqualTo(WatchState.LIVE);
    assertThat(near.watches.streams).hasSize(1);
  }

  @Test
  void aFullNearbyNodeFailsNoWatch() {
    getFor(4);
    Watch watch = client.watch(Selector.all()).start(new Seen());
    c.watches.last().refuses(FakeWatches.problem("LIMIT_REACHED"));
    cluster.time.advance(Duration.ofSeconds(1));
    b.watches.last().begins().mark(10);
    watchFor(3);
    assertThat(watch.status().state()).isEqualTo(WatchState.LIVE);
    assertThat(c.watches.streams).hasSize(1);
  }

  @Test
  void aWatchReturnsOnlyAfterTheNearbyNodeHasRecovered() {
    getFor(4);
    Watch watch = client.watch(Selector.all()).start(new Seen());
    c.usual = Reply.Silence.INSTANCE;
    c.watches.last().begins().mark(10).breaks();
    cluster.time.advance(Duration.ofSeconds(1));
    b.watches.last().begins().mark(10);
    watchFor(15);
    assertThat(watch.status().endpoint()).isEqualTo("b:1");
    assertThat(c.watches.streams).hasSize(1);

    takes(c, 1, 61);
    watchFor(10);
    assertThat(c.watches.streams).hasSize(2);
  }
}
