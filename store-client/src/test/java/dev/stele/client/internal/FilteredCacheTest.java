// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import static dev.stele.client.internal.FakeWatches.delete;
import static dev.stele.client.internal.FakeWatches.fact;
import static dev.stele.client.internal.FakeWatches.problem;
import static dev.stele.client.internal.FakeWatches.put;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.client.FactFilter;
import dev.stele.client.Keys;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.error.InvalidRequestException;
import dev.stele.client.informer.Index;
import dev.stele.client.informer.Informer;
import dev.stele.client.informer.InformerBuilder;
import dev.stele.client.informer.InformerView;
import dev.stele.client.internal.replica.Informers;
import dev.stele.client.kind.FactKind;
import dev.stele.client.kind.Kinds;
import dev.stele.client.replica.Replica;
import dev.stele.client.replica.ReplicaBuilder;
import dev.stele.proto.v1.ListResponse;
import dev.stele.proto.v1.WatchEvent;
import dev.stele.snapshot.place.SnapshotPlaces;
import io.grpc.Status;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Informers and replicas with a filter. */
final class FilteredCacheTest {
  private static final FactKind<byte[]> X = Kinds.raw("x");
  private static final FactFilter MINE = FactFilter.equal("host", "a");

  @TempDir private Path directory;
  @AutoClose private final FakeCluster cluster = new FakeCluster();
  private final StoreClient client = cluster.client("a:1");
  private final List<String> heard = new ArrayList<>();
  private final Index<byte[]> index = Index.of(X, _ -> List.of("any"));

  private FakeWatches.Stream stream() {
    return cluster.a.watches.last();
  }

  private Informer loaded() {
    Informer informer = client.informer().select(X, "", MINE).index(index).start();
    stream().begins().page(10, true, fact(7, "x/a"), fact(8, "x/b"));
    informer.listen(changes ->
        changes.forEach(it ->
            heard.add(
                (it.isUnmatched() ? "unmatched " : it.isDeleted() ? "deleted " : "put ")
                    + it.key().name())));
    heard.clear();
    return informer;
  }

  private static WatchEvent event(WatchEvent.Type type, long revision, String key) {
    return delete(revision, key).toBuilder().setType(type).setProblem("not JSON").build();
  }

  @Test
  void aListenerTellsARemovalFromADelete() {
    Informer informer = loaded();
    stream().events(false, event(WatchEvent.Type.UNMATCHED, 11, "x/a"), delete(11, "x/b"));
    assertThat(heard).containsExactly("unmatched a", "deleted b");
    assertThat(informer.view()).isEmpty();
  }

  @Test
  void afterAReloadTheListenerWaitsUntilTheStoreSaysWhichKeysExist() {
    Informer informer = loaded();
    stream().ends(problem("COMPACTED").setFloor(20));
    cluster.a.fails(Status.PERMISSION_DENIED.asRuntimeException());
    cluster.a.answers(
        ListResponse.newBuilder()
            .setHeader(cluster.a.header)
            .setRevision(30)
            .addFacts(fact(25, "x/b"))
            .build());
    stream().begins().page(30, true);
    assertThat(informer.view()).isEmpty();
    assertThat(heard).isEmpty();
    assertThat(informer.status().trouble().orElseThrow()).contains("whether facts were deleted");
    cluster.time.advance(Duration.ofSeconds(1));
    assertThat(heard).containsExactly("deleted a", "unmatched b");
    assertThat(informer.status().trouble()).isEmpty();
  }

  @Test
  void anUndecidedFactIsReportedAndIsNoRemoval() {
    Informer informer = loaded();
    stream().events(false, event(WatchEvent.Type.UNDECIDED, 11, "x/a"));
    assertThat(heard).isEmpty();
    assertThat(informer.status().trouble().orElseThrow()).contains("x/a", "not JSON");
    assertThat(informer.view().unreadable()).hasSize(1);
    assertThatThrownBy(() -> informer.view().get(Keys.raw("x/a"))).hasMessageContaining("not JSON");
    assertThatThrownBy(() -> informer.view().list(X, "")).hasMessageContaining("x/a");
    assertThatThrownBy(() -> informer.view().by(index, "any")).hasMessageContaining("x/a");
    assertThat(informer.view().skippingUnreadable().list(X, "")).hasSize(1);
    assertThat(informer.view().skippingUnreadable().by(index, "any")).hasSize(1);

    stream().events(false, event(WatchEvent.Type.UNMATCHED, 12, "x/a"));
    assertThat(heard).containsExactly("unmatched a");
    assertThat(informer.status().trouble()).isEmpty();
  }

