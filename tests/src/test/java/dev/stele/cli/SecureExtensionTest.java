// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.stele.client.FencedLock;
import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.controller.LeaderWatch;
import dev.stele.client.error.ForbiddenException;
import dev.stele.client.informer.Informer;
import dev.stele.client.kind.DesiredState;
import dev.stele.client.kind.Kinds;
import dev.stele.server.testing.StoreExtension;
import dev.stele.tls.TlsFiles;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Uses a secure cluster as the tests of other projects do: with the client, and chosen rights. */
@Tag("integration")
final class SecureExtensionTest {
  @RegisterExtension
  private static final StoreExtension STORE = StoreExtension.nodes(1).secure().build();

  private static StoreClient open(TlsFiles files) {
    return StoreClient.builder()
        .endpoints(STORE.endpoints())
        .requestTimeout(Duration.ofSeconds(60))
        .tls(files.authorities(), files.certificate().orElseThrow(), files.key().orElseThrow())
        .build();
  }

  private static void put(StoreClient store, String name) {
    store.facts().put(Keys.desired(name), DesiredState.replicas(3)).join();
  }

  @Test
  void locksAndLeaderWatchesNeedRightsOnlyOnTheirLeases() throws Exception {
    CompletableFuture<Long> seen = new CompletableFuture<>();
    try (StoreClient store = open(STORE.client("locker", "write lease/a/", "read lease/a/b"));
        FencedLock.Hold hold = store.lock("a/b", Duration.ofHours(1)).hold();
        LeaderWatch watch =
            store.watchLeader("a/b", it -> seen.complete(it.orElseThrow().token()))) {
      assertThat(seen.get(30, TimeUnit.SECONDS)).isEqualTo(hold.token());
      assertThat(watch.leader()).isEqualTo(store.leader("a/b").join());
      store.lock("a//" + "x".repeat(999)).hold().close();
      assertThatThrownBy(store.lock("/a/b")::lock).isInstanceOf(ForbiddenException.class);
    }
  }

  @Test
  void anInformerOfSeveralPrefixesNeedsRightsOnlyOnThem() throws InterruptedException {
    TlsFiles narrow =
        STORE.client("reader", "read desired/a/", "read desired/c/", "read config/a/");
    try (StoreClient admin = open(STORE.admin("root"));
        StoreClient reader = open(narrow)) {
      List.of("a/1", "b/1").forEach(name -> put(admin, name));
      try (Informer informer =
          reader
              .informer()
              .select(Kinds.DESIRED, "a/")
              .select(Kinds.DESIRED, "c/")
              .select(Kinds.CONFIG, "a/")
              .start()) {
        informer.atLeast(0).orTimeout(30, TimeUnit.SECONDS).join();
        List.of("b/2", "c/2").forEach(name -> put(admin, name));
        await()
            .atMost(Duration.ofSeconds(30))
            .untilAsserted(() ->
                assertThat(informer.view().list(Kinds.DESIRED, ""))
                    .map(fact -> fact.key().name())
                    .containsExactly("a/1", "c/2"));
      }
    }
  }

  @Test
  void eachClientIsLimitedToItsRules() throws InterruptedException {
    try (StoreClient deployer = open(STORE.client("deployer", "read /", "write desired/prod/"));
        StoreClient stranger = open(STORE.cluster().client("stranger"));
        StoreClient admin = open(STORE.admin("root"))) {
      put(deployer, "prod/web");
      put(admin, "test/web");
      assertThat(deployer.facts().get(Keys.desired("test/web")).join().fact()).isPresent();
      assertThatThrownBy(() -> put(deployer, "test/web"))
          .hasCauseInstanceOf(ForbiddenException.class)
          .hasMessageContaining("client/deployer may not write desired/test/web");
      assertThatThrownBy(() -> put(stranger, "prod/web"))
          .hasCauseInstanceOf(ForbiddenException.class);
    }
    assertThatThrownBy(() -> STORE.client("deployer", "write everything"))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("line 1");
  }
}
