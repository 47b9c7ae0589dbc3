// SPDX-License-Identifier: Apache-2.0
package dev.stele.tests.contract;

import static dev.stele.client.Calls.await;
import static dev.stele.tests.contract.Run.COUNTER;
import static dev.stele.tests.contract.Run.FOREVER;
import static dev.stele.tests.contract.Run.counter;
import static dev.stele.tests.contract.Run.until;
import static dev.stele.tests.contract.Run.value;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.client.Cluster;
import dev.stele.client.ClusterNode;
import dev.stele.client.Compare;
import dev.stele.client.ConnectionStatus;
import dev.stele.client.Expect;
import dev.stele.client.Facts;
import dev.stele.client.HistoryOptions;
import dev.stele.client.Keys;
import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseOptions;
import dev.stele.client.ListOptions;
import dev.stele.client.NodeStatus;
import dev.stele.client.Operation;
import dev.stele.client.PageOptions;
import dev.stele.client.PutOptions;
import dev.stele.client.RawFacts;
import dev.stele.client.ReadMode;
import dev.stele.client.StoreClient;
import dev.stele.client.Txn;
import dev.stele.client.controller.Outbox;
import dev.stele.client.error.CompareFailedException;
import dev.stele.client.kind.KindPolicy;
import dev.stele.client.kind.Kinds;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;

/** The rows for facts, the outbox, the cluster and the client itself. */
final class FactRows {
  private FactRows() {}

  static void put(Run r) throws Exception {
    Facts facts = r.store.facts();
    r.assertPlainPut(2, facts.put(r.key, counter(2), Expect.revision(r.seed(1))));
    await(facts.put(r.key, counter(3)));
    r.assertReplaced(3);
    await(facts.put(r.key, counter(4), PutOptions.none()));
    r.assertReplaced(4);
    long revision = await(facts.raw().put(r.key, new byte[] {'5'}, PutOptions.none())).revision();
    r.assertReplaced(5);
    assertThat(r.store.lastRevision()).isGreaterThanOrEqualTo(revision);
  }

  static void read(Run r) throws Exception {
    Facts facts = r.store.facts();
    long revision = r.seed(1);
    ListOptions all = ListOptions.defaults();
    assertThat(value(await(facts.get(r.key)).fact())).isOne();
    assertThat(value(await(facts.get(r.key, ReadMode.at(revision))).fact())).isOne();
    assertThat(await(facts.list(COUNTER, r.prefix, all)).facts()).hasSize(1);
    assertThat(await(facts.forEach(COUNTER, r.prefix, all, fact -> {})).count()).isOne();
    assertThat(await(facts.history(r.key, HistoryOptions.defaults())).changes()).hasSize(1);
    PageOptions first = PageOptions.defaults();
    assertThat(await(facts.list(COUNTER, r.prefix)).facts()).hasSize(1);
    assertThat(await(facts.page(COUNTER, r.prefix, first)).facts()).hasSize(1);
    assertThat(await(facts.historyPage(r.key, first)).changes()).hasSize(1);
    Instant time = await(facts.timeOf(revision)).time().orElseThrow();
    assertThat(await(facts.revisionAt(time)).revision()).isGreaterThanOrEqualTo(revision);
    RawFacts raw = facts.raw();
    assertThat(await(raw.get(r.key, ReadMode.linearizable())).fact()).isPresent();
    assertThat(await(raw.list(r.selector, all)).facts()).hasSize(1);
    assertThat(await(raw.page(r.selector, first)).facts()).hasSize(1);
    assertThat(await(raw.historyPage(r.key, first)).changes()).hasSize(1);
    assertThat(await(raw.forEach(r.selector, all, fact -> {})).count()).isOne();
    assertThat(await(raw.history(r.key, HistoryOptions.defaults())).changes()).hasSize(1);
  }

  static void update(Run r) throws Exception {
    r.seed(1);
    Function<Optional<AtomicLong>, AtomicLong> inPlace =
        body -> {
          body.orElseThrow().incrementAndGet();
          return body.orElseThrow();
        };
    AtomicLong total = new AtomicLong(1);
    r.together(i -> {
      try {
        await(r.store.facts().update(r.key, inPlace));
        total.incrementAndGet();
      } catch (CompareFailedException starved) {
        assertThat(starved).hasMessageContaining("timed out");
      }
    });
    assertThat(total).hasValueGreaterThan(1);
    r.assertModified(total.get());
  }

