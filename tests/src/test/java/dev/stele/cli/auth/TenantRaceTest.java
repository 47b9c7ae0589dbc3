// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.client.Keys;
import dev.stele.client.ListOptions;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.ConfigDocument;
import dev.stele.server.port.CommandLog.Proposal;
import dev.stele.server.testing.LocalCluster;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Quotas are exact across leader changes. */
@Tag("integration")
final class TenantRaceTest {
  private static final Duration MAX_WAIT = Duration.ofSeconds(60);
  private static final int WRITERS = 50;
  private static final int ROUNDS = Integer.getInteger("tenants.rounds", 3);

  @Test
  void exactlyOneOfFiftyWritersGetsTheLastSlotWhileLeadersAreKilled() throws Exception {
    try (LocalCluster cluster = LocalCluster.start(3);
        StoreClient client =
            StoreClient.builder()
                .endpoints(String.join(",", cluster.endpoints()))
                .requestTimeout(MAX_WAIT)
                .build()) {
      for (int round = 1; round <= ROUNDS; round++) {
        String limit = "limit facts " + round;
        await()
            .atMost(MAX_WAIT)
            .until(() ->
                cluster
                        .node(cluster.awaitLeader(MAX_WAIT))
                        .putPermission("tenant/acme", limit, MAX_WAIT)
                        .join()
                    instanceof Proposal.Decided);
        assertThat(race(cluster, client, round)).filteredOn("won"::equals).hasSize(1);
        assertThat(
                client
                    .facts()
                    .raw()
                    .list(Selector.prefix("config/acme/"), ListOptions.defaults())
                    .join()
                    .facts())
            .hasSize(round);
        assertThat(client.cluster().tenants().join().get(0).usage())
            .containsEntry("facts", (long) round);
      }
      await().atMost(MAX_WAIT).until(() -> client.cluster().compareStates().join().equal());
    }
  }

  /** The leader dies with writes in flight. In every other round it cannot commit them first. */
  private static List<String> race(LocalCluster cluster, StoreClient client, int round)
      throws InterruptedException {
    int leader = cluster.awaitLeader(MAX_WAIT);
    if (round % 2 == 0) {
      cluster.isolate(leader);
    }
    List<CompletableFuture<String>> writes = new ArrayList<>();
    for (int writer = 0; writer < WRITERS; writer++) {
      writes.add(
          client
              .facts()
              .put(
                  Keys.config("acme/" + round + "/" + writer),
                  ConfigDocument.text("text/plain", ""))
              .handle((fact, failure) -> failure == null ? "won" : failure.toString()));
    }
    if (round % 4 == 3) {
      CompletableFuture.anyOf(writes.toArray(CompletableFuture[]::new)).join();
    }
    cluster.kill(leader);
    List<String> outcomes = writes.stream().map(CompletableFuture::join).toList();
    cluster.heal();
    cluster.restart(leader);
    assertThat(cluster.awaitReady(MAX_WAIT)).isTrue();
    assertThat(outcomes)
        .allMatch(it ->
            it.equals("won")
                || it.contains("LimitExceededException: tenant acme uses " + round + " of"));
    return outcomes;
  }
}
