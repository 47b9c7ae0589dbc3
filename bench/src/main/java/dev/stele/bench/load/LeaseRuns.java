// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import dev.stele.bench.load.LeaseRuns.HoldRun.HoldOptions;
import dev.stele.client.LeaseGrant;
import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseListener;
import dev.stele.client.LeaseOptions;
import dev.stele.client.LeaseState;
import dev.stele.client.LeaseStatus;
import dev.stele.client.NodeStatus;
import dev.stele.client.StoreClient;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongSupplier;
import org.HdrHistogram.ConcurrentHistogram;
import org.HdrHistogram.Histogram;
import org.jspecify.annotations.Nullable;

/** Runs with many leases, and with many clients that wait for one. */
public final class LeaseRuns {
  private LeaseRuns() {}

  /** Holds and renews many leases from one process. */
  public static final class HoldRun {
    /** The maximum number of acquisitions and releases in flight. */
    private static final int UNDER_WAY = 256;

    private static final int DIGITS = 3;
    private static final long TICK_MILLIS = 1_000;

    private final HoldOptions options;
    private final List<StoreClient> clients;
    private final LongSupplier nanoTime;
    private final Histogram micros = new ConcurrentHistogram(1, TimeUnit.HOURS.toMicros(1), DIGITS);
    private final LongAdder renewals = new LongAdder();
    private volatile boolean measuring;

    /**
     * A run that {@link #run} starts.
     *
     * @param clients that share the leases; the caller closes them
     * @param nanoTime a monotonic clock
     */
    public HoldRun(HoldOptions options, List<StoreClient> clients, LongSupplier nanoTime) {
      this.options = options;
      this.clients = List.copyOf(clients);
      this.nanoTime = nanoTime;
    }

    /**
     * Runs it to its end, and releases the leases.
     *
     * @param progress is called about once a second
     * @throws ExecutionException when a lease can't be acquired, or the cluster's status is not
     *     available
     */
    public HoldReport run(Consumer<String> progress)
        throws InterruptedException, ExecutionException {
      progress.accept("acquiring");
      long beganNanos = nanoTime.getAsLong();
      List<LeaseHandle> held = acquireAll();
      double acquireSeconds = (nanoTime.getAsLong() - beganNanos) / 1e9;
      NodeStatus before = Parallel.leader(clients.get(0));
      long measuredNanos = nanoTime.getAsLong();
      measuring = true;
      pass(progress);
      measuring = false;
      double seconds = (nanoTime.getAsLong() - measuredNanos) / 1e9;
      NodeStatus after = Parallel.leader(clients.get(0));
      int lost = (int) held.stream().filter(lease -> lease.state() == LeaseState.LOST).count();
      progress.accept("releasing");
      Parallel.forEach(held, UNDER_WAY, LeaseHandle::release);
      return new HoldReport(
          options,
          acquireSeconds,
          seconds,
          renewals.sum(),
          spread(micros),
          lost,
          after.applied() - before.applied(),
          after.revision() - before.revision());
    }

    static Spread spread(Histogram micros) {
      return new Spread(
          micros.getValueAtPercentile(50), micros.getValueAtPercentile(99), micros.getMaxValue());
    }

    private List<LeaseHandle> acquireAll() throws InterruptedException, ExecutionException {
      Semaphore room = new Semaphore(UNDER_WAY);
      LeaseOptions each = LeaseOptions.ttl(options.ttl());
      List<CompletableFuture<LeaseHandle>> asked = new ArrayList<>();
      for (int i = 0; i < options.leases(); i++) {
        room.acquire();
        asked.add(
            clients
                .get(i % clients.size())
                .leases()
                .acquire(options.prefix() + i, each)
                .whenComplete((lease, failure) -> room.release()));
      }
      List<LeaseHandle> held = new ArrayList<>();
      for (CompletableFuture<LeaseHandle> lease : asked) {
        held.add(lease.get());
      }
      held.forEach(lease -> lease.addListener(new Meter()));
      return held;
    }

    private final class Meter implements LeaseListener {
      @Override
      public void onStatus(LeaseHandle lease, LeaseStatus status) {
        // Lost leases are counted at the end.
      }

