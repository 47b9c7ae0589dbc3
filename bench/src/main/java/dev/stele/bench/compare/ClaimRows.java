// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.load.Driver;
import dev.stele.bench.load.Latencies;
import dev.stele.bench.load.LoadRunner;
import dev.stele.bench.load.LoopOperation;
import dev.stele.bench.load.Meter;
import dev.stele.bench.load.Workload;
import dev.stele.bench.system.Cluster;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/**
 * Measures claimers of one pool, each with its own lease. When the pool is empty the clock is
 * paused: the leases are released, the pool is refilled, and new claimers continue with new leases.
 * Used for one measurement.
 */
final class ClaimRows {
  private static final int ITEMS = 10_000;
  private static final String POOL = "compare";
  private static final int AMONG = 100;

  /** The pool is not refilled if less time than this remains. */
  private static final double REST_SECONDS = 0.001;

  private final LoadRunner runner;
  private final Driver driver;
  private final Latencies latencies = new Latencies();
  private final AtomicLong duplicates = new AtomicLong();
  private double seconds;
  private long claims;
  private long failures;
  private String errors = "";

  ClaimRows(LoadRunner runner, Driver driver) {
    this.runner = runner;
    this.driver = driver;
  }

  Measured measure(Cluster cluster, Row row, Duration measured)
      throws IOException, InterruptedException {
    CpuWindow cpu = new CpuWindow(cluster);
    double wanted = measured.toNanos() / 1e9;
    while (wanted - seconds > REST_SECONDS) {
      Operations.await(driver.fillPool(POOL, ITEMS), "fill the pool");
      List<String> owners = Operations.grant(driver, row.clients);
      drain(owners, row == Row.CLAIMS_SPREAD ? AMONG : 1, (long) ((wanted - seconds) * 1e9), cpu);
      for (CompletableFuture<?> release : owners.stream().map(driver::release).toList()) {
        Operations.await(release, "release the leases");
      }
    }
    String note = duplicates.get() == 0 ? errors : duplicates + " items were claimed twice";
    return Measured.of(
        row, latencies.spread(), claims, failures + duplicates.get(), seconds, cpu.used(), note);
  }

  /** Claims until the pool is empty or the time is over. */
  private void drain(List<String> owners, int among, long nanos, CpuWindow cpu)
      throws IOException, InterruptedException {
    Set<String> taken = ConcurrentHashMap.newKeySet();
    CountDownLatch empty = new CountDownLatch(1);
    Consumer<Optional<String>> claimed =
        item -> {
          if (item.isEmpty()) {
            empty.countDown();
          } else if (!taken.add(item.get())) {
            duplicates.incrementAndGet();
          }
        };
    List<LoopOperation> claimers = new ArrayList<>();
    owners.forEach(
        owner -> claimers.add(due -> driver.claim(POOL, owner, among).thenAccept(claimed)));
    LoadRunner.Phase untilEmpty =
        meter -> {
          if (runner.clock().await(empty, nanos) && taken.isEmpty()) {
            throw new IOException("the pool was empty from the beginning");
          }
          claims += taken.size();
        };
    Meter meter =
        runner.run(
            Workload.of(claimers).until(() -> empty.getCount() == 0), null, cpu.during(untilEmpty));
    latencies.add(meter.latencies());
    seconds += meter.seconds();
    failures += meter.failures();
    errors = errors.isEmpty() ? Measured.errors(meter) : errors;
  }
}
