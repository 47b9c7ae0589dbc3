// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.client.Keys;
import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseOptions;
import dev.stele.client.LeaseState;
import dev.stele.client.RetryBudget;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.Watch;
import dev.stele.client.WatchState;
import dev.stele.client.error.WrongEpochException;
import dev.stele.client.internal.concurrent.Scheduler;
import dev.stele.client.internal.transport.BoundChannel;
import dev.stele.client.internal.transport.CallPipeline.TransportThread;
import dev.stele.testsupport.Seeds;
import io.micrometer.observation.ObservationRegistry;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/**
 * Checks that a client recovers within a bound from faults that last. It runs an application behind
 * a load balancer, over a link of up to 250 ms. {@code -Drecovery.seed=N} repeats a run.
 */
final class RecoverySimulationTest {
  private static final int SEEDS = 12 * Integer.getInteger("simulations", 1);
  private static final long FIRST = Seeds.of("recovery.seed");
  private static final long SECOND = TimeUnit.SECONDS.toNanos(1);
  private static final long TICK = SECOND / 4;
  private static final int ROUNDS = 6;

  /** Writes resume within this time after a fault. */
  private static final long WRITE_BOUND = 10 * SECOND;

  /** After this time, watches are current and lost leases are held again. */
  private static final long ROUND = 25 * SECOND;

  private enum Fault {
    PARTITIONED_NODE,
    DEAD_NODE,
    RESTORE,
    SUSPEND,
    BLOCKED_LISTENERS,
    REJECTING_EXECUTOR
  }

  @Test
  void writesWatchesAndLeasesRecoverWithinTheirBounds() {
    for (long seed = FIRST; seed < FIRST + SEEDS; seed++) {
      assertThat(new Run(seed).run()).as("seed %d", seed).isEmpty();
    }
  }

  /** A process whose timers stop during a suspend, while its clock does not. */
  private static final class Machine implements Scheduler, TransportThread {
    private final SimulatedTime time;
    private final Queue<Runnable> ready = new ArrayDeque<>();
    private long sleptNanos;
    private long awakeNanos;

    Machine(SimulatedTime time) {
      this.time = time;
    }

    void suspend(long nanos) {
      sleptNanos += nanos;
      awakeNanos = time.nanoTime() + nanos;
    }

    @Override
    public void execute(Runnable task) {
      ready.add(task);
      schedule(0, () -> ready.remove().run());
    }

    @Override
    public void schedule(long delayNanos, Runnable task) {
      long sleptBefore = sleptNanos;
      time.schedule(
          Math.max(0, awakeNanos - time.nanoTime()) + delayNanos,
          () -> {
            long slept = sleptNanos - sleptBefore;
            if (slept == 0) {
              task.run();
            } else {
              time.schedule(slept, task);
            }
          });
    }

    @Override
    public long nanoTime() {
      return time.nanoTime();
    }

    @Override
    public long wallMicros() {
      return time.wallMicros();
    }

    @Override
    public double random() {
      return time.random();
    }

    @Override
    public void close() {
      // The run ends with its time.
    }
  }

  /** One application, on one thread. */
  private static final class Run {
    private final Random random;
    private final SimulatedTime time;
    private final Machine machine;
    private final BalancedCluster cluster;
    private final StoreClient client;
    private final List<Holder> holders = List.of(new Holder(2), new Holder(10), new Holder(60));
    private final Watch[] watches = new Watch[4];
    private final List<String> violations = new ArrayList<>();
    private final List<Fault> history = new ArrayList<>();
    private long faultNanos;
    private long blockedUntilNanos;
    private long firstWriteNanos;
    private long revisionToReach;

    Run(long seed) {
      random = new Random(new Random(seed).nextLong());
      time = new SimulatedTime(new Random(random.nextLong()));
      machine = new Machine(time);
      long roundTrip = List.of(1, 20, 80, 250).get(random.nextInt(4)) * SECOND / 1_000;
      cluster = new BalancedCluster(time, random, roundTrip, machine);
      client =
          new DefaultStoreClient(
              new ClientSettings(
                  List.of("balancer:1"),
                  Duration.ofSeconds(5),
                  Duration.ofSeconds(1),
                  RetryBudget.standard(),
                  true,
                  false,
                  this::callback,
                  Optional.of(machine),
                  ObservationRegistry.NOOP,
                  Optional.empty()),
              endpoint -> new BoundChannel(cluster.channel(), machine),
              machine);
    }

    private void callback(Runnable task) {
      if (is(Fault.REJECTING_EXECUTOR)) {
        throw new RejectedExecutionException("full");
      }
      machine.execute(task);
    }

    private boolean is(Fault fault) {
      return !history.isEmpty() && history.get(history.size() - 1) == fault;
    }