      @Override
      public void onRenewed(LeaseHandle lease, Duration roundTrip) {
        if (measuring) {
          renewals.increment();
          micros.recordValue(Math.max(1, TimeUnit.NANOSECONDS.toMicros(roundTrip.toNanos())));
        }
      }
    }

    private void pass(Consumer<String> progress) throws InterruptedException {
      long endNanos = nanoTime.getAsLong() + options.duration().toNanos();
      for (long left = options.duration().toNanos();
          left > 0;
          left = endNanos - nanoTime.getAsLong()) {
        progress.accept(
            String.format(
                Locale.ROOT,
                "%,d renewals, %,d s left",
                renewals.sum(),
                TimeUnit.NANOSECONDS.toSeconds(left)));
        Thread.sleep(Math.min(TICK_MILLIS, 1 + TimeUnit.NANOSECONDS.toMillis(left)));
      }
    }

    /**
     * The settings of a run with leases.
     *
     * @param leases number of leases, or of clients that wait for one: up to {@link #LEASES_MAX}
     * @param ttl of each
     * @param duration measured time
     * @param prefix what their names begin with
     */
    public record HoldOptions(int leases, Duration ttl, Duration duration, String prefix) {
      /** The greatest number of leases or waiters. */
      public static final int LEASES_MAX = 100_000;

      /** Checks the ranges; the exception message is shown to the user. */
      public HoldOptions {
        if (leases < 1 || leases > LEASES_MAX) {
          throw new IllegalArgumentException(
              "leases must be between 1 and " + LEASES_MAX + ", but is " + leases);
        }
        if (duration.isZero() || duration.isNegative()) {
          throw new IllegalArgumentException("the duration must be positive");
        }
      }
    }

    /**
     * The result of holding leases.
     *
     * @param acquireSeconds how long it took to acquire them all
     * @param seconds measured time
     * @param renewals acknowledged in the measured time
     * @param roundTrip of a renewal, from before it was sent to its acknowledgement
     * @param lost leases that were lost; 0 in a successful run
     * @param entries log entries added during the run, including by other clients
     * @param revisions revisions added during the run
     */
    public record HoldReport(
        HoldOptions options,
        double acquireSeconds,
        double seconds,
        long renewals,
        Spread roundTrip,
        int lost,
        long entries,
        long revisions) {
      public double renewalsPerSecond() {
        return renewals / seconds;
      }
    }

    /** Helpers of runs with many leases or members. */
    public static final class Parallel {
      private Parallel() {}

      /**
       * Sends a request for each of {@code all}, with a limit on requests in flight, and waits
       * until all have succeeded or failed.
       */
      public static <T> void forEach(
          List<T> all, int underWay, Function<T, CompletableFuture<?>> request)
          throws InterruptedException {
        Semaphore room = new Semaphore(underWay);
        for (T each : all) {
          room.acquire();
          CompletableFuture<?> unused =
              request.apply(each).whenComplete((answer, failure) -> room.release());
        }
        room.acquire(underWay);
      }

      /** The status of the leader. */
      public static NodeStatus leader(StoreClient client)
          throws InterruptedException, ExecutionException {
        return client.cluster().status().get().nodes().stream()
            .filter(node -> node.role() == NodeStatus.Role.LEADER)
            .findFirst()
            .orElseThrow(
                () -> new ExecutionException(new IllegalStateException("there is no leader")));
      }
    }
  }

  /**
   * Many clients that wait for one lease. Each releases it as soon as it has it, and waits again
   * until the time is over.
   */
  public static final class WaitRun {
    /** The timeout of each waiter, and of the last ones after the end. */
    static final Duration TIMEOUT = Duration.ofMinutes(2);

    private static final int DIGITS = 3;
    private static final long TICK_MILLIS = 1_000;

