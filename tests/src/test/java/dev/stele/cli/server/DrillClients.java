// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.client.Fact;
import dev.stele.client.Keys;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.error.WrongEpochException;
import dev.stele.client.kind.KindPolicy;
import dev.stele.client.replica.Replica;
import dev.stele.server.testing.LocalCluster;
import dev.stele.snapshot.SnapshotFact;
import dev.stele.snapshot.SnapshotHeader;
import dev.stele.snapshot.SnapshotReader;
import dev.stele.snapshot.place.DirectoryPlace;
import dev.stele.snapshot.place.SnapshotCatalogue;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantReadWriteLock;

/** A writer, a replica and a publisher that keep running through a drill, and what they saw. */
final class DrillClients implements AutoCloseable {
  static final String FOREIGN = "app/foreign";

  private final List<String> endpoints;
  private final Path place;
  private final StoreClient client;
  private final String clusterId;
  private final Map<String, Long> acknowledged = new ConcurrentHashMap<>();
  private final Set<String> mixed = ConcurrentHashMap.newKeySet();
  private final Set<String> lost = ConcurrentHashMap.newKeySet();
  private final AtomicLong highest = new AtomicLong();
  private final AtomicLong writes = new AtomicLong();
  private final ReentrantReadWriteLock gate = new ReentrantReadWriteLock(true);
  private final ScheduledExecutorService threads = Executors.newScheduledThreadPool(2);
  private final List<Future<?>> tasks;
  private volatile Replica replica;

  DrillClients(List<String> endpoints, Path place) throws InterruptedException {
    this.endpoints = endpoints;
    this.place = place;
    try (StoreClient first = LocalRelay.client(endpoints).build()) {
      first.facts().put(Keys.kind("app"), KindPolicy.bytes()).join();
    }
    client = LocalRelay.client(endpoints).requestTimeout(Duration.ofSeconds(3)).build();
    replica = client.replica(Selector.prefix("app/")).start();
    replica.awaitReady(LocalCluster.START_TIMEOUT);
    clusterId = replica.view().clusterId();
    publish();
    tasks =
        List.of(
            threads.scheduleWithFixedDelay(
                () -> unlessPaused(this::write), 0, 30, TimeUnit.MILLISECONDS),
            threads.scheduleWithFixedDelay(
                () -> unlessPaused(this::tryPublish), 0, 1, TimeUnit.SECONDS));
  }

  private void unlessPaused(Runnable step) {
    gate.readLock().lock();
    try {
      step.run();
    } finally {
      gate.readLock().unlock();
    }
  }

  /** Returns once no call is in flight. Closes the replica, until {@link #resume}. */
  void pause() {
    gate.writeLock().lock();
    replica.close();
  }

  void resume() throws InterruptedException {
    replica = client.replica(Selector.prefix("app/")).start();
    replica.awaitReady(LocalCluster.START_TIMEOUT);
    gate.writeLock().unlock();
  }

  private void write() {
    String key = "app/k" + writes.incrementAndGet();
    try {
      Fact<byte[]> written = client.facts().put(Keys.bytes(key), new byte[1]).join();
      acknowledged.put(key, written.modRevision());
      if (written.modRevision() <= highest.getAndAccumulate(written.modRevision(), Math::max)) {
        mixed.add("revision " + written.modRevision() + " is not above all earlier ones");
      }
    } catch (CompletionException e) {
      // As the manual advises after a restore.
      if (e.getCause() instanceof WrongEpochException wrong
          && wrong.field().equals(Optional.of("header.epoch"))) {
        client.forgetEpoch();
      }
    }
    if (!replica.view().clusterId().equals(clusterId)
        || replica.get(Keys.bytes(FOREIGN)).isPresent()) {
      mixed.add("the replica served another history");
    }
  }

  /** A write that the drill makes itself while the clients are paused. */
  void writeAt(StoreClient other) {
    String key = "app/k" + writes.incrementAndGet();
    acknowledged.put(key, LocalRelay.put(other, key, "x"));
  }

  /** One at a time, as under a shared lease, which here would outlive each crash. */
  synchronized String tryPublish() {
    return LocalRelay.stele(
        "snapshot",
        "publish",
        place.toString(),
        "--once",
        "--keep=2",
        "--timeout=3s",
        "--lease=publisher-" + UUID.randomUUID(),
        "--endpoints=" + String.join(",", endpoints));
  }

  /** Each publication has a new client, which writes its lease to any cluster that responds. */
  synchronized void withoutPublisher(Runnable step) {
    step.run();
  }

  private void publish() {
    await()
        .atMost(LocalCluster.START_TIMEOUT)
        .untilAsserted(() -> assertThat(tryPublish()).endsWith("exit code 0"));
  }

  /** Copies the backup that readers get, which must be intact and of this cluster. */
  SnapshotHeader lastBackup(Path into) throws IOException {
    SnapshotHeader header =
        new SnapshotCatalogue(new DirectoryPlace(place), skipped -> {})
            .fetchNewest(into, any -> true)
            .orElseThrow()
            .header();
    assertThat(header.clusterId()).as("the cluster of the last backup").isEqualTo(clusterId);
    return header;
  }

  /** No remaining disk holds the writes after {@code revision}. All nodes must be down. */
  void excuseAfter(long revision) {
    gate.writeLock().lock();
    try {
      acknowledged.forEach((key, written) -> {
        if (written > revision) {
          lost.add(key);
        }
      });
      acknowledged.keySet().removeAll(lost);
    } finally {
      gate.writeLock().unlock();
    }
  }

  void awaitWrites() {
    int before = acknowledged.size();
    await("acknowledged writes")
        .atMost(LocalCluster.START_TIMEOUT)
        .until(() -> acknowledged.size() > before + 5);
  }

  /** Checks a healthy cluster. */
  void check(Path scratch) throws IOException {
    awaitWrites();
    Set<String> expected = Set.copyOf(acknowledged.keySet());
    publish();
    lastBackup(scratch);
    Set<String> saved = new HashSet<>();
    try (SnapshotReader reader = SnapshotReader.open(scratch)) {
      for (Optional<SnapshotFact> next = reader.next(); next.isPresent(); next = reader.next()) {
        saved.add(next.get().key());
      }
    }
    assertThat(saved).containsAll(expected).doesNotContain(FOREIGN).noneMatch(lost::contains);
    await("the replica")
        .atMost(LocalCluster.START_TIMEOUT.multipliedBy(2))
        .until(() -> expected.stream().allMatch(key -> replica.get(Keys.bytes(key)).isPresent()));
    assertThat(lost).noneMatch(key -> replica.get(Keys.bytes(key)).isPresent());
    assertThat(mixed).isEmpty();
    assertThat(tasks).noneMatch(Future::isDone);
  }

  @Override
  public void close() {
    tasks.forEach(task -> task.cancel(true));
    threads.shutdownNow();
    if (gate.isWriteLockedByCurrentThread()) {
      gate.writeLock().unlock();
    }
    await().atMost(LocalCluster.START_TIMEOUT).until(threads::isTerminated);
    client.close();
  }
}
