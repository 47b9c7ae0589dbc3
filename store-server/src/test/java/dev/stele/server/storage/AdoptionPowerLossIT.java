// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.LoopDisk;
import dev.stele.server.common.DurableFiles;
import dev.stele.server.crash.StateDigest;
import dev.stele.server.port.Receiver.Staging;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A copy of another node's state after a power loss. */
@Timeout(180)
final class AdoptionPowerLossIT {
  @TempDir private Path directory;

  @Test
  void completeSnapshotSurvivesAndIsInstalledOnce() throws Exception {
    Copying.Image ahead;
    StateDigest digest;
    try (RocksStateStore source = Copying.open(directory.resolve("source"))) {
      Copying.follow(source, 60);
      ahead = Copying.Image.of(source);
      digest = StateDigest.of(source);
    }
    try (LoopDisk disk = LoopDisk.makeOrSkip(directory)) {
      Path store = disk.root().resolve("store");
      RocksStateStore node = Copying.open(store);
      DurableFiles.REAL.sync(disk.root());
      Copying.follow(node, 20);
      node.flush();
      try (Staging staging = node.intake().begin(ahead.manifest())) {
        Copying.copy(ahead, staging, ahead.manifest().bytes() / 2);
      }
      node = afterPowerLoss(disk, node, store);
      assertThat(node.applied().index()).isEqualTo(20);

      Copying.copy(ahead, node.intake());
      node = afterPowerLoss(disk, node, store);
      assertThat(StateDigest.of(node)).isEqualTo(digest);

      // Directly after the opening that switched to the copy and deleted the old state.
      node = afterPowerLoss(disk, node, store);
      assertThat(StateDigest.of(node)).isEqualTo(digest);
      node.close();
    }
  }

  private static RocksStateStore afterPowerLoss(LoopDisk disk, RocksStateStore node, Path store)
      throws Exception {
    disk.cutPower();
    node.close();
    disk.restart();
    return Copying.open(store);
  }
}
