// SPDX-License-Identifier: Apache-2.0
package dev.stele.examples;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.client.AppliedQuery;
import dev.stele.client.Calls;
import dev.stele.client.Fact;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.ConfigDocument;
import dev.stele.client.rollout.LiveConfigBuilder.Change;
import dev.stele.examples.ChainCoordinator.Chain;
import dev.stele.examples.ChainCoordinator.Node;
import dev.stele.server.testing.StoreExtension;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

final class ChainCoordinatorTest {
  @RegisterExtension static final StoreExtension STORE = StoreExtension.nodes(1).build();

  private static final Duration PATIENCE = Duration.ofSeconds(30);

  private final Set<String> broken = ConcurrentHashMap.newKeySet();

  private Node node(StoreClient store, String name) throws InterruptedException {
    return new Node(
        store,
        "c1",
        name,
        chain -> {
          if (broken.contains(name)) {
            throw new IllegalStateException("can't reach the others");
          }
        });
  }

  private static Fact<ConfigDocument> document(StoreClient store, String chain)
      throws InterruptedException {
    return Calls.await(store.facts().get(ChainCoordinator.key(chain))).fact().orElseThrow();
  }

  private static void awaitChain(StoreClient store, String chain, String nodes) {
    await()
        .atMost(PATIENCE)
        .untilAsserted(
            () -> assertThat(document(store, chain).body().text()).matches("\\d+ " + nodes));
  }

  @Test
  void whoDoesNotApplyTheOrderIsLeftOutUntilItDoes() throws Exception {
    try (StoreClient store = StoreClient.connect(STORE.endpoints());
        ChainCoordinator coordinator = new ChainCoordinator(store, Duration.ofSeconds(5));
        Node a = node(store, "a")) {
      assertThat(coordinator).isNotNull();
      ChainCoordinator.create(store, "c1", "a");
      Node b = node(store, "b");
      awaitChain(store, "c1", "a b");
      broken.add("b");
      Node c = node(store, "c");
      awaitChain(store, "c1", "a c");
      broken.clear();
      c.close();
      awaitChain(store, "c1", "a b");
      await().atMost(PATIENCE).until(() -> a.chain().after("a").filter("b"::equals).isPresent());
      b.close();
    }
  }

  /** Of the order a b c, c applies it first, then b refuses it, and a is still at it by then. */
  @Test
  @SuppressWarnings("try") // the coordinator and the nodes work by themselves
  void aRefusalTakesNoTimeFromTheOthers() throws Exception {
    Change<Chain> slowly =
        chain -> {
          if (chain.nodes().size() == 3) {
            TimeUnit.SECONDS.sleep(1);
          }
        };
    try (StoreClient store = StoreClient.connect(STORE.endpoints());
        ChainCoordinator coordinator = new ChainCoordinator(store, PATIENCE)) {
      ChainCoordinator.create(store, "c2", "a");
      try (Node a = new Node(store, "c2", "a", slowly);
          Node b = new Node(store, "c2", "b", chain -> refuseAfterC(store, chain))) {
        awaitChain(store, "c2", "a b");
        try (Node c = new Node(store, "c2", "c", chain -> {})) {
          awaitChain(store, "c2", "a c");
        }
      }
    }
  }

  private static void refuseAfterC(StoreClient store, Chain chain) throws InterruptedException {
    if (chain.nodes().contains("c")) {
      AppliedQuery query = AppliedQuery.of(document(store, "c2").modRevision());
      Calls.await(store.cluster().awaitApplied(query.expecting("chains/c2/c").timeout(PATIENCE)));
      throw new IllegalStateException("can't reach c");
    }
  }
}