  private Replica replica(FactFilter filter) {
    Replica replica = client.replica(Selector.prefix("x/")).where(filter).cache(directory).start();
    cluster.time.advance(Duration.ofSeconds(2));
    return replica;
  }

  @Test
  void aDiskCopyServesOnlyItsOwnFilterAndRemembersWhatIsUndecided() {
    try (Replica _ = replica(MINE)) {
      stream().begins().page(10, true, fact(7, "x/a"));
      stream().events(false, put(11, "x/b"), event(WatchEvent.Type.UNDECIDED, 11, "x/c"));
    }
    for (FactFilter other : List.of(FactFilter.all(), FactFilter.equal("host", "b"))) {
      try (Replica replica = replica(other)) {
        assertThat(replica.status().state()).isEmpty();
      }
    }
    try (Replica again = replica(MINE)) {
      assertThat(again.view().size()).isEqualTo(2);
      assertThat(again.status().trouble().orElseThrow()).contains("x/c", "not JSON");
      assertThatThrownBy(() -> again.get(Keys.raw("x/c"))).hasMessageContaining("not JSON");
    }
  }

  @Test
  void aRejectedFilterFailsTheWaitsOfTheApplicationAndIsTriedAgain() {
    Informer informer = client.informer().select(X, "", MINE).start();
    CompletableFuture<InformerView> application = informer.atLeast(0);
    CompletableFuture<InformerView> controller = Informers.loaded(informer);
    stream().refuses(problem("INVALID_FIELD"));
    stream().refuses(problem("INVALID_FIELD"));
    cluster.time.advance(Duration.ofSeconds(4));
    assertThat(application.exceptionNow()).isInstanceOf(InvalidRequestException.class);
    assertThat(controller).isNotDone();
    stream().begins().page(10, true);
    assertThat(controller).isCompleted();
    assertThat(informer.atLeast(0)).isCompleted();
  }

  @Test
  @Tag("integration")
  void aRejectedFilterEndsTheWaitForAReplica() throws Exception {
    Replica replica = replica(MINE);
    FutureTask<?> early = new FutureTask<>(() -> replica.awaitReady(Duration.ofHours(1)), null);
    Thread waiter = Thread.ofVirtual().start(early);
    while (waiter.getState() != Thread.State.TIMED_WAITING) {
      Thread.onSpinWait();
    }
    stream().refuses(problem("INVALID_FIELD"));
    assertThatThrownBy(() -> early.get(20, TimeUnit.SECONDS))
        .hasCauseInstanceOf(InvalidRequestException.class);
    assertThatThrownBy(() -> replica.awaitReady(Duration.ofHours(1)))
        .isInstanceOf(InvalidRequestException.class);
  }

  @Test
  void informersShareAWatchOnlyIfTheirFiltersAreEqual() {
    loaded();
    assertThat(client.informer().select(X, "", MINE).start().view().size()).isEqualTo(2);
    assertThat(client.informer().select(X, "").start().status().state()).isEmpty();
  }

  @Test
  void cachesRefuseOverlappingOrTooManyFiltersAndFilteredSnapshots() throws Exception {
    InformerBuilder informer = client.informer().select(X, "a", MINE);
    assertThatThrownBy(() -> informer.select(X, "")).hasMessageContaining("overlap");
    for (int i = 1; i < InformerBuilder.MAX_FILTERS; i++) {
      informer.select(X, i + "/", MINE);
    }
    assertThatThrownBy(() -> informer.select(X, "z", MINE)).hasMessageContaining("at most 16");
    ReplicaBuilder replica =
        client.replica(Selector.all()).where(MINE).place(SnapshotPlaces.open(directory.toString()));
    assertThatThrownBy(replica::start).hasMessageContaining("published snapshot");
  }
}
