// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.locks;

import dev.stele.bench.locks.Recipes.Recipe;
import dev.stele.bench.locks.Recipes.Target;
import dev.stele.server.testing.proxy.LinkDirection;
import dev.stele.server.testing.proxy.TcpProxy;
import dev.stele.server.testing.proxy.TcpProxy.Route;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;

/** One measurement on one cluster, with clients of its own. Used by one thread. */
final class LockRun implements AutoCloseable {
  static final int SILENT_WAITERS = 10;
  static final int PERMITS = 4;
  private static final int CLIENTS = 10;

  /** Enough even if each silent waiter costs a TTL. */
  private static final Duration PATIENCE = Recipes.TTL.multipliedBy(SILENT_WAITERS + 5);

  private static final long POLL_MILLIS = 100;

  private final Function<List<String>, Recipes> system;
  private final List<String> addresses;
  private final List<Recipes> clients = new ArrayList<>();
  private final List<TcpProxy> proxies = new ArrayList<>();
  private final List<Future<?>> callers = new ArrayList<>();
  private final LinkDirection zone = new LinkDirection();
  private final ExecutorService threads = Executors.newCachedThreadPool();

  /** The mean time of a hand-over, and the CPU time of all processes for each. */
  record HandOver(double millis, double cpuMillis) {}

  LockRun(Function<List<String>, Recipes> system, List<String> addresses) {
    this.system = system;
    this.addresses = addresses;
  }

  /** The seconds from the silence of a holder and its waiters until a live waiter has entered. */
  Map<Recipe, Double> takeOver() throws Exception {
    for (String address : addresses) {
      proxies.add(new TcpProxy(() -> new Route(Route.to(address).server(), zone, zone)));
    }
    List<String> inZone = proxies.stream().map(TcpProxy::address).toList();
    Recipes live = connect(addresses);
    Recipes holder = connect(inZone);
    List<Recipes> silent = new ArrayList<>();
    for (int i = 0; i < SILENT_WAITERS; i++) {
      silent.add(connect(inZone));
    }
    Map<Recipe, Future<Long>> entered = new EnumMap<>(Recipe.class);
    for (Recipe type : Recipe.values()) {
      Target target = new Target(type, "silent-" + type, 1);
      AutoCloseable unusedHold = holder.acquire(target);
      silent.forEach(client -> callers.add(threads.submit(() -> client.acquire(target))));
      awaitWaiters(live, target, SILENT_WAITERS);
      entered.put(type, threads.submit(() -> enter(live, target)));
      awaitWaiters(live, target, SILENT_WAITERS + 1);
    }
    zone.cut();
    long cutNanos = System.nanoTime();
    Map<Recipe, Double> seconds = new EnumMap<>(Recipe.class);
    for (Map.Entry<Recipe, Future<Long>> waiter : entered.entrySet()) {
      Recipe type = waiter.getKey();
      long enteredNanos = waiter.getValue().get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
      if (enteredNanos - cutNanos < 0) {
        throw new IOException("the live waiter for the " + type + " entered before the silence");
      }
      seconds.put(type, (enteredNanos - cutNanos) / 1e9);
    }
    return seconds;
  }

  private static long enter(Recipes client, Target target) throws Exception {
    try (AutoCloseable held = client.acquire(target)) {
      return System.nanoTime();
    }
  }

  /**
   * Releases the oldest permit of a semaphore, and waits until a waiter has it, again and again.
   * That waiter queues again at once, so the queue keeps its length.
   */
  HandOver handOver(String name, int waiters, Duration duration, Supplier<Duration> cpu)
      throws Exception {
    Target target = new Target(Recipe.SEMAPHORE, name, PERMITS);
    Recipes first = connect(addresses);
    Queue<AutoCloseable> held = new ArrayDeque<>();
    while (held.size() < PERMITS) {
      held.add(first.acquire(target));
    }
    BlockingQueue<AutoCloseable> granted = new LinkedBlockingQueue<>();
    for (int i = 1; i <= CLIENTS; i++) {
      Recipes client = connect(addresses);
      while (callers.size() < waiters * i / CLIENTS) {
        callers.add(
            threads.submit(() -> {
              while (true) {
                granted.add(client.acquire(target));
              }
            }));
      }
      awaitWaiters(first, target, callers.size());
    }
    Duration cpuBefore = cpu.get();
    long began = System.nanoTime();
    int count = 0;
    do {
      held.remove().close();
      AutoCloseable next = granted.poll(PATIENCE.toSeconds(), TimeUnit.SECONDS);
      if (next == null || !granted.isEmpty()) {
        throw new IOException("a release admitted " + (next == null ? "no waiter" : "two waiters"));
      }
      held.add(next);
      count++;
    } while (System.nanoTime() - began < duration.toNanos());
    HandOver result =
        new HandOver(
            (System.nanoTime() - began) / 1e6 / count,
            cpu.get().minus(cpuBefore).toNanos() / 1e6 / count);
    awaitWaiters(first, target, waiters);
    return result;
  }

  private Recipes connect(List<String> endpoints) {
    Recipes client = system.apply(endpoints);
    clients.add(client);
    return client;
  }

  private void awaitWaiters(Recipes observer, Target target, int count) throws Exception {
    long began = System.nanoTime();
    while (observer.waiters(target) != count) {
      for (Future<?> caller : callers) {
        if (caller.isDone()) {
          caller.get();
        }
      }
      if (System.nanoTime() - began > PATIENCE.toNanos()) {
        throw new IOException(target.name() + " did not reach " + count + " waiters");
      }
      TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
    }
  }

  @Override
  public void close() {
    zone.heal();
    clients.forEach(Recipes::close);
    threads.shutdownNow();
    proxies.forEach(TcpProxy::close);
  }
}