  static void delete(Run r) throws Exception {
    Facts facts = r.store.facts();
    assertThat(await(facts.delete(r.key, Expect.revision(r.seed(1)))).count()).isOne();
    r.seed(2);
    assertThat(await(facts.delete(r.key)).count()).isOne();
    r.seed(3);
    await(facts.deleteAll(r.selector));
    r.assertReplaced(0);
  }

  static void declare(Run r) throws Exception {
    r.together(i -> await(r.store.facts().declare(Kinds.json(r.name), KindPolicy.json())));
    assertThat(r.stored(Keys.kind(r.name))).isPresent();
    record Typed(int replicas) {}
    r.together(i -> await(r.store.facts().declare(Kinds.json(r.name + "-typed", Typed.class))));
    assertThat(r.stored(Keys.kind(r.name + "-typed"))).isPresent();
  }

  static void transaction(Run r) throws Exception {
    r.seed(1);
    try (LeaseHandle lease = await(r.witness.leases().acquire(r.name, LeaseOptions.ttl(FOREVER)))) {
      Facts guarded = r.store.facts().guardedBy(lease).guardedBy(lease.ref());
      assertThat(guarded.guards()).contains(lease.ref());
      Txn txn = guarded.txn().guardedBy(lease).guardedBy(List.of(lease.ref()));
      txn.when(Compare.exists(r.key)).onlyIf(Compare.absent(r.key("b")));
      r.assertPlainPut(
          2, txn.then(Operation.put(r.key, counter(2))).orElse(Operation.delete(r.key)).commit());
    }
  }

  static void outbox(Run r) throws Exception {
    try (Outbox outbox = r.store.outbox()) {
      r.seed(1);
      r.assertPlainPut(2, outbox.put(r.key, counter(2), Expect.anything()));
      r.together(i -> {
        CompletableFuture<?> first = outbox.put(r.key("first" + i), counter(1), Expect.anything());
        await(outbox.put(r.key(i), counter(2), Expect.absent()));
        await(first);
        assertThat(value(r.stored(r.key(i)))).isEqualTo(2);
      });
      assertThat(outbox.problems()).isEmpty();
    }
  }

  static void cluster(Run r) throws Exception {
    Cluster cluster = r.store.cluster();
    r.together(i -> {
      assertThat(await(cluster.localStatus()).nodes()).isNotEmpty();
      assertThat(await(cluster.whoAmI()).name()).contains("/client/");
      assertThat(await(cluster.tenants()).size()).isZero();
      assertThat(await(cluster.compact(1))).isOne();
      await(cluster.reportBackup());
      until(() -> await(r.store.connectionStatus()).isConnected());
    });
    int level = await(cluster.status()).featureLevel();
    assertThat(await(cluster.raiseFeatureLevel(level))).isEqualTo(level);
    assertThat(await(cluster.compareStates()).nodes()).hasSize(Nodes.COUNT);
  }

  /** All rows share the cluster, so these changes ask for the state that it has. */
  static void membership(Run r) throws Exception {
    Cluster cluster = r.store.cluster();
    NodeStatus node = await(r.witness.cluster().status()).nodes().get(0);
    r.together(i -> {
      assertThat(
              await(cluster.addNode(new ClusterNode(node.id(), node.client(), node.peer(), false)))
                  .done())
          .isTrue();
      assertThat(await(cluster.promoteNode(node.id())).done()).isTrue();
    });
    assertThatThrownBy(() -> await(cluster.removeNode("gone")))
        .hasMessageContaining("gone is not in the cluster");
    String leader = await(r.witness.facts().get(r.key)).info().leader();
    assertThat(await(cluster.transferLeadership(leader)).done()).isTrue();
  }

  /** These would disturb the other rows, so they get a client of their own. */
  static void lifecycle(Run r) throws Exception {
    StoreClient own = StoreClient.connect(r.endpoint);
    r.together(i -> r.spy(StoreClient.class, own).forgetEpoch());
    r.together(i -> r.spy(StoreClient.class, own).close());
    assertThat(await(own.connectionStatus()).state()).isEqualTo(ConnectionStatus.State.CLOSED);
  }
}
