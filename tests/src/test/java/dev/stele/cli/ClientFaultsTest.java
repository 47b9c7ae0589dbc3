// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.assertj.core.api.Assertions.fail;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertFalse;

import dev.stele.client.Keys;
import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseOptions;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.DesiredState;
import dev.stele.server.testing.ClientLink;
import dev.stele.server.testing.ExternalSystem;
import dev.stele.server.testing.FaultSchedule;
import dev.stele.server.testing.StoreExtension;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** The links, the external system and the schedule of stele-testing, with real clients. */
@Tag("integration")
@Execution(ExecutionMode.CONCURRENT)
final class ClientFaultsTest {
  @RegisterExtension final StoreExtension store = StoreExtension.nodes(1).build();

  private static final Duration MAX_WAIT = Duration.ofSeconds(30);

  private ClientLink a;
  private ClientLink b;
  private StoreClient faulty;
  private StoreClient healthy;

  private static StoreClient connect(ClientLink link) {
    return StoreClient.builder().endpoints(link.endpoints()).requestTimeout(MAX_WAIT).build();
  }

  @BeforeEach
  void openConnection() {
    a = store.link("a");
    b = store.link("b");
    faulty = connect(a);
    healthy = connect(b);
    put("first").join();
  }

  @AfterEach
  void close() {
    store.heal();
    faulty.close();
    healthy.close();
  }

  private CompletableFuture<?> put(String name) {
    return faulty.facts().put(Keys.desired(name), DesiredState.replicas(1));
  }

  private long version(String name) {
    return healthy.facts().get(Keys.desired(name)).join().fact().map(it -> it.version()).orElse(0L);
  }

  private void assertDoesNotArrive(String name) {
    await().during(Duration.ofMillis(300)).atMost(MAX_WAIT).until(() -> version(name) == 0);
  }

  @Test
  void aCutLinkDeliversNothingUntilItIsHealed() {
    a.cut();
    CompletableFuture<?> write = put("cut");
    assertDoesNotArrive("cut");
    a.heal();
    write.join();
    assertThat(version("cut")).isEqualTo(1);
  }

  /** Discovery takes a second. Each further cut closes the connection, so the client moves on. */
  @Test
  void aClientDoesNotFindAWayAroundItsLink() {
    await().during(Duration.ofMillis(1_500)).atMost(MAX_WAIT).until(() -> version("around") == 0);
    a.cut();
    CompletableFuture<?> write = put("around");
    await()
        .during(Duration.ofMillis(1_500))
        .atMost(MAX_WAIT)
        .until(() -> {
          a.cut();
          return version("around") == 0;
        });
    a.heal();
    write.join();
  }

  @Test
  void aWriteTakesEffectAlthoughItsResponseIsDropped() {
    a.dropResponses();
    CompletableFuture<?> write = put("dropped");
    await().atMost(MAX_WAIT).until(() -> version("dropped") == 1);
    assertThat(write).isNotDone();
    a.heal();
    write.join();
    assertThat(version("dropped")).isEqualTo(1);
  }

  @Test
  void aHeldWriteArrivesWhenTheFaultEnds() {
    a.hold();
    CompletableFuture<?> write = put("held");
    assertDoesNotArrive("held");
    a.heal();
    write.join();
    assertThat(version("held")).isEqualTo(1);
  }

  /** A busy node can still read a write together with its cancellation, so this tries again. */
  @Test
  void aHeldWriteCanArriveAfterItsClientHasClosed() {
    await()
        .atMost(MAX_WAIT)
        .pollInSameThread()
        .until(() -> {
          try (StoreClient gone = connect(a)) {
            gone.facts().put(Keys.desired("open"), DesiredState.replicas(1)).join();
            a.hold();
            CompletableFuture<?> unused =
                gone.facts().put(Keys.desired("late"), DesiredState.replicas(1));
            assertDoesNotArrive("never");
          }
          a.heal();
          assertDoesNotArrive("never");
          return version("late") > 0;
        });
  }

  @Test
  void aDelayAppliesInBothDirections() {
    a.delay(Duration.ofMillis(150));
    long startNanos = System.nanoTime();
    put("delayed").join();
    assertThat(Duration.ofNanos(System.nanoTime() - startNanos))
        .isGreaterThan(Duration.ofMillis(300));
    assertThatThrownBy(() -> a.delay(Duration.ofMillis(-1))).hasMessageContaining("between 0 and");
  }

