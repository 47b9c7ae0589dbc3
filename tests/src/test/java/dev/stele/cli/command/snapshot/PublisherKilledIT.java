// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.snapshot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.cli.Main;
import dev.stele.cli.PatientClient;
import dev.stele.client.Keys;
import dev.stele.client.Operation;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.DesiredState;
import dev.stele.server.testing.LocalCluster;
import dev.stele.snapshot.SnapshotVerifier;
import dev.stele.snapshot.place.DirectoryPlace;
import dev.stele.snapshot.place.PublishedSnapshot;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Real publishers of a real store, each killed at some moment. */
@Tag("integration")
@Timeout(300)
final class PublisherKilledIT {
  private static final int KILLS = 10;
  private static final int FACTS = 10_000;
  private static final int A_TRANSACTION = 100;

  /** Longer than a publication and the pause behind it, so that a kill may fall anywhere. */
  private static final int WITHIN_MILLIS = 1_500;

  @TempDir private Path directory;

  @Test
  void thePointerNamesAWholeSnapshotAfterEachKill() throws Exception {
    Random random = new Random(7);
    Path folder = directory.resolve("published");
    DirectoryPlace place = new DirectoryPlace(folder);
    try (LocalCluster cluster = LocalCluster.start(1);
        StoreClient store = PatientClient.connect(cluster)) {
      IntStream.range(0, FACTS / A_TRANSACTION).forEach(from -> write(store, from));
      long before = 0;
      for (int kill = 0; kill < KILLS; kill++) {
        Process publisher = start(cluster.endpoints(), folder, kill);
        try {
          long seen = before;
          await().atMost(Duration.ofSeconds(60)).until(() -> takenAt(place) > seen);
          assertThat(publisher.waitFor(random.nextInt(WITHIN_MILLIS), TimeUnit.MILLISECONDS))
              .as("ended by itself")
              .isFalse();
        } finally {
          publisher.destroyForcibly().waitFor();
        }
        PublishedSnapshot latest = place.latest().orElseThrow();
        before = latest.takenAt().toEpochMilli();
        // The publisher's lease is a fact too.
        assertThat(SnapshotVerifier.verify(folder.resolve(latest.name()), bytes -> {}))
            .as("after kill %d", kill)
            .satisfies(verified -> assertThat(verified.damages()).isEmpty())
            .satisfies(verified -> assertThat(verified.facts()).isGreaterThan(FACTS));
      }
    }
    // What the last one left is all that there can be: each cleans up behind the one before.
    try (var files = Files.list(folder)) {
      assertThat(files.filter(file -> file.toString().endsWith(".part"))).hasSizeLessThan(2);
    }
  }

  private static long takenAt(DirectoryPlace place) throws IOException {
    return place.latest().map(latest -> latest.takenAt().toEpochMilli()).orElse(0L);
  }

  /** Under a lease of its own, so that it need not wait for the end of a dead one's. */
  private Process start(List<String> endpoints, Path folder, int number) throws IOException {
    return new ProcessBuilder(
            Path.of(System.getProperty("java.home"), "bin", "java").toString(),
            "-XX:TieredStopAtLevel=1",
            "-Djava.io.tmpdir=" + directory,
            "-cp",
            System.getProperty("java.class.path"),
            Main.class.getName(),
            "snapshot",
            "publish",
            folder.toString(),
            "--every",
            "1s",
            "--keep",
            "3",
            "--lease",
            "publisher-" + number,
            "--endpoints",
            String.join(",", endpoints))
        .redirectErrorStream(true)
        .redirectOutput(directory.resolve("publisher-" + number + ".log").toFile())
        .start();
  }

  private static void write(StoreClient store, int from) {
    store
        .facts()
        .txn()
        .then(
            IntStream.range(from * A_TRANSACTION, (from + 1) * A_TRANSACTION)
                .mapToObj(i ->
                    Operation.put(
                        Keys.desired(String.format(Locale.ROOT, "k%06d", i)),
                        DesiredState.replicas(i)))
                .toArray(Operation[]::new))
        .commit()
        .join();
  }
}
