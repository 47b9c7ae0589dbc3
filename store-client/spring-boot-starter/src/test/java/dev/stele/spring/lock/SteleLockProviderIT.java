// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.lock;

import static java.time.Duration.ZERO;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.ListOptions;
import dev.stele.client.Operation;
import dev.stele.client.StoreClient;
import dev.stele.client.error.LimitExceededException;
import dev.stele.client.error.UnavailableException;
import dev.stele.client.kind.KindPolicy;
import dev.stele.server.testing.ClientLink;
import dev.stele.server.testing.StoreExtension;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.support.LockException;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("integration")
final class SteleLockProviderIT {
  @RegisterExtension private static final StoreExtension STORE = StoreExtension.nodes(1).build();
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final Duration DAY = Duration.ofDays(1);
  private static final Duration WEEK = Duration.ofDays(7);

  private final String namespace = UUID.randomUUID().toString();
  private final FactKey<String> key = FactKey.of(JobLocks.KIND, namespace + "/locks/job");
  private final StoreClient store = connect(STORE.endpoints(), TIMEOUT);

  /** Stands still unless a test moves it, so that only the cluster's clock counts. */
  private final AtomicLong nanos = new AtomicLong();

  private final LockProvider provider = new SteleLockProvider(store, namespace, nanos::get);

  @AfterEach
  void close() {
    store.close();
  }

  @Test
  void distinctNamesAndNamespacesAreDistinctLocks() {
    List<String> names =
        List.of("a", "/a", "_a", "a/", " ", "\n", "http://a/", "é".repeat(900), "é".repeat(901));
    for (String name : names) {
      LockConfiguration job = new LockConfiguration(Instant.EPOCH, name, DAY, ZERO);
      assertThat(provider.lock(job)).as(name).isPresent();
      assertThat(provider.lock(job)).as(name).isEmpty();
      assertThat(new SteleLockProvider(store, namespace + "2").lock(job)).as(name).isPresent();
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void oneOfManyContendersWins(boolean expired) {
    if (expired) {
      lock(ZERO, ZERO);
    }
    List<CompletableFuture<Boolean>> attempts = new ArrayList<>();
    for (int i = 0; i < 8; i++) {
      attempts.add(CompletableFuture.supplyAsync(this::acquires, task -> new Thread(task).start()));
    }
    assertThat(attempts).filteredOn(CompletableFuture::join).hasSize(1);
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 50, 700})
  void shortDurationsEndOnTheClustersClock(long millis) {
    Duration duration = Duration.ofMillis(millis);
    for (boolean unlock : List.of(false, true)) {
      long before = System.nanoTime();
      SimpleLock lock = lock(unlock ? DAY : duration, duration);
      if (unlock) {
        lock.unlock();
      }
      eventually(this::acquires);
      assertThat(Duration.ofNanos(System.nanoTime() - before))
          .isGreaterThan(duration.minusMillis(1));
      store.facts().delete(key).join();
    }
  }

  @Test
  void durationsOfDaysCountFromTheAcquisition() {
    SimpleLock lock = lock(WEEK, Duration.ofDays(3));
    age(Duration.ofDays(2));
    lock.unlock();
    age(Duration.ofHours(23));
    assertThat(acquires()).isFalse();
    age(Duration.ofHours(1));

    lock(WEEK, ZERO);
    age(WEEK.minusHours(1));
    assertThat(acquires()).isFalse();
    age(Duration.ofHours(1));

    lock(Duration.ofSeconds(Long.MAX_VALUE), ZERO);
    assertThat(acquires()).isFalse();
  }

  @Test
  void anExtensionRestartsBothDurations() {
    SimpleLock lock = lock(DAY, ZERO);
    age(Duration.ofHours(23));
    SimpleLock extended = lock.extend(WEEK, Duration.ofDays(2)).orElseThrow();
    age(Duration.ofHours(47));
    assertThat(acquires()).isFalse();
    extended.unlock();
    assertThat(acquires()).isFalse();
    age(Duration.ofHours(1));

    SimpleLock expired = lock(DAY, ZERO);
    age(DAY);
    assertThat(expired.extend(DAY, ZERO)).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"unlock", "unlock with a minimum", "extend"})
  void aLateHolderCannotChangeItsSuccessorsLock(String action) {
    SimpleLock late = lock(DAY, action.equals("unlock") ? ZERO : DAY);
    age(DAY);
    lock(DAY, ZERO);
    Optional<Fact<String>> successor = stored();
    if (action.equals("extend")) {
      assertThat(late.extend(WEEK, ZERO)).isEmpty();
    } else {
      late.unlock();
    }
    assertThat(stored()).isEqualTo(successor);
  }

