// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.memory;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.memory.Account.Priority;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.lang.management.MemoryUsage;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import org.junit.jupiter.api.Test;

final class MemoryBudgetTest {
  private static final HeapShares HEAP = new HeapShares(256L << 20);
  private static final long MIB = 1 << 20;
  private static final Duration WAIT = Duration.ofSeconds(3);

  private final AtomicLong nanos = new AtomicLong();
  private final MemoryBudget budget = new MemoryBudget(HEAP, nanos::get);
  private final List<String> outcomes = new ArrayList<>();

  /** Reserves as often as the budget allows. */
  private static List<Reservation> fill(Account account, Purpose purpose, long bytes) {
    List<Reservation> all = new ArrayList<>();
    for (Reservation next = account.tryReserve(purpose, bytes);
        next != null;
        next = account.tryReserve(purpose, bytes)) {
      all.add(next);
    }
    return all;
  }

  private void await(String name, Account account, long bytes) {
    account.reserve(
        Purpose.REQUEST,
        bytes,
        WAIT,
        Runnable::run,
        granted -> outcomes.add(name + (granted == null ? " refused" : " granted")));
  }

  @Test
  void greedyCallersConvergeOnEqualShares() {
    Account first = budget.open("first");
    Account second = budget.open("second");
    List<Reservation> held = fill(first, Purpose.RESPONSE, MIB / 4);
    for (Reservation each : held) {
      each.close();
      first.tryReserve(Purpose.RESPONSE, MIB / 4);
      second.tryReserve(Purpose.RESPONSE, MIB / 4);
    }
    assertThat(budget.usageByCaller().get("first") - budget.usageByCaller().get("second"))
        .isBetween(-MIB, MIB);
  }

  @Test
  void newCallerGetsAConnectionAndASmallCallWhateverOthersHold() {
    for (int i = 0; i < 500; i++) {
      Account hog = budget.open("hog" + i);
      fill(hog, Purpose.WATCH, 1 << 10);
      fill(hog, Purpose.RESPONSE, 100 << 10);
    }
    List<Account> hogs = IntStream.range(0, 500).mapToObj(i -> budget.open("hog" + i)).toList();
    for (int round = 0; round < 100; round++) {
      hogs.forEach(hog -> hog.tryReserve(Purpose.CALL, 4 << 10));
    }
    Account modest = budget.open("modest");
    assertThat(budget.usedBytes()).isGreaterThan(HEAP.clients() * 9 / 10);
    assertThat(budget.open("late").tryReserve(Purpose.CONNECTION, 16 << 10)).isNotNull();
    assertThat(modest.tryReserve(Purpose.CALL, 3 << 10)).isNotNull();
  }

  @Test
  void waiterIsOvertakenButDoesNotStarve() {
    Queue<Reservation> held = new ArrayDeque<>(fill(budget.open("hog"), Purpose.REQUEST, MIB));
    await("large", budget.open("large"), 30 * MIB);

    int overtakers = 0;
    for (int i = 0; outcomes.isEmpty() && i < 100; i++) {
      held.remove().close();
      List<Reservation> more = fill(budget.open("caller" + i), Purpose.REQUEST, MIB);
      overtakers += outcomes.isEmpty() ? more.size() : 0;
      held.addAll(more);
    }

    assertThat(overtakers).isPositive();
    assertThat(outcomes).containsExactly("large granted");
  }

  @Test
  void slowClientsOfLargeMessagesDelayNeitherSmallerOnesNorTheOtherDirection() {
    for (Purpose slow : List.of(Purpose.REQUEST, Purpose.BACKLOG)) {
      MemoryBudget own = new MemoryBudget(HEAP, nanos::get);
      for (int i = 0; i < 200; i++) {
        own.open("slow" + i).reserve(slow, 1_400_000, WAIT, Runnable::run, any -> {});
      }
      assertThat(own.waiting()).isGreaterThan(100);
      Account other = own.open("other");
      assertThat(other.fits(slow, 500_000)).isTrue();
      assertThat(other.fits(slow == Purpose.REQUEST ? Purpose.RESPONSE : Purpose.REQUEST, 6 * MIB))
          .isTrue();
    }
  }

  @Test
  void slowReadersLeaveRoomForPutsHoweverManyClientsAreConnected() {
    for (int connections = 0; connections <= 12_000; connections += 2_000) {
      MemoryBudget own = connected(connections);
      for (int i = 0; i < 1_000; i++) {
        own.open("slow" + i).tryReserve(Purpose.RESPONSE, 100 << 10);
      }
      assertThat(own.open("writer").fits(Purpose.REQUEST, MIB))
          .as("a put of 256 KiB beside %s connections", connections)
          .isTrue();
    }
  }

