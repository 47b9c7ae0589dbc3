// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.client.StoreClient;
import dev.stele.server.testing.ClientLink;
import dev.stele.server.testing.StoreExtension;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.springframework.integration.leader.Context;
import org.springframework.integration.leader.DefaultCandidate;
import org.springframework.integration.support.leader.LockRegistryLeaderInitiator;
import org.springframework.integration.support.locks.DistributedLock;

@Tag("integration")
final class SteleLockRegistryIT {
  @RegisterExtension private static final StoreExtension STORE = StoreExtension.nodes(1).build();
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final Duration TTL = Duration.ofSeconds(8);

  private final ClientLink link = STORE.link(UUID.randomUUID().toString());
  private final StoreClient first = connect(link.endpoints());
  private final StoreClient second = connect(STORE.endpoints());
  private final List<String> events = new CopyOnWriteArrayList<>();

  @AfterEach
  void close() {
    first.close();
    second.close();
  }

  @Test
  void aKeyIsAReentrantFencedLock() throws InterruptedException {
    SteleLockRegistry registry = new SteleLockRegistry(first, "locks/", TIMEOUT);
    Lock elsewhere = new SteleLockRegistry(second, "locks/", TIMEOUT).obtain("/orders/1");
    registry.executeLocked(
        "/orders/1",
        () -> {
          assertThat(registry.obtain("/orders/1").tryLock(1, TimeUnit.SECONDS)).isTrue();
          registry.obtain("/orders/1").unlock();
          assertThat(first.lock("locks//orders/1").token()).isPositive();
          assertThat(elsewhere.tryLock()).isFalse();
          assertThatThrownBy(elsewhere::unlock).isInstanceOf(IllegalMonitorStateException.class);
        });
    assertThat(elsewhere.tryLock(TIMEOUT.toSeconds(), TimeUnit.SECONDS)).isTrue();
    elsewhere.unlock();
    assertThat(registry.obtain("a")).isEqualTo(registry.obtain("a"));
    assertThatThrownBy(() -> registry.obtain(new Object()))
        .hasMessageContaining("must be a String");
  }

  @Test
  @SuppressWarnings("LockNotBeforeTry") // Closing the clients ends a failed test's locks.
  void anAcquisitionCanHaveItsOwnTtl() throws InterruptedException {
    DistributedLock lock = new SteleLockRegistry(first, "locks/", TIMEOUT).obtain("/ttl");
    DistributedLock elsewhere = new SteleLockRegistry(second, "locks/", TIMEOUT).obtain("/ttl");
    lock.lock(Duration.ofHours(1));
    assertThat(lock.tryLock(Duration.ZERO, Duration.ofHours(2))).isTrue();
    lock.unlock();
    assertThat(first.lock("locks//ttl").lease().ttl()).isEqualTo(Duration.ofHours(1));
    assertThat(elsewhere.tryLock(Duration.ofMillis(50), Duration.ofHours(3))).isFalse();
    lock.unlock();

    assertThat(elsewhere.tryLock(ChronoUnit.FOREVER.getDuration(), Duration.ofHours(3))).isTrue();
    assertThat(second.lock("locks//ttl").lease().ttl()).isEqualTo(Duration.ofHours(3));
    elsewhere.unlock();
    lock.lock();
    assertThat(first.lock("locks//ttl").lease().ttl()).isEqualTo(TIMEOUT);
    lock.unlock();
    assertThatThrownBy(() -> lock.lock(Duration.ofMillis(1))).hasMessageContaining("ttl must be");
  }

  @Test
  void aLeaderThatIsCutOffStepsDownBeforeAnotherIsElected() {
    LockRegistryLeaderInitiator a = initiator("a", first);
    LockRegistryLeaderInitiator b = initiator("b", second);
    try {
      a.start();
      eventually(() -> events.contains("a granted"));
      b.start();
      link.cut();
      eventually(() -> events.size() >= 3);
      assertThat(events).startsWith("a granted", "a revoked", "b granted");

      link.heal();
      b.stop();
      eventually(() -> a.getContext().isLeader());
    } finally {
      a.stop();
      b.stop();
    }
    eventually(() -> second.leases().get("locks/leader").join().isEmpty());
  }

  private LockRegistryLeaderInitiator initiator(String id, StoreClient store) {
    LockRegistryLeaderInitiator initiator =
        new LockRegistryLeaderInitiator(
            new SteleLockRegistry(store, "locks/", TTL),
            new DefaultCandidate(id, "leader") {
              @Override
              public void onGranted(Context context) {
                events.add(id + " granted");
              }

              @Override
              public void onRevoked(Context context) {
                events.add(id + " revoked");
              }
            });
    // Out of step with the TTL: a leader that waited for the loss would notice it too late.
    initiator.setHeartBeatMillis(1_450);
    initiator.setApplicationEventPublisher(event -> {});
    return initiator;
  }

  private static StoreClient connect(String endpoints) {
    return StoreClient.builder().endpoints(endpoints).requestTimeout(TIMEOUT).build();
  }

  private static void eventually(Callable<Boolean> condition) {
    Awaitility.await().atMost(TIMEOUT).until(condition);
  }
}
