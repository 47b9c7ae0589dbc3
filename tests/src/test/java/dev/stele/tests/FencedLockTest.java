// SPDX-License-Identifier: Apache-2.0
package dev.stele.tests;

import static java.util.concurrent.TimeUnit.DAYS;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.stele.cli.PatientClient;
import dev.stele.client.Calls;
import dev.stele.client.Facts;
import dev.stele.client.FencedLock;
import dev.stele.client.Keys;
import dev.stele.client.LeaseInfo;
import dev.stele.client.StoreClient;
import dev.stele.client.error.FencedException;
import dev.stele.client.error.LockLostException;
import dev.stele.client.error.UnavailableException;
import dev.stele.client.kind.DesiredState;
import dev.stele.server.testing.ClientLink;
import dev.stele.server.testing.StoreExtension;
import io.micrometer.observation.ObservationRegistry;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Locks on real threads. Their TTL outlasts the test, so only a release frees them. */
@Tag("integration")
@SuppressWarnings("LockNotBeforeTry") // the time and the result of unlock are under test
final class FencedLockTest {
  private static final Duration TTL = Duration.ofHours(1);

  @RegisterExtension static final StoreExtension STORE = StoreExtension.nodes(1).build();

  private final ClientLink link = STORE.link("locker");
  @AutoClose private final StoreClient client = linked(Duration.ofSeconds(30));
  @AutoClose private final StoreClient other = PatientClient.connect(STORE.endpoints());
  private final String name = "locks/" + UUID.randomUUID();
  private final FencedLock mine = client.lock(name, TTL);
  private final FencedLock theirs = other.lock(name, TTL);

  @Test
  void isReentrantAcrossObjectsAndExcludesOtherThreads() throws Exception {
    FencedLock same = client.lock(name);
    assertThat(same).isEqualTo(mine).hasSameHashCodeAs(mine).isNotEqualTo(theirs);
    FencedLock.Hold outer = mine.hold();
    FencedLock.Hold inner = same.hold();
    assertThat(inner.token()).isEqualTo(outer.token());
    assertThat(stored().orElseThrow().lease().token()).isEqualTo(mine.token());
    inner.close();
    inner.close();
    assertThat(mine.holdCount()).isOne();
    assertThat(theirs.tryLock()).isFalse();
    assertThat(start(mine::tryLock).result()).isFalse();
    assertThat(start(() -> mine.tryLock(Long.MIN_VALUE, DAYS)).result()).isFalse();
    for (Runnable foreign : List.<Runnable>of(mine::unlock, outer::close, mine::token)) {
      assertThatThrownBy(start(Executors.callable(foreign))::result)
          .hasCauseExactlyInstanceOf(IllegalMonitorStateException.class);
    }
    write(outer.facts());
    outer.close();
    assertThat(stored()).isEmpty();
    assertThatThrownBy(() -> write(outer.facts())).isInstanceOf(FencedException.class);
    assertThat(theirs.tryLock(Long.MAX_VALUE, DAYS)).isTrue();
    assertThat(theirs.token()).isGreaterThan(outer.token());
  }

  @Test
  void timedWaitReturnsFalseAndLeavesTheQueue() {
    theirs.lock();
    // A starved store may respond too late.
    await()
        .atMost(30, SECONDS)
        .ignoreException(UnavailableException.class)
        .until(() -> !mine.tryLock(100, MILLISECONDS));
    awaitWaiters(0);
  }

  @Test
  void servesThreadsOfAllClientsInOrderOfArrival() throws Exception {
    lockOnce(theirs);
    mine.lock();
    List<Task<Long>> tokens = new ArrayList<>();
    List<FencedLock> arrivals = List.of(mine, mine, mine, theirs, theirs, mine);
    int[] clientsBehind = {2, 2, 2, 2, 1, 0};
    for (int i = 0; i < arrivals.size(); i++) {
      FencedLock lock = arrivals.get(i);
      int behind = clientsBehind[i];
      tokens.add(
          start(
                  () -> {
                    try (FencedLock.Hold hold = lock.hold()) {
                      awaitWaiters(behind);
                      return hold.token();
                    }
                  })
              .blocked());
      awaitWaiters(i < 3 ? 1 : 2);
      if (i == 2 || i == 4) {
        // Between clients, the order is exact only to within a request's delay.
        SECONDS.sleep(2);
      }
    }
    mine.unlock();
    for (int i = 1; i < tokens.size(); i++) {
      assertThat(tokens.get(i).result()).isGreaterThan(tokens.get(i - 1).result());
    }
  }

