// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import dev.stele.server.common.Marker;
import dev.stele.server.lifecycle.Belonging;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Optional;

/** Inspects a data directory for {@code stele cluster rejoin}. Blocks on disk I/O. */
public final class RejoinTarget {
  private RejoinTarget() {}

  /** Throws a {@link DataDirectoryException} if no node would act on a request there. */
  public static void check(Path directory) throws IOException {
    if (!Marker.NODE.exists(directory)) {
      throw new DataDirectoryException(
          "%s has no %s, so it is not a node's data directory. A node without data rejoins when it starts."
              .formatted(directory, DataMarker.FILE));
    }
    Optional<DataMarker> marker;
    try {
      marker = DataMarker.read(directory);
    } catch (DataDirectoryException damaged) {
      // A rejoin repairs that too.
      return;
    }
    Belonging belonging = marker.map(DataMarker::belonging).orElse(Belonging.UNDECIDED);
    if (belonging == Belonging.REMOVED) {
      throw LifecycleDriver.removedBefore(directory, marker.orElseThrow().node());
    }
    if (belonging == Belonging.RELAY) {
      throw new DataDirectoryException(
          "%s belongs to a relay, which does not rejoin. Stop the relay, and start it with an empty node.data-dir."
              .formatted(directory));
    }
  }

  /** Whether a process holds the directory's lock. */
  public static boolean isInUse(Path directory) throws IOException {
    try (FileChannel lock = FileChannel.open(directory.resolve(DataDirectory.LOCK_FILE))) {
      return lock.tryLock(0, Long.MAX_VALUE, true) == null;
    } catch (OverlappingFileLockException heldByThisProcess) {
      return true;
    } catch (NoSuchFileException neverLocked) {
      return false;
    }
  }
}