  @Test
  void aLockExpiresWhileTheClustersClockStandsStill() {
    lock(DAY, ZERO);
    assertThat(acquires()).isFalse();
    nanos.addAndGet(DAY.toNanos());
    assertThat(acquires()).isFalse();
    nanos.addAndGet(DAY.toNanos() / 500);
    assertThat(acquires()).isTrue();
    assertThat(acquires()).isFalse();
  }

  @Test
  void onlyExpiredLocksAreDeleted() {
    LockConfiguration other = new LockConfiguration(Instant.EPOCH, "another", DAY, ZERO);
    lock(DAY, DAY).unlock();
    age(DAY);
    nanos.addAndGet(SteleLockProvider.CLEANUP_INTERVAL.toNanos());
    assertThat(provider.lock(other)).isPresent();
    eventually(() -> stored().isEmpty());
    assertThat(provider.lock(other)).isEmpty();
  }

  /** Without its fact, the clock cannot be read in a full kind. */
  @ParameterizedTest
  @CsvSource({"true, true", "false, true", "false, false"})
  void expiredLocksAreDeletedFromAFullKind(boolean hasClock, boolean expiredAtLastChange) {
    store.facts().put(Keys.kind("shedlock"), KindPolicy.json()).join();
    if (hasClock) {
      store.facts().put(FactKey.of(JobLocks.KIND, namespace + "/clock"), "{}").join();
    }
    String live = new JobLock("live", JobLock.THIS_WRITE, JobLock.MAX_MILLIS).json();
    store.facts().put(key, live).join();
    String old = new JobLock("old", expiredAtLastChange ? 1 : JobLock.THIS_WRITE, 1).json();
    store
        .facts()
        .txn()
        .then(
            IntStream.range(0, 120)
                .mapToObj(i -> Operation.put(FactKey.of(JobLocks.KIND, key.name() + i), old))
                .toArray(Operation[]::new))
        .commit()
        .join();
    LockConfiguration next = new LockConfiguration(Instant.EPOCH, "next", DAY, ZERO);
    store.facts().put(Keys.kind("shedlock"), KindPolicy.json().withMaxFacts(count(""))).join();
    try {
      assertThatThrownBy(() -> provider.lock(next))
          .hasCauseInstanceOf(LimitExceededException.class);
      Awaitility.await()
          .atMost(TIMEOUT)
          .ignoreException(LockException.class)
          .until(() -> {
            nanos.addAndGet(SteleLockProvider.URGENT_CLEANUP_INTERVAL.toNanos());
            return provider.lock(next).isPresent();
          });
      // The live lock, the new one and the clock.
      eventually(() -> {
        nanos.addAndGet(SteleLockProvider.CLEANUP_INTERVAL.toNanos());
        provider
            .lock(new LockConfiguration(Instant.EPOCH, "brief", DAY, ZERO))
            .orElseThrow()
            .unlock();
        return count(namespace) == 3;
      });
      assertThat(stored().map(Fact::body)).contains(live);
    } finally {
      store.facts().put(Keys.kind("shedlock"), KindPolicy.json()).join();
    }
  }

  @Test
  void expiredLocksOfAnotherNamespaceAreDeletedFromAFullKind() {
    store.facts().put(Keys.kind("shedlock"), KindPolicy.json()).join();
    FactKey<String> live = FactKey.of(JobLocks.KIND, namespace + "2/locks/live");
    store.facts().put(live, new JobLock("a", JobLock.THIS_WRITE, JobLock.MAX_MILLIS).json()).join();
    for (int i = 0; i < 3; i++) {
      FactKey<String> old = FactKey.of(JobLocks.KIND, namespace + "2/locks/" + i);
      store.facts().put(old, new JobLock("b", 1, 1).json()).join();
    }
    LockConfiguration next = new LockConfiguration(Instant.EPOCH, "next", DAY, ZERO);
    store.facts().put(Keys.kind("shedlock"), KindPolicy.json().withMaxFacts(count(""))).join();
    try {
      assertThatThrownBy(() -> provider.lock(next)).hasMessageContaining("raise the limit");
      eventually(() -> count(namespace + "2") == 1);
      assertThat(store.facts().get(live).join().fact()).isPresent();
      assertThat(provider.lock(next)).isPresent();
    } finally {
      store.facts().put(Keys.kind("shedlock"), KindPolicy.json()).join();
    }
  }