  /** Client a sends a write, which arrives after one of b, although a is interrupted. */
  private ExternalSystem lateWrite(ExternalSystem system, long tokenOfA, long tokenOfB)
      throws InterruptedException {
    a.hold();
    Thread late = new Thread(new FutureTask<>(() -> system.write(a, "k", "old", tokenOfA), true));
    late.start();
    await().atMost(MAX_WAIT).until(() -> late.getState() == Thread.State.TIMED_WAITING);
    late.interrupt();
    system.write(b, "k", "new", tokenOfB);
    a.heal();
    late.join();
    return system;
  }

  @Test
  void aLateWriteIsAViolationUnlessItIsFenced() throws Exception {
    ExternalSystem fenced = lateWrite(ExternalSystem.fenced(), 1, 2);
    fenced.write(a, "other", "tokens are per key", 1);
    fenced.assertNoViolations();
    assertThat(fenced.rejected()).isEqualTo(1);
    assertThat(fenced.value("k")).contains("new");

    assertThat(lateWrite(ExternalSystem.unfenced(), 1, 2).violations())
        .containsExactly("falling token: a wrote k with token 1 after 2");
    assertThat(lateWrite(ExternalSystem.fenced(), 2, 2).violations())
        .containsExactly("overlapping owners: b and a wrote k with token 2");
    ExternalSystem withoutTokens = lateWrite(ExternalSystem.fenced(), 0, 0);
    withoutTokens.write(b, "k", "an orderly hand-over", 0);
    assertThatThrownBy(withoutTokens::assertNoViolations)
        .hasMessage("overlapping owners: a late write of a set k to old after b had set it to new");
  }

  @Test
  void anEffectRepeatsOnlyWithoutAStableIdempotencyKey() {
    ExternalSystem system = ExternalSystem.fenced();
    a.cut();
    assertThatThrownBy(() -> system.effect(a, "pay", "1")).isInstanceOf(UncheckedIOException.class);
    assertThat(system.effects()).isEmpty();
    a.dropResponses();
    assertThatThrownBy(() -> system.effect(a, "pay", "1")).isInstanceOf(UncheckedIOException.class);
    system.effect(b, "pay", "1");
    system.assertNoViolations();
    system.effect(b, "pay", null);
    assertThat(system.violations())
        .containsExactly("repeated effect: b performed pay, which a had already done");
  }

  @Test
  void aFailedScheduleHealsAndSaysHowToRepeatItsFaults() {
    String first = failWhenTheNodeIsPaused(7);
    assertThat(first).contains("paused!", "after the faults: ", "-Dstele.faults.seed=7");
    assertThat(failWhenTheNodeIsPaused(7)).isEqualTo(first);
    put("healed").join();
  }

  private String failWhenTheNodeIsPaused(long seed) {
    FaultSchedule schedule = store.faults(a).seed(seed).lasting(Duration.ZERO);
    FaultSchedule.Action step = () -> assertFalse(store.cluster().isPaused(0), "paused!");
    return catchThrowable(() -> schedule.run(step, () -> {})).getMessage();
  }

  @Test
  void aScheduleFailsIfNoClientUsesALink() {
    ClientLink unused = store.link("unused");
    FaultSchedule schedule = store.faults(a, unused).lasting(Duration.ZERO);
    FaultSchedule.Action step =
        () -> {
          CompletableFuture<?> ignored = put("used");
        };
    assertThatThrownBy(() -> schedule.run(step, () -> {}))
        .hasMessageContaining("no client reached the store through the link of unused");
  }

  @Test
  void aScheduleIsInconclusiveIfALeaseNeverFailsOver() throws InterruptedException {
    LeaseHandle lease =
        healthy.leases().acquire("own/lock", LeaseOptions.ttl(Duration.ofHours(1))).join();
    FaultSchedule schedule = store.faults().lasting(Duration.ZERO);
    try {
      assertThatThrownBy(() -> schedule.run(() -> {}, () -> {}))
          .hasMessageContainingAll("inconclusive", "own/lock (TTL 3600 s)", "ignoringLeases");
      schedule.ignoringLeases("own/").run(() -> {}, () -> {});
    } finally {
      lease.release().join();
    }
  }

  @Test
  void aScheduleFailsIfTheFinalCheckNeverPasses() {
    FaultSchedule schedule =
        store.faults().lasting(Duration.ZERO).recoveringWithin(Duration.ofMillis(300));
    assertThatThrownBy(() -> schedule.run(() -> {}, () -> fail("never")))
        .hasMessageContainingAll("no recovery within 300 ms", "kill", "pause");
    assertThatThrownBy(() -> schedule.cycles(0)).hasMessageContaining("but is 0");
  }
}
