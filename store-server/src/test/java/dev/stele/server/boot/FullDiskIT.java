// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.server.LoopDisk;
import dev.stele.server.boot.FaultPolicies.ProcessFaults;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.OptionalInt;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs server processes on a small file system that becomes full. */
@Timeout(300)
@Tag("integration")
final class FullDiskIT {
  private static final long MIB = 1 << 20;
  private static final int MOST_PUTS = 100_000;

  /**
   * Room for what is written between two looks at the disk, and for a merge of RocksDB's files,
   * which holds old and new ones at once. Each takes some tens of MiB here.
   */
  private static final long RESERVE_MIB = 128;

  /** An election would fail a put, and a new process on a busy machine stalls for seconds. */
  private static final String[] STEADY = {
    "storage.reserve=0B", "raft.election-timeout-min=4s", "raft.election-timeout-max=6s"
  };

  @TempDir private Path directory;

  @Test
  void putsAreRejectedBeforeDiskFillsAndResumeAfterDeletes() throws Exception {
    try (LoopDisk disk = LoopDisk.makeOrSkip(directory, 256 * MIB);
        DiskFleet fleet = new DiskFleet(disk.root().resolve("n0"))) {
      TestProcess node = fleet.start(0, "storage.reserve=" + RESERVE_MIB + "MiB");
      node.awaitLine("- ready");
      int kept = putUntilRefused(fleet, 0).orElseThrow();
      // No upper bound for the free space: a flush gives some back right after the refusal.
      assertThat(free(disk)).isGreaterThan(RESERVE_MIB / 2 * MIB);
      assertThat(kept).as("writes before the refusal").isGreaterThan(500);

      long revision = 0;
      for (int i = 0; i < kept; i++) {
        revision = fleet.delete(0, i);
      }
      fleet.compact(0, revision);
      await()
          .atMost(Duration.ofMinutes(1))
          .ignoreExceptions()
          .until(() -> fleet.put(0, MOST_PUTS) > 0);
      assertThat(free(disk)).isGreaterThan(RESERVE_MIB * MIB);
    }
  }

  @Test
  void followerExitsOnFullDiskAndRecoversWithFreeSpace() throws Exception {
    try (LoopDisk disk = LoopDisk.makeOrSkip(directory, 96 * MIB);
        DiskFleet fleet =
            new DiskFleet(
                directory.resolve("n0"), directory.resolve("n1"), disk.root().resolve("n2"))) {
      TestProcess first = fleet.start(0, STEADY);
      fleet.start(1, STEADY);
      // Its long timeouts make it a follower.
      TestProcess full =
          fleet.start(
              2,
              "storage.reserve=0B",
              "raft.election-timeout-min=30s",
              "raft.election-timeout-max=60s");
      first.awaitLine("- ready");
      full.awaitLine("- ready");
      for (int i = 0; i < 100; i++) {
        assertThat(fleet.put(0, i)).isPositive();
      }

      Path ballast = fill(disk);
      int put = 100;
      for (; put < 1_000 && full.isAlive(); put++) {
        assertThat(fleet.put(0, put)).as("the others go on").isPositive();
      }
      assertThat(full.awaitExit()).isEqualTo(ProcessFaults.DISK_EXIT_CODE);
      assertThat(full.lines())
          .filteredOn(line -> line.contains("exiting because"))
          .singleElement()
          .asString()
          .contains("the disk is full", "KiB free", "Free some space and restart this node");
      assertThat(fleet.put(0, put)).isPositive();

      Files.delete(ballast);
      TestProcess back = fleet.start(2, STEADY);
      back.awaitLine("- ready");
      for (int i = 0; i <= put; i++) {
        assertThat(fleet.has(2, i)).as("fact " + i).isTrue();
      }
    }
  }

  /** How many writes were accepted; empty when none was refused. */
  private static OptionalInt putUntilRefused(DiskFleet fleet, int node) {
    for (int i = 0; i < MOST_PUTS; i++) {
      try {
        assertThat(fleet.put(node, i)).isPositive();
      } catch (StatusRuntimeException e) {
        assertThat(e.getStatus().getCode()).isEqualTo(Status.Code.RESOURCE_EXHAUSTED);
        assertThat(e.getStatus().getDescription()).contains("DISK_LOW", "storage.reserve");
        return OptionalInt.of(i);
      }
    }
    return OptionalInt.empty();
  }

  private static long free(LoopDisk disk) throws IOException {
    return Files.getFileStore(disk.root()).getUsableSpace();
  }

  /** Fills the disk. */
  static Path fill(LoopDisk disk) throws IOException {
    Path ballast = disk.root().resolve("ballast");
    try (OutputStream out = Files.newOutputStream(ballast)) {
      for (int bytes = 1 << 20; bytes > 0; ) {
        try {
          out.write(new byte[bytes]);
        } catch (IOException noSpace) {
          bytes /= 2;
        }
      }
    }
    return ballast;
  }
}
