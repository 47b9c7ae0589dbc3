// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.snapshot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.stele.cli.LiveWatch;
import dev.stele.cli.NodeHashes;
import dev.stele.client.Expect;
import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseLoss;
import dev.stele.client.LeaseOptions;
import dev.stele.client.LeaseRef;
import dev.stele.client.LeaseStatus;
import dev.stele.client.ListOptions;
import dev.stele.client.NodeStatus;
import dev.stele.client.PutOptions;
import dev.stele.client.ReadMode;
import dev.stele.client.Registration;
import dev.stele.client.Selector;
import dev.stele.client.StateComparison;
import dev.stele.client.StoreClient;
import dev.stele.client.Watch;
import dev.stele.client.WatchBatch;
import dev.stele.client.WatchInitial;
import dev.stele.client.WatchListener;
import dev.stele.client.error.CompactedException;
import dev.stele.client.error.FencedException;
import dev.stele.client.error.WrongEpochException;
import dev.stele.client.kind.Claim;
import dev.stele.client.kind.DesiredState;
import dev.stele.client.kind.Endpoint;
import dev.stele.client.kind.KindPolicy;
import dev.stele.client.kind.Member;
import dev.stele.client.kind.Pool;
import dev.stele.client.snapshot.SnapshotSaver;
import dev.stele.server.core.model.RevisionScale;
import dev.stele.server.restore.SnapshotRestore.Restored;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/**
 * All disks of a cluster are lost some writes after its last backup, and it comes back from that.
 * Each test looks at the same restored cluster, some of them with clients from before.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("integration")
final class RestoredClusterTest {
  private static final long FLOOR = 1L << 40;
  private static final int FACTS = 1_500;
  private static final FactKey<DesiredState> WEB = Keys.desired("prod/web");
  private static final FactKey<String> NOTE = Keys.json("note/one");
  private static final LeaseOptions HOUR = LeaseOptions.ttl(Duration.ofHours(1));

  private final Map<String, Fact<byte[]>> before = new TreeMap<>();

  /** Before any test writes. */
  private final Map<String, Fact<byte[]>> after = new TreeMap<>();

  private final List<LeaseRef> oldLeases = new ArrayList<>();
  private LostCluster cluster;
  private StoreClient old;
  private StoreClient forgetful;

  /** No test calls it, so it must notice the restore by itself. */
  private StoreClient oldHolder;

  private LeaseHandle held;
  private Watch watch;
  private StoreClient fresh;
  private List<Restored> restored;
  private long lastOldRevision;

  @BeforeAll
  void loseAndRestore(@TempDir Path folder) throws IOException, InterruptedException {
    cluster = LostCluster.start(3);
    old = cluster.client();
    forgetful = cluster.client();
    oldHolder = cluster.client();
    fill();
    Path snapshot = folder.resolve("backup.snapshot");
    SnapshotSaver.of(old).saveTo(snapshot);
    collect(old, before);
    watch = LiveWatch.of(old.watch(Selector.all()).fromNow().start(batch -> {}));
    // What no backup knows of.
    lastOldRevision = old.facts().put(WEB, DesiredState.replicas(99)).join().modRevision();
    cluster.lose();
    restored = cluster.comeBack(snapshot);
    fresh = cluster.client();
    collect(fresh, after);
  }

  private static void collect(StoreClient client, Map<String, Fact<byte[]>> facts) {
    client
        .facts()
        .raw()
        .forEach(Selector.all(), ListOptions.defaults(), fact -> facts.put(fact.key().text(), fact))
        .join();
  }

  private void fill() {
    old.facts().put(Keys.kind("note"), KindPolicy.json()).join();
    old.facts().put(NOTE, "{\"text\":\"\u00fc\"}").join();
    List<CompletableFuture<?>> puts = new ArrayList<>();
    for (int i = 0; i < FACTS; i++) {
      puts.add(old.facts().put(Keys.desired("prod/app-" + i), DesiredState.replicas(i)));
    }
    puts.forEach(CompletableFuture::join);
    old.facts().put(WEB, DesiredState.replicas(1)).join();
    old.facts().put(WEB, DesiredState.replicas(2)).join();
    held = oldHolder.leases().acquire("controllers/web", HOUR).join();
    LeaseRef lease = old.leases().grant("controllers/other", HOUR).join().lease();
    oldLeases.add(lease);
    old.facts()
        .put(Keys.desired("prod/bound"), DesiredState.replicas(1), PutOptions.none().boundTo(lease))
        .join();
    old.claims().define("shards", Pool.listed()).join();
    old.claims().define("vms", new Pool(Pool.Loss.RETIRE, 0, 0, new Pool.Listed())).join();
    assertThat(old.claims().add("shards", List.of("a")).join()).isOne();
    assertThat(old.claims().add("vms", List.of("v")).join()).isOne();
    old.claims().next("shards", lease).join();
    old.claims().next("vms", lease).join();
    var unused =
        forgetful
            .members()
            .register(
                Registration.of("node7", "127.0.0.1:9")
                    .withTtl(Duration.ofHours(1))
                    .withEndpoint(Endpoint.of("web", "127.0.0.1:9")))
            .join();
  }

  @AfterAll
  void close() {
    fresh.close();
    old.close();
    forgetful.close();
    oldHolder.close();
    cluster.close();
  }

  @Test
  void everyFactIsThereAsItWasInTheBackup() {
    int same = 0;
    for (Fact<byte[]> fact : before.values()) {
      if (fact.lease().isEmpty() && !fact.key().text().startsWith("lease/")) {
        Fact<byte[]> there = after.get(fact.key().text());
        assertThat(there).as(fact.key().text()).isNotNull();
        assertThat(there.body()).isEqualTo(fact.body());
        assertThat(there.createRevision()).isEqualTo(fact.createRevision());
        assertThat(there.modRevision()).isEqualTo(fact.modRevision());
        assertThat(there.version()).isEqualTo(fact.version());
        assertThat(there.time()).isPresent().isEqualTo(fact.time());
        same++;
      }
    }
    assertThat(same).isGreaterThan(FACTS);
    assertThat(fresh.facts().get(NOTE).join().fact().orElseThrow().body())
        .isEqualTo("{\"text\":\"\u00fc\"}");
  }

  @Test
  void timesFindRevisionsFromTheStartOfTheNewEpoch() {
    long floor = fresh.cluster().status().join().floor();
    Instant began = fresh.facts().timeOf(floor).join().time().orElseThrow();
    assertThat(fresh.facts().revisionAt(began).join().revision()).isGreaterThanOrEqualTo(floor);
    assertThatThrownBy(() -> fresh.facts().revisionAt(began.minusMillis(1)).join())
        .hasMessageContaining("the oldest available time is " + began);
  }

  @Test
  void allNodesMadeTheSameStateByThemselves() throws InterruptedException {
    assertThat(restored).allMatch(one -> one.meta().equals(restored.get(0).meta()));
    assertThat(restored).allMatch(one -> one.applied().equals(restored.get(0).applied()));
    StateComparison states = NodeHashes.of(fresh, 3);
    assertThat(states.complete()).isTrue();
    assertThat(states.nodes()).extracting(StateComparison.NodeHash::hash).doesNotContainNull();
    assertThat(states.nodes().stream().map(StateComparison.NodeHash::hash).distinct()).hasSize(1);
    await()
        .untilAsserted(() ->
            assertThat(fresh.cluster().status().join().nodes()).allMatch(NodeStatus::healthy));
  }

  @Test
  void leasesAreDroppedAndBoundFactsFollowTheirPolicy() {
    assertThat(fresh.leases().get("controllers/web").join()).isEmpty();
    assertThat(fresh.leases().get("controllers/other").join()).isEmpty();
    assertThat(fresh.leases().get("member/node7").join()).isEmpty();
    assertThat(fresh.facts().get(Keys.desired("prod/bound")).join().fact()).isEmpty();
    assertThat(fresh.facts().get(Keys.endpoint("web/node7")).join().fact()).isEmpty();
    Fact<Member> member = fresh.facts().get(Keys.member("node7")).join().fact().orElseThrow();
    assertThat(member.body().health()).isEqualTo(Member.Health.LOST);
    assertThat(member.modRevision()).isGreaterThan(FLOOR);
    Fact<Claim> shard = fresh.facts().get(Keys.claim("shards/a")).join().fact().orElseThrow();
    assertThat(shard.body().state()).isEqualTo(Claim.State.IDLE);
    Fact<Claim> vm = fresh.facts().get(Keys.claim("vms/v")).join().fact().orElseThrow();
    assertThat(vm.body().state()).isEqualTo(Claim.State.RETIRED);
  }

  @Test
  void newRevisionsAndTokensAreBeyondAllThatTheLostClusterGave() {
    long revision =
        fresh.facts().put(Keys.desired("new"), DesiredState.replicas(1)).join().modRevision();
    long token = fresh.leases().grant("controllers/new", HOUR).join().lease().token();
    assertThat(List.of(revision, token)).allMatch(number -> number > FLOOR);
    assertThat(lastOldRevision).isLessThan(FLOOR);
    assertThat(fresh.cluster().status().join().info().epoch())
        .isEqualTo(RevisionScale.SHORT.timedAfter(revision) - 1);
    assertThat(token).isLessThan(RevisionScale.SHORT_LIMIT);
  }

  @Test
  void historyIsReadableAtTheFloorButNotBefore() {
    fresh.facts().put(Keys.desired("prod/app-7"), DesiredState.replicas(70)).join();
    long floor = RevisionScale.SHORT.firstRevision(fresh.cluster().status().join().info().epoch());
    assertThat(replicas(fresh, "prod/app-7", ReadMode.at(floor))).isEqualTo(7);
    assertThatThrownBy(() -> replicas(fresh, "prod/app-7", ReadMode.at(floor - 1)))
        .hasCauseInstanceOf(CompactedException.class);
    Watch late = fresh.watch(Selector.all()).from(5).start(batch -> {});
    assertThatThrownBy(() -> late.closed().get(20, TimeUnit.SECONDS))
        .hasCauseInstanceOf(CompactedException.class);
  }

  private static long replicas(StoreClient client, String name, ReadMode mode) {
    return client
        .facts()
        .get(Keys.desired(name), mode)
        .join()
        .fact()
        .orElseThrow()
        .body()
        .replicas();
  }

  @Test
  void everyCallOfAClientFromBeforeTheRestoreReportsTheNewEpoch() {
    LeaseRef lease = oldLeases.get(0);
    assertWrongEpoch(old.facts().get(WEB));
    assertWrongEpoch(old.facts().get(WEB, ReadMode.local()));
    assertWrongEpoch(old.facts().put(WEB, DesiredState.replicas(5)));
    assertWrongEpoch(
        old.facts()
            .put(WEB, DesiredState.replicas(5), PutOptions.none().guardedBy(List.of(lease))));
    assertWrongEpoch(old.leases().renew(lease));
    assertWrongEpoch(old.leases().release(lease));
    assertWrongEpoch(watch.closed());
    assertWrongEpoch(old.leader("any"));
    assertThatThrownBy(old.lock("any")::lock)
        .isInstanceOf(WrongEpochException.class)
        .hasMessageContaining("forgetEpoch()");
    assertThat(replicas(fresh, "prod/web", ReadMode.linearizable())).isEqualTo(2);
  }

  @Test
  void aHolderFromBeforeHasLostItsLease() throws Exception {
    LeaseStatus status = held.lost().get(30, TimeUnit.SECONDS);
    assertThat(status.loss()).contains(LeaseLoss.FENCED);
  }

  @Test
  void aGuardFromBeforeIsFencedEvenUnderTheNewEpoch() {
    PutOptions guarded = PutOptions.none().guardedBy(oldLeases);
    assertThatThrownBy(() -> fresh.facts().put(WEB, DesiredState.replicas(5), guarded).join())
        .hasCauseInstanceOf(FencedException.class);
    PutOptions stale = PutOptions.none().expect(Expect.revision(lastOldRevision));
    assertThatThrownBy(() -> fresh.facts().put(WEB, DesiredState.replicas(5), stale).join())
        .isNotNull();
  }

  @Test
  void aClientThatForgotTheEpochBeginsAnewFromTheInitialState() throws Exception {
    try (StoreClient client = cluster.client()) {
      // One that was there before: it knows the lost epoch from its first answer.
      assertThat(client.facts().get(WEB).join().fact()).isPresent();
    }
    forgetful.forgetEpoch();
    ConcurrentLinkedQueue<String> seen = new ConcurrentLinkedQueue<>();
    CompletableFuture<Long> complete = new CompletableFuture<>();
    CompletableFuture<String> change = new CompletableFuture<>();
    WatchListener listener =
        new WatchListener() {
          @Override
          public void onInitial(WatchInitial page) {
            page.facts().forEach(fact -> seen.add(fact.key().text()));
            if (page.last()) {
              complete.complete(page.revision());
            }
          }

          @Override
          public void onBatch(WatchBatch batch) {
            batch.events().forEach(event -> change.complete(event.key().text()));
          }
        };
    try (Watch anew =
        forgetful.watch(Selector.prefix("desired/prod/app-")).fromInitialState().start(listener)) {
      assertThat(complete.get(20, TimeUnit.SECONDS)).isGreaterThanOrEqualTo(FLOOR);
      assertThat(seen).hasSize(FACTS);
      forgetful.facts().put(Keys.desired("prod/app-3"), DesiredState.replicas(3)).join();
      assertThat(change.get(20, TimeUnit.SECONDS)).isEqualTo("desired/prod/app-3");
      assertThat(anew.position()).isGreaterThan(FLOOR);
    }
  }

  private static void assertWrongEpoch(CompletableFuture<?> asked) {
    assertThatThrownBy(() -> asked.get(30, TimeUnit.SECONDS))
        .hasCauseInstanceOf(WrongEpochException.class)
        .hasMessageContaining("forgetEpoch()");
  }
}
