// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.etcd;

import dev.stele.cli.CliException;
import dev.stele.cli.Terminal;
import dev.stele.cli.etcd.ImportFile.Imported;
import dev.stele.cli.output.FactProgress;
import dev.stele.server.api.etcd.snapshot.EtcdSnapshotReader;
import dev.stele.server.api.etcd.snapshot.KeyEntry;
import dev.stele.server.core.model.Epochs;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.core.model.RevisionScale;
import dev.stele.snapshot.Recipients;
import dev.stele.snapshot.SnapshotException;
import dev.stele.snapshot.WholeFile;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Map;
import java.util.UUID;

/**
 * Converts a file of {@code etcdctl snapshot save}. The result depends only on that file, so each
 * node can convert its own copy and still join the same cluster.
 */
final class SnapshotImport {
  private static final int PROGRESS_EVERY = 1_000;
  private static final String WITHOUT_USERS =
      "With --without-users, the new cluster refuses its clients until you have added their users and roles again.";

  private SnapshotImport() {}

  /** Creates {@code target}, which exists only if this returns. */
  static Imported run(
      Terminal terminal,
      FileChannel file,
      Path target,
      Recipients recipients,
      boolean acceptsNoUsers)
      throws IOException, InterruptedException {
    try (FactProgress progress = new FactProgress(terminal);
        EtcdSnapshotReader snapshot =
            EtcdSnapshotReader.open(file, target.getParent(), progress.ofEtcdSnapshot())) {
      checkUsers(snapshot, acceptsNoUsers);
      long keys = checkLimits(snapshot, progress);
      ImportFacts facts = facts(snapshot, UUID.nameUUIDFromBytes(snapshot.checksum()));
      if (losesUsers(snapshot)) {
        facts.enforce(Map.of());
      }
      // The file contains every secret that etcd does.
      Imported imported =
          WholeFile.write(
              target, recipients.encrypting(out -> write(snapshot, facts, out, keys, progress)));
      noteOmissions(terminal, snapshot);
      return imported;
    } catch (SnapshotException e) {
      throw CliException.badInput("--from-snapshot", String.valueOf(e.getMessage()))
          .withAdvice("No file was created. Use a complete file from 'etcdctl snapshot save'.");
    }
  }

  /** Whether the keys were protected by users and roles that cannot be copied. */
  static boolean losesUsers(EtcdSnapshotReader snapshot) {
    return snapshot.isAuthEnabled()
        || snapshot.origin().filter(origin -> !origin.hasAllPermissions()).isPresent();
  }

  /** No client of the old cluster could call the new one, which the operator must expect. */
  static void checkUsers(EtcdSnapshotReader snapshot, boolean acceptsNoUsers) {
    if (acceptsNoUsers || !losesUsers(snapshot)) {
      return;
    }
    throw snapshot.isAuthEnabled()
        ? usersAreLost()
        : CliException.badInput(
                "--without-users",
                "is required, because the caller that saved this snapshot could not read users and roles")
            .withAdvice("Use a snapshot that root or the role backup saved. " + WITHOUT_USERS);
  }

  static CliException usersAreLost() {
    return CliException.badInput(
            "--without-users",
            "is required, because etcd has authentication enabled, and its users and roles cannot be copied")
        .withAdvice(WITHOUT_USERS);
  }

  /** Refuses what Stele cannot store, from the index alone. Returns the number of keys. */
  static long checkLimits(EtcdSnapshotReader snapshot, FactProgress progress)
      throws IOException, InterruptedException {
    KeyEntry.Cursor keys = snapshot.keys();
    long[] count = {0};
    return ImportLimits.requireSizes(
        () -> {
          if (++count[0] % PROGRESS_EVERY == 0) {
            progress.show("checked %,d keys", count[0]);
          }
          return keys.next();
        },
        snapshot.leaseCount());
  }

  /** Names what the import has left out. */
  static void noteOmissions(Terminal terminal, EtcdSnapshotReader snapshot) {
    if (snapshot.users() > 0) {
      terminal.note(
          "warning: the snapshot has "
              + snapshot.users()
              + " etcd users, which are not imported; add them again with 'etcdctl user' or 'stele auth'");
    }
    if (ignoredBump(snapshot) > 0) {
      terminal.note(
          "--bump-revision has no effect: the new cluster epoch begins above all revisions of the old one");
    }
  }

  /**
   * The new epoch skips the lost revisions anyway. A bump could put the state ahead of the clock,
   * and every restore of the file would then begin at the same revision.
   */
  private static long ignoredBump(EtcdSnapshotReader snapshot) {
    return snapshot.unservedBump() <= Epochs.UNSEEN_REVISIONS ? snapshot.unservedBump() : 0;
  }

  static ImportFacts facts(EtcdSnapshotReader snapshot, UUID cluster) {
    // Any other file is Stele's, and has no origin if a release before 0.5.0 saved it.
    int firstLevel = snapshot.hasEtcdRun() ? FeatureLevels.SHORT_REVISIONS : FeatureLevels.ETCD;
    // etcd's file does not say when it was taken.
    return new ImportFacts(
        RevisionScale.clusterId(cluster, firstLevel),
        Instant.EPOCH,
        snapshot.revision() - ignoredBump(snapshot),
        snapshot.leases(),
        snapshot.origin());
  }

  private static Imported write(
      EtcdSnapshotReader snapshot,
      ImportFacts facts,
      OutputStream out,
      long total,
      FactProgress progress)
      throws IOException {
    try (ImportFile file = new ImportFile(out, facts)) {
      KeyEntry.Cursor keys = snapshot.keys();
      for (KeyEntry key = keys.next(); key != null; key = keys.next()) {
        file.add(snapshot.load(key));
        if (facts.keys() % PROGRESS_EVERY == 0) {
          progress.show("converted %,d of %,d keys", facts.keys(), total);
        }
      }
      return file.finish();
    }
  }
}
