// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.application;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.cli.PatientClient;
import dev.stele.client.Keys;
import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseListener;
import dev.stele.client.LeaseOptions;
import dev.stele.client.LeaseState;
import dev.stele.client.LeaseStatus;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.Pool;
import dev.stele.server.testing.LocalCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A new JVM keeps short leases on new nodes, although it still has to load its classes. */
@Tag("integration")
final class ShortLeasesIT {
  private static final int LEASES = 5;

  @Test
  void fiveLeasesOfTwoSecondsStayHeld(@TempDir Path directory) throws Exception {
    try (LocalCluster cluster = LocalCluster.start(3)) {
      try (StoreClient store = PatientClient.connect(cluster)) {
        store
            .facts()
            .put(Keys.pool("ports"), new Pool(Pool.Loss.IDLE, 0, 0, new Pool.Numbers(1, 99)))
            .join();
      }
      Path output = directory.resolve("output");
      Process program =
          new ProcessBuilder(
                  Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                  "-XX:TieredStopAtLevel=1",
                  "-cp",
                  System.getProperty("java.class.path"),
                  Holders.class.getName(),
                  String.join(",", cluster.endpoints()))
              .redirectErrorStream(true)
              .redirectOutput(output.toFile())
              .start();
      try {
        assertThat(program.waitFor(2, TimeUnit.MINUTES)).isTrue();
      } finally {
        program.destroyForcibly();
      }
      List<String> lines = Files.readAllLines(output);
      lines.stream().filter(line -> line.startsWith("lease ")).forEach(System.out::println);
      assertThat(lines)
          .filteredOn(line -> line.endsWith(" stayed held"))
          .as("%s", lines)
          .hasSize(LEASES);
    }
  }

  /** Five threads share a client. Each holds a lease and a claim for two TTLs. */
  static final class Holders {
    private static final int RENEWALS = 6;

    private Holders() {}

    public static void main(String[] arguments) {
      try (StoreClient store = PatientClient.connect(arguments[0])) {
        IntStream.range(0, LEASES)
            .mapToObj(i ->
                CompletableFuture.runAsync(
                    () -> hold(store, "w" + i), task -> new Thread(task).start()))
            .toList()
            .forEach(CompletableFuture::join);
      }
    }

    private static void hold(StoreClient store, String name) {
      LeaseOptions options = LeaseOptions.ttl(Duration.ofSeconds(2));
      LeaseHandle lease = store.leases().acquire(name, options).join();
      long grantedNanos = System.nanoTime();
      CompletableFuture<Long> firstCall = new CompletableFuture<>();
      CompletableFuture<String> outcome = new CompletableFuture<>();
      AtomicInteger renewals = new AtomicInteger();
      lease.addListener(
          new LeaseListener() {
            @Override
            public void onStatus(LeaseHandle handle, LeaseStatus status) {
              firstCall.complete((System.nanoTime() - grantedNanos) / 1_000_000);
              if (status.state() == LeaseState.LOST) {
                outcome.complete("was lost: " + status);
              }
            }

            @Override
            public void onRenewed(LeaseHandle handle, Duration roundTrip) {
              if (renewals.incrementAndGet() == RENEWALS) {
                outcome.complete("stayed held");
              }
            }
          });
      store.claims().next("ports", lease).join();
      System.out.println(
          "lease "
              + name
              + ", first reported after "
              + firstCall.join()
              + " ms, "
              + outcome.join());
    }
  }
}