  @Test
  void reportsALossAndLeavesTheSuccessorAlone() throws Exception {
    FencedLock brief = client.lock(name, Duration.ofSeconds(3));
    brief.lock();
    brief.lock();
    link.cut();
    brief.lease().lost().get(30, SECONDS);
    theirs.lock();
    link.heal();
    assertThatThrownBy(() -> write(brief.facts())).isInstanceOf(FencedException.class);
    for (Runnable call :
        List.<Runnable>of(
            brief::token, brief::lock, brief::tryLock, brief::unlock, brief::unlock)) {
      assertThatThrownBy(call::run)
          .isInstanceOf(LockLostException.class)
          .hasMessageContainingAll(name, "EXPIRED");
    }
    assertThat(brief.holdCount()).isZero();
    assertThat(brief.tryLock()).isFalse();
    theirs.unlock();
    lockOnce(mine);
  }

  @Test
  void aThreadThatUnlocksOnlyWhatItHoldsCanLockAgainAfterALoss() throws Exception {
    mine.lock();
    mine.lease().release().join();
    assertThat(mine.isHeldByCurrentThread()).isFalse();
    assertThatThrownBy(mine::unlock).isInstanceOf(LockLostException.class);

    FencedLock.Hold lost = mine.hold();
    mine.lock();
    lost.lease().release().join();
    assertThat(mine.isHeldByCurrentThread()).isFalse();
    try (FencedLock.Hold next = mine.hold()) {
      assertThatThrownBy(lost::close).isInstanceOf(IllegalMonitorStateException.class);
      assertThatThrownBy(() -> write(lost.facts())).isInstanceOf(FencedException.class);
      write(next.facts());
    }
    assertThat(stored()).isEmpty();
    assertThatThrownBy(mine::unlock).isInstanceOf(IllegalMonitorStateException.class);
  }

  @Test
  void waitersThatTimeOutTogetherShareTheStoresResponse() throws Exception {
    theirs.lock();
    AtomicInteger requests = new AtomicInteger();
    ObservationRegistry counting = ObservationRegistry.create();
    counting
        .observationConfig()
        .observationHandler(context -> true)
        .observationPredicate((request, context) -> requests.incrementAndGet() > 0);
    try (StoreClient busy =
        StoreClient.builder().endpoints(STORE.endpoints()).observationRegistry(counting).build()) {
      FencedLock lock = busy.lock(name, TTL);
      Task<Long> first = start(() -> lockOnce(lock));
      awaitWaiters(1);
      // A starved store may respond too late.
      await()
          .atMost(30, SECONDS)
          .ignoreException(ExecutionException.class)
          .untilAsserted(() -> {
            requests.set(0);
            List<Task<Boolean>> waiters = new ArrayList<>();
            for (int i = 0; i < 20; i++) {
              waiters.add(start(() -> lock.tryLock(500, MILLISECONDS)));
            }
            for (Task<Boolean> waiter : waiters) {
              assertThat(waiter.result()).isFalse();
            }
            assertThat(requests).hasValueBetween(1, 10);
          });
      theirs.unlock();
      assertThat(first.result()).isPositive();
    }
  }

  @Test
  void unlockReportsARevocationAndSparesASuccessorInTheSameClient() throws Exception {
    mine.lock();
    other.leases().release(mine.lease().ref()).join();
    FencedLock.Hold successor = start(mine::hold).result();
    assertThatThrownBy(mine::unlock).isInstanceOf(LockLostException.class);
    write(successor.facts());
  }

  @Test
  void timedWaitThrowsOnTimeInAPartitionEvenBehindAnotherWaiter() throws Exception {
    lockOnce(mine);
    link.cut();
    assertUnavailableOnTime();
    Task<Long> patient = start(() -> lockOnce(mine)).blocked();
    assertUnavailableOnTime();
    link.heal();
    assertThat(patient.result()).isPositive();
  }

  private void assertUnavailableOnTime() {
    long began = System.nanoTime();
    assertThatThrownBy(() -> mine.tryLock(1, SECONDS)).isInstanceOf(UnavailableException.class);
    assertThat(Duration.ofNanos(System.nanoTime() - began))
        .isBetween(Duration.ofSeconds(1), Duration.ofSeconds(5));
  }

