// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.server.common.ChangeQueue;
import dev.stele.server.consensus.ManualTicker;
import dev.stele.server.core.command.ClusterCommands.FormCluster;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.LeaseCommands.AcquireLease;
import dev.stele.server.core.command.LeaseCommands.ExpireLease;
import dev.stele.server.core.command.LeaseCommands.ReleaseLease;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.Row.Tombstone;
import dev.stele.server.lease.LeaseRequests.Turn;
import dev.stele.server.lease.LeaseRequests.Turn.Yours;
import dev.stele.server.lease.Renewal.Lost;
import dev.stele.server.lease.Renewal.NotConfirmed;
import dev.stele.server.lease.Renewal.Renewed;
import dev.stele.server.port.CommandLog.Origin;
import dev.stele.server.port.StateStore;
import dev.stele.server.port.Ticker;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** The manager with a store and a core of its own. */
final class LeaseManagerTest {
  private static final Duration MAX_WAIT = Duration.ofSeconds(30);

  private final ManualTicker ticker = new ManualTicker();
  private final OneNode node = new OneNode();
  private final LeaseManager manager = new LeaseManager(node.setup(ticker));

  @AfterEach
  void close() {
    manager.close();
    node.store.close();
    assertThat(node.faults).isEmpty();
  }

  private void pass(long millis) {
    for (long left = millis; left > 0; left -= 50) {
      ticker.advanceMillis(Math.min(left, 50));
      settle();
    }
  }

  /** Runs steps until their outcomes were handled too. */
  private void settle() {
    for (int i = 0; i < 4; i++) {
      manager.step();
    }
  }

  @Test
  void expiryIsAttributedToStore() {
    node.decide(
        new FormCluster(
            new ClusterIdentity("c", 0), FeatureLevels.PERMISSIONS, Collections.emptySortedMap()));
    manager.step();
    LeaseRef lease = node.acquire("a", 1_000);
    pass(2_000);
    Tombstone end = (Tombstone) node.store.latest().row(lease.key()).orElseThrow();
    try (StateStore.Snapshot snapshot = node.store.snapshot()) {
      assertThat(snapshot.required(end.modified()).by()).isEqualTo("store");
    }
  }

  private CompletableFuture<Renewal> renew(LeaseRef lease) {
    return manager.renew(lease, ticker.in(5_000));
  }

  private CompletableFuture<Turn> waitFor(String name) {
    return manager.awaitTurn(name, Optional.empty(), 0, ticker.in(60_000));
  }

  @Test
  void aLeaseLivesAsLongAsItIsRenewedAndEndsWhenItIsNot() {
    manager.step();
    LeaseRef lease = node.acquire("a", 1_000);
    for (int i = 0; i < 10; i++) {
      pass(900);
      CompletableFuture<Renewal> renewal = renew(lease);
      settle();
      assertThat(renewal).isCompletedWithValue(new Renewed(1_000));
    }
    pass(1_000);
    assertThat(node.decided).last().isEqualTo(new ExpireLease(OneNode.TERM, lease));
    CompletableFuture<Renewal> late = renew(lease);
    settle();
    assertThat(late.join()).isInstanceOf(Lost.class);
    assertThat(node.store.latest().fact(lease.key())).isEmpty();
    assertThat(node.count("stele.leases.lost", "reason", "EXPIRED")).isEqualTo(1);
    assertThat(node.count("stele.renewals", "outcome", "renewed")).isEqualTo(10);
    assertThat(node.count("stele.renewals", "outcome", "lost")).isEqualTo(1);
  }

  @Test
  void storedLeasesAreTimedFromStartOfLeadership() {
    node.leads = false;
    LeaseRef lease = node.acquire("a", 1_000);
    settle();
    assertThat(node.gauge("stele.leases")).isZero();
    pass(5_000);
    node.leads = true;
    settle();
    assertThat(node.gauge("stele.leases")).isEqualTo(1);
    assertThat(manager.remainingMillis(lease)).hasValue(1_000);
  }

  @Test
  void waiterGetsTurnWhenLeaseIsReleased() {
    LeaseRef lease = node.acquire("a", 10_000);
    CompletableFuture<Turn> first = waitFor("a");
    CompletableFuture<Turn> second = waitFor("a");
    settle();
    assertThat(manager.waiters("a")).isEqualTo(2);
    assertThat(node.gauge("stele.lease.waiters")).isEqualTo(2);
    node.decide(new ReleaseLease(lease));
    settle();
    LeaseRef next = node.acquire("a", 10_000);
    ((Yours) first.join()).done().run();
    settle();
    assertThat(second).isNotDone();
    node.decide(new ReleaseLease(next));
    settle();
    assertThat(second.join()).isInstanceOf(Yours.class);
    assertThat(node.count("stele.leases.lost", "reason", "RELEASED")).isEqualTo(2);
    assertThat(node.gauge("stele.lease.waiters")).isZero();
  }

