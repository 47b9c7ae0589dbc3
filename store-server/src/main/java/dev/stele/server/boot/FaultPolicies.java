// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import dev.stele.server.admission.DiskSpaceMonitor.Sizes;
import dev.stele.server.admission.FreeSpace;
import dev.stele.server.port.FaultPolicy;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.SocketException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What happens when a server process cannot continue safely. An embedded node has a {@link
 * Supervisor} instead.
 */
final class FaultPolicies {
  private FaultPolicies() {}

  /**
   * Exits the process at the first fault. The state on disk is correct, but the state in memory may
   * not be. A node that kept running would hold its ports without serving requests.
   */
  static final class ProcessFaults implements FaultPolicy {
    /** EX_SOFTWARE of sysexits.h; tells a supervisor to start the node again. */
    static final int EXIT_CODE = 70;

    /** EX_IOERR: the disk is full or failing. A restart helps once an operator has fixed that. */
    static final int DISK_EXIT_CODE = 74;

    /** Timeout for writing the last log lines: the log may be on the disk that hangs. */
    private static final Duration LAST_WORDS = Duration.ofSeconds(5);

    private static final Logger LOG = LoggerFactory.getLogger(ProcessFaults.class);

    private final String nodeId;
    private final Path dataDir;

    ProcessFaults(String nodeId, Path dataDir) {
      this.nodeId = nodeId;
      this.dataDir = dataDir;
    }

    /** Reports the first fault. Threads with later ones wait here until the process ends. */
    @Override
    public synchronized void fatal(String what, Throwable cause) {
      int exitCode = EXIT_CODE;
      try {
        haltIn(LAST_WORDS);
        Optional<DiskFault> disk = DiskFault.of(what, cause, dataDir);
        if (disk.isPresent()) {
          exitCode = DISK_EXIT_CODE;
          LOG.atError()
              .addKeyValue("node", nodeId)
              .addKeyValue("fault", what)
              .log("exiting because {}", disk.get().what());
          // The stack trace only helps to find a bug in the program.
          LOG.atDebug().setCause(cause).log("stack trace of the disk error");
        } else {
          exitCode = StartFailure.isOutdated(cause) ? StartException.INPUT : EXIT_CODE;
          LOG.atError()
              .addKeyValue("node", nodeId)
              .addKeyValue("fault", what)
              .setCause(cause)
              .log("exiting after a fatal error: {}", what);
        }
      } finally {
        // Skip the shutdown hooks: they would try an orderly stop of a node that can't be trusted.
        Runtime.getRuntime().halt(exitCode);
      }
    }

    private static void haltIn(Duration delay) {
      Thread halt =
          new Thread(
              () -> {
                try {
                  Thread.sleep(delay.toMillis());
                } catch (InterruptedException e) {
                  Thread.currentThread().interrupt();
                }
                Runtime.getRuntime().halt(EXIT_CODE);
              },
              "stele-halt");
      halt.setDaemon(true);
      halt.start();
    }
  }

  /**
   * A disk fault, as opposed to a bug, described so that an operator knows what to do.
   *
   * @param full whether the disk is full; false if it fails for another reason
   * @param what a human-readable description, in whole sentences
   */
  record DiskFault(boolean full, String what) {
    /**
     * A disk that fails a write with less free space than this counts as full: the log grows by 4
     * MiB at a time.
     */
    private static final long FULL_BELOW_BYTES = 8 << 20;

    private static final List<String> FULL_BY_THEIR_WORDS =
        List.of("No space left on device", "Disk quota exceeded", "not enough space on the disk");

    /** The text of both EMFILE and ENFILE. */
    private static final String NO_DESCRIPTORS = "Too many open files";

    private static final int LONGEST_CHAIN = 32;

    /**
     * Finds the disk's fault behind {@code cause}; empty when the disk did not cause it.
     *
     * @param failed what the node was doing
     * @param dataDir of the node
     */
    static Optional<DiskFault> of(String failed, Throwable cause, Path dataDir) {
      FreeSpace disk =
          FreeSpace.of(List.of(DataParts.RAFT.in(dataDir), DataParts.STORE.in(dataDir)));
      return of(failed, cause, dataDir, disk);
    }

    static Optional<DiskFault> of(String failed, Throwable cause, Path dataDir, FreeSpace disk) {
      List<Throwable> chain = chain(cause);
      boolean fromDisk =
          chain.stream().anyMatch(e -> e instanceof IOException && !(e instanceof SocketException));
      if (!fromDisk) {
        return Optional.empty();
      }
      String words = String.valueOf(chain.get(chain.size() - 1).getMessage());
      if (chain.stream().anyMatch(e -> String.valueOf(e.getMessage()).contains(NO_DESCRIPTORS))) {
        return Optional.of(
            new DiskFault(
                false,
                ("no file descriptor is left: %s (%s). Raise the limit with `ulimit -n` or LimitNOFILE,"
                        + " or the system's fs.file-max, and restart this node. Its data is intact")
                    .formatted(failed, words)));
      }
      if (words.contains("No such file or directory")
          || chain.stream().anyMatch(NoSuchFileException.class::isInstance)) {
        return Optional.of(
            new DiskFault(
                false,
                ("a file is missing: %s (%s). Check that the volumes of %s are mounted, and that no"
                        + " cleanup job deletes in it. Restart this node, or replace it if its data is lost")
                    .formatted(failed, words, dataDir)));
      }
      Optional<FreeSpace.Least> room = room(disk);
      boolean full =
          FULL_BY_THEIR_WORDS.stream().anyMatch(words::contains)
              || room.filter(least -> least.bytes() < FULL_BELOW_BYTES).isPresent();
      String where = room.map(least -> least.place().toString()).orElse(dataDir.toString());
      String free =
          room.map(least -> Sizes.print(least.bytes()) + " free").orElse("free space unknown");
      return Optional.of(
          new DiskFault(
              full,
              full
                  ? ("the disk is full: %s (%s; %s: %s). Free some space and restart this node. No"
                          + " acknowledged write is lost")
                      .formatted(failed, words, where, free)
                  : ("the disk failed: %s (%s; %s: %s). Check the kernel log and the disk. Restart"
                          + " this node once the disk is healthy, or replace the node if its data is lost")
                      .formatted(failed, words, where, free)));
    }

    private static Optional<FreeSpace.Least> room(FreeSpace disk) {
      try {
        return Optional.of(disk.least());
      } catch (IOException | UncheckedIOException e) {
        return Optional.empty();
      }
    }

    /** {@code cause} and its chain of causes. */
    static List<Throwable> chain(Throwable cause) {
      List<Throwable> chain = new ArrayList<>();
      for (Throwable e = cause; e != null && chain.size() < LONGEST_CHAIN; e = e.getCause()) {
        chain.add(e);
      }
      return chain;
    }
  }
}