  @Test
  void releasesAGrantThatArrivesLate() {
    lockOnce(mine);
    link.dropResponses();
    assertUnavailableOnTime();
    eventually(() -> stored().isPresent());
    link.heal();
    eventually(() -> stored().isEmpty());
  }

  @Test
  void unlockAndLockOutlastTheRequestTimeout() throws Exception {
    try (StoreClient hasty = linked(Duration.ofSeconds(2))) {
      FencedLock lock = hasty.lock(name, TTL);
      lock.lock();
      Task<Long> waiter = start(() -> lockOnce(lock));
      awaitWaiters(1);
      link.cut();
      lock.unlock();
      assertThatThrownBy(hasty.lock(name + "/other")::tryLock)
          .isInstanceOf(UnavailableException.class);
      link.heal();
      assertThat(waiter.result()).isPositive();
    }
  }

  @Test
  void interruptsEndOnlyInterruptibleWaits() throws Exception {
    theirs.lock();
    Task<?> atStore = start(mine::hold);
    awaitWaiters(1);
    Task<?> inClient = start(() -> mine.tryLock(1, DAYS)).blocked();
    for (Task<?> waiter : List.of(inClient, atStore)) {
      waiter.thread.interrupt();
      assertThatThrownBy(waiter::result).hasCauseInstanceOf(InterruptedException.class);
    }
    awaitWaiters(0);
    Task<Boolean> patient = start(() -> lockOnce(mine) > 0 && Thread.interrupted());
    awaitWaiters(1);
    patient.thread.interrupt();
    theirs.unlock();
    assertThat(patient.result()).as("the interrupt status").isTrue();
    eventually(() -> stored().isEmpty());
  }

  @Test
  void closingTheClientFailsWaitersAndKeepsTheHoldersLease() {
    mine.lock();
    List<Task<Long>> waiters =
        List.of(start(() -> lockOnce(mine)).blocked(), start(() -> lockOnce(mine)).blocked());
    client.close();
    for (Task<Long> waiter : waiters) {
      assertThatThrownBy(waiter::result).hasCauseInstanceOf(UnavailableException.class);
    }
    assertThatThrownBy(mine::unlock).isInstanceOf(LockLostException.class);
    assertThatThrownBy(mine::lock)
        .isInstanceOf(UnavailableException.class)
        .hasMessageContaining("closed");
    assertThat(stored()).isPresent();
  }

  @Test
  void anyStringIsAName() {
    for (String any :
        List.of("/locks/a", "locks/a", "https://a/?b", "\0", "\ud800", "é".repeat(999))) {
      assertThat(client.lock(any, TTL).tryLock()).isTrue();
      assertThat(other.lock(any).tryLock()).isFalse();
    }
  }

  @Test
  void manyThreadsAndNamesLeaveNothingBehind(@TempDir Path directory) throws Exception {
    LockLoad.run(directory, STORE.endpoints(), 50, 1_000);
  }

  @Test
  @Tag("long")
  @Timeout(value = 30, unit = TimeUnit.MINUTES)
  void fullLoadOnVirtualThreadsLeavesNothingBehind(@TempDir Path directory) throws Exception {
    LockLoad.run(directory, STORE.endpoints(), 1_000, 200_000);
  }

  private StoreClient linked(Duration timeout) {
    return StoreClient.builder()
        .endpoints(link.endpoints())
        .discovery(false)
        .requestTimeout(timeout)
        .build();
  }

  private static long lockOnce(FencedLock lock) {
    lock.lock();
    try {
      return lock.token();
    } finally {
      lock.unlock();
    }
  }

  private static void write(Facts facts) throws InterruptedException {
    Calls.await(facts.put(Keys.desired("web"), DesiredState.replicas(1)));
  }

  private Optional<LeaseInfo> stored() {
    return other.leases().get(name).join();
  }

  private void awaitWaiters(int count) {
    eventually(() -> stored().orElseThrow().waiters() == count);
  }

  private static void eventually(Callable<Boolean> condition) {
    await().atMost(30, SECONDS).pollInterval(10, MILLISECONDS).until(condition);
  }

  private static <T> Task<T> start(Callable<T> work) {
    FutureTask<T> future = new FutureTask<>(work);
    Thread thread = new Thread(future);
    thread.start();
    return new Task<>(thread, future);
  }

  private record Task<T>(Thread thread, FutureTask<T> future) {
    T result() throws Exception {
      return future.get(30, SECONDS);
    }

    Task<T> blocked() {
      eventually(() -> thread.getState().name().endsWith("WAITING"));
      return this;
    }
  }
}
