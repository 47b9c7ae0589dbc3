// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.admission.FreeSpace;
import dev.stele.server.boot.FaultPolicies.DiskFault;
import java.io.IOException;
import java.net.BindException;
import java.nio.file.Path;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Tells which faults count as the disk's, and how they are described. */
final class DiskFaultTest {
  private static final Path DATA = Path.of("/data");
  private static final long MIB = 1 << 20;

  private static Optional<String> bindOrExplain(Throwable cause, long freeBytes) {
    FreeSpace disk = () -> new FreeSpace.Least(DATA.resolve("raft"), freeBytes);
    return DiskFault.of("the log failed", cause, DATA, disk).map(DiskFault::what);
  }

  @Test
  void fullDiskIsDetectedByMessageOrFreeSpace() {
    Throwable words = new IllegalStateException(new IOException("No space left on device"));
    assertThat(bindOrExplain(words, 900 * MIB).orElseThrow())
        .startsWith(
            "the disk is full: the log failed (No space left on device; %s: 900 MiB free)"
                .formatted(DATA.resolve("raft")))
        .contains("restart this node");
    assertThat(bindOrExplain(new IOException("in another language"), 7 * MIB).orElseThrow())
        .startsWith("the disk is full");
  }

  @Test
  void writeErrorWithFreeSpaceIsDiskFailure() {
    assertThat(bindOrExplain(new IOException("Input/output error"), 900 * MIB).orElseThrow())
        .startsWith("the disk failed: the log failed (Input/output error; ")
        .contains("replace the node");
  }

  @Test
  void aLackOfDescriptorsIsNotBlamedOnTheDisk() {
    Throwable cause = new IllegalStateException(new IOException("/data/x: Too many open files"));
    assertThat(bindOrExplain(cause, 900 * MIB).orElseThrow())
        .startsWith("no file descriptor is left: the log failed")
        .contains("ulimit -n")
        .doesNotContain("disk");
  }

  @Test
  void unreadableFreeSpaceIsDiskFailure() {
    FreeSpace broken =
        () -> {
          throw new IOException("Input/output error");
        };
    assertThat(
            DiskFault.of("the log failed", new IOException("Read-only"), DATA, broken)
                .orElseThrow()
                .what())
        .startsWith("the disk failed")
        .contains("free space unknown");
  }

  @Test
  void otherErrorsAreNotBlamedOnDisk() {
    assertThat(bindOrExplain(new IllegalStateException("entry 7 could not be applied"), 0))
        .isEmpty();
    assertThat(bindOrExplain(new IllegalStateException(new BindException("in use")), 0)).isEmpty();
  }
}
