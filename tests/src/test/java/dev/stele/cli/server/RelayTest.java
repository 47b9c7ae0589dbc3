// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.server;

import static dev.stele.cli.server.LocalRelay.TIMEOUT;
import static dev.stele.cli.server.LocalRelay.client;
import static dev.stele.cli.server.LocalRelay.put;
import static dev.stele.cli.server.LocalRelay.read;
import static dev.stele.cli.server.LocalRelay.stele;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;
import static org.awaitility.Awaitility.await;

import dev.stele.client.AppliedQuery;
import dev.stele.client.AppliedReport;
import dev.stele.client.Keys;
import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseOptions;
import dev.stele.client.ReadMode;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.error.SteleException;
import dev.stele.client.kind.KindPolicy;
import dev.stele.client.replica.Replica;
import dev.stele.server.boot.config.Endpoint;
import dev.stele.server.core.command.EntryEffects;
import dev.stele.server.port.StateStore;
import dev.stele.server.testing.LocalCluster;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A relay without TLS, in front of three nodes that all tests share. */
@Tag("integration")
final class RelayTest {
  private static LocalCluster cluster;
  private static LocalRelay relay;
  private static StoreClient atNodes;
  private static StoreClient atRelay;

  @BeforeAll
  static void start() throws InterruptedException {
    cluster = LocalCluster.start(3);
    atNodes = client(cluster.endpoints()).build();
    atNodes.facts().put(Keys.kind("app"), KindPolicy.bytes()).join();
    put(atNodes, "app/old", "from the snapshot");
    relay = new LocalRelay(cluster, "r0").start().ready();
    atRelay = client(List.of(relay.endpoint())).build();
  }

  @AfterAll
  static void stop() {
    atRelay.close();
    atNodes.close();
    relay.close();
    cluster.close();
  }

  @Test
  void servesEveryConsistencyLevel() {
    assertThat(read(atRelay, "app/old", ReadMode.local())).isEqualTo("from the snapshot");
    for (int i = 0; i < 20; i++) {
      long revision = put(atNodes, "app/read", "v" + i);
      assertThat(
              read(
                  atRelay,
                  "app/read",
                  i % 2 == 0 ? ReadMode.linearizable() : ReadMode.atLeast(revision)))
          .isEqualTo("v" + i);
      assertThat(read(atRelay, "app/read", ReadMode.at(revision))).isEqualTo("v" + i);
    }
  }

  @Test
  void appliesEntriesThatAreLargerThanAResponse() {
    String large = "x".repeat(200_000);
    atNodes.facts().put(Keys.kind("large"), KindPolicy.bytes().withMaxBodyBytes(256 << 10)).join();
    IntStream.range(0, 12)
        .mapToObj(i ->
            atNodes.facts().put(Keys.bytes("large/" + i), large.getBytes(StandardCharsets.UTF_8)))
        .toList()
        .forEach(CompletableFuture::join);

    assertThat(read(atRelay, "large/11", ReadMode.linearizable())).isEqualTo(large);
  }

  @Test
  void forwardsWritesAndRenewals() {
    put(atRelay, "app/written", "through the relay");
    assertThat(read(atNodes, "app/written", ReadMode.linearizable()))
        .isEqualTo("through the relay");

    try (LeaseHandle lease =
        atRelay
            .leases()
            .acquire("through-relay", LeaseOptions.ttl(Duration.ofSeconds(10)))
            .join()) {
      await()
          .atMost(TIMEOUT)
          .untilAsserted(() ->
              assertThat(relay.get("http", "/metrics"))
                  .containsPattern("stele_lease_renewals_relayed_total\\S* [1-9]"));
      assertThat(atRelay.leases().get(lease.name()).join()).isPresent();
    }
  }

  @Test
  void servesJsonAndEtcdClientsAndNamesNoNode() {
    String written = relay.http("etcd", "/v3/kv/put", "{\"key\":\"aw==\",\"value\":\"dg==\"}");
    String range = relay.http("etcd", "/v3/kv/range", "{\"key\":\"aw==\"}");
    String members = relay.http("etcd", "/v3/cluster/member/list", "{}");
    String hello = relay.get("web", "/v1/cluster/hello");
    String forwarded =
        relay.http(
            "web", "/v1/leases/acquire", "{\"name\":\"json\",\"holder\":\"h\",\"ttlMillis\":1000}");

    assertThat(range).contains("dg==");
    assertThat(members).contains(relay.address("etcd")).doesNotContain("isLearner");
    assertThat(hello).contains(relay.endpoint());
    assertThat(forwarded).contains("token");
    assertThat(written + range + members + hello + forwarded).doesNotContain(cluster.endpoints());
  }

  @Test
  void clientDoesNotFallBackOnTheNodesWhenItsRelayDies() throws InterruptedException {
    try (LocalRelay dying = new LocalRelay(cluster, "dying").start().ready();
        StoreClient client =
            client(List.of(dying.endpoint())).requestTimeout(Duration.ofSeconds(3)).build()) {
      await().atMost(TIMEOUT).ignoreExceptions().until(() -> put(client, "app/stays", "1") > 0);
      dying.server().close();

      assertThatThrownBy(() -> put(client, "app/stays", "2"))
          .hasCauseInstanceOf(SteleException.class);
      assertThat(read(atNodes, "app/stays", ReadMode.linearizable())).isEqualTo("1");
    }
  }

