// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.load.Driver;
import dev.stele.bench.load.Found;
import dev.stele.bench.system.Client;
import dev.stele.bench.system.Cluster;
import dev.stele.bench.system.Endpoints;
import dev.stele.bench.system.GcPause;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** A store in a map that poses as three nodes, with faults to order. */
final class FakeCluster implements Cluster, Driver {
  /** The thread that answers. */
  final ExecutorService answers = Executors.newSingleThreadExecutor();

  private final Map<String, byte[]> values = new ConcurrentHashMap<>();
  private final Queue<String> idle = new ConcurrentLinkedQueue<>();
  private final List<Consumer<byte[]>> watchers = new CopyOnWriteArrayList<>();

  /** For each client that connected, whether it went to a follower. */
  final List<Boolean> followers = new ArrayList<>();

  /** What was killed and started again, in order. */
  public final List<String> faults = new CopyOnWriteArrayList<>();

  /** Puts that were asked for. */
  public final AtomicInteger puts = new AtomicInteger();

  /** What its nodes have logged. */
  String log = "";

  /** Whether writes fail. */
  public volatile boolean refusing;

  /** The most items of a pool. */
  public volatile int poolItems = Integer.MAX_VALUE;

  /** The answer to all slow claims, which the test gives. */
  final CompletableFuture<Optional<String>> slowClaim = new CompletableFuture<>();

  /** Pools that are filled before claims are slow. */
  public volatile int quickFills = Integer.MAX_VALUE;

  /** Whether claimers get what others have. */
  public volatile boolean twice;

  /** How often a pool was filled. */
  public final AtomicInteger fills = new AtomicInteger();

  /** Of how many items claimers picked. */
  public final Set<Integer> among = ConcurrentHashMap.newKeySet();

  /** Leases that were ended. */
  public final List<String> released = new CopyOnWriteArrayList<>();

  /** Whether a node has ended by itself. */
  public volatile boolean dead;

  /** How often it was closed, as a cluster or as a driver. */
  public final AtomicInteger closed = new AtomicInteger();

  @Override
  public List<Long> pids() {
    long self = ProcessHandle.current().pid();
    return List.of(self, self, dead ? 0L : self);
  }

  @Override
  public int leader() {
    return 1;
  }

  @Override
  public Driver connect(Client client, int connections, boolean follower) {
    followers.add(follower);
    return this;
  }

  @Override
  public Endpoints endpoints(Client client) {
    throw new IllegalStateException("no other process can use it");
  }

  @Override
  public List<GcPause> newGcPauses() {
    List<GcPause> pauses = GcPause.parse(log);
    log = "";
    return pauses;
  }

  @Override
  public CompletableFuture<?> create(String key, byte[] value) {
    return put(key, value);
  }

  @Override
  public CompletableFuture<Integer> list(String prefix, int pageSize, boolean thenWatch) {
    return later(
        () -> (int) values.keySet().stream().filter(key -> key.startsWith(prefix)).count());
  }

  @Override
  public void kill(int node) {
    faults.add("kill " + node);
  }

  @Override
  public void restart(int node) {
    faults.add("start " + node);
  }

  @Override
  public void close() {
    closed.incrementAndGet();
    answers.shutdownNow();
  }

  private <T> CompletableFuture<T> later(Supplier<T> answer) {
    return CompletableFuture.supplyAsync(answer, answers);
  }

  @Override
  public CompletableFuture<Long> put(String key, byte[] value) {
    puts.incrementAndGet();
    return later(() -> {
      if (refusing) {
        throw new IllegalStateException("refused");
      }
      values.put(key, value);
      if (key.startsWith("watched/")) {
        watchers.forEach(watcher -> watcher.accept(value));
      }
      return 0L;
    });
  }

  @Override
  public CompletableFuture<Found> get(String key, boolean linearizable) {
    return CompletableFuture.supplyAsync(
        () ->
            Optional.ofNullable(values.get(key))
                .map(value -> new Found(0, ByteBuffer.wrap(value)))
                .orElseThrow(NoSuchElementException::new),
        answers);
  }

  @Override
  public CompletableFuture<Void> transact(String guard, String first, String second, byte[] value) {
    return get(guard, true)
        .thenAccept(found -> {
          values.put(first, value);
          values.put(second, value);
        });
  }

  @Override
  public Cancellable watch(String prefix, Consumer<byte[]> changes) {
    watchers.add(changes);
    return () -> watchers.remove(changes);
  }

  @Override
  public CompletableFuture<String> grant(String lease, long ttlMillis) {
    return later(() -> lease);
  }

  @Override
  public CompletableFuture<Void> renew(List<String> leases) {
    return later(() -> null);
  }

  @Override
  public CompletableFuture<Void> release(String lease) {
    released.add(lease);
    return refusing
        ? CompletableFuture.failedFuture(new IOException("refused"))
        : later(() -> null);
  }

  @Override
  public CompletableFuture<Void> fillPool(String pool, int items) {
    return later(() -> {
      idle.clear();
      for (int i = 0; i < Math.min(items, poolItems); i++) {
        idle.add("item" + i);
      }
      fills.incrementAndGet();
      return null;
    });
  }

  @Override
  public CompletableFuture<Optional<String>> claim(String pool, String lease, int among) {
    this.among.add(among);
    if (fills.get() > quickFills) {
      return slowClaim;
    }
    return later(() -> Optional.ofNullable(twice ? idle.peek() : idle.poll()));
  }
}
