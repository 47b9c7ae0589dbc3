// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import dev.stele.server.common.ChildJvm;
import dev.stele.server.port.Checkpoints.Checkpoint;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/** A process that copies the state of one store to another again and again, until it is killed. */
final class CopyProcess {
  static final String TAKEN = "taken ";

  private static final int ENTRIES_A_COPY = 50;

  private CopyProcess() {}

  static Process start(Path directory) throws IOException {
    return ChildJvm.of(List.of("-Xmx128m"), CopyProcess.class, directory.toString()).start();
  }

  static Path source(Path directory) {
    return directory.resolve("source");
  }

  static Path target(Path directory) {
    return directory.resolve("target");
  }

  /** Takes a directory. Prints the log entry that each completed copy contains. */
  public static void main(String[] args) throws Exception {
    Path directory = Path.of(args[0]);
    try (RocksStateStore source = Copying.open(source(directory))) {
      while (true) {
        Copying.follow(source, source.applied().index() + ENTRIES_A_COPY);
        try (RocksStateStore target = Copying.open(target(directory));
            Checkpoint checkpoint = source.checkpoints().take()) {
          Copying.copy(checkpoint, target.intake());
        }
        try (RocksStateStore target = Copying.open(target(directory))) {
          System.out.println(TAKEN + target.applied().index());
        }
      }
    }
  }
}
