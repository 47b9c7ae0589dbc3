// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import dev.stele.client.LeaseGrant;
import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseOptions;
import dev.stele.client.LeaseState;
import dev.stele.client.RetryBudget;
import dev.stele.client.StoreClient;
import dev.stele.client.internal.transport.BoundChannel;
import io.micrometer.observation.ObservationRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/** One run of {@link LeaseSimulationTest}, on one thread. */
final class LeaseSimulation {
  private static final int NAMES = 3;
  private static final int STEPS = 60;

  private final Random random;
  private final SimulatedTime time;
  private final SimulatedLeader leader;
  private final SimulatedLeaseCall.Faults faults = new SimulatedLeaseCall.Faults();
  private final List<StoreClient> clients = new ArrayList<>();
  private final List<CompletableFuture<LeaseHandle>> asked = new ArrayList<>();
  private final List<LeaseHandle> handles = new ArrayList<>();
  private final List<LeaseHandle> lost = new ArrayList<>();
  private final List<String> violations = new ArrayList<>();
  private boolean pauses = true;
  private long losses;
  private long renewed;

  /**
   * A run.
   *
   * @param ttlShare of the TTL that the store really gives
   * @param ppm the most that the first client's clock is fast, and the second one's slow; or if
   *     negative, what both are slow
   */
  LeaseSimulation(long seed, double ttlShare, double ppm) {
    this.random = new Random(seed);
    this.time = new SimulatedTime(new Random(seed + 1));
    this.leader = new SimulatedLeader(time, random, ttlShare, this::takenAway);
    double drift = ppm < 0 ? ppm : ppm * random.nextDouble();
    clients.add(client(drift));
    clients.add(client(ppm < 0 ? ppm : -drift));
  }

  private StoreClient client(double ppm) {
    return client(ppm, faults);
  }

  private StoreClient client(double ppm, SimulatedLeaseCall.Faults faults) {
    List<String> endpoints = List.of("a:1", "b:1", "c:1");
    DriftingTime clock =
        new DriftingTime(time, new Random(random.nextLong()), ppm, random.nextLong(), () -> pauses);
    return new DefaultStoreClient(
        new ClientSettings(
            endpoints,
            Duration.ofSeconds(5),
            Duration.ofSeconds(1),
            RetryBudget.standard(),
            true,
            true,
            Runnable::run,
            Optional.of(Runnable::run),
            ObservationRegistry.NOOP,
            Optional.empty()),
        endpoint ->
            new BoundChannel(
                SimulatedLeaseCall.channel(leader, time, random, faults, endpoint.charAt(0) - 'a'),
                SimulatedPipe.loop(time)),
        clock);
  }

  /** The store has just taken it away: from now on anybody may get it. */
  private void takenAway(String name, long token) {
    for (LeaseHandle handle : handles) {
      if (handle.name().equals(name)
          && handle.token() == token
          && handle.state() != LeaseState.LOST) {
        violations.add(name + " with token " + token + " is " + handle.status());
      }
    }
  }

  void run() {
    for (int step = 0; step < STEPS; step++) {
      switch (random.nextInt(10)) {
        case 0, 1, 2, 3 -> acquire();
        case 4 -> release();
        case 5 -> leader.elect();
        default -> time.pass(TimeUnit.MILLISECONDS.toNanos(random.nextInt(4_000)));
      }
      time.pass(TimeUnit.MILLISECONDS.toNanos(random.nextInt(300)));
      poll();
    }
  }

  private void acquire() {
    Duration ttl = Duration.ofMillis(random.nextBoolean() ? 500 : 500 + random.nextInt(9_500));
    LeaseOptions options =
        LeaseOptions.ttl(ttl)
            .waitingUpTo(Duration.ofMillis(random.nextBoolean() ? 0 : random.nextInt(30_000)));
    String name = "n" + random.nextInt(NAMES);
    CompletableFuture<LeaseHandle> handle =
        clients.get(random.nextInt(clients.size())).leases().acquire(name, options);
    asked.add(handle);
    CompletableFuture<?> unused = handle.thenAccept(handles::add);
  }

  private void release() {
    if (!handles.isEmpty()) {
      handles.get(random.nextInt(handles.size())).close();
    }
  }

  /** What is lost stays lost, and is forgotten; what outlived its TTL was renewed. */
  private void poll() {
    for (LeaseHandle handle : List.copyOf(handles)) {
      if (handle.state() == LeaseState.LOST) {
        losses++;
        handles.remove(handle);
        lost.add(handle);
      } else {
        renewed++;
      }
    }
    for (LeaseHandle handle : lost) {
      if (handle.state() != LeaseState.LOST) {
        violations.add(handle + " came back");
      }
    }
  }