  private long count(String prefix) {
    return store
        .facts()
        .forEach(JobLocks.KIND, prefix, ListOptions.defaults(), fact -> {})
        .join()
        .count();
  }

  @Test
  void anInterruptedJobUnlocks() {
    SimpleLock lock = lock(DAY, ZERO);
    Thread.currentThread().interrupt();
    lock.unlock();
    assertThat(Thread.interrupted()).isTrue();
    assertThat(stored()).isEmpty();
  }

  @Test
  void shutdownKeepsTheLockOfARunningJob() {
    try (StoreClient closing = connect(STORE.endpoints(), TIMEOUT)) {
      assertThat(new SteleLockProvider(closing, namespace).lock(job(DAY, ZERO))).isPresent();
    }
    assertThat(acquires()).isFalse();
  }

  @Test
  void aMalformedLockIsNotTakenForFree() {
    lock(DAY, ZERO);
    store.facts().put(key, "{}").join();
    assertThatThrownBy(this::acquires).hasMessageContaining(key.text() + " is not a lock");
  }

  @Test
  void anOutageIsAnErrorAndTheUnlockFollowsIt() {
    ClientLink link = STORE.link(namespace);
    try (StoreClient remote = connect(link.endpoints(), Duration.ofSeconds(1))) {
      LockProvider cutOff = new SteleLockProvider(remote, namespace);
      SimpleLock lock =
          Awaitility.await()
              .atMost(TIMEOUT)
              .ignoreException(LockException.class)
              .until(() -> cutOff.lock(job(DAY, ZERO)), Optional::isPresent)
              .orElseThrow();
      link.cut();
      assertThatThrownBy(() -> cutOff.lock(job(DAY, ZERO)))
          .isInstanceOf(LockException.class)
          .hasCauseInstanceOf(UnavailableException.class);
      assertThatThrownBy(() -> lock.extend(DAY, ZERO)).isInstanceOf(LockException.class);
      lock.unlock();
      assertThat(acquires()).isFalse();
      link.heal();
      eventually(this::acquires);
    }
  }

  @Test
  void aLockWhoseResponseWasLostIsReleased() {
    ClientLink link = STORE.link(namespace);
    try (StoreClient remote = connect(link.endpoints(), Duration.ofSeconds(2))) {
      // Each reading is a week later, and comes between the read of a held lock and the write.
      LockProvider unlucky =
          new SteleLockProvider(
              remote,
              namespace,
              () -> {
                link.dropResponses();
                return nanos.addAndGet(WEEK.toNanos());
              });
      lock(DAY, ZERO);
      Optional<Fact<String>> before = stored();
      eventually(() -> {
        link.heal();
        assertThatThrownBy(() -> unlucky.lock(job(WEEK, ZERO))).isInstanceOf(LockException.class);
        return !stored().equals(before);
      });
      link.heal();
      eventually(() -> stored().isEmpty());
    }
  }

  /** Moves the lock's start back. */
  private void age(Duration time) {
    JobLock lock = stored().flatMap(JobLock::of).orElseThrow();
    long since = lock.sinceMillis() - time.toMillis();
    store.facts().put(key, new JobLock(lock.holder(), since, lock.forMillis()).json()).join();
  }

  private Optional<Fact<String>> stored() {
    return store.facts().get(key).join().fact();
  }

  private boolean acquires() {
    return provider.lock(job(DAY, ZERO)).isPresent();
  }

  private SimpleLock lock(Duration atMost, Duration atLeast) {
    return provider.lock(job(atMost, atLeast)).orElseThrow();
  }

  /** The application's clock is decades behind. */
  private static LockConfiguration job(Duration atMost, Duration atLeast) {
    return new LockConfiguration(Instant.EPOCH, "job", atMost, atLeast);
  }

  private static StoreClient connect(String endpoints, Duration timeout) {
    return StoreClient.builder()
        .endpoints(endpoints)
        .requestTimeout(timeout)
        .releaseOnClose(true)
        .build();
  }

  private static void eventually(Callable<Boolean> condition) {
    Awaitility.await().atMost(TIMEOUT).pollInterval(Duration.ofMillis(10)).until(condition);
  }
}
