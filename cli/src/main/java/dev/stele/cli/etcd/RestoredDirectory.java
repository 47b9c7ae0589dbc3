// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.etcd;

import dev.stele.cli.Terminal;
import dev.stele.cli.command.snapshot.RestoreWithProgress;
import dev.stele.cli.output.FactProgress;
import dev.stele.server.api.etcd.member.PeerUrl;
import dev.stele.server.api.etcd.snapshot.EtcdSnapshotReader;
import dev.stele.server.api.etcd.user.Passwords;
import dev.stele.server.boot.StartupProbes;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.common.DurableFiles;
import dev.stele.server.restore.SnapshotRestore.Restored;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.UUID;

/**
 * Imports the data directory that {@code etcdutl snapshot restore} has created, so that restore
 * runbooks work unchanged. Any other directory of etcd is refused: its database may lag its WAL.
 */
final class RestoredDirectory {
  private final Terminal terminal;
  private final EtcdFlags flags;
  private final EtcdFlagSettings settings;
  private final Path member;
  private final Path snap;

  RestoredDirectory(Terminal terminal, EtcdFlags flags, EtcdFlagSettings settings) {
    this.flags = flags;
    this.terminal = terminal;
    this.settings = settings;
    this.member = settings.memberDirectory();
    this.snap = member.resolve("snap");
  }

  boolean exists() throws IOException {
    return DurableFiles.exists(snap) && Files.isDirectory(snap);
  }

  /**
   * Creates the node's data, and moves etcd's files aside. A crash leaves them for the next start.
   */
  void importData() throws IOException, InterruptedException {
    if (EtcdMember.hasData(member)) {
      throw EtcdFlags.invalid(
          "data-dir",
          "has the data of both etcd and Stele: move away %s to keep Stele's, or %s to import etcd's"
              .formatted(snap, EtcdMember.dataDirectory(member)));
    }
    // Earlier releases converted the database into this file, which a crash may have left.
    Files.deleteIfExists(member.resolve("import.snapshot"));
    String users;
    StartupProbes probes = answerProbes();
    try (probes;
        FileChannel file = FileChannel.open(snap.resolve("db"))) {
      terminal.note(
          String.format(
              Locale.ROOT,
              "importing etcd's database of %,d MiB; this member serves when that is done",
              file.size() >> 20));
      try (FactProgress progress = new FactProgress(terminal);
          EtcdSnapshotReader database =
              EtcdSnapshotReader.openDatabase(file, member, progress.ofEtcdSnapshot())) {
        users = users(database, restore(database, progress));
      }
    }
    Path aside = member.resolve("imported");
    DurableFiles.REAL.delete(aside);
    DurableFiles.REAL.rename(snap, aside);
    DurableFiles.REAL.delete(member.resolve("wal"));
    DurableFiles.REAL.sync(member);
    terminal.note(
        "imported the restored snapshot. "
            + users
            + aside
            + " can be deleted once you have a new backup");
  }

  private static String users(EtcdSnapshotReader database, Restored restored) {
    if (SnapshotImport.losesUsers(database)) {
      return "Authentication is enabled, and root is the only user: add the others again. ";
    }
    return restored.authMode().isPresent()
        ? "Users and roles are as of that snapshot. "
        : "It brings no users or roles, and authentication is disabled. ";
  }

  /** Empty if root can present a certificate instead. */
  private Optional<String> rootPassword() {
    String flag = "root-password-file";
    Optional<String> password =
        flags.get(flag).map(file -> EtcdOptions.password(terminal, "--" + flag, Path.of(file)));
    if (password.isEmpty() && !settings.namesClientsByCertificate()) {
      throw EtcdFlags.invalid(
          flag,
          "is required, because authentication stays enabled, and the passwords are lost: name a file with a new password for root, the same on every member");
    }
    if (password.filter(it -> it.isEmpty() || it.length() > Passwords.MAX_CHARS).isPresent()) {
      throw EtcdFlags.invalid(
          flag, "must have a first line of 1 to " + Passwords.MAX_CHARS + " characters");
    }
    return password;
  }

  /** The members are not known yet, and the HTTP listener does not depend on them. */
  private StartupProbes answerProbes() throws IOException {
    PeerUrl own = settings.peerUrl();
    StoreConfig alone = settings.loadForRestore(EtcdMember.founder(own, List.of(own), "import"));
    return StartupProbes.start(alone, "importing etcd's database");
  }

  private Restored restore(EtcdSnapshotReader database, FactProgress progress)
      throws IOException, InterruptedException {
    RestoredMembers restored = RestoredMembers.read(member, database.consistentIndex());
    List<PeerUrl> members = members(restored, flags.isOn("force-new-cluster"));
    SnapshotImport.checkUsers(database, flags.isOn("without-users"));
    // Every member must derive the same ids from its own copy. etcd's ids depend on
    // --initial-cluster-token, which tells two restores of one file apart.
    String seed =
        members.size() == 1
            ? UUID.randomUUID().toString()
            : "restored at " + database.revision() + " with " + members + " as " + restored.ids();
    UUID cluster = UUID.nameUUIDFromBytes(seed.getBytes(StandardCharsets.UTF_8));
    ImportFacts imported = SnapshotImport.facts(database, cluster);
    if (SnapshotImport.losesUsers(database)) {
      imported.enforce(Passwords.rootUser(imported.header().clusterId(), rootPassword()));
    }
    long keys = SnapshotImport.checkLimits(database, progress);
    progress.close();
    SnapshotImport.noteOmissions(terminal, database);
    EtcdMember self = EtcdMember.founder(settings.peerUrl(), members, seed);
    StoreConfig config = settings.loadForRestore(self);
    self.write(member);
    DatabaseFacts facts = new DatabaseFacts(database, imported);
    return new RestoreWithProgress(terminal).run(facts, keys, settings.revisionScale(), config);
  }

  private List<PeerUrl> members(RestoredMembers restored, boolean isAlone) {
    List<PeerUrl> members =
        restored.peerUrls().stream().map(url -> settings.peerUrl("data-dir", url)).toList();
    // Runbooks for one member restore it with the default URL.
    if (members.size() == 1) {
      return List.of(settings.peerUrl());
    }
    if (isAlone) {
      terminal.note("--force-new-cluster: forming a cluster of one instead of " + members);
      return List.of(settings.peerUrl());
    }
    if (!members.contains(settings.peerUrl())) {
      throw EtcdFlags.invalid(
          "initial-advertise-peer-urls", "must be one of the restored members " + members);
    }
    return members;
  }
}
