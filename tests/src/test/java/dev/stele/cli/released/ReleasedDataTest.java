// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.released;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.cli.PatientClient;
import dev.stele.client.Keys;
import dev.stele.client.ReadMode;
import dev.stele.client.StoreClient;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.ConfigBuilder;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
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
    Path archive = release.resolve("data.zip");
    Recorded recorded = new Recorded(release.resolve("data.txt"));
    try (StoreServer server = ReleasedNode.start(unpacked(archive).build());
        StoreClient store = connect(server)) {
      recorded.assertSame(Inventory.of(store));
    }
    assertTailReplaysToTheSameHash(archive, recorded);
  }

  @ParameterizedTest
  @MethodSource("dev.stele.cli.released.Released#all")
  void aClusterComesBackFromABackup(Path release) throws Exception {
    Path backup = release.resolve("backup.snapshot");
    Recorded recorded = new Recorded(release.resolve("backup.txt"));
    try (StoreServer server =
            ReleasedNode.restore(backup, ReleasedNode.config(folder.resolve("raised")).build());
        StoreClient store = connect(server)) {
      recorded.assertSame(Inventory.of(store));
    }
    if (recorded.hasHashOfLowerLevel()) {
      ConfigBuilder held = recorded.holdLevel(ReleasedNode.config(folder.resolve("held")));
      try (StoreServer server = ReleasedNode.restore(backup, held.build());
          StoreClient store = connect(server)) {
        recorded.assertSameStateHash(store);
      }
    }
  }

  static List<Path> releasesWithLargeFacts() {
    return Released.with("large.zip");
  }

  @ParameterizedTest
  @MethodSource("releasesWithLargeFacts")
  void valuesRetainedInPlaceAreReadable(Path release) throws Exception {
    Path archive = release.resolve("large.zip");
    Recorded recorded = new Recorded(release.resolve("large.txt"));
    try (StoreServer server = ReleasedNode.start(unpacked(archive).build());
        StoreClient store = connect(server)) {
      recorded.assertSame(Inventory.of(store, /* hasFixedEpoch= */ true));
      // An inventory lists only some revisions, and may skip the one before the delete.
      ReadMode beforeDelete = ReadMode.at(store.cluster().status().join().floor());
      byte[] body = new byte[256 << 10];
      Arrays.fill(body, (byte) 7);
      assertThat(store.facts().get(Keys.bytes("blob/wide/17"), beforeDelete).join().fact())
          .hasValueSatisfying(fact -> assertThat(fact.body()).isEqualTo(body));
    }
    assertTailReplaysToTheSameHash(archive, recorded);
  }

  private void assertTailReplaysToTheSameHash(Path archive, Recorded recorded) throws Exception {
    recorded.assertTailIsOnlyInLog(unpack(archive));
    if (recorded.hasHashOfLowerLevel()) {
      try (StoreServer server = ReleasedNode.start(recorded.holdLevel(unpacked(archive)).build());
          StoreClient store = connect(server)) {
        recorded.assertSameStateHash(store);
      }
    }
  }

  private ConfigBuilder unpacked(Path archive) throws IOException {
    return ReleasedNode.config(unpack(archive));
  }

  private Path unpack(Path archive) throws IOException {
    Path data = Files.createTempDirectory(folder, "data");
    Released.unpack(archive, data);
    return data;
  }

  private static StoreClient connect(StoreServer server) {
    return PatientClient.connect(server.apiAddress().toString());
  }
}
