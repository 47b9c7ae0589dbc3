// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.client.StoreClient;
import dev.stele.client.controller.Controller;
import dev.stele.client.controller.ControllerBuilder;
import dev.stele.client.controller.ControllerMeters;
import dev.stele.client.controller.Elector;
import dev.stele.client.controller.Elector.ElectorState;
import dev.stele.client.controller.ElectorMeters;
import dev.stele.client.controller.Next;
import dev.stele.client.controller.ShardStatus;
import dev.stele.client.internal.controller.Mutant;
import dev.stele.client.internal.controller.SimulatedParts;
import dev.stele.client.internal.controller.WorkThreads;
import dev.stele.client.kind.Kinds;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Two shards on a simulated clock. The keys a and b are in one shard, and d and e in the other. */
final class ShardRecoveryTest {
  private final Random random = new Random(1);
  private final SimulatedCluster cluster = new SimulatedCluster(random, new ArrayList<>());
  private final SimulatedStore store = cluster.store;
  private final List<Instance> processes = new ArrayList<>();
  private boolean watchesStall;

  /** A process. The next so many pieces of its work never return, and ignore their interrupt. */
  private final class Instance implements WorkThreads {
    private final SimulatedProcess life =
        new SimulatedProcess(cluster.time, random, ShardRecoveryTest.this::passNanos);
    private final StoreClient client = cluster.client(life, "p" + processes.size());
    private final SimulatedParts parts =
        new SimulatedParts(client, life, this, life::leases, Mutant.NONE);
    private final List<String> seen = new ArrayList<>();
    private final Controller controller;
    private final List<Runnable> hung = new ArrayList<>();
    private int hanging;
    private int workSeconds;

    Instance() {
      this(3);
    }

    Instance(int ttlSeconds) {
      this(ttlSeconds, 2, "");
    }

    Instance(int ttlSeconds, int shards, String prefix) {
      processes.add(this);
      controller = control(ttlSeconds, shards, prefix);
      passSeconds(2);
    }

    Controller control(int ttlSeconds, int shards, String prefix) {
      ControllerBuilder<String> draft =
          parts.controller("c").of(Kinds.json("want"), prefix).ttl(Duration.ofSeconds(ttlSeconds));
      return (shards == 0 ? draft : draft.shards(shards))
          .start(pass -> {
            seen.add(pass.key().name());
            return Next.done();
          });
    }

    String problems() {
      return controller.status().problems().toString();
    }

    void stop() {
      CompletableFuture<?> unused = SimulatedParts.stop(controller);
    }

    @Override
    public Running start(Runnable work) {
      if (hanging-- > 0) {
        return life.start(() -> hung.add(work));
      }
      return life.start(() -> life.schedule(workSeconds * 1_000_000_000L, work));
    }

    @Override
    public <T> T await(CompletableFuture<T> future) throws InterruptedException {
      return life.await(future);
    }

    ShardStatus shards() {
      return controller.status().shards().orElseThrow();
    }

    void crash() {
      life.end();
      client.close();
    }
  }

  ShardRecoveryTest() {
    store.faults.heal();
  }

  @AfterEach
  void close() {
    processes.forEach(Instance::crash);
    cluster.close();
  }

  private void passNanos(long nanos) {
    for (long left = nanos; left > 0; left -= 20_000_000) {
      cluster.time.advance(Duration.ofNanos(Math.min(left, 20_000_000)));
      if (!watchesStall) {
        cluster.nodes.forEach(node -> node.step(0));
      }
      processes.forEach(process -> process.life.step());
    }
  }

  private void passSeconds(int seconds) {
    passNanos(seconds * 1_000_000_000L);
  }

  @Test
  void aSpareProcessIsReadyAndTakesOnlyTheShardOfOneThatCrashes() {
    Instance first = new Instance();
    Instance second = new Instance();
    Instance spare = new Instance();
    ShardStatus kept = first.shards();
    ShardStatus lost = second.shards();
    assertThat(spare.shards().owned()).isEmpty();
    assertThat(spare.controller.status().ready()).isTrue();
    assertThat(spare.controller.status().election().state()).isEqualTo(ElectorState.CAMPAIGNING);

    second.crash();
    passSeconds(5);
    assertThat(first.shards().owned()).isEqualTo(kept.owned()).hasSize(1);
    assertThat(spare.shards().owned().keySet()).isEqualTo(lost.owned().keySet()).hasSize(1);
  }

  @Test
  void aProcessThatCannotTakeItsShardServesTheOthersUntilAnotherProcessJoins() {
    Instance stuck = new Instance();
    stuck.hanging = 1;
    store.write("want/a", "1");
    passSeconds(1);
    // It loses its leases, and the term with the hung key cannot end.
    stuck.life.pause(5_000_000_000L);
    passSeconds(20);
    store.write("want/b", "1");
    store.write("want/e", "1");
    passSeconds(1);
    assertThat(stuck.seen).hasSize(1);
    assertThat(stuck.shards().unowned()).isEqualTo(1);
    assertThat(stuck.controller.status().ready()).isFalse();
    assertThat(stuck.controller.status().problems().toString()).contains("cannot take its shards");

    Instance second = new Instance();
    passSeconds(40);
    assertThat(second.seen).containsExactlyInAnyOrder("a", "b", "e");
  }

