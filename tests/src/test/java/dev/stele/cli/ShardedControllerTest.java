// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.stele.client.AppliedQuery;
import dev.stele.client.AppliedReport;
import dev.stele.client.Keys;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.controller.Controller;
import dev.stele.client.controller.ControllerBuilder;
import dev.stele.client.controller.ControllerMeters;
import dev.stele.client.controller.Elector.ElectorState;
import dev.stele.client.controller.Next;
import dev.stele.client.controller.ShardStatus;
import dev.stele.client.kind.DesiredState;
import dev.stele.client.kind.Kinds;
import dev.stele.server.testing.StoreExtension;
import dev.stele.tls.TlsFiles;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Sharded controllers on a real node, each with a client that has only the documented rights. */
@Tag("integration")
final class ShardedControllerTest {
  @RegisterExtension static final StoreExtension STORE = StoreExtension.nodes(1).secure().build();

  private static final Duration MAX_WAIT = Duration.ofSeconds(30);

  private final List<StoreClient> clients = new ArrayList<>();

  @AfterEach
  void close() {
    clients.forEach(StoreClient::close);
  }

  private StoreClient connect(TlsFiles own) {
    StoreClient client =
        StoreClient.builder()
            .endpoints(STORE.endpoints())
            .requestTimeout(MAX_WAIT)
            .tls(own.authorities(), own.certificate().orElseThrow(), own.key().orElseThrow())
            .build();
    clients.add(client);
    return client;
  }

  private ControllerBuilder<DesiredState> process(String name) throws InterruptedException {
    TlsFiles own =
        STORE.client(
            name + clients.size(),
            "read desired/" + name + "/",
            "read control/lives/desired/" + name + "/",
            "write control/lives/desired/" + name + "/",
            "write kind/control",
            "read lease/controllers/" + name,
            "write lease/controllers/" + name,
            "read lease/controllers/" + name + "/",
            "write lease/controllers/" + name + "/",
            "write watcher:" + name + "/*");
    return connect(own).controller(name).of(Kinds.DESIRED, name + "/");
  }

  private static long put(StoreClient store, String name, int replicas) {
    return store
        .facts()
        .put(Keys.desired(name), DesiredState.replicas(replicas))
        .join()
        .modRevision();
  }

  private static ShardStatus shards(Controller controller) {
    return controller.status().shards().orElseThrow();
  }

  private static void until(Callable<Boolean> condition) {
    await().atMost(MAX_WAIT).pollInterval(Duration.ofMillis(20)).until(condition);
  }

  @Test
  void aShardMovesOnlyAfterItsReconciliationsAndItsReportsFollow() throws Exception {
    StoreClient admin = connect(STORE.admin("root"));
    List<String> keys = IntStream.range(0, 16).mapToObj(i -> "web/" + i).toList();
    keys.forEach(key -> put(admin, key, 1));
    CountDownLatch finish = new CountDownLatch(1);
    AtomicInteger running = new AtomicInteger();
    Map<String, Long> oldTokens = new ConcurrentHashMap<>();
    Map<String, Long> newTokens = new ConcurrentHashMap<>();
    // The newer client starts first: a watcher's name must follow the lease, not the client's age.
    ControllerBuilder<DesiredState> joining = process("web").shards(4).named("web");
    Controller first =
        process("web")
            .shards(4)
            .named("web")
            .workers(16)
            .start(pass -> {
              oldTokens.put(pass.key().name(), pass.token());
              running.incrementAndGet();
              finish.await();
              return Next.done();
            });
    until(() -> running.get() == 16);

    Controller second =
        joining.start(pass -> {
          newTokens.put(pass.key().name(), pass.token());
          long replicas = pass.fact().orElseThrow().body().replicas();
          return replicas > 5 ? Next.stuck("too many") : Next.done();
        });
    until(() -> first.status().problems().toString().contains("hand over shard"));
    assertThat(shards(first).owned()).hasSize(4);
    second.awaitReady(MAX_WAIT);
    assertThat(shards(second).owned()).isEmpty();
    assertThat(first.status().running()).isEqualTo(16);
    finish.countDown();
    until(() -> shards(second).owned().size() == 2);

    String moved = keys.stream().filter(shards(second)::owns).findFirst().orElseThrow();
    assertThat(applied(admin, AppliedQuery.of(put(admin, moved, 2)).count(4)).outcome())
        .isEqualTo(AppliedReport.Outcome.APPLIED);
    assertThat(newTokens).containsOnlyKeys(keys.stream().filter(shards(second)::owns).toList());
    newTokens.forEach((key, token) -> assertThat(token).isGreaterThan(oldTokens.get(key)));
    AppliedQuery stuck =
        AppliedQuery.of(put(admin, moved, 9)).expecting("web/0", "web/1", "web/2", "web/3");
    assertThat(applied(admin, stuck).outcome()).isEqualTo(AppliedReport.Outcome.REFUSED);

    SimpleMeterRegistry meters = new SimpleMeterRegistry();
    new ControllerMeters("web", second).bindTo(meters);
    assertThat(meters.get("stele.controller.shards.processes").gauge().value()).isEqualTo(2);
    first.close();
    until(() -> meters.get("stele.controller.shards.owned").gauge().value() == 4);
    until(() -> meters.get("stele.controller.shards.unowned").gauge().value() == 0);
    assertThat(second.status().problems()).isEmpty();
  }

