// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.upgrade;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseOptions;
import dev.stele.client.LeaseState;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.Watch;
import dev.stele.client.WatchBatch;
import dev.stele.client.WatchEvent;
import dev.stele.client.kind.DesiredState;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.LongStream;

/**
 * What a client with default settings does while its cluster is restarted: writes one after the
 * other by each of some writers, a watch of all of them, and a lease that is held throughout. Keeps
 * each error that it sees, and how long no write was acknowledged at most.
 */
final class ClientLoad implements AutoCloseable {
  private static final int WRITERS = 8;
  private static final Duration MAX_WAIT = Duration.ofSeconds(30);

  private final StoreClient client;
  private final LeaseHandle lease;
  private final Watch watch;
  private final List<Thread> writers = new ArrayList<>();
  private final Queue<Throwable> errors = new ConcurrentLinkedQueue<>();

  /** By key; each writer has one, and writes it again and again. */
  private final Map<String, Long> acknowledged = new ConcurrentHashMap<>();

  /** Versions by key, in the order in which the watch told of them. */
  private final Map<String, List<Long>> watched = new ConcurrentHashMap<>();

  private final AtomicLong lastNanos = new AtomicLong(System.nanoTime());
  private final AtomicLong longestGapNanos = new AtomicLong();
  private volatile boolean ended;

  ClientLoad(List<String> endpoints) {
    client = StoreClient.connect(String.join(",", endpoints));
    lease = client.leases().acquire("upgrade/boss", LeaseOptions.ttl(Duration.ofSeconds(5))).join();
    watch = client.watch(Selector.prefix("desired/upgrade/")).from(1).start(this::watched);
    for (int i = 0; i < WRITERS; i++) {
      FactKey<DesiredState> key = Keys.desired("upgrade/" + i);
      Thread writer = new Thread(() -> write(key), "writer-" + i);
      writers.add(writer);
      writer.start();
    }
  }

  StoreClient client() {
    return client;
  }

  private void write(FactKey<DesiredState> key) {
    for (int i = 1; !ended; i++) {
      try {
        Fact<DesiredState> written =
            client.facts().guardedBy(lease).put(key, DesiredState.replicas(i)).join();
        acknowledged.merge(key.toString(), 1L, Long::sum);
        assertThat(written.version()).as("each write of %s takes effect once", key).isEqualTo(i);
        long now = System.nanoTime();
        longestGapNanos.accumulateAndGet(now - lastNanos.getAndSet(now), Math::max);
      } catch (RuntimeException | AssertionError e) {
        errors.add(e);
        return;
      }
    }
  }

  private void watched(WatchBatch batch) {
    for (WatchEvent event : batch.events()) {
      watched
          .computeIfAbsent(
              event.key().toString(), key -> Collections.synchronizedList(new ArrayList<>()))
          .add(event.fact().map(Fact::version).orElse(0L));
    }
  }

  /** How long no write was acknowledged at most, since this was asked last. */
  Duration longestStall() {
    return Duration.ofNanos(longestGapNanos.getAndSet(0));
  }

  /** Waits until each writer has written some more. */
  void awaitMoreWrites() {
    Map<String, Long> before = Map.copyOf(acknowledged);
    await().atMost(MAX_WAIT).until(() -> !errors.isEmpty() || allWroteSince(before));
    assertNoErrors();
  }

  private boolean allWroteSince(Map<String, Long> before) {
    return acknowledged.size() == WRITERS
        && acknowledged.entrySet().stream()
            .allMatch(key -> key.getValue() > before.getOrDefault(key.getKey(), 0L) + 20);
  }

  void assertNoErrors() {
    assertThat(errors).as("what the client was told").isEmpty();
    assertThat(lease.state()).isNotEqualTo(LeaseState.LOST);
  }

  /** Ends it, and checks that nothing was lost, twice or out of order. */
  void finish() throws InterruptedException {
    ended = true;
    for (Thread writer : writers) {
      writer.join();
    }
    assertNoErrors();
    await().atMost(MAX_WAIT).until(() -> lease.state() == LeaseState.HELD);
    assertThat(client.leases().get("upgrade/boss").join().orElseThrow().lease().token())
        .isEqualTo(lease.token());
    acknowledged.forEach((key, count) -> {
      assertThat(client.facts().get(Keys.raw(key)).join().fact().orElseThrow().version())
          .as("writes of %s that took effect", key)
          .isEqualTo(count);
      List<Long> all = LongStream.rangeClosed(1, count).boxed().toList();
      await()
          .atMost(MAX_WAIT)
          .untilAsserted(() -> assertThat(List.copyOf(watched.get(key))).isEqualTo(all));
    });
  }

  @Override
  public void close() {
    ended = true;
    watch.close();
    client.close();
  }
}