  private enum Obstacle {
    NONE,
    HELD,
    TURN_TAKEN,
    EARLIER_WAITER,
    FOLLOWER
  }

  @ParameterizedTest
  @EnumSource
  void tryTurnGrantsOnlyAFreeLeaseAtTheLeader(Obstacle obstacle) {
    for (boolean handled : new boolean[] {false, true}) {
      String name = "handled-" + handled;
      settle();
      switch (obstacle) {
        case NONE -> {}
        case HELD -> node.acquire(name, 10_000);
        case TURN_TAKEN -> assertThat(tryTurn(name)).isPresent();
        case EARLIER_WAITER -> assertThat(waitFor(name)).isNotDone();
        case FOLLOWER -> node.leads = false;
      }
      if (handled) {
        settle();
      }
      assertThat(tryTurn(name).isPresent()).as(name).isEqualTo(obstacle == Obstacle.NONE);
    }
    assertThat(node.gauge("stele.lease.waiters")).isZero();
  }

  private Optional<Yours> tryTurn(String name) {
    return manager.tryTurn(name, Optional.empty(), ticker.in(60_000));
  }

  @ParameterizedTest
  @CsvSource({"true,true", "true,false", "false,false"})
  void onlyTheNextWaiterFollowsAQueuedRelease(boolean released, boolean acquired) {
    Origin holder = new Origin("holder");
    LeaseRef lease = node.acquire("a", 10_000);
    CompletableFuture<Turn> first = waitFor("a");
    CompletableFuture<Turn> second = waitFor("a");
    settle();
    manager.releasing(new LeaseRef("a", lease.token() + 1), holder);
    settle();
    assertThat(first).as("after a release with a wrong token").isNotDone();

    manager.releasing(lease, holder);
    manager.releasing(lease, holder);
    Yours turn = (Yours) first.getNow(null);
    assertThat(turn.behind()).contains(holder);
    if (released) {
      node.decide(new ReleaseLease(lease));
    }
    settle();
    assertThat(second).isNotDone();

    if (acquired) {
      node.acquire("a", 10_000);
    }
    turn.done().run();
    settle();
    assertThat(second.isDone()).isEqualTo(released && !acquired);
  }

  @Test
  void retriesOfARejectedReleaseDoNotDrainTheQueue() {
    Origin holder = new Origin("holder");
    LeaseRef lease = node.acquire("a", 10_000);
    CompletableFuture<Turn> first = waitFor("a");
    CompletableFuture<Turn> second = waitFor("a");
    settle();
    manager.releasing(lease, holder);
    ((Yours) first.getNow(null)).done().run();
    manager.releasing(lease, holder);
    settle();
    assertThat(second).isNotDone();

    node.decide(new ReleaseLease(lease));
    settle();
    assertThat(((Yours) second.getNow(null)).behind()).isEmpty();
  }

  @Test
  void pendingAcquireIsProcessedBeforeNextTurn() {
    CompletableFuture<Turn> first = waitFor("a");
    CompletableFuture<Turn> second = waitFor("a");
    settle();
    // The turn is given back during a step that started before.
    node.acquire("a", 10_000);
    ((Yours) first.join()).done().run();
    manager.step();
    assertThat(second).isNotDone();
  }

  @Test
  void cancelledWaiterLeavesQueue() {
    node.acquire("a", 10_000);
    CompletableFuture<Turn> wait = waitFor("a");
    settle();
    wait.cancel(false);
    settle();
    assertThat(manager.waiters("a")).isZero();
    assertThat(node.gauge("stele.lease.waiters")).isZero();
  }

  @Test
  void rejectsRenewalsBeyondHundredThousand() {
    LeaseRef lease = node.acquire("a", 10_000);
    List<CompletableFuture<Renewal>> all = new ArrayList<>();
    for (int i = 0; i < LeaseManager.MAX_RENEWALS; i++) {
      all.add(renew(lease));
    }
    NotConfirmed beyond = (NotConfirmed) renew(lease).join();
    assertThat(beyond.reason()).isEqualTo(Reason.OVERLOADED);
    assertThat(all).noneMatch(CompletableFuture::isDone);
    settle();
    assertThat(all).allMatch(renewal -> renewal.join() instanceof Renewed);
    assertThat(renew(lease)).as("there is room again").isNotDone();
  }