  @Test
  void countsNamedWatchersAndWaitsForADeadRelayOnlyUntilItsLeaseExpires()
      throws InterruptedException {
    try (LocalRelay other = new LocalRelay(cluster, "other").start().ready();
        StoreClient behind = client(List.of(other.endpoint())).build();
        Replica first = atRelay.replica(Selector.prefix("app/")).name("first").start();
        Replica second = behind.replica(Selector.prefix("app/")).name("second").start()) {
      first.awaitReady(TIMEOUT);
      second.awaitReady(TIMEOUT);
      AppliedQuery query =
          AppliedQuery.of(put(atNodes, "app/rolled", "1")).timeout(Duration.ofSeconds(25));
      assertThat(
              atRelay.cluster().awaitApplied(query.expecting("first", "second")).join().watchers())
          .extracting(AppliedReport.Watcher::node, AppliedReport.Watcher::state)
          .containsExactly(
              tuple("r0", AppliedReport.State.APPLIED),
              tuple("other", AppliedReport.State.APPLIED));

      // The relay stays listed for 8 to 10 s, which leaves no time to load the command's classes.
      await()
          .atMost(TIMEOUT)
          .untilAsserted(() ->
              assertThat(stele("doctor", "--endpoints", cluster.endpoints().get(0)))
                  .contains("relay other at " + other.endpoint() + ": lag "));
      other.server().kill();
      AppliedReport soon =
          atNodes
              .cluster()
              .awaitApplied(query.expecting("first").timeout(Duration.ofMillis(500)))
              .join();
      assertThat(soon.outcome()).isEqualTo(AppliedReport.Outcome.INCOMPLETE);
      assertThat(soon.unheardNodes()).contains("relay/other");
      assertThat(stele("doctor", "--endpoints", cluster.endpoints().get(0)))
          .contains("relay-unhealthy", "relay other at " + other.endpoint() + ": no response");
      assertThat(atNodes.cluster().awaitApplied(query.expecting("first")).join().applied())
          .isTrue();
    }
  }

  @Test
  void statusListsTheRelayAndIsRefusedThere() {
    await()
        .atMost(TIMEOUT)
        .untilAsserted(() ->
            assertThat(stele("cluster", "status", "--endpoints", cluster.endpoints().get(1)))
                .containsPattern("RELAY .* LAG")
                .containsPattern("r0 +" + relay.endpoint() + " +yes"));
    assertThat(stele("cluster", "status", "--endpoints", relay.endpoint()))
        .contains("this is a relay")
        .contains(cluster.endpoints())
        .doesNotEndWith("code 0");
    assertThat(relay.http("etcd", "/v3/maintenance/transfer-leadership", "{}"))
        .contains("this is a relay");
  }

  @Test
  void prefersAFollower() throws InterruptedException {
    await()
        .atMost(TIMEOUT)
        .untilAsserted(() -> {
          Endpoint leader = cluster.node(cluster.awaitLeader(TIMEOUT)).httpAddress();
          assertThat(LocalRelay.http(leader.toString(), "/metrics"))
              .containsPattern("stele_relays_fed\\S* 0");
        });
  }

  @Test
  void misconfiguredRelaySaysWhyItIsNotReady() {
    refused("a", "cluster.secret", "not-the-secret-of-this-cluster", "wrong cluster secret");
    refused("b", "cluster.name", "other", "the relay's cluster.name is other");
    refused("c", "node.max-feature-level", "4", "upgrade the relay");
    refused("d", "relay.upstreams", relay.endpoint(), "relay.upstreams must list nodes");
    refused("e", "node.id", "n1", "n1 is the id of a node");
    refused("f", "node.id", "r0", "a relay with the same node.id is listed at " + relay.endpoint());
  }

  private static void refused(String id, String key, String value, String why) {
    try (LocalRelay wrong = new LocalRelay(cluster, id).set(key, value).start()) {
      wrong.awaitRefusal(why);
    }
  }

  @Test
  void relayWhoseStateDiffersStartsOver() throws InterruptedException {
    AtomicBoolean damage = new AtomicBoolean();
    try (LocalRelay wrong =
            new LocalRelay(cluster, "wrong")
                .applying(store -> damaging(store, damage))
                .start()
                .ready();
        StoreClient client = client(List.of(wrong.endpoint())).build()) {
      damage.set(true);
      // The alarm lasts three seconds, which can pass before the second write returns.
      CompletableFuture<Void> writes =
          CompletableFuture.runAsync(
              () -> List.of("1", "2").forEach(body -> put(atNodes, "app/damaged", body)));

      wrong.awaitRefusal("CORRUPT", "the state hashes differ");
      writes.join();
      wrong.ready();
      assertThat(read(client, "app/damaged", ReadMode.linearizable())).isEqualTo("2");
      wrong.server().close();
    }
  }

  private static StateStore damaging(StateStore store, AtomicBoolean due) {
    return (StateStore)
        Proxy.newProxyInstance(
            StateStore.class.getClassLoader(),
            new Class<?>[] {StateStore.class},
            (proxy, method, arguments) -> {
              if (method.getName().equals("commit") && due.getAndSet(false)) {
                EntryEffects right = (EntryEffects) arguments[1];
                arguments[1] =
                    new EntryEffects(
                        right.meta().withContentHash(right.meta().contentHash() + 1),
                        right.changes(),
                        right.sessions(),
                        right.leases());
              }
              return method.invoke(store, arguments);
            });
  }
}
