// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.compare.Machine.Processes;
import dev.stele.bench.compare.Results.Measured;
import dev.stele.bench.compare.Results.Median;
import dev.stele.bench.compare.Runner.Bench.Session;
import dev.stele.bench.load.ClosedLoop;
import dev.stele.bench.load.Driver;
import dev.stele.bench.load.LoadClock;
import dev.stele.bench.load.LoopOperation;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/** Measures failover and restart, by killing nodes. */
final class FaultRows {
  /** How long to wait for an acknowledged write after a kill. */
  static final long TIMEOUT_SECONDS = 30;

  private static final String RESTART_PREFIX = "restart/";

  private final Times times;
  private final ScheduledExecutorService timer;
  private final LoadClock clock;

  FaultRows(Times times, ScheduledExecutorService timer, LoadClock clock) {
    this.times = times;
    this.timer = timer;
    this.clock = clock;
  }

  /** The median of several kills, each followed by a restart of the node. */
  Measured failover(Session session, Row row) throws IOException, InterruptedException {
    List<Double> millis = new ArrayList<>();
    List<Long> gaps = new ArrayList<>();
    long errors = 0;
    for (int kill = 0; kill < times.kills(); kill++) {
      Kill one = new Kill(session, row);
      millis.add(one.run());
      gaps.add(TimeUnit.NANOSECONDS.toMillis(one.loop.meter().longestGapNanos()));
      errors += one.loop.failures();
    }
    String note =
        String.format(
            Locale.ROOT,
            "%s kills; writes stalled for at most %,d ms",
            millis.size(),
            gaps.stream().mapToLong(Long::longValue).max().orElse(0));
    return new Measured(
        Median.of(millis), 0, Measured.of(0, "").latency(), millis.size(), errors, 0, 0, 0, note);
  }

  /** One kill of the leader under load. */
  private final class Kill {
    private final Session session;
    private final AtomicLong goneNanos = new AtomicLong(Long.MAX_VALUE);
    private final AtomicLong firstNanos = new AtomicLong(Long.MAX_VALUE);
    private final CountDownLatch acknowledged = new CountDownLatch(1);
    private final ClosedLoop loop;

    Kill(Session session, Row row) {
      this.session = session;
      List<LoopOperation> clients =
          Operations.of(row, session.driver()).stream().map(this::noticing).toList();
      this.loop = new ClosedLoop(clients, timer, clock, () -> false);
    }

    /** A write that started after the old leader exited proves that there is a new leader. */
    private LoopOperation noticing(LoopOperation write) {
      return () -> {
        boolean after = goneNanos.get() != Long.MAX_VALUE;
        return write
            .start()
            .whenComplete(
                (done, failure) -> {
                  if (after && failure == null) {
                    firstNanos.accumulateAndGet(clock.getAsLong(), Math::min);
                    acknowledged.countDown();
                  }
                });
      };
    }

    /** From the kill to the first acknowledged write after it, in milliseconds. */
    double run() throws IOException, InterruptedException {
      Cluster cluster = session.cluster();
      int leader = cluster.leader();
      long killNanos;
      try {
        loop.start();
        clock.sleep(TimeUnit.SECONDS.toNanos(1));
        loop.meter().start(clock.getAsLong());
        killNanos = clock.getAsLong();
        cluster.kill(leader);
        goneNanos.set(clock.getAsLong());
        if (!acknowledged.await(TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
          throw new IOException(
              "no write was acknowledged " + TIMEOUT_SECONDS + " s after the leader was killed");
        }
        clock.sleep(TimeUnit.SECONDS.toNanos(1));
        loop.meter().stop(clock.getAsLong());
        loop.end();
      } finally {
        loop.abandon();
      }
      cluster.startAgain(leader);
      return (firstNanos.get() - killNanos) / 1e6;
    }
  }

  /** Measures the restart of a killed follower that has many keys. */
  Measured restart(Session session) throws IOException, InterruptedException {
    Driver driver = session.driver();
    Operations.fill(driver, RESTART_PREFIX, 0, times.restartKeys(), timer, clock);
    Cluster cluster = session.cluster();
    int follower = (cluster.leader() + 1) % cluster.pids().size();
    cluster.kill(follower);
    long from = clock.getAsLong();
    cluster.startAgain(follower);
    double millis = (clock.getAsLong() - from) / 1e6;
    return Measured.of(
        millis,
        String.format(
            Locale.ROOT,
            "%,d keys; the largest node has %,.0f MB",
            times.restartKeys() + Operations.KEYS,
            Processes.largestBytes(cluster) / Machine.MEGABYTE));
  }
}