  @ParameterizedTest
  @CsvSource({"1, true", "1, false", "90, true", "90, false"})
  void aHungKeyCallsOffTheHandOverUntilItReturns(int hungSeconds, boolean shrinks) {
    Instance first = new Instance();
    ShardStatus before = first.shards();
    first.hanging = 2;
    write("a", "d");
    passSeconds(hungSeconds);
    Instance second = new Instance();
    if (shrinks) {
      second.crash();
    }
    for (int seconds : List.of(4, 90)) {
      first.seen.clear();
      write("a", "b", "d", "e");
      passSeconds(seconds);
      assertThat(first.seen).containsExactlyInAnyOrder("b", "e");
    }
    assertThat(second.seen).isEmpty();
    assertThat(shrinks || second.problems().contains("cannot receive its shards")).isTrue();
    assertThat(first.shards().owned()).isEqualTo(before.owned());
    assertThat(first.controller.status().ready()).isTrue();
    assertThat(first.controller.status().problems())
        .filteredOn(problem -> problem.step().startsWith("hand over"))
        .hasSize(shrinks ? 0 : 1);

    first.hung.forEach(Runnable::run);
    passSeconds(3);
    assertThat(first.shards().owned()).hasSize(shrinks ? 2 : 1);
    assertThat(second.seen).hasSize(shrinks ? 0 : 2);
    assertThat(first.controller.status().problems()).isEmpty();
  }

  @Test
  void aShardThatIsNeverIdleMovesAlthoughItsReconciliationsAreSlow() {
    Instance first = new Instance();
    first.workSeconds = 40;
    write("a", "d");
    passSeconds(20);
    write("b", "e");
    Instance second = new Instance();
    for (int i = 0; i < 45; i++) {
      write("a", "b", "d", "e");
      passSeconds(1);
    }
    assertThat(second.shards().owned()).hasSize(1);
  }

  @ParameterizedTest
  @CsvSource({"3, 30", "30, 3"})
  void shardsTakeTheNewTtlOfARollingDeployment(int oldSeconds, int newSeconds) {
    Instance old = new Instance(oldSeconds);
    Instance next = new Instance(newSeconds);
    CompletableFuture<?> stopped = SimulatedParts.stop(old.controller);
    passSeconds(45);
    assertThat(stopped).isDone();
    assertThat(next.shards().owned()).hasSize(2);
    assertThat(store.leases.ttlMillis("controllers/c")).isEqualTo(newSeconds * 1_000L);
    next.crash();
    passSeconds(newSeconds / 2);
    assertThat(store.leases.token("controllers/c/shards/0")).isPositive();
    passSeconds(newSeconds / 2 + 2);
    assertThat(store.leases.token("controllers/c/shards/0")).isZero();
  }

  @ParameterizedTest
  @CsvSource({"3, 30", "30, 3"})
  void theSharedLeaseChangesItsTtlWhenTheLastOldProcessHasStopped(int oldSeconds, int newSeconds) {
    Instance old = new Instance(oldSeconds);
    List<Instance> next = List.of(new Instance(newSeconds), new Instance(newSeconds));
    passSeconds(5);
    assertThat(store.leases.ttlMillis("controllers/c")).isEqualTo(oldSeconds * 1_000L);
    assertThat(next.get(0).problems()).contains("until all processes have the same ttl");
    assertThat(next.get(0).controller.status().ready()).isTrue();

    long shared = store.leases.token("controllers/c");
    List<Boolean> idleAtRelease = new ArrayList<>();
    store.leases.onRelease =
        token -> {
          if (token == shared) {
            idleAtRelease.add(
                next.stream().allMatch(it -> it.shards().owned().isEmpty())
                    && store.leases.token("controllers/c/shards/0") > 0
                    && store.leases.token("controllers/c/shards/1") > 0);
          }
        };
    old.stop();
    passSeconds(5);
    assertThat(idleAtRelease).containsExactly(true);
    assertThat(store.leases.ttlMillis("controllers/c")).isEqualTo(newSeconds * 1_000L);
    for (Instance process : next) {
      assertThat(process.shards().owned()).hasSize(1);
      assertThat(process.controller.status().problems()).isEmpty();
    }
  }

  @Test
  void aHungKeyPostponesAChangeOfTheTtlAndTheOtherKeysContinue() {
    Instance old = new Instance(3);
    Instance next = new Instance(30);
    next.hanging = 1;
    write("a", "d");
    passSeconds(1);
    old.stop();
    passSeconds(15);
    next.seen.clear();
    write("b", "e");
    passSeconds(1);
    assertThat(next.seen).contains("b", "e");
    assertThat(store.leases.ttlMillis("controllers/c")).isEqualTo(3_000);
    assertThat(next.problems()).contains("until no reconciliation runs");

    next.hung.forEach(Runnable::run);
    passSeconds(50);
    assertThat(store.leases.ttlMillis("controllers/c")).isEqualTo(30_000);
    assertThat(next.shards().owned()).hasSize(2);
  }

