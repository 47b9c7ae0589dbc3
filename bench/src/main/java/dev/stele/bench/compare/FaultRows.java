// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.load.Driver;
import dev.stele.bench.load.LoadClock;
import dev.stele.bench.load.LoadRunner;
import dev.stele.bench.load.LoopOperation;
import dev.stele.bench.load.Meter;
import dev.stele.bench.load.Workload;
import dev.stele.bench.system.Cluster;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;

/** Measures failover and restart, by killing nodes. */
public final class FaultRows {
  /** How long to wait for an acknowledged write after a kill. */
  private static final long TIMEOUT_SECONDS = 30;

  private static final Duration AROUND = Duration.ofSeconds(1);

  private FaultRows() {}

  /**
   * Kills the leader under load, and measures the time to the first acknowledged write that started
   * after its exit. Then restarts the node.
   */
  static Measured failover(Cluster cluster, LoadRunner runner, Driver driver)
      throws IOException, InterruptedException {
    LoadClock clock = runner.clock();
    int leader = cluster.leader();
    AtomicLong killNanos = new AtomicLong();
    AtomicBoolean exited = new AtomicBoolean();
    CompletableFuture<Long> recoveredNanos = new CompletableFuture<>();
    List<LoopOperation> clients = new ArrayList<>();
    for (LoopOperation write : Operations.of(Row.FAILOVER, driver).clients()) {
      clients.add(due ->
          exited.get()
              ? write.start(due).thenRun(() -> recoveredNanos.complete(clock.getAsLong()))
              : write.start(due));
    }
    LoadRunner.Phase kill =
        meter -> {
          killNanos.set(clock.getAsLong());
          cluster.kill(leader);
          exited.set(true);
          if (!runner.await(recoveredNanos::isDone, Duration.ofSeconds(TIMEOUT_SECONDS))) {
            throw new IOException(
                "no write was acknowledged " + TIMEOUT_SECONDS + " s after the leader was killed");
          }
          clock.sleep(AROUND.toNanos());
        };
    Meter meter = runner.run(Workload.of(clients), runner.lasting(AROUND), kill);
    cluster.restart(leader);
    // Failures are no errors here: they are expected while there is no leader.
    return Measured.of(
        (recoveredNanos.join() - killNanos.get()) / 1e6,
        String.format(
            Locale.ROOT,
            "writes stalled for at most %,d ms, and %,d failed",
            TimeUnit.NANOSECONDS.toMillis(meter.longestGapNanos()),
            meter.failures()));
  }

  /** Kills a follower, and measures how long its restart takes. */
  public static Measured restart(Cluster cluster) throws IOException {
    int follower = cluster.follower();
    cluster.kill(follower);
    long from = System.nanoTime();
    cluster.restart(follower);
    return Measured.of(
        (System.nanoTime() - from) / 1e6, "until it has everything that was acknowledged");
  }
}
