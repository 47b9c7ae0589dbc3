// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.snapshot;

import dev.stele.cli.Durations;
import dev.stele.cli.Terminal;
import dev.stele.client.StoreClient;
import dev.stele.client.snapshot.Saved;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletionException;
import picocli.CommandLine.Command;

/** {@code stele snapshot}. */
@Command(
    name = "snapshot",
    header = "Back up, publish and restore snapshots.",
    subcommands = {
      SnapshotSaveCommand.class,
      SnapshotVerifyCommand.class,
      SnapshotPublishCommand.class,
      SnapshotListCommand.class,
      SnapshotRestoreCommand.class,
      SnapshotRecoverCommand.class,
      SnapshotChooseCommand.class
    })
public final class SnapshotCommand {
  /** Says what a snapshot lacks that no quorum has confirmed. */
  static void reportAge(Saved saved, Terminal terminal) {
    saved
        .age()
        .ifPresent(age ->
            terminal.note(
                isKnown(age)
                    ? "warning: no quorum confirmed this copy. Its age is at most "
                        + Durations.show(age)
                        + ", and later writes are missing"
                    : "warning: the age of this copy is unknown, because the server has not reached a leader since it started. A node then lacks acknowledged writes that are only in its log: stop it, and run 'stele snapshot recover'"));
  }

  /** A server reports a century for an unknown age. */
  static boolean isKnown(Duration age) {
    return age.toDays() < 10_000;
  }

  /** Resets the age of the last backup at the nodes. The backup is good even if this fails. */
  static void reportBackup(StoreClient client, Terminal terminal) {
    try {
      client.cluster().reportBackup().join();
    } catch (CompletionException failed) {
      Throwable why = Objects.requireNonNullElse(failed.getCause(), failed);
      terminal.note(
          "the backup is complete, but stele_backup_age_seconds was not reset: "
              + why.getMessage());
    }
  }
}