    List<String> run() {
      tickCluster();
      tickApplication();
      time.pass(5 * SECOND);
      for (int round = 0; round < ROUNDS && violations.isEmpty(); round++) {
        inject(List.of(Fault.values()).get(random.nextInt(Fault.values().length)));
        // The checks are events, because a blocked listener holds this thread until they are done.
        long left = faultNanos - time.nanoTime() + ROUND;
        time.schedule(left - 2 * SECOND, () -> revisionToReach = cluster.revision());
        time.schedule(left - 1, this::check);
        time.pass(left);
      }
      return violations;
    }

    private void inject(Fault fault) {
      history.add(fault);
      faultNanos = time.nanoTime();
      firstWriteNanos = Long.MAX_VALUE;
      holders.forEach(holder -> holder.losses = 0);
      switch (fault) {
        case PARTITIONED_NODE -> cluster.breakNode(false);
        case DEAD_NODE -> cluster.breakNode(true);
        case RESTORE -> cluster.restore();
        case SUSPEND -> {
          long nanos = (1 + random.nextInt(80)) * SECOND;
          machine.suspend(nanos);
          faultNanos += nanos;
        }
        case BLOCKED_LISTENERS -> blockedUntilNanos = faultNanos + ROUND;
        case REJECTING_EXECUTOR -> {}
      }
    }

    private void check() {
      require(firstWriteNanos - faultNanos <= WRITE_BOUND, "writes did not resume in time");
      for (int i = 0; i < watches.length; i++) {
        Watch watch = watches[i];
        boolean blocked = i > 0 && is(Fault.BLOCKED_LISTENERS);
        require(blocked || watch.position() >= revisionToReach, "watch " + i + " is behind");
        require(
            blocked != (watch.state() == WatchState.LIVE), "watch " + i + ": " + watch.status());
      }
      for (Holder holder : holders) {
        boolean nodeFailed = is(Fault.DEAD_NODE) || is(Fault.PARTITIONED_NODE);
        int allowed = is(Fault.RESTORE) || is(Fault.SUSPEND) ? 1 : 0;
        allowed = nodeFailed && holder.seconds < 10 ? 2 : allowed;
        require(holder.losses <= allowed, holder + " was lost " + holder.losses + " times");
        require(holder.isHeld(), holder + " is not held");
      }
    }

    private void require(boolean condition, String violation) {
      if (!condition) {
        violations.add(violation + " after " + history);
      }
    }

    private void tickCluster() {
      cluster.tick();
      time.schedule(TICK, this::tickCluster);
    }

    private void tickApplication() {
      machine.schedule(TICK, this::tickApplication);
      long sentNanos = time.nanoTime();
      var unused =
          recovering(client.facts().put(Keys.raw("x/a"), new byte[1]))
              .thenRun(() -> {
                if (sentNanos >= faultNanos) {
                  firstWriteNanos = Math.min(firstWriteNanos, time.nanoTime());
                }
              });
      holders.forEach(Holder::keep);
      for (int i = 0; i < watches.length; i++) {
        if (watches[i] == null || watches[i].state() == WatchState.FAILED) {
          watches[i] = watch(i > 0);
        }
      }
    }

    private Watch watch(boolean blocks) {
      return client
          .watch(Selector.all())
          .progressEvery(Duration.ofSeconds(1))
          .start(batch -> {
            if (blocks && blockedUntilNanos > time.nanoTime()) {
              time.pass(blockedUntilNanos - time.nanoTime());
            }
          });
    }

    /** Each caller that sees the restore forgets the epoch, some of them late. */
    private <T> CompletableFuture<T> recovering(CompletableFuture<T> request) {
      return request.whenComplete((result, failure) -> {
        if (failure instanceof WrongEpochException) {
          machine.schedule(random.nextInt(4_000) * SECOND / 1_000, client::forgetEpoch);
        }
      });
    }

    /** Holds one lease, and acquires it again when it is lost. */
    private final class Holder {
      private final int seconds;
      private @Nullable CompletableFuture<LeaseHandle> lease;
      private int losses;

      Holder(int seconds) {
        this.seconds = seconds;
      }

      boolean isHeld() {
        return lease != null
            && lease.isDone()
            && !lease.isCompletedExceptionally()
            && lease.join().state() != LeaseState.LOST
            && cluster.holds(lease.join().token());
      }

      void keep() {
        if (lease != null && !lease.isCompletedExceptionally()) {
          if (!lease.isDone() || lease.join().state() != LeaseState.LOST) {
            return;
          }
          losses++;
        }
        LeaseOptions options = LeaseOptions.ttl(Duration.ofSeconds(seconds)).holder("h");
        lease = recovering(client.leases().acquire("l" + seconds, options));
      }

      @Override
      public String toString() {
        return "the lease of " + seconds + " s";
      }
    }
  }
}