  @Test
  void aChangeOfTheTtlDoesNotGiveTheLeaseToAProcessWithoutShards() {
    Instance old = new Instance(3);
    Instance next = new Instance(30);
    Instance unsharded = new Instance(3, 0, "");
    old.stop();
    passSeconds(15);
    assertThat(next.shards().owned()).hasSize(2);
    write("b");
    passSeconds(1);
    assertThat(next.seen).contains("b");
    assertThat(unsharded.seen).isEmpty();
    assertThat(unsharded.problems()).contains("stands by");
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 2})
  void aDeploymentThatChangesThePrefixIsReportedAndFinishes(int shards) {
    Instance old = new Instance(3, shards, "a");
    Instance same = new Instance(3, shards, "a");
    assertThat(same.controller.status().problems()).isEmpty();
    Instance next = new Instance(3, shards, "b");
    assertThat(next.problems()).contains("it selects want/b", "that selects want/a");
    assertThat(next.controller.status().election().trouble()).isPresent();
    assertThat(next.controller.status().ready()).isTrue();

    write("b");
    List.of(same, old).forEach(Instance::stop);
    passSeconds(3);
    assertThat(next.seen).contains("b");
    assertThat(next.controller.status().problems()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 2})
  void twoControllersOfOneClientWithOneNameBothReportTheirKeys(int shards) {
    Instance first = new Instance(3, shards, "a");
    Controller second = first.control(3, shards, "b");
    assertThat(first.problems()).contains("this client", "that selects want/b");
    assertThat(second.status().problems().toString()).contains("that selects want/a");
    CompletableFuture<?> unused = SimulatedParts.stop(second);
    passSeconds(2);
    assertThat(first.controller.status().problems()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 2})
  void noStatusClaimsATermAfterItsDeadlineEvenIfNoTimerHasRun(int shards) {
    Instance process = new Instance(3, shards, "");
    process.hanging = 1;
    Elector elector = process.parts.elector("e").ttl(Duration.ofSeconds(3)).start(term -> {});
    SimpleMeterRegistry meters = new SimpleMeterRegistry();
    new ControllerMeters("c", process.controller).bindTo(meters);
    new ElectorMeters("e", elector).bindTo(meters);
    List<String> gauges = List.of("controller.leading", "controller.ready", "elector.leading");
    passSeconds(1);
    assertThat(gauges).allMatch(name -> meters.get("stele." + name).gauge().value() == 1);

    cluster.time.suspend(Duration.ofSeconds(3));
    assertThat(gauges).allMatch(name -> meters.get("stele." + name).gauge().value() == 0);
    assertThat(elector.status().state()).isEqualTo(ElectorState.ENDING);
    assertThat(elector.status().trouble().orElseThrow()).contains("lost");
    assertThat(process.controller.status().shards().map(ShardStatus::owned).orElse(Map.of()))
        .isEmpty();
  }

  @Test
  void aShardIsNotOwnedAfterTheDeadlineOfTheSharedLease() {
    new Instance(3);
    Instance longer = new Instance(30);
    assertThat(longer.shards().owned()).hasSize(1);
    cluster.time.suspend(Duration.ofSeconds(3));
    assertThat(longer.shards().owned()).isEmpty();
    assertThat(longer.controller.status().ready()).isFalse();
  }

  @Test
  void statusListsATermThatWaitsForItsCacheOrARenewal() {
    Instance old = new Instance(3, 0, "");
    Instance next = new Instance(3, 0, "");
    watchesStall = true;
    write("a");
    old.stop();
    passSeconds(7);
    assertThat(next.seen).isEmpty();
    assertThat(next.problems()).contains("cannot begin its term: its cache is at revision");
    watchesStall = false;
    passSeconds(3);
    assertThat(next.seen).containsExactly("a");
    assertThat(next.controller.status().problems()).isEmpty();

    while (next.controller.status().election().trouble().isEmpty()) {
      cluster.time.suspend(Duration.ofMillis(100));
    }
    assertThat(next.controller.status().election().state()).isEqualTo(ElectorState.LEADING);
    assertThat(next.controller.status().election().trouble().orElseThrow()).contains("renewal");
  }

  @Test
  void aStandbyWhoseCallbacksDoNotRunIsNotReady() {
    new Instance(3, 0, "");
    Instance standby = new Instance(3, 0, "");
    assertThat(standby.controller.status().ready()).isTrue();
    cluster.time.suspend(Duration.ofSeconds(7));
    assertThat(standby.controller.status().ready()).isFalse();
    assertThat(standby.problems()).contains("callback executor is blocked");
  }

  private void write(String... names) {
    for (String name : names) {
      store.write("want/" + name, Long.toString(store.revision()));
    }
  }
}