  /**
   * Without faults, callers leave at any moment of their acquisitions.
   *
   * @return how many leases are held when all of them have left, long before a TTL is over
   */
  int leave(int callers) {
    faults.on = false;
    for (int i = 0; i < callers; i++) {
      LeaseOptions options =
          LeaseOptions.ttl(Duration.ofMinutes(10))
              .waitingUpTo(Duration.ofSeconds(random.nextBoolean() ? 0 : 20));
      CompletableFuture<LeaseHandle> asked =
          clients
              .get(random.nextInt(clients.size()))
              .leases()
              .acquire("n" + random.nextInt(NAMES), options);
      time.pass(TimeUnit.MICROSECONDS.toNanos(random.nextInt(90_000)));
      if (!asked.cancel(true) && !asked.isCompletedExceptionally()) {
        asked.join().close();
      }
    }
    time.pass(TimeUnit.SECONDS.toNanos(5));
    return leader.held();
  }

  /**
   * Waiters go silent, and so does the holder unless it releases the lease.
   *
   * @return the time from the silence or the release until a live waiter behind them has the lease
   */
  Duration takeOver(Duration ttl, int silentWaiters, boolean holderReleases) {
    faults.on = false;
    // A paused holder goes silent before its waiters do, and a paused waiter is not live.
    pauses = false;
    SimulatedLeaseCall.Faults zone = new SimulatedLeaseCall.Faults();
    zone.on = false;
    LeaseOptions options = LeaseOptions.ttl(ttl).waitingUpTo(Duration.ofHours(1));
    StoreClient silent = client(0, zone);
    CompletableFuture<LeaseHandle> holder =
        (holderReleases ? clients.get(1) : silent).leases().acquire("x", options);
    for (int i = 0; i < silentWaiters; i++) {
      time.pass(TimeUnit.MILLISECONDS.toNanos(300 + random.nextInt(500)));
      asked.add(silent.leases().acquire("x", options));
    }
    time.pass(TimeUnit.SECONDS.toNanos(1));
    CompletableFuture<LeaseHandle> live = clients.get(0).leases().acquire("x", options);
    time.pass(TimeUnit.MILLISECONDS.toNanos(500 + random.nextInt(50_000)));
    handles.add(holder.join());
    zone.cut = node -> true;
    if (holderReleases) {
      time.pass(random.nextLong(ttl.toNanos()));
      holder.join().close();
    }
    return timeUntil(live);
  }

  /**
   * The leader goes silent and is replaced, just before a waiter arrives or long after.
   *
   * @return the time until the waiter has the lease, which is free by then
   */
  Duration leaveSilentLeader(Duration ttl, boolean waitsAlready) {
    faults.on = false;
    LeaseOptions options = LeaseOptions.ttl(ttl).waitingUpTo(Duration.ofHours(1));
    CompletableFuture<LeaseGrant> holder =
        clients.get(0).leases().grant("x", LeaseOptions.ttl(Duration.ofHours(1)));
    timeUntil(holder);
    Supplier<CompletableFuture<?>> acquire = () -> clients.get(0).leases().grant("x", options);
    CompletableFuture<?> early = waitsAlready ? acquire.get() : null;
    time.pass(TimeUnit.MILLISECONDS.toNanos(500 + random.nextInt(40_000)));
    int old = leader.leader();
    faults.cut = node -> node == old;
    while (leader.leader() == old) {
      leader.elect();
    }
    leader.revoke("x");
    return timeUntil(early == null ? acquire.get() : early);
  }

  private Duration timeUntil(CompletableFuture<?> acquisition) {
    long since = time.nanoTime();
    for (int i = 0; i < 60_000 && !acquisition.isDone(); i++) {
      time.pass(TimeUnit.MILLISECONDS.toNanos(10));
    }
    if (!acquisition.isDone() || acquisition.isCompletedExceptionally()) {
      violations.add("the lease was not acquired: " + acquisition);
    }
    return Duration.ofNanos(time.nanoTime() - since);
  }

  /** Without faults nothing that is held gets lost; gives how many leases were. */
  int healAndHold() {
    faults.on = false;
    asked.forEach(each -> each.cancel(true));
    // What began under faults may end under them.
    time.pass(TimeUnit.SECONDS.toNanos(40));
    handles.clear();
    for (int i = 0; i < NAMES; i++) {
      CompletableFuture<LeaseHandle> fresh =
          clients
              .get(i % clients.size())
              .leases()
              .acquire("fresh/" + i, LeaseOptions.ttl(Duration.ofSeconds(9)));
      time.pass(TimeUnit.SECONDS.toNanos(5));
      handles.add(fresh.join());
    }
    for (int i = 0; i < 20; i++) {
      time.pass(TimeUnit.SECONDS.toNanos(9));
      handles.stream()
          .filter(handle -> handle.state() == LeaseState.LOST)
          .forEach(handle -> violations.add(handle + " was lost: " + handle.status()));
    }
    return handles.size();
  }

  List<String> violations() {
    return violations;
  }

  long losses() {
    return losses;
  }

  long grants() {
    return asked.stream().filter(each -> each.isDone() && !each.isCompletedExceptionally()).count();
  }

  long renewed() {
    return renewed;
  }
}
