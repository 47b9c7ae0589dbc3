// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import dev.stele.server.admission.FreeSpace;
import dev.stele.server.boot.FaultPolicies.DiskFault;
import dev.stele.server.boot.FaultPolicies.ProcessFaults;
import dev.stele.server.consensus.OldLeaderException;
import dev.stele.server.consensus.entry.CorruptEntryException;
import dev.stele.server.consensus.entry.NewerEntryException;
import dev.stele.server.consensus.entry.UnsupportedLevelException;
import dev.stele.server.consensus.ratis.DamagedLogException;
import dev.stele.server.port.StoreFault;
import dev.stele.server.storage.StoreDamage;
import dev.stele.tls.internal.FileNames;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * Why a node does not start, in one sentence for its operator, who sees no stack trace: what is
 * wrong, where, and what to do.
 */
final class StartFailure {
  private static final List<String> DENIED =
      List.of("Permission denied", "Read-only file system", "Access is denied");

  /** The files alone cannot tell such a copy from damage. */
  private static final String LIVE_COPY =
      "its files are damaged, or the directory was copied while its node was running, as by 'kubeadm"
          + " upgrade' (docs/operations/backup.md#copies-of-a-data-directory): ";

  private StartFailure() {}

  /** Describes what was thrown while {@code node} was starting. */
  static StartException of(String node, Path dataDir, Throwable thrown) {
    if (thrown instanceof StartException known) {
      return known;
    }
    String cannot = "node " + node + " cannot start: ";
    List<Throwable> chain = DiskFault.chain(thrown);
    boolean damaged = chain.stream().anyMatch(DamagedLogException.class::isInstance);
    if (!damaged && chain.stream().anyMatch(StartFailure::isDenied)) {
      return new DataDirectoryException(cannot + denied(dataDir, thrown), thrown);
    }
    Optional<DiskFault> disk =
        isUnusable(thrown)
            ? Optional.empty()
            : DiskFault.of("cannot open the data directory", thrown, dataDir, room(dataDir));
    String hint = isDamage(thrown) ? LIVE_COPY : "";
    int exitCode = isUnusable(thrown) ? StartException.INPUT : StartException.TEMPORARY;
    return disk.map(fault ->
            new StartException(cannot + fault.what(), thrown, ProcessFaults.DISK_EXIT_CODE))
        .orElseGet(() -> new StartException(cannot + hint + words(chain), thrown, exitCode));
  }

  /** Whether the data is the cause, so that a restart cannot help. */
  private static boolean isUnusable(Throwable thrown) {
    // The store's own checks of its layout and format have no cause.
    return isDamage(thrown)
        || isOutdated(thrown)
        || DiskFault.chain(thrown).stream()
            .anyMatch(it ->
                it instanceof CorruptEntryException
                    || (it instanceof StoreFault && it.getCause() == null));
  }

  /** Whether the log or the store needs a newer release, or the leader an older one. */
  static boolean isOutdated(Throwable thrown) {
    return DiskFault.chain(thrown).stream()
        .anyMatch(it ->
            it instanceof UnsupportedLevelException
                || it instanceof NewerEntryException
                || it instanceof OldLeaderException);
  }

  /** Whether damaged files of the log or the store are the cause. */
  static boolean isDamage(Throwable thrown) {
    return DiskFault.chain(thrown).stream()
        .anyMatch(it -> it instanceof DamagedLogException || StoreDamage.isReportedBy(it));
  }

  /** Describes why the data directory can't be used. */
  static StartException ofFolder(Path dataDir, IOException thrown) {
    // It names only a file, which is in the way, missing, or not accessible to this process.
    boolean isOfFile = thrown instanceof FileSystemException file && file.getReason() == null;
    Optional<DiskFault> disk =
        DiskFault.of("cannot create node.data-dir", thrown, dataDir, room(dataDir));
    return disk.filter(fault -> fault.full() && !isOfFile)
        .map(full -> new StartException(full.what(), thrown, ProcessFaults.DISK_EXIT_CODE))
        .orElseGet(() -> new DataDirectoryException(denied(dataDir, thrown), thrown));
  }

  private static String denied(Path dataDir, Throwable thrown) {
    return "cannot use node.data-dir %s: %s. Choose a directory that this process can write to"
        .formatted(dataDir, words(DiskFault.chain(thrown)));
  }

  private static boolean isDenied(Throwable cause) {
    return cause instanceof AccessDeniedException
        || (cause instanceof IOException
            && DENIED.stream().anyMatch(String.valueOf(cause.getMessage())::contains));
  }

  /** The messages of all causes, each once: an exception often repeats the message of its cause. */
  private static String words(List<Throwable> chain) {
    List<String> words = new ArrayList<>();
    for (Throwable cause : chain) {
      String text = text(cause);
      if (words.stream().noneMatch(said -> said.contains(text))) {
        words.removeIf(text::contains);
        words.add(text);
      }
    }
    return words.stream().collect(Collectors.joining(": ")).replaceAll("\\s*\\R\\s*", " ");
  }

  private static String text(Throwable cause) {
    if (cause instanceof FileSystemException file && file.getReason() == null) {
      // Its message is only the file's name.
      String kind = cause.getClass().getSimpleName().replace("Exception", "");
      return file.getFile() + " (" + (isDenied(cause) ? "permission denied" : kind) + ")";
    }
    String message = cause.getMessage();
    return message == null ? cause.getClass().getSimpleName() : message;
  }

  /** Free space on the disk that the directory is on, or would be created on. */
  private static FreeSpace room(Path dataDir) {
    return FreeSpace.of(List.of(FileNames.existingPart(dataDir)));
  }
}
