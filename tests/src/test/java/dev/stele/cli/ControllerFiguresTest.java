// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.sun.management.OperatingSystemMXBean;
import dev.stele.client.Calls;
import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.LeaseOptions;
import dev.stele.client.Operation;
import dev.stele.client.StoreClient;
import dev.stele.client.TxnResult;
import dev.stele.client.controller.Controller;
import dev.stele.client.controller.Next;
import dev.stele.client.controller.WorkQueue;
import dev.stele.client.controller.WorkQueue.Lane;
import dev.stele.client.informer.Index;
import dev.stele.client.informer.Informer;
import dev.stele.client.informer.InformerView;
import dev.stele.client.kind.FactKind;
import dev.stele.client.kind.KindPolicy;
import dev.stele.client.kind.Kinds;
import dev.stele.server.testing.LocalCluster;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Deque;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Measures informer caches, reconciliation and controller failover, and prints the results. */
@Tag("long")
final class ControllerFiguresTest {
  private static final FactKind<String> THING = Kinds.json("thing");
  private static final int FACTS = Integer.getInteger("figures.facts", 100_000);
  private static final int IN_TXN = 100;
  private static final int WRITES_AT_ONCE = 4;
  private static final long AT_REST_BYTES = 100_000;
  private static final int HAND_OVERS = 20;

  @TempDir Path directory;

  private static void say(String what, double figure, String unit) {
    System.out.printf(Locale.ROOT, "FIGURE %-50s %,12.3f %s%n", what, figure, unit);
  }

  private static FactKey<String> thing(int number) {
    return FactKey.of(THING, String.format(Locale.ROOT, "prod/%06d", number));
  }

  private static StoreClient client(String endpoints) {
    return StoreClient.builder().endpoints(endpoints).requestTimeout(Duration.ofMinutes(1)).build();
  }

  /** The CPU time of this thread, which other processes do not affect. */
  private static long cpuNanos() {
    return ManagementFactory.getThreadMXBean().getCurrentThreadCpuTime();
  }

