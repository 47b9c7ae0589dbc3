// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.etcd;

import dev.stele.cli.Terminal;
import dev.stele.cli.command.snapshot.RestoreWithProgress;
import dev.stele.cli.command.snapshot.SnapshotRecoverCommand;
import dev.stele.server.api.etcd.member.PeerUrl;
import dev.stele.server.boot.DataRecovery;
import dev.stele.server.boot.DataRecovery.Recovered;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.common.DurableFiles;
import dev.stele.snapshot.Recipients;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.OptionalLong;
import java.util.UUID;

/**
 * {@code --force-new-cluster}: makes this member the only one of a new cluster, with all that its
 * log has. The old data is moved aside. While the recovered snapshot exists and no data does, any
 * start resumes the work.
 */
final class ForcedCluster {
  private final Terminal terminal;
  private final EtcdFlagSettings settings;
  private final Path member;
  private final Path recovered;

  ForcedCluster(Terminal terminal, EtcdFlagSettings settings) {
    this.terminal = terminal;
    this.settings = settings;
    this.member = settings.memberDirectory();
    this.recovered = member.resolve("recovered.snapshot");
  }

  void prepare(boolean isForced) throws IOException {
    if (isForced && EtcdMember.hasData(member)) {
      recover();
    }
    if (DurableFiles.exists(recovered) && !EtcdMember.hasData(member)) {
      PeerUrl own = settings.peerUrl();
      EtcdMember self = EtcdMember.founder(own, List.of(own), UUID.randomUUID().toString());
      StoreConfig config = settings.loadForRestore(self);
      self.write(member);
      new RestoreWithProgress(terminal)
          .run(recovered, OptionalLong.empty(), settings.revisionScale(), config);
    }
    Files.deleteIfExists(recovered);
    if (isForced && !EtcdMember.hasData(member)) {
      throw EtcdFlags.invalid(
          "force-new-cluster",
          "needs a member's data, but "
              + member
              + " has none: check --data-dir, and that its disk is mounted");
    }
  }

  private boolean hasSameUrl() throws IOException {
    EtcdMember saved = EtcdMember.read(member);
    return saved.nodes().contains(settings.peerUrl().node(saved.id()));
  }

  /** Until its first election, a restored member has only the members that it was restored with. */
  private boolean isAlone(Path data) throws IOException {
    return DataRecovery.isNewlyRestored(data)
        ? EtcdMember.read(member).nodes().size() == 1
        : DataRecovery.isAlone(data);
  }

  private void recover() throws IOException {
    Path data = EtcdMember.dataDirectory(member);
    // The flag tends to stay in a manifest, and must not start an epoch at each restart.
    if (EtcdMember.isIntact(member) && isAlone(data) && hasSameUrl()) {
      terminal.note("--force-new-cluster has no effect on the only member: remove the flag");
      return;
    }
    Recovered result =
        DataRecovery.run(data, recovered, new DataRecovery.Options(Recipients.NONE, false, true));
    Path aside = data.resolveSibling(data.getFileName() + ".epoch-" + result.header().epoch());
    Files.move(data, aside);
    DurableFiles.REAL.sync(member);
    SnapshotRecoverCommand.describe(result).forEach(terminal::note);
    result.warnings().forEach(warning -> terminal.note("warning: " + warning));
    terminal.note(
        "the old data is kept in " + aside + ". Remove --force-new-cluster before you add members");
  }
}
