// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.snapshot;

import dev.stele.snapshot.SnapshotFact;
import dev.stele.snapshot.SnapshotReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Optional;

/**
 * Whether a recovered log continues a backup with a lower revision, or is that of a leader that was
 * cut off before. Neither file has history, so only their facts can tell.
 *
 * @param key the evidence, unless the log continues the backup
 */
record Continuation(Verdict verdict, String key) {
  enum Verdict {
    /** The log has the last write of the backup. */
    CONTINUES,
    /** Nothing contradicts, but the backup's last write has left no trace in the log's facts. */
    PLAUSIBLE,
    DIVERGES,
    /** The log lacks one of the last keys of the backup, but may have deleted it. */
    UNKNOWN
  }

  /** Reads both files once, in key order. */
  static Continuation of(SnapshotReader log, SnapshotReader backup) throws IOException {
    long revision = backup.header().revision();
    long shared = log.header().committedRevision();
    long missing = 0;
    String missingKey = "";
    Optional<SnapshotFact> logged = log.next();
    Optional<SnapshotFact> saved = backup.next();
    while (logged.isPresent() || saved.isPresent()) {
      int order = logged.isEmpty() ? 1 : saved.isEmpty() ? -1 : order(logged.get(), saved.get());
      if (order <= 0 && !canFollow(logged.get(), saved.filter(any -> order == 0), revision)) {
        return new Continuation(Verdict.DIVERGES, logged.get().key());
      }
      boolean lacksSaved = order > 0 || (order == 0 && logged.get().createRevision() > revision);
      if (order == 0 && logged.get().modRevision() <= revision) {
        shared = Math.max(shared, logged.get().modRevision());
      } else if (lacksSaved && saved.get().modRevision() > missing && !isLeased(saved.get())) {
        missing = saved.get().modRevision();
        missingKey = saved.get().key();
      }
      logged = order <= 0 ? log.next() : logged;
      saved = order >= 0 ? backup.next() : saved;
    }
    if (missing > shared) {
      return new Continuation(Verdict.UNKNOWN, missingKey);
    }
    return new Continuation(shared >= revision ? Verdict.CONTINUES : Verdict.PLAUSIBLE, "");
  }

  /** Whether one history can have {@code saved} at {@code revision}, and {@code logged} later. */
  private static boolean canFollow(
      SnapshotFact logged, Optional<SnapshotFact> saved, long revision) {
    if (logged.createRevision() > revision) {
      return true;
    }
    if (saved.isEmpty() || saved.get().createRevision() != logged.createRevision()) {
      return false;
    }
    // Each later version needs a later revision.
    long versions = logged.version() - saved.get().version();
    return logged.modRevision() > revision
        ? versions > 0 && versions <= logged.modRevision() - revision
        : logged.modRevision() == saved.get().modRevision()
            && Arrays.equals(logged.body(), saved.get().body());
  }

  /** Such facts are expected to disappear, like the lease that a backup job holds. */
  private static boolean isLeased(SnapshotFact fact) {
    return fact.lease().isPresent() || fact.kind().equals("lease");
  }

  private static int order(SnapshotFact one, SnapshotFact other) {
    return Arrays.compareUnsigned(
        one.key().getBytes(StandardCharsets.UTF_8), other.key().getBytes(StandardCharsets.UTF_8));
  }
}
