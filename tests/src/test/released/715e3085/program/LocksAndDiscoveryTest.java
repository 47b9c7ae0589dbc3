// SPDX-License-Identifier: Apache-2.0
package program;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.stele.client.FencedLock;
import dev.stele.client.KeptMember;
import dev.stele.client.Keys;
import dev.stele.client.Registration;
import dev.stele.client.StoreClient;
import dev.stele.client.controller.LeaderInfo;
import dev.stele.client.error.LockLostException;
import dev.stele.client.kind.DesiredState;
import dev.stele.client.kind.Endpoint;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.testing.FreePorts;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Locks, members that stay registered, healthy endpoints and an election's leader. */
final class LocksAndDiscoveryTest {
  private static final Duration TTL = Duration.ofMinutes(1);

  private static StoreServer server;
  private static StoreClient store;

  @BeforeAll
  static void start(@TempDir Path directory) throws Exception {
    server =
        FillStore.started(
            StoreConfig.builder()
                .dataDir(directory)
                .ports(FreePorts.findRow(3))
                .set("raft.min-free-space", "0B")
                .set("storage.reserve", "0B")
                .build());
    store = FillStore.connect(server);
  }

  @AfterAll
  static void stop() {
    store.close();
    server.close();
  }

  @Test
  void aLockIsReentrantExclusiveAndFenced() throws Exception {
    FencedLock lock = store.lock("deploy/web", TTL);
    long first;
    try (FencedLock.Hold hold = lock.hold()) {
      first = hold.token();
      assertTrue(lock.tryLock(60, SECONDS));
      assertEquals(2, lock.holdCount());
      lock.unlock();
      assertFalse(CompletableFuture.supplyAsync(lock::tryLock).get(60, SECONDS));
      hold.facts().put(Keys.desired("web"), DesiredState.replicas(1)).join();
    }
    assertFalse(lock.isHeldByCurrentThread());
    try (FencedLock.Hold hold = lock.hold()) {
      assertTrue(hold.token() > first);
    }
    assertEquals("deploy/web", FencedLock.leaseName("deploy/web"));
  }

  @Test
  void unlockingALostLockThrows() throws Exception {
    FencedLock lock = store.lock("deploy/db", TTL);
    lock.lock();
    store.leases().release(lock.lease().ref()).join();
    assertThrows(LockLostException.class, lock::unlock);
  }

  @Test
  void aKeptMemberIsResolvedWhileItIsHealthy() throws Exception {
    Endpoint endpoint = Endpoint.of("web", "127.0.0.1:9001");
    Registration registration =
        Registration.of("rack1/a", "127.0.0.1:9000").withTtl(TTL).withEndpoint(endpoint);
    try (KeptMember member = store.members().keepRegistered(registration)) {
      member.registered().get(60, SECONDS);
      assertTrue(member.current().isPresent());
      assertEquals(
          List.of(endpoint), List.copyOf(store.services().resolveHealthy("web").join().values()));
    }
  }

  @Test
  void anyClientFindsTheLeaderAndItsAddress() throws Exception {
    assertEquals(Optional.empty(), store.leader("scheduler").join());
    CompletableFuture<LeaderInfo> seen = new CompletableFuture<>();
    try (var watch = store.watchLeader("scheduler", leader -> leader.ifPresent(seen::complete));
        var elector =
            store
                .elector("scheduler")
                .ttl(TTL)
                .address("127.0.0.1:80")
                .start(term -> new CountDownLatch(1).await())) {
      LeaderInfo leader = seen.get(60, SECONDS);
      assertEquals(Optional.of("127.0.0.1:80"), leader.address());
      assertEquals(Optional.of(leader), store.leader("scheduler").join());
    }
  }
}