  /** Of this process, its nodes included. */
  private static long allCpuNanos() {
    return ((OperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean())
        .getProcessCpuTime();
  }

  private static double millisSince(long nanos) {
    return (System.nanoTime() - nanos) / 1e6;
  }

  /** What the heap has once it is at rest: the node in this process works on after writes. */
  private static long usedBytes() throws InterruptedException {
    long before = Long.MAX_VALUE;
    while (true) {
      System.gc();
      long now = ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
      if (Math.abs(before - now) < AT_REST_BYTES) {
        return now;
      }
      before = now;
      TimeUnit.SECONDS.sleep(1);
    }
  }

  private static double percentile(List<Double> values, double part) {
    List<Double> sorted = values.stream().sorted().toList();
    return sorted.get((int) Math.min(sorted.size() - 1, Math.floor(sorted.size() * part)));
  }

  @Test
  void caches() throws Exception {
    try (LocalCluster cluster = LocalCluster.start(1);
        StoreClient store = client(String.join(",", cluster.endpoints()))) {
      fill(store);
      for (int i = 0; i < 4; i++) {
        long begun = System.nanoTime();
        long cpu = allCpuNanos();
        try (Informer informer =
            store.informer().select(THING, "").cache(directory.resolve("" + i)).start()) {
          assertThat(Calls.await(informer.atLeast(0)).size()).isEqualTo(FACTS);
          say("cache from the store, try " + i, millisSince(begun), "ms");
          say("... processor time", (allCpuNanos() - cpu) / 1e6, "ms");
        }
        begun = System.nanoTime();
        cpu = allCpuNanos();
        try (Informer informer =
            store.informer().select(THING, "").cache(directory.resolve("" + i)).start()) {
          assertThat(Calls.await(informer.atLeast(0)).size()).isEqualTo(FACTS);
          say("cache from its file, try " + i, millisSince(begun), "ms");
          say("... processor time", (allCpuNanos() - cpu) / 1e6, "ms");
        }
      }
      memoryAndLookups(store);
    }
  }

  private static void fill(StoreClient store) throws InterruptedException {
    Calls.await(store.facts().put(Keys.kind(THING.name()), KindPolicy.json()));
    Deque<CompletableFuture<TxnResult>> writes = new ArrayDeque<>();
    for (int i = 0; i < FACTS; i += IN_TXN) {
      Operation[] puts = new Operation[IN_TXN];
      for (int j = 0; j < IN_TXN; j++) {
        String text = String.format(Locale.ROOT, "%0254d", i + j);
        puts[j] = Operation.put(thing(i + j), "\"" + text + "\"");
      }
      writes.add(store.facts().txn().then(puts).commit());
      if (writes.size() == WRITES_AT_ONCE) {
        Calls.await(writes.remove());
      }
    }
    for (CompletableFuture<TxnResult> write : writes) {
      Calls.await(write);
    }
  }

  private static void memoryAndLookups(StoreClient store) throws InterruptedException {
    long before = usedBytes();
    try (Informer informer = store.informer().select(THING, "").start()) {
      InformerView view = Calls.await(informer.atLeast(0));
      long cached = usedBytes();
      int keyAndBody = thing(0).utf8().length + 256;
      say("memory beyond key and body", (cached - before) / (double) FACTS - keyAndBody, "bytes");
      Index<String> index = Index.of(THING, fact -> List.of(fact.body().substring(250, 255)));
      try (Informer indexed = store.informer().select(THING, "").index(index).start()) {
        Calls.await(indexed.atLeast(0));
        say("memory of an index entry", (usedBytes() - cached) / (double) FACTS, "bytes");
        assertThat(indexed.view().size()).isEqualTo(FACTS);
      }
      lookups(view);
    }
  }

  private static void lookups(InformerView view) {
    Random random = new Random(1);
    List<FactKey<String>> keys = new ArrayList<>();
    for (int i = 0; i < 10_000; i++) {
      keys.add(thing(random.nextInt(FACTS)));
    }
    long found = 0;
    long begun = 0;
    for (int round = 0; round < 200; round++) {
      if (round == 100) {
        begun = cpuNanos();
      }
      for (FactKey<String> key : keys) {
        found += view.get(key).orElseThrow().body().length();
      }
    }
    say("lookup, decoded", (cpuNanos() - begun) / 1e3 / (100.0 * keys.size()), "µs");
    assertThat(found).isEqualTo(200L * keys.size() * 256);
  }

  @Test
  void theQueueAlone() throws InterruptedException {
    for (int round = 0; round < 10; round++) {
      try (WorkQueue<Integer> queue = WorkQueue.create()) {
        BitSet taken = new BitSet(FACTS);
        long begun = cpuNanos();
        for (int i = 0; i < FACTS; i++) {
          queue.add(i, Lane.CHANGE, Duration.ZERO);
        }
        for (int i = 0; i < FACTS; i++) {
          try (WorkQueue.Work<Integer> work = queue.take()) {
            taken.set(work.key());
          }
        }
        say("queue alone, round " + round, FACTS * 1e9 / (cpuNanos() - begun), "keys/s");
        assertThat(taken.cardinality()).as("each key is taken once").isEqualTo(FACTS);
      }
    }
  }

  /** The events of a controller, for tests to wait on. */
  private static final class Passes {
    private final Map<Long, Long> begunNanos = new ConcurrentHashMap<>();
    private volatile CountDownLatch left = new CountDownLatch(1);

    Controller start(StoreClient store, Duration ttl) {
      return store
          .controller("figures")
          .of(THING, "")
          .ttl(ttl)
          .start(pass -> {
            long now = System.nanoTime();
            pass.fact().map(Fact::modRevision).ifPresent(it -> begunNanos.put(it, now));
            left.countDown();
            return Next.done();
          });
    }
  }

  @Test
  void controllers() throws Exception {
    try (LocalCluster cluster = LocalCluster.start(3)) {
      String endpoints = String.join(",", cluster.endpoints());
      try (StoreClient store = client(endpoints);
          StoreClient writer = client(endpoints)) {
        fill(store);
        Passes passes = new Passes();
        passes.left = new CountDownLatch(FACTS);
        long begun = System.nanoTime();
        long cpu = allCpuNanos();
        try (Controller controller = passes.start(store, Duration.ofSeconds(5))) {
          assertThat(passes.left.await(2, TimeUnit.MINUTES)).isTrue();
          say("all keys once, from the start on", FACTS / millisSince(begun) * 1e3, "keys/s");
          say("... by processor time", FACTS * 1e9 / (allCpuNanos() - cpu), "keys/s");
          for (int round = 0; round < 3; round++) {
            passes.left = new CountDownLatch(FACTS);
            long again = allCpuNanos();
            begun = System.nanoTime();
            for (int i = 0; i < FACTS; i++) {
              controller.wake(thing(i).name(), 0);
            }
            assertThat(passes.left.await(2, TimeUnit.MINUTES)).isTrue();
            say("all keys woken once more", FACTS / millisSince(begun) * 1e3, "keys/s");
            say("... by processor time", FACTS * 1e9 / (allCpuNanos() - again), "keys/s");
          }
          for (int round = 0; round < 3; round++) {
            delays(writer, passes);
          }
          assertThat(controller.status().failing()).isEmpty();
        }
      }
    }
  }

  @Test
  void leaders() throws Exception {
    try (LocalCluster cluster = LocalCluster.start(3)) {
      String endpoints = String.join(",", cluster.endpoints());
      try (StoreClient store = client(endpoints)) {
        fill(store);
      }
      handOvers(endpoints);
      holderGone(endpoints);
    }
  }

  private static void delays(StoreClient writer, Passes passes) throws InterruptedException {
    int writes = 10_000;
    passes.begunNanos.clear();
    Map<Long, Long> acknowledged = new ConcurrentHashMap<>();
    List<CompletableFuture<Fact<String>>> all = new ArrayList<>();
    long begun = System.nanoTime();
    for (int i = 0; i < writes; i++) {
      LockSupport.parkNanos(begun + i * 1_000_000L - System.nanoTime());
      all.add(
          writer
              .facts()
              .put(thing(i), "\"" + System.nanoTime() + "\"")
              .whenComplete(
                  (fact, failure) -> acknowledged.put(fact.modRevision(), System.nanoTime())));
    }
    for (CompletableFuture<?> write : all) {
      Calls.await(write);
    }
    await().until(() -> passes.begunNanos.keySet().containsAll(acknowledged.keySet()));
    List<Double> millis = new ArrayList<>();
    acknowledged.forEach((revision, nanos) -> {
      long seen = Objects.requireNonNull(passes.begunNanos.get(revision));
      millis.add(Math.max(0, seen - nanos) / 1e6);
    });
    say("write to pass, p50", percentile(millis, 0.5), "ms");
    say("write to pass, p99", percentile(millis, 0.99), "ms");
  }

  private static void handOvers(String endpoints) throws Exception {
    List<Double> closed = new ArrayList<>();
    StoreClient client = client(endpoints);
    Duration ttl = Duration.ofSeconds(2);
    Passes leads = new Passes();
    Controller leader = leads.start(client, ttl);
    assertThat(leads.left.await(1, TimeUnit.MINUTES)).isTrue();
    for (int i = 0; i < HAND_OVERS; i++) {
      StoreClient next = client(endpoints);
      Passes follows = new Passes();
      Controller standby = follows.start(next, ttl);
      await().until(() -> standby.status().cacheAge().isPresent());
      // Time for its campaign to begin.
      await().during(Duration.ofMillis(200)).until(() -> standby.status().running() == 0);
      long begun = System.nanoTime();
      leader.close();
      assertThat(follows.left.await(1, TimeUnit.MINUTES)).isTrue();
      closed.add(millisSince(begun));
      client.close();
      client = next;
      leader = standby;
    }
    say("hand-over, p50", percentile(closed, 0.5), "ms");
    say("hand-over, slowest of " + closed.size(), percentile(closed, 1), "ms");
    leader.close();
    client.close();
  }

  /** A client that is closed gives its leases up to their TTL, as a killed process does. */
  private static void holderGone(String endpoints) throws Exception {
    Duration ttl = Duration.ofSeconds(2);
    StoreClient holder = client(endpoints);
    Calls.await(holder.leases().acquire("controllers/figures", LeaseOptions.ttl(ttl)));
    Passes follows = new Passes();
    try (StoreClient next = client(endpoints);
        Controller standby = follows.start(next, ttl)) {
      // For longer than the TTL: the holder renews.
      await().during(Duration.ofSeconds(3)).until(() -> standby.status().running() == 0);
      long begun = System.nanoTime();
      holder.close();
      assertThat(follows.left.await(1, TimeUnit.MINUTES)).isTrue();
      say("holder gone, beyond the TTL", millisSince(begun) - ttl.toMillis(), "ms");
    }
  }
}
