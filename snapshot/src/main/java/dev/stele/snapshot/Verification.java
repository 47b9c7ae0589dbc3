// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot;

import dev.stele.snapshot.SnapshotException.Problem;
import java.util.List;
import java.util.Optional;

/**
 * The result of verifying a file.
 *
 * @param header the snapshot's header; empty if it cannot be read
 * @param facts the number of readable facts
 * @param bytes the file's size
 * @param sha256 the checksum that the file's trailer records, as in {@link SnapshotSummary}; empty
 *     if there is none
 * @param damages the problems, in file order; the first {@link #MAX_DAMAGES}
 */
public record Verification(
    Optional<SnapshotHeader> header,
    long facts,
    long bytes,
    Optional<String> sha256,
    List<Damage> damages) {
  /** The maximum number of problems that are listed. */
  public static final int MAX_DAMAGES = 100;

  public Verification {
    damages = List.copyOf(damages);
  }

  /** Whether the file is complete and undamaged. */
  public boolean isSound() {
    return damages.isEmpty();
  }

  /**
   * One problem in a file.
   *
   * @param offset the position of the damaged part, in bytes from the start of the file
   * @param message human-readable
   */
  public record Damage(Problem problem, long offset, String message) {}
}