    private final HoldOptions options;
    private final List<StoreClient> clients;
    private final LongSupplier nanoTime;
    private final LeaseOptions each;
    private final CountDownLatch open;
    private final Set<String> failures = new ConcurrentSkipListSet<>();
    // Written by the lease's one current holder; locked for the reporting thread.
    private final Histogram micros = new Histogram(1, TimeUnit.HOURS.toMicros(1), DIGITS);
    private long releasedNanos;
    private long lastToken;
    private boolean released;
    private boolean tokensGrew = true;
    private volatile boolean over;

    /**
     * A run that {@link #run} starts; {@link HoldOptions#leases} is the number of waiters.
     *
     * @param clients that share the waiters; the caller closes them
     * @param nanoTime a monotonic clock
     */
    public WaitRun(HoldOptions options, List<StoreClient> clients, LongSupplier nanoTime) {
      this.options = options;
      this.clients = List.copyOf(clients);
      this.nanoTime = nanoTime;
      this.each = LeaseOptions.ttl(options.ttl()).waitingUpTo(TIMEOUT);
      this.open = new CountDownLatch(options.leases());
    }

    /**
     * Runs it to its end.
     *
     * @param progress is called about once a second
     */
    public WaitReport run(Consumer<String> progress) throws InterruptedException {
      long beganNanos = nanoTime.getAsLong();
      for (int i = 0; i < options.leases(); i++) {
        await(clients.get(i % clients.size()));
      }
      long endNanos = beganNanos + options.duration().toNanos();
      for (long left = 1; left > 0; left = endNanos - nanoTime.getAsLong()) {
        progress.accept(
            String.format(
                Locale.ROOT,
                "%,d hand-overs, %,d s left",
                handOvers(),
                TimeUnit.NANOSECONDS.toSeconds(left)));
        Thread.sleep(Math.min(TICK_MILLIS, 1 + TimeUnit.NANOSECONDS.toMillis(left)));
      }
      over = true;
      double seconds = (nanoTime.getAsLong() - beganNanos) / 1e9;
      long counted = handOvers();
      if (!open.await(TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)) {
        failures.add(
            open.getCount()
                + " waiters were still running "
                + TIMEOUT.toSeconds()
                + " s after the end");
      }
      synchronized (this) {
        return new WaitReport(
            options,
            seconds,
            counted,
            HoldRun.spread(micros),
            tokensGrew,
            new ArrayList<>(failures));
      }
    }

    private synchronized long handOvers() {
      return micros.getTotalCount();
    }

    private void await(StoreClient client) {
      CompletableFuture<?> unused =
          client
              .leases()
              .grant(options.prefix() + "one", each)
              .whenComplete((grant, failure) -> granted(client, grant, failure));
    }

    private void granted(
        StoreClient client, @Nullable LeaseGrant grant, @Nullable Throwable failure) {
      if (grant == null) {
        failures.add("acquire: " + failure);
        open.countDown();
        return;
      }
      synchronized (this) {
        long now = nanoTime.getAsLong();
        if (released) {
          micros.recordValue(Math.max(1, TimeUnit.NANOSECONDS.toMicros(now - releasedNanos)));
        }
        tokensGrew &= grant.lease().token() > lastToken;
        lastToken = grant.lease().token();
        released = true;
        releasedNanos = now;
      }
      CompletableFuture<?> unused =
          client
              .leases()
              .release(grant.lease())
              .whenComplete((change, refused) -> released(client, refused));
    }

    private void released(StoreClient client, @Nullable Throwable failure) {
      if (failure != null) {
        failures.add("release: " + failure);
      }
      if (over || failure != null) {
        open.countDown();
      } else {
        await(client);
      }
    }

    /**
     * The result of waiting for one lease.
     *
     * @param seconds measured time
     * @param handOvers grants that followed a release
     * @param delay from before a release was sent until the next waiter had its grant
     * @param tokensGrew whether each grant had a greater token than the one before
     * @param failures of acquisitions and releases, each once
     */
    public record WaitReport(
        HoldOptions options,
        double seconds,
        long handOvers,
        Spread delay,
        boolean tokensGrew,
        List<String> failures) {
      public double handOversPerSecond() {
        return handOvers / seconds;
      }

      /** Whether the run passed. */
      public boolean holds() {
        return tokensGrew && failures.isEmpty();
      }
    }
  }
}
