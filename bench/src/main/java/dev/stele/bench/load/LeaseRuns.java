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
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Runs with many leases, and with many clients that wait for one. */
public final class LeaseRuns {
  private LeaseRuns() {}

  /** Holds and renews many leases from one process. */
  public static final class HoldRun {

    private final HoldOptions options;
    private final List<StoreClient> clients;
    private final LoadClock clock;
    private final Latencies latencies = new Latencies();

    private volatile boolean measuring;

    /**
     * @param clients that share the leases; the caller closes them
     */
    public HoldRun(HoldOptions options, List<StoreClient> clients, LoadClock clock) {
      this.options = options;
      this.clients = List.copyOf(clients);
      this.clock = clock;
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
      long beganNanos = clock.getAsLong();
      List<LeaseHandle> held = acquireAll();
      double acquireSeconds = (clock.getAsLong() - beganNanos) / 1e9;
      NodeStatus before = LoadClients.leader(clients.get(0));
      long measuredNanos = clock.getAsLong();
      measuring = true;
      clock.pass(
          options.duration(),
          left -> progress.accept(ReportLines.progress(latencies.count(), "renewals", left)));
      measuring = false;
      double seconds = (clock.getAsLong() - measuredNanos) / 1e9;
      NodeStatus after = LoadClients.leader(clients.get(0));
      int lost = (int) held.stream().filter(lease -> lease.state() == LeaseState.LOST).count();
      progress.accept("releasing");
      Parallel.send(held.size(), i -> held.get(i).release());
      return new HoldReport(
          options,
          acquireSeconds,
          seconds,
          latencies.count(),
          latencies.spread(),
          lost,
          after.applied() - before.applied(),
          after.revision() - before.revision());
    }

    private List<LeaseHandle> acquireAll() throws InterruptedException, ExecutionException {
      LeaseOptions each = LeaseOptions.ttl(options.ttl());
      List<LeaseHandle> held =
          Parallel.results(
              options.leases(),
              i -> clients.get(i % clients.size()).leases().acquire(options.prefix() + i, each));
      held.forEach(lease -> lease.addListener(new RenewalTimer()));
      return held;
    }

    private final class RenewalTimer implements LeaseListener {
      @Override
      public void onStatus(LeaseHandle lease, LeaseStatus status) {
        // Lost leases are counted at the end.
      }

      @Override
      public void onRenewed(LeaseHandle lease, Duration roundTrip) {
        if (measuring) {
          latencies.record(roundTrip.toNanos());
        }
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
      public static final int LEASES_MAX = 100_000;

      /** Checks the ranges; the exception message is shown to the user. */
      public HoldOptions {
        Ranges.within("leases", leases, 1, LEASES_MAX);
        Ranges.durations(Duration.ZERO, duration);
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
  }

  /**
   * Many clients that wait for one lease. Each releases it as soon as it has it, and waits again
   * until the time is over.
   */
  public static final class WaitRun {
    /** The timeout of each waiter, and of the last ones after the end. */
    static final Duration TIMEOUT = Duration.ofMinutes(2);

    private final HoldOptions options;
    private final List<StoreClient> clients;
    private final LoadClock clock;
    private final LeaseOptions each;
    private final CountDownLatch open;
    private final Set<String> failures = new ConcurrentSkipListSet<>();
    // Written by the lease's one current holder; locked for the reporting thread.
    private final Latencies latencies = new Latencies();
    private long releasedNanos;
    private long lastToken;
    private boolean released;
    private boolean tokensGrew = true;
    private volatile boolean over;

    /**
     * A run that {@link #run} starts; {@link HoldOptions#leases} is the number of waiters.
     *
     * @param clients that share the waiters; the caller closes them
     */
    public WaitRun(HoldOptions options, List<StoreClient> clients, LoadClock clock) {
      this.options = options;
      this.clients = List.copyOf(clients);
      this.clock = clock;
      this.each = LeaseOptions.ttl(options.ttl()).waitingUpTo(TIMEOUT);
      this.open = new CountDownLatch(options.leases());
    }

    /**
     * Runs it to its end.
     *
     * @param progress is called about once a second
     */
    public WaitReport run(Consumer<String> progress) throws InterruptedException {
      long beganNanos = clock.getAsLong();
      for (int i = 0; i < options.leases(); i++) {
        await(clients.get(i % clients.size()));
      }
      clock.pass(
          options.duration(),
          left -> progress.accept(ReportLines.progress(latencies.count(), "hand-overs", left)));
      over = true;
      double seconds = (clock.getAsLong() - beganNanos) / 1e9;
      long counted = latencies.count();
      if (!open.await(TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)) {
        failures.add(
            open.getCount()
                + " waiters were still running "
                + TIMEOUT.toSeconds()
                + " s after the end");
      }
      synchronized (this) {
        return new WaitReport(
            options, seconds, counted, latencies.spread(), tokensGrew, new ArrayList<>(failures));
      }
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
        long now = clock.getAsLong();
        if (released) {
          latencies.record(now - releasedNanos);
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

      public boolean holds() {
        return tokensGrew && failures.isEmpty();
      }
    }
  }
}
