// SPDX-License-Identifier: Apache-2.0
package dev.stele.examples;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.client.Calls;
import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.ConfigDocument;
import dev.stele.client.kind.Member.Health;
import dev.stele.client.kind.Rollout;
import dev.stele.client.kind.Rollout.Phase;
import dev.stele.examples.Deployer.Agent;
import dev.stele.examples.Deployer.Shift;
import dev.stele.server.testing.StoreExtension;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

@Tag("integration")
final class DeployerTest {
  @RegisterExtension static final StoreExtension STORE = StoreExtension.nodes(1).build();

  private static final Duration MAX_WAIT = Duration.ofSeconds(30);
  private static final Duration WATCH = Duration.ofMillis(100);
  private static final List<String> CLUSTERS = List.of("eu", "us");

  private final CompletableFuture<Void> usersMoved = new CompletableFuture<>();
  private volatile boolean wasIll;

  /** A cluster recovers only after its users have moved: a controller may miss a brief illness. */
  private Health install(String version) {
    if (version.equals("bad")) {
      wasIll = true;
      return Health.DEGRADED;
    }
    if (wasIll) {
      assertThat(usersMoved).succeedsWithin(MAX_WAIT.multipliedBy(2));
    }
    return Health.HEALTHY;
  }

  private static void awaitPhase(StoreClient store, Fact<Rollout> rollout, Phase phase) {
    await()
        .atMost(MAX_WAIT)
        .until(() ->
            Calls.await(store.facts().get(rollout.key())).fact().orElseThrow().body().phase()
                == phase);
  }

  private static String users(StoreClient store) throws InterruptedException {
    return Calls.await(store.facts().get(Deployer.trafficKey("web")))
        .fact()
        .map(Fact::body)
        .map(ConfigDocument::text)
        .orElse("");
  }

  @Test
  void aVersionThatMakesAClusterIllGoesBackAndItsUsersGoElsewhere() throws Exception {
    try (StoreClient store = PatientClient.connect(STORE.endpoints());
        Deployer deployer = new Deployer(store, "web");
        Agent eu = new Agent(store, "eu", "web", this::install);
        Agent us = new Agent(store, "us", "web", this::install)) {
      awaitPhase(store, deployer.deploy("good", CLUSTERS, WATCH), Phase.SUCCEEDED);
      assertThat(List.of(eu.runs(), us.runs())).containsExactly("good", "good");
      await().atMost(MAX_WAIT).until(() -> users(store).equals("eu"));

      Fact<Rollout> bad = deployer.deploy("bad", CLUSTERS, WATCH);
      awaitPhase(store, bad, Phase.ROLLED_BACK);
      await().atMost(MAX_WAIT).until(() -> users(store).equals("us"));
      usersMoved.complete(null);
      await().atMost(MAX_WAIT).until(() -> eu.runs().equals("good"));
      assertThat(us.runs()).isEqualTo("good");
      FactKey<Shift> shift = FactKey.of(Deployer.SHIFT, "traffic/web");
      assertThat(Calls.await(store.facts().get(shift)).fact().orElseThrow().body())
          .isEqualTo(new Shift("eu", "us"));
    }
  }
}
