// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import dev.stele.server.common.Marker;
import dev.stele.server.lifecycle.Belonging;
import dev.stele.tls.internal.PlatformFiles;
import java.io.IOException;
import java.nio.channels.FileChannel;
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
    Path file = directory.resolve(DataDirectory.LOCK_FILE);
    try (FileChannel lock = FileChannel.open(file)) {
      return !PlatformFiles.tryLock(file, lock, true);
    } catch (NoSuchFileException neverLocked) {
      return false;
    }
  }
}
