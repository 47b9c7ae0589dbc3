// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.snapshot;

import dev.stele.cli.CliException;
import dev.stele.cli.ExitCode;
import dev.stele.cli.FileArguments;
import dev.stele.cli.OutputCommand;
import dev.stele.cli.server.ConfigOptions;
import dev.stele.server.boot.DataRecovery;
import dev.stele.server.boot.DataRecovery.Recovered;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.common.DurableFiles;
import dev.stele.server.core.model.RevisionScale;
import dev.stele.server.restore.SnapshotRestore.Restored;
import dev.stele.snapshot.SnapshotHeader;
import dev.stele.tls.internal.TemporaryFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele snapshot recover}. */
@Command(
    name = "recover",
    header = "Make a backup or a new cluster from a stopped node's data.",
    description = {
      "For when a majority of the nodes is lost. Reads DIR with every entry of its Raft log, and reports which revisions are known to be committed. DIR is not changed, and an interrupted run can be repeated.",
      "",
      "With FILE, writes a snapshot for 'stele snapshot restore'. With --data, restores it at once as a cluster of one node. See docs/operations/disaster-recovery.md."
    },
    footer = {
      "  stele snapshot recover /var/lib/stele rescued.snapshot",
      "  stele snapshot recover /var/lib/stele.old --data /var/lib/stele --config single.yaml"
    })
public final class SnapshotRecoverCommand extends OutputCommand {
  @Parameters(
      index = "0",
      paramLabel = "DIR",
      description = "The data directory of a stopped node or relay.")
  private Path directory = Path.of("");

  @Parameters(
      index = "1",
      arity = "0..1",
      paramLabel = "FILE",
      description = "The snapshot to create. It must not exist.")
  private @Nullable Path file;

  @Option(
      names = "--data",
      paramLabel = "NEW",
      description = "Instead of FILE: the data directory to create.")
  private @Nullable Path data;

  @Option(
      names = "--epoch",
      paramLabel = "N",
      description = "With --data: as for 'stele snapshot restore'.")
  private @Nullable Long epoch;

  @Option(
      names = "--revisions",
      paramLabel = "SIZE",
      description = "With --data: as for 'stele snapshot restore'.")
  private @Nullable RevisionScale scale;

  @Option(
      names = "--accept-damage",
      description =
          "If the log is damaged or missing, recover what comes before. Acknowledged writes may be lost.")
  private boolean acceptsDamage;

  @Mixin private ConfigOptions config = new ConfigOptions();

  @Mixin private RecipientOption recipients = new RecipientOption();

  @Override
  public Integer call() throws IOException {
    Path source = terminal().resolve(directory);
    DataRecovery.Options options =
        new DataRecovery.Options(recipients.parse(), acceptsDamage, false);
    if (file != null && data == null && epoch == null && scale == null && !config.hasFile()) {
      Path target = terminal().resolve(file);
      if (Files.exists(target) || FileArguments.isStandardOutput(file)) {
        throw CliException.badInput("FILE", "must be a new file, so that no backup is replaced");
      }
      Recovered recovered = DataRecovery.run(source, target, options);
      report(recovered, json(recovered).put("file", target.toString()), "wrote " + file);
    } else if (file == null && data != null && options.recipients().isEmpty()) {
      restore(source, terminal().resolve(data), options);
    } else {
      throw CliException.badInput(
          "FILE",
          "give either FILE, with any --recipient, or --data, with any --config, --epoch and --revisions");
    }
    return ExitCode.OK;
  }

  private void restore(Path source, Path target, DataRecovery.Options options) throws IOException {
    StoreConfig node =
        config.loadWithoutSecret(terminal(), List.of("node.data-dir=" + target)).config();
    if (node.cluster().nodes().size() != 1) {
      throw CliException.badInput(
          "--config",
          "must list only this node in cluster.nodes. For several nodes, recover into a FILE and restore that on each");
    }
    if (target.toAbsolutePath().normalize().startsWith(source.toAbsolutePath().normalize())) {
      throw CliException.badInput("--data", "must be outside DIR, which is kept");
    }
    Path beside = target.resolveSibling(".stele-recover-" + target.getFileName());
    Path scratch = TemporaryFiles.createDirectory("stele-recover-", beside);
    try {
      Path snapshot = scratch.resolve("recovered.snapshot");
      Recovered recovered = DataRecovery.run(source, snapshot, options);
      OptionalLong wanted = epoch == null ? OptionalLong.empty() : OptionalLong.of(epoch);
      Restored restored =
          new RestoreWithProgress(terminal())
              .run(snapshot, wanted, Optional.ofNullable(scale), node);
      report(
          recovered,
          json(recovered).put("data", target.toString()),
          "created "
              + target
              + " for node "
              + node.node().id()
              + "; "
              + SnapshotRestoreCommand.beginning(restored));
    } finally {
      DurableFiles.REAL.delete(scratch);
    }
  }

  private void report(Recovered recovered, ObjectNode document, String result) {
    recovered.warnings().forEach(warning -> terminal().note("warning: " + warning));
    show(
        document,
        () -> {
          describe(recovered).forEach(this::print);
          print(result);
        });
  }

  /** What was recovered, and how certain it is. */
  public static List<String> describe(Recovered recovered) {
    SnapshotHeader header = recovered.header();
    long committed = header.committedRevision();
    return List.of(
        String.format(
            Locale.ROOT,
            "recovered %,d facts at revision %d of cluster %s, epoch %d",
            recovered.summary().facts(),
            header.revision(),
            header.clusterId(),
            header.epoch()),
        committed == header.revision()
            ? "all of it is known to be committed"
            : "known to be committed: up to revision "
                + committed
                + ". Later revisions are from the log, and may include writes that were never acknowledged",
        "writes that only other nodes received are missing");
  }

  private static ObjectNode json(Recovered recovered) {
    ObjectNode document =
        SnapshotJson.of(recovered.header()).put("facts", recovered.summary().facts());
    recovered.warnings().forEach(document.putArray("warnings")::add);
    return document;
  }
}