  @Test
  void connectionsDoNotExtendThePoolWhileTheHeapIsFull() {
    MemoryBudget few = connected(4_000);
    MemoryBudget many = connected(9_000);
    few.shed(true);
    many.shed(true);
    assertThat(few.open("new").fits(Purpose.CONNECTION, 8 << 10)).isTrue();
    assertThat(many.open("new").fits(Purpose.CONNECTION, 8 << 10)).isFalse();
    assertThat(many.open("old").fits(Purpose.CALL, 4 << 10)).isTrue();

    many.shed(false);
    assertThat(many.open("new").fits(Purpose.CONNECTION, 8 << 10)).isTrue();
  }

  private MemoryBudget connected(int connections) {
    MemoryBudget own = new MemoryBudget(HEAP, nanos::get);
    for (int i = 0; i < connections; i++) {
      assertThat(own.open("connection" + i).tryReserve(Purpose.CONNECTION, 8 << 10)).isNotNull();
    }
    return own;
  }

  @Test
  void threeThousandJavaClientsLeaveRoomForTheLargestUsualPut() {
    for (int i = 0; i < 9_000; i++) {
      Account connection = budget.open("connection" + i);
      assertThat(connection.tryReserve(Purpose.CONNECTION, 8 << 10)).isNotNull();
      assertThat(connection.tryReserve(Purpose.STREAM, 3_300)).isNotNull();
      assertThat(i % 3 > 0 || connection.tryReserve(Purpose.WATCH, 1_200) != null).isTrue();
    }
    assertThat(budget.open("new").tryReserve(Purpose.REQUEST, 6 * MIB)).isNotNull();

    for (Purpose purpose : Purpose.values()) {
      IntStream.range(0, 20).forEach(i -> fill(budget.open(purpose + "-" + i), purpose, 4 << 10));
    }
    assertThat(budget.usedBytes()).isLessThanOrEqualTo(HEAP.heapBytes() / 2);
  }

  @Test
  void equalPartsAreChargedOnceUntilTheirLastHolderEnds() {
    Account first = budget.open("first");
    Account second = budget.open("second");
    byte[] value = new byte[100_000];
    byte[] other = value.clone();
    other[99_998] = 1;

    assertThat(first.record(Purpose.RESPONSE, 0).share(value)).isSameAs(value);
    assertThat(second.record(Purpose.RESPONSE, 0).share(value.clone())).isSameAs(value);
    assertThat(first.record(Purpose.RESPONSE, 0).share(other)).isSameAs(other);
    assertThat(budget.usedBytes()).isEqualTo(200_000);

    first.close();
    assertThat(budget.usedBytes()).isEqualTo(100_000);
    second.close();
    assertThat(budget.usedBytes()).isZero();
    assertThat(budget.usageByCaller()).isEmpty();
  }

  @Test
  void requestThatCanNeverFitBlocksNoOtherAndTimesOut() {
    await("huge", budget.open("huge"), HEAP.clients());
    assertThat(budget.open("other").tryReserve(Purpose.REQUEST, MIB)).isNotNull();

    nanos.addAndGet(WAIT.toNanos() - 1);
    budget.sweep();
    assertThat(outcomes).isEmpty();
    nanos.incrementAndGet();
    budget.sweep();

    assertThat(outcomes).containsExactly("huge refused");
    assertThat(budget.waiting()).isZero();
  }

  @Test
  void largestReservationFitsIntoAnIdleNode() {
    assertThat(budget.open("a").fits(Purpose.REQUEST, budget.largestReservation())).isTrue();
  }

  @Test
  void protectedCallsAndPeersAreServedWhenTheCallersShareIsFull() {
    Account account = budget.open("a");
    fill(account, Purpose.CALL, 4 << 10);

    account.assign("a", Priority.PROTECTED);
    assertThat(fill(account, Purpose.CALL, 4 << 10)).isNotEmpty();
    assertThat(budget.protectedBytes(Purpose.CALL)).isBetween(MIB, HEAP.protectedCalls());

    account.assign("a", Priority.PEER);
    assertThat(account.tryReserve(Purpose.CALL, HEAP.heapBytes())).isNotNull();
  }