  @Test
  void rejectsWaitersBeyondHundredThousand() {
    for (int i = 0; i < LeaseManager.MAX_WAITERS_ALL; i++) {
      assertThat(waitFor("a/" + i % 100)).isNotDone();
    }
    assertThat(waitFor("b")).isCompletedWithValue(new Turn.Full());
  }

  @Test
  void waitIsCappedAtOneDay() {
    node.acquire("a", 10_000);
    CompletableFuture<Turn> first =
        manager.awaitTurn("a", Optional.empty(), TimeUnit.DAYS.toNanos(1), ticker.in(60_000));
    CompletableFuture<Turn> second =
        manager.awaitTurn("a", Optional.empty(), Long.MAX_VALUE, ticker.in(60_000));
    settle();
    pass(10_000);
    assertThat(first.join()).isInstanceOf(Yours.class);
    assertThat(second).isNotDone();
  }

  @Test
  void changeQueueOverflowResyncsFromStore() {
    manager.step();
    LeaseRef gone = node.acquire("gone", 60_000);
    settle();
    int leaseRenewals = 1 + ChangeQueue.ofLeases().maxChanges() / 2_000;
    for (int i = 0; i < leaseRenewals; i++) {
      List<Command> commands = new ArrayList<>();
      for (int j = 0; j < 2_000; j++) {
        commands.add(new AcquireLease(i + "/" + j, "h", 60_000, Bytes.EMPTY));
      }
      node.decideAll(commands);
    }
    node.decide(new ReleaseLease(gone));
    LeaseRef last = node.acquire("last", 60_000);
    manager.step();
    assertThat(manager.remainingMillis(gone)).isEmpty();
    assertThat(manager.remainingMillis(last)).isPresent();
    assertThat(node.gauge("stele.leases")).isEqualTo(leaseRenewals * 2_000 + 1.0);
    LeaseRef next = node.acquire("next", 60_000);
    manager.step();
    assertThat(manager.remainingMillis(next)).as("and from then on as ever").isPresent();
  }

  @Test
  void closeFailsPendingAndLaterRequests() {
    LeaseRef lease = node.acquire("a", 10_000);
    node.confirms = false;
    CompletableFuture<Renewal> renewal = renew(lease);
    settle();
    CompletableFuture<Renewal> inTheMailbox = renew(lease);
    CompletableFuture<Turn> wait = waitFor("a");
    manager.close();
    CompletableFuture<Renewal> late = renew(lease);
    for (CompletableFuture<Renewal> each : List.of(renewal, inTheMailbox, late)) {
      assertThat(((NotConfirmed) each.join()).reason()).isEqualTo(Reason.NOT_LEADER);
    }
    assertThat(wait).isCompletedWithValue(new Turn.Elsewhere());
    assertThat(waitFor("a")).isCompletedWithValue(new Turn.Elsewhere());
    assertThat(manager.remainingMillis(lease)).isEmpty();
  }

  @Tag("integration")
  @Test
  void threadExpiresUnrenewedLeaseAndNotifiesWaiter() {
    OneNode running = new OneNode();
    // Time stands still until the renewal, which a stall could otherwise delay beyond the TTL.
    AtomicReference<Ticker> clock = new AtomicReference<>(() -> 0);
    LeaseManager started = LeaseManager.start(running.setup(() -> clock.get().nanos()));
    try {
      LeaseRef lease = running.acquire("a", 500);
      long deadline = MAX_WAIT.toNanos();
      assertThat(started.renew(lease, deadline).join()).isEqualTo(new Renewed(500));
      long renewedNanos = System.nanoTime();
      clock.set(() -> System.nanoTime() - renewedNanos);
      CompletableFuture<Turn> wait = started.awaitTurn("a", Optional.empty(), 0, deadline);
      assertThat(wait.join()).isInstanceOf(Yours.class);
      assertThat(running.decided).last().isEqualTo(new ExpireLease(OneNode.TERM, lease));
      running.leads = false;
      assertThat(started.renew(lease, deadline).join()).isInstanceOf(NotConfirmed.class);
    } finally {
      started.close();
      running.store.close();
    }
    assertThat(running.faults).isEmpty();
  }

  @Tag("integration")
  @Test
  void storeReadFailureStopsNodeAndNotifiesWaiters() {
    OneNode broken = new OneNode();
    broken.store.close();
    LeaseManager started = LeaseManager.start(broken.setup(Ticker.SYSTEM));
    await().atMost(MAX_WAIT).until(() -> !broken.faults.isEmpty());
    long deadline = System.nanoTime() + MAX_WAIT.toNanos();
    assertThat(started.renew(new LeaseRef("a", 1), deadline).join())
        .isInstanceOf(NotConfirmed.class);
    started.close();
  }
}