  private static AppliedReport applied(StoreClient store, AppliedQuery query) {
    Selector own = Selector.prefix("desired/web/");
    return store.cluster().awaitApplied(query.selector(own).timeout(MAX_WAIT)).join();
  }

  @Test
  void anotherCountStandsByUntilTheOldProcessesHaveStopped() throws Exception {
    // If a pause ended the lease, a waiting process would take over.
    Duration ttl = Duration.ofSeconds(8);
    Controller plain = process("count").ttl(ttl).start(pass -> Next.done());
    until(() -> plain.status().election().state() == ElectorState.LEADING);
    Controller four = process("count").ttl(ttl).shards(4).start(pass -> Next.done());
    assertStandsBy(four, "runs it without shards");

    plain.close();
    until(() -> shards(four).owned().size() == 4);
    Controller eight = process("count").ttl(ttl).shards(8).start(pass -> Next.done());
    Controller none = process("count").ttl(ttl).start(pass -> Next.done());
    assertStandsBy(eight, "cannot run with 8 shards: it runs with 4 shards elsewhere");
    assertStandsBy(none, "cannot run without shards: it runs with 4 shards elsewhere");

    none.close();
    four.close();
    until(() -> shards(eight).owned().size() == 8);
    assertThat(eight.status().problems()).isEmpty();
  }

  /** A rolling deployment stops an old process only once a new process is ready. */
  private static void assertStandsBy(Controller controller, String why) {
    until(() -> controller.status().problems().toString().contains(why));
    controller.awaitReady(MAX_WAIT);
    assertThat(controller.status().problems().toString()).contains(why);
    assertThat(controller.status().election().state()).isNotEqualTo(ElectorState.LEADING);
  }

  @Test
  void controllersOfOneClientShareTheShardsAndOutliveEachOther() throws Exception {
    StoreClient store = connect(STORE.admin("root"));
    ControllerBuilder<DesiredState> builder =
        store.controller("twin").of(Kinds.DESIRED, "twin/").shards(2);
    Controller first = builder.start(pass -> Next.done());
    Controller second = builder.start(pass -> Next.done());
    until(() -> shards(first).owned().size() == 1 && shards(second).owned().size() == 1);
    Map<Integer, Long> kept = shards(first).owned();

    second.close();
    until(() -> shards(first).owned().size() == 2);
    assertThat(shards(first).owned()).containsAllEntriesOf(kept);
  }

  @Test
  void invalidOptionsAreRejected() throws Exception {
    ControllerBuilder<DesiredState> builder = process("invalid");
    assertThatThrownBy(() -> builder.shards(0))
        .hasMessage("shards must be between 1 and 256, but is 0");
    assertThatThrownBy(() -> builder.shards(257)).hasMessageContaining("but is 257");
    assertThatThrownBy(() -> builder.shards(256).named("n".repeat(117)).start(pass -> Next.done()))
        .isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(() -> builder.everywhere(MAX_WAIT).start(pass -> Next.done()))
        .hasMessageContaining("cannot have shards");
  }
}
