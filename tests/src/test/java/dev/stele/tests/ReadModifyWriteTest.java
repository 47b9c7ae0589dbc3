// SPDX-License-Identifier: Apache-2.0
package dev.stele.tests;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.stele.cli.PatientClient;
import dev.stele.client.Compare;
import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.Facts;
import dev.stele.client.Keys;
import dev.stele.client.LeaseOptions;
import dev.stele.client.LeaseRef;
import dev.stele.client.Operation;
import dev.stele.client.PutOptions;
import dev.stele.client.StoreClient;
import dev.stele.client.Txn;
import dev.stele.client.controller.Controller;
import dev.stele.client.controller.Next;
import dev.stele.client.error.FencedException;
import dev.stele.client.error.InvalidRequestException;
import dev.stele.client.kind.FactKind;
import dev.stele.client.kind.KindPolicy;
import dev.stele.client.kind.Kinds;
import dev.stele.client.rollout.Plan;
import dev.stele.server.testing.StoreExtension;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInfo;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Updates, reconciliations and rollouts lose neither a change nor a lease binding. */
@Tag("integration")
final class ReadModifyWriteTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);
  private static final FactKind<String> NUMBER = Kinds.json("doc");

  @RegisterExtension static final StoreExtension STORE = StoreExtension.nodes(1).build();

  @AutoClose private final StoreClient client = PatientClient.connect(STORE.endpoints());
  private final Facts facts = client.facts();
  private FactKey<String> key;

  record Team(List<String> owners) {}

  @BeforeEach
  void declare(TestInfo test) {
    facts.declare(NUMBER, KindPolicy.json()).join();
    key = FactKey.of(NUMBER, test.getTestMethod().orElseThrow().getName().toLowerCase(Locale.ROOT));
  }

  private static String increment(Optional<String> old) {
    return Integer.toString(Integer.parseInt(old.orElse("0")) + 1);
  }

  private Fact<String> stored() {
    return facts.get(key).join().fact().orElseThrow();
  }

  private LeaseRef bind() {
    LeaseRef lease =
        client.leases().grant(key.name(), LeaseOptions.ttl(Duration.ofMinutes(5))).join().lease();
    facts.put(key, "1", PutOptions.none().boundTo(lease)).join();
    return lease;
  }

  private void awaitBound(String body) {
    await().atMost(TIMEOUT).until(() -> stored().body().equals(body));
    assertThat(stored().lease()).map(LeaseRef::name).contains(key.name());
  }

  @Test
  void onlyARealChangeRewritesAnotherWritersDocument() {
    FactKey<Team> team = FactKey.of(Kinds.json("doc", Team.class), key.name());
    Fact<String> foreign = facts.put(key, "{ \"unknown\": 1, \"owners\": [] }").join();
    facts.update(team, Optional::orElseThrow).join();
    assertThat(stored()).isEqualTo(foreign);
    facts
        .update(
            team,
            old -> {
              old.orElseThrow().owners().add("ann");
              return old.orElseThrow();
            })
        .join();
    assertThat(stored().body()).contains("ann");
  }

  record User(String name) {}

  record Access(List<User> users) {}

  @Test
  void neitherAnUpdateNorAPassMovesAnUnknownField() {
    FactKind<Access> kind = Kinds.json("doc", Access.class);
    Access next = new Access(List.of(new User("intern")));
    Fact<String> before =
        facts.put(key, "{\"users\":[{\"name\":\"alice\",\"admin\":true}]}").join();
    assertThatThrownBy(facts.update(FactKey.of(kind, key.name()), _ -> next)::join)
        .hasCauseInstanceOf(InvalidRequestException.class)
        .hasMessageContaining("/users/0/admin");
    Controller controller =
        client
            .controller("unknown")
            .of(kind, key.name())
            .start(pass -> {
              pass.put(pass.key(), next);
              return Next.done();
            });
    await().atMost(TIMEOUT).until(() -> !controller.status().failing().isEmpty());
    assertThat(stored()).isEqualTo(before);
    facts.put(key, "{\"users\":[]}").join();
    await().atMost(TIMEOUT).until(() -> stored().body().contains("intern"));
  }

  @Test
  void anUpdateKeepsTheBindingAcrossAHandover() {
    LeaseRef lease = bind();
    facts
        .update(
            Keys.raw(key.text()),
            old -> {
              old.orElseThrow()[0]++;
              return old.orElseThrow();
            })
        .join();
    awaitBound("2");
    client.leases().handOver(lease, "next").join();
    facts.update(key, ReadModifyWriteTest::increment).join();
    awaitBound("3");
  }

  @Test
  void aPlainPutOfABoundFactIsRejected() {
    bind();
    for (CompletableFuture<?> put :
        List.of(facts.put(key, "2"), facts.txn().then(Operation.put(key, "2")).commit())) {
      assertThatThrownBy(put::join)
          .cause()
          .hasMessageContaining("is bound to the lease " + key.name())
          .isInstanceOf(InvalidRequestException.class);
    }
    awaitBound("1");
  }

  @Test
  void anUnboundFactOutlivesItsLease() {
    LeaseRef lease = bind();
    facts.put(key, "2", PutOptions.none().unbound()).join();
    assertThat(stored().lease()).isEmpty();
    facts.put(key, "3", PutOptions.none().boundTo(lease)).join();
    facts.txn().then(Operation.putUnbound(key, "4")).commit().join();
    client.leases().release(lease).join();
    assertThat(stored().body()).isEqualTo("4");
  }

  @Test
  void aFactThatEndsWithItsLeaseIsNotCreatedAgain() {
    LeaseRef lease = bind();
    CompletableFuture<?> update =
        facts.update(
            key,
            old -> {
              old.ifPresent(body -> client.leases().release(lease).join());
              return "2";
            });
    assertThatThrownBy(update::join).hasCauseInstanceOf(FencedException.class);
    assertThat(facts.get(key).join().fact()).isEmpty();
  }

  @Test
  void aPassWritesAChangedArrayAndKeepsTheBinding() {
    client.leases().handOver(bind(), "next").join();
    Controller unused =
        client
            .controller("arrays")
            .of(Kinds.raw("doc"), key.name())
            .start(pass -> {
              byte[] body = pass.fact().orElseThrow().body();
              while (body[0] < '3') {
                body[0]++;
                pass.put(pass.key(), body);
              }
              return Next.done();
            });
    awaitBound("3");
  }

  @Test
  void aRolloutAndItsRollbackKeepTheBinding() {
    client.leases().handOver(bind(), "next").join();
    Controller unused = client.rollouts().start();
    client.rollouts().begin("bound", "2", Plan.first(key, 1)).join();
    awaitBound("2");
    client.rollouts().abort("bound", "test").join();
    awaitBound("1");
  }

  @Test
  void aTransactionKeepsTheArraysThatItWasGiven() {
    facts.put(key, "1").join();
    FactKey<byte[]> raw = Keys.raw(key.text());
    byte[] body = {'1'};
    Txn txn = facts.txn().when(Compare.body(raw, Compare.Relation.EQUAL, body));
    body[0]++;
    txn = txn.then(Operation.put(raw, body));
    body[0]++;
    txn.commit().join();
    assertThat(stored().body()).isEqualTo("2");
  }

  @Test
  void aFunctionCanWaitForUpdatesOfItsOwnKey() {
    facts
        .update(
            key,
            old -> {
              if (old.isEmpty()) {
                Runnable nested = () -> facts.update(key, ReadModifyWriteTest::increment).join();
                nested.run();
                CompletableFuture.runAsync(nested, task -> new Thread(task).start()).join();
              }
              return increment(old);
            })
        .join();
    assertThat(stored().body()).isEqualTo("3");
  }

  @Test
  void anApplicationsOwnFactsInheritTheUpdate() {
    InvocationHandler decorator =
        (proxy, method, arguments) ->
            method.isDefault()
                ? InvocationHandler.invokeDefault(proxy, method, arguments)
                : method.invoke(facts, arguments);
    Facts own =
        (Facts)
            Proxy.newProxyInstance(
                Facts.class.getClassLoader(), new Class<?>[] {Facts.class}, decorator);
    bind();
    CompletableFuture.allOf(
            own.update(key, ReadModifyWriteTest::increment),
            own.update(key, ReadModifyWriteTest::increment))
        .join();
    awaitBound("3");
  }

  @Test
  void sixtyFourThreadsInFourClientsCountExactly() throws Exception {
    List<StoreClient> clients = new ArrayList<>();
    ExecutorService threads = Executors.newFixedThreadPool(64);
    try {
      while (clients.size() < 4) {
        clients.add(PatientClient.connect(STORE.endpoints()));
      }
      AtomicInteger left = new AtomicInteger(2_000);
      List<Future<?>> all = new ArrayList<>();
      for (int i = 0; i < 64; i++) {
        Facts own = clients.get(i % 4).facts();
        all.add(
            threads.submit(() -> {
              while (left.getAndDecrement() > 0) {
                own.update(key, ReadModifyWriteTest::increment).join();
              }
            }));
      }
      for (Future<?> thread : all) {
        thread.get();
      }
      assertThat(stored().body()).isEqualTo("2000");
    } finally {
      clients.forEach(StoreClient::close);
      threads.shutdownNow();
    }
  }
}
