// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.client.ClaimHandle;
import dev.stele.client.Expect;
import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.Got;
import dev.stele.client.Keys;
import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseOptions;
import dev.stele.client.MemberHandle;
import dev.stele.client.Operation;
import dev.stele.client.Registration;
import dev.stele.client.ReportOutcome;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.Watch;
import dev.stele.client.WatchListener;
import dev.stele.client.kind.Claim;
import dev.stele.client.kind.ConfigDocument;
import dev.stele.client.kind.DesiredState;
import dev.stele.client.kind.Endpoint;
import dev.stele.client.kind.Kinds;
import dev.stele.client.kind.Pool;
import dev.stele.proto.v1.KeyRange;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Runs the first examples that a new user sees, as they are printed in the docs. */
final class SurfaceExampleTest {
  @Test
  void examplesCompileAndWork() {
    WatchListener listener = batch -> {};
    try (FakeCluster cluster = new FakeCluster();
        StoreClient store = cluster.client("a:1")) {
      Fact<DesiredState> web =
          store.facts().put(Keys.desired("prod/web"), DesiredState.replicas(3)).join();
      LeaseHandle lease =
          store
              .leases()
              .acquire("controllers/scheduler", LeaseOptions.ttl(Duration.ofSeconds(10)))
              .join();
      store
          .facts()
          .guardedBy(lease)
          .put(web.key(), DesiredState.replicas(5), Expect.unchanged(web))
          .join();
      Watch watch =
          store
              .watch(Selector.prefix("desired/"))
              .from(web.modRevision() + 1)
              .named("edge-7")
              .start(listener);
      watch.close();
      assertThat(cluster.a.received(2, dev.stele.proto.v1.PutRequest.class).getGuards(0).getToken())
          .isEqualTo(lease.token());
    }
  }

  @Test
  void expectUnchangedUsesTheReadRevisionOrAbsence() {
    try (FakeCluster cluster = new FakeCluster();
        StoreClient store = cluster.client("a:1")) {
      FactKey<DesiredState> web = Keys.desired("prod/web");
      Got<DesiredState> read = store.facts().get(web).join();
      assertThat(Expect.unchanged(read)).isEqualTo(Expect.revision(1));
      assertThat(Expect.unchanged(new Got<>(Optional.empty(), read.info())))
          .isEqualTo(Expect.absent());
    }
  }

  @Test
  void typedKeyWatchDeliversInitialStateAndChanges() {
    List<String> seen = new ArrayList<>();
    try (FakeCluster cluster = new FakeCluster();
        StoreClient store = cluster.client("a:1")) {
      FactKey<DesiredState> web = Keys.desired("prod/web");
      store
          .watch(Selector.key(web))
          .fromInitialState()
          .start(
              Kinds.DESIRED,
              event ->
                  seen.add(
                      event.revision()
                          + event.key().name()
                          + event.fact().map(fact -> fact.body().replicas())));
      FakeWatches.Stream stream = cluster.a.watches.last();
      KeyRange asked = stream.lastCreate().getSelector().getRange();
      assertThat(asked.getFrom().toStringUtf8()).isEqualTo(web.text());
      assertThat(asked.getTo().toStringUtf8()).isEqualTo(web.text() + "\0");
      stream
          .begins()
          .page(10, true, FakeWatches.fact(5, web, DesiredState.replicas(3)))
          .events(false, FakeWatches.put(11, web, DesiredState.replicas(4)))
          .events(false, FakeWatches.delete(12, web.text()));
      assertThat(seen)
          .containsExactly(
              "5prod/webOptional[3]", "11prod/webOptional[4]", "12prod/webOptional.empty");
    }
  }

  @Test
  void aMemberTakesAClaimAndWorksUnderIt() {
    try (FakeCluster cluster = new FakeCluster();
        StoreClient store = cluster.client("a:1")) {
      store.claims().define("shards", Pool.listed()).join();
      store.claims().add("shards", List.of("0", "1", "2")).join();

      MemberHandle worker =
          store
              .members()
              .register(
                  Registration.of("rack1/node7", "10.0.0.7:8080")
                      .withEndpoint(Endpoint.of("web", "10.0.0.7:8080")))
              .join();
      ClaimHandle shard = store.claims().next("shards", worker.lease()).join();
      CompletableFuture<Long> handedBack = shard.draining().thenCompose(left -> shard.release());
      store
          .facts()
          .txn()
          .when(shard.stillOwned())
          .then(Operation.put(Keys.config("shards/" + shard.grant().item()), document()))
          .commit()
          .join();
      ReportOutcome outcome = worker.report(Map.of("slots", 7L)).join();
      store.claims().drain(shard.grant().key(), Duration.ofSeconds(30)).join();

      assertThat(outcome).isInstanceOf(ReportOutcome.Unchanged.class);
      assertThat(handedBack).isNotDone();
      cluster
          .a
          .watches
          .last()
          .begins()
          .events(
              false,
              FakeWatches.put(
                  103,
                  shard.grant().key(),
                  new Claim(FakeClaims.OWNER, 1, Claim.State.DRAINING, 30_000)));
      assertThat(handedBack).isCompletedWithValue(91L);
    }
  }

  private static ConfigDocument document() {
    return ConfigDocument.of("text/plain", new byte[] {1});
  }
}
