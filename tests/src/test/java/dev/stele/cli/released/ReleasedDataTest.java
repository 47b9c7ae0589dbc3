// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.released;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.cli.PatientClient;
import dev.stele.client.StoreClient;
import dev.stele.server.boot.DataRestore;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.restore.SnapshotRestore;
import dev.stele.server.testing.FreePorts;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;
import java.util.function.Function;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** What an earlier release stored opens whole: a node's data after a kill, and a backup. */
@Tag("integration")
final class ReleasedDataTest {
  @TempDir Path folder;

  @ParameterizedTest
  @MethodSource("dev.stele.cli.released.Released#all")
  void theDataOfAKilledNodeAreReadAsTheyWere(Path release) throws Exception {
    Released.unpack(release.resolve("data.zip"), folder.resolve("data"));
    assertRead(release.resolve("data.txt"), Inventory::of);
  }

  @ParameterizedTest
  @MethodSource("dev.stele.cli.released.Released#all")
  void aClusterComesBackFromABackup(Path release) throws Exception {
    try (SnapshotRestore backup =
        SnapshotRestore.open(release.resolve("backup.snapshot"), OptionalLong.empty())) {
      assertThat(DataRestore.run(backup, config(), bytes -> {}).summary().facts()).isPositive();
    }
    assertRead(release.resolve("backup.txt"), Inventory::of);
  }

  static List<Path> releasesWithLargeFacts() {
    return Released.with("large.zip");
  }

  @ParameterizedTest
  @MethodSource("releasesWithLargeFacts")
  void valuesRetainedInPlaceAreReadable(Path release) throws Exception {
    Released.unpack(release.resolve("large.zip"), folder.resolve("data"));
    assertRead(
        release.resolve("large.txt"), store -> Inventory.of(store, /* hasFixedEpoch= */ true));
  }

  private void assertRead(Path expected, Function<StoreClient, List<String>> inventory)
      throws InterruptedException {
    try (StoreServer server = StoreServer.start(config())) {
      assertThat(server.awaitReady(Duration.ofSeconds(30))).isTrue();
      try (StoreClient store = PatientClient.connect(server.apiAddress().toString())) {
        Released.assertSame(expected, inventory.apply(store));
      }
    }
  }

  /** At other ports than the node had: a cluster may move. */
  private StoreConfig config() {
    return StoreConfig.builder()
        .dataDir(folder.resolve("data"))
        .ports(FreePorts.findRow(3))
        .set("raft.min-free-space", "0B")
        .set("storage.reserve", "0B")
        .build();
  }
}
