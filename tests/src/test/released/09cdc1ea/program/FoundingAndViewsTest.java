// SPDX-License-Identifier: Apache-2.0
package program;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.informer.Informer;
import dev.stele.client.informer.InformerView;
import dev.stele.client.kind.FactKind;
import dev.stele.client.kind.KindPolicy;
import dev.stele.client.kind.Kinds;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.testing.FreePorts;
import dev.stele.snapshot.SnapshotHeader;
import dev.stele.snapshot.place.DirectoryPlace;
import dev.stele.snapshot.place.PlaceKinds;
import dev.stele.snapshot.place.PublishedSnapshot;
import dev.stele.snapshot.place.SnapshotPlace;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Founding and compaction settings, partial views, recovered snapshots and a place's kinds. */
final class FoundingAndViewsTest {
  public record Machine(int cpus) {}

  private static final FactKind<Machine> MACHINE = Kinds.json("machine", Machine.class);

  @TempDir Path directory;

  @Test
  void aViewSkipsUnreadableFactsOnlyOnRequest() throws Exception {
    StoreConfig config =
        StoreConfig.builder()
            .dataDir(directory)
            .ports(FreePorts.findRow(3))
            .set("cluster.founding", "all")
            .set("compaction.interval", "5m")
            .set("etcd.quota", "16GiB")
            .set("raft.min-free-space", "0B")
            .set("storage.reserve", "0B")
            .build();
    assertEquals(StoreConfig.Founding.ALL, config.cluster().founding());
    assertEquals(Duration.ofMinutes(5), config.compaction().interval());
    try (StoreServer server = FillStore.started(config);
        StoreClient store = FillStore.connect(server)) {
      store.facts().put(Keys.kind("machine"), KindPolicy.json()).join();
      store.facts().put(FactKey.of(MACHINE, "good"), new Machine(8)).join();
      long revision =
          store.facts().put(Keys.json("machine/bad"), "{\"cpus\": \"many\"}").join().modRevision();
      try (Informer informer = store.informer().select(MACHINE, "").start()) {
        InformerView view = informer.atLeast(revision).get(60, TimeUnit.SECONDS);
        assertThrows(IllegalArgumentException.class, () -> view.list(MACHINE, ""));
        assertEquals(1, view.skippingUnreadable().list(MACHINE, "").size());
      }
    }
  }

  @Test
  void aRecoveredSnapshotNamesItsCommittedRevision() {
    Optional<SnapshotHeader.Recovery> recovery = Optional.of(new SnapshotHeader.Recovery(3, 40));
    String producer = SnapshotHeader.Recovery.PRODUCER;
    SnapshotHeader header =
        new SnapshotHeader(
            "cluster", 0, 42, 0, 7, Instant.EPOCH, List.of(), producer, 1, false, recovery);
    assertEquals(recovery, header.recovery());
    assertEquals(40, header.committedRevision());
  }

  @Test
  void aPlaceRecordsItsKinds() throws Exception {
    try (SnapshotPlace place = new DirectoryPlace(directory)) {
      assertEquals(Optional.empty(), place.kinds());
      PublishedSnapshot since = new PublishedSnapshot(0, 42, Instant.EPOCH);
      place.recordKinds(new PlaceKinds(List.of("machine"), since));
      assertEquals(List.of("machine"), place.kinds().orElseThrow().kinds());
    }
  }
}