  @Test
  void unreadResponsesOfProtectedCallsStopTheirRequests() {
    budget.open("others").record(Purpose.REQUEST, HEAP.clients());
    int admitted = 0;
    for (int i = 0; i < 1_000; i++) {
      Account stream = budget.open("caller" + i);
      stream.assign("caller" + i, Priority.PROTECTED);
      try (Reservation request = stream.tryReserve(Purpose.REQUEST, MIB)) {
        if (request != null) {
          admitted++;
          stream.record(Purpose.RESPONSE, 4 * MIB);
        }
      }
    }
    assertThat(admitted).isBetween(1, 4);
  }

  @Test
  void retainedAccountOutlivesItsCall() {
    Account account = budget.open("a");
    account.tryReserve(Purpose.REQUEST, MIB);
    account.retain();

    account.close();
    assertThat(budget.usedBytes()).isEqualTo(MIB);
    account.close();
    assertThat(budget.usedBytes()).isZero();

    account.record(Purpose.RESPONSE, MIB);
    assertThat(budget.usedBytes()).isZero();
  }

  @Test
  void fullOldGenerationShedsLargeRequestsForAWhile() {
    AtomicLong live = new AtomicLong(10 * MIB);
    SimpleMeterRegistry meters = new SimpleMeterRegistry();
    MemoryMonitor monitor =
        new MemoryMonitor(
            budget, nanos::get, meters, () -> new MemoryUsage(0, live.get(), 200 * MIB, 200 * MIB));
    Account account = budget.open("a");
    account.tryReserve(Purpose.REQUEST, MIB);
    monitor.track("caches", "events", () -> 2 * MIB);
    monitor.trackOffHeap("caches", "rows", () -> 8 * MIB);

    live.set(180 * MIB);
    monitor.check();
    assertThat(account.fits(Purpose.REQUEST, MIB)).isFalse();
    assertThat(account.fits(Purpose.WATCH, 1)).isFalse();
    assertThat(account.fits(Purpose.CALL, 4 << 10)).isTrue();
    assertThat(meters.get("stele.memory.backstop").counter().count()).isEqualTo(1);
    assertThat(meters.get("stele.memory.unaccounted.bytes").gauge().value()).isEqualTo(177.0 * MIB);

    nanos.addAndGet(MemoryMonitor.SHEDDING_TIME.toNanos());
    monitor.check();
    assertThat(account.fits(Purpose.REQUEST, MIB)).isTrue();

    live.set(181 * MIB);
    monitor.check();
    live.set(100 * MIB);
    monitor.check();
    assertThat(account.fits(Purpose.REQUEST, MIB)).as("after a collection with room").isTrue();
  }

  @Property(tries = 100, seed = "60")
  void randomUseStaysWithinTheLimitAndLeavesNothingBehind(@ForAll long seed) {
    Random random = new Random(seed);
    AtomicLong clock = new AtomicLong();
    MemoryBudget own = new MemoryBudget(HEAP, clock::get);
    List<Account> accounts = new ArrayList<>();
    List<Reservation> held = new ArrayList<>(List.of(Reservation.NONE));
    AtomicLong unanswered = new AtomicLong();
    List<Purpose> purposes = List.of(Purpose.values());
    for (int step = 0; step < 2_000; step++) {
      accounts.add(own.open("caller" + random.nextInt(8)));
      Account account = accounts.get(random.nextInt(accounts.size()));
      Reservation some = held.get(random.nextInt(held.size()));
      long bytes = 1L << random.nextInt(25);
      switch (random.nextInt(8)) {
        case 0 -> account.close();
        case 1 -> some.close();
        case 2 -> some.tryResize(bytes);
        case 3 -> {
          clock.addAndGet(WAIT.toNanos() / 20);
          own.sweep();
        }
        case 4 -> {
          unanswered.incrementAndGet();
          account.reserve(
              Purpose.RESPONSE, bytes, WAIT, Runnable::run, any -> unanswered.decrementAndGet());
        }
        default -> {
          Reservation reserved =
              account.tryReserve(purposes.get(random.nextInt(purposes.size())), bytes);
          held.add(reserved == null ? Reservation.NONE : reserved);
        }
      }
      assertThat(own.usedBytes()).isBetween(0L, own.clientsLimit());
    }
    accounts.forEach(Account::close);
    own.sweep();
    assertThat(own.usedBytes()).isZero();
    assertThat(own.usageByCaller()).isEmpty();
    assertThat(unanswered).hasValue(0);
  }
}
