// SPDX-License-Identifier: Apache-2.0
package dev.stele.tests;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseOptions;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.Watch;
import dev.stele.client.controller.Controller;
import dev.stele.client.controller.Next;
import dev.stele.client.error.FencedException;
import dev.stele.client.error.LeaseHeldException;
import dev.stele.client.kind.DesiredState;
import dev.stele.client.kind.Kinds;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.testing.FreePorts;
import dev.stele.server.testing.StoreExtension;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Controllers, leases, watches and embedding on three real nodes. These run in {@code mvn verify},
 * so they assert only what holds at any speed: timeouts and TTLs merely guard against a hang.
 */
@Timeout(300)
final class EndToEndTest {
  private static final Duration TIMEOUT = Duration.ofMinutes(1);

  @RegisterExtension static final StoreExtension STORE = StoreExtension.nodes(3).build();

  private record Reconciled(String process, long replicas, long token) {}

  @Test
  void standbyControllerTakesOverWithAHigherFencingToken() throws InterruptedException {
    FactKey<DesiredState> web = Keys.desired("controlled/web");
    BlockingQueue<Reconciled> reconciled = new LinkedBlockingQueue<>();
    try (StoreClient first = connect(STORE.cluster().endpoints());
        StoreClient second = connect(STORE.cluster().endpoints());
        Controller leading = startController(first, "first", reconciled)) {
      put(first, web, 3);
      Reconciled before = reconciled.take();
      assertThat(before.replicas()).isEqualTo(3);

      try (Controller standby = startController(second, "second", reconciled)) {
        leading.close();
        put(second, web, 5);
        Reconciled after = reconciled.take();
        while (after.replicas() != 5) {
          after = reconciled.take();
        }
        assertThat(after.process()).isEqualTo("second");
        assertThat(after.token()).isGreaterThan(before.token());
      }
    }
  }

  @Test
  void leaseSurvivesAFailoverAndFencesItsFormerHolder() throws InterruptedException {
    FactKey<DesiredState> web = Keys.desired("leased/web");
    LeaseOptions options = LeaseOptions.ttl(TIMEOUT);
    try (StoreClient first = connect(STORE.cluster().endpoints());
        StoreClient second = connect(STORE.cluster().endpoints())) {
      LeaseHandle former = first.leases().acquire("scheduler", options.holder("first")).join();
      killLeader();
      assertThatThrownBy(second.leases().acquire("scheduler", options.holder("second"))::join)
          .hasCauseInstanceOf(LeaseHeldException.class);

      former.release().join();
      LeaseHandle current = second.leases().acquire("scheduler", options.holder("second")).join();
      assertThat(current.token()).isGreaterThan(former.token());
      second.facts().guardedBy(current).put(web, DesiredState.replicas(5)).join();
      assertThatThrownBy(
              first.facts().guardedBy(former.ref()).put(web, DesiredState.replicas(3))::join)
          .hasCauseInstanceOf(FencedException.class);
      assertThat(replicas(first, web)).isEqualTo(5);
    }
  }

  @Test
  void watchDeliversEachWriteOnceAndInOrderWhileEveryNodeRestarts() throws InterruptedException {
    FactKey<DesiredState> web = Keys.desired("watched/web");
    BlockingQueue<Long> revisions = new LinkedBlockingQueue<>();
    try (StoreClient store = connect(STORE.cluster().endpoints())) {
      long first = put(store, web, 10);
      try (Watch watch =
          store
              .watch(Selector.prefix("desired/watched/"))
              .from(first)
              .start(batch -> batch.events().forEach(event -> revisions.add(event.revision())))) {
        assertThat(revisions.take()).isEqualTo(first);
        for (int node = 0; node < 3; node++) {
          STORE.cluster().kill(node);
          List<Long> written = List.of(put(store, web, 1), put(store, web, 2));
          assertThat(List.of(revisions.take(), revisions.take())).isEqualTo(written);
          STORE.cluster().restart(node);
          assertThat(STORE.cluster().awaitReady(TIMEOUT)).isTrue();
        }
      }
    }
  }

  @Test
  void embeddedNodesKeepAWriteAcrossTheirRestart(@TempDir Path data) throws InterruptedException {
    FactKey<DesiredState> web = Keys.desired("embedded/web");
    int firstPort = FreePorts.findRow(9);
    for (boolean restarted : List.of(false, true)) {
      try (StoreServer n0 = startEmbedded(data, firstPort, 0);
          StoreServer n1 = startEmbedded(data, firstPort, 1);
          StoreServer n2 = startEmbedded(data, firstPort, 2)) {
        for (StoreServer node : List.of(n0, n1, n2)) {
          assertThat(node.awaitReady(TIMEOUT)).isTrue();
        }
        try (StoreClient store = connect(List.of((restarted ? n2 : n0).apiAddress().toString()))) {
          if (!restarted) {
            put(store, web, 3);
          }
          assertThat(replicas(store, web)).isEqualTo(3);
        }
      }
    }
  }

  private static StoreServer startEmbedded(Path data, int firstPort, int node) {
    List<String> members = new ArrayList<>();
    for (int i = 0; i < 3; i++) {
      int port = firstPort + 3 * i;
      members.add("n" + i + "=127.0.0.1:" + port + "/127.0.0.1:" + (port + 1));
    }
    return StoreServer.start(
        StoreConfig.builder()
            .dataDir(data.resolve("n" + node))
            .ports(firstPort + 3 * node)
            .set("raft.min-free-space", "0B")
            .set("storage.reserve", "0B")
            .set("node.id", "n" + node)
            .set("cluster.secret", "the-secret-of-this-test-cluster-only")
            .set("cluster.nodes", String.join(",", members))
            .build());
  }

  private static Controller startController(
      StoreClient store, String process, BlockingQueue<Reconciled> reconciled) {
    return store
        .controller("web")
        .of(Kinds.DESIRED, "controlled/")
        .start(pass -> {
          long replicas = pass.fact().orElseThrow().body().replicas();
          reconciled.add(new Reconciled(process, replicas, pass.token()));
          return Next.done();
        });
  }

  private static StoreClient connect(List<String> endpoints) {
    return StoreClient.builder().endpoints(endpoints).requestTimeout(TIMEOUT).build();
  }

  private static void killLeader() throws InterruptedException {
    STORE.cluster().kill(STORE.cluster().awaitLeader(TIMEOUT));
  }

  private static long put(StoreClient store, FactKey<DesiredState> key, int replicas) {
    return store.facts().put(key, DesiredState.replicas(replicas)).join().modRevision();
  }

  private static long replicas(StoreClient store, FactKey<DesiredState> key) {
    return store.facts().get(key).join().fact().orElseThrow().body().replicas();
  }
}
