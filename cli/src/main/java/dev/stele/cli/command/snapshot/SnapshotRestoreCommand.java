// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.snapshot;

import dev.stele.cli.CliException;
import dev.stele.cli.ExitCode;
import dev.stele.cli.FileArguments;
import dev.stele.cli.OutputCommand;
import dev.stele.cli.output.Json;
import dev.stele.cli.server.ConfigOptions;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.common.ModeFloor;
import dev.stele.server.common.NodeTls;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.Epochs;
import dev.stele.server.core.model.KindNames;
import dev.stele.server.core.model.RevisionScale;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.restore.SnapshotRestore;
import dev.stele.server.restore.SnapshotRestore.Restored;
import dev.stele.snapshot.Identities;
import dev.stele.snapshot.place.DirectoryPlace;
import dev.stele.snapshot.place.PublishedSnapshot;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele snapshot restore}. */
@Command(
    name = "restore",
    header = "Create a new cluster's data directory from a snapshot.",
    description = {
      "Run it for each initial node, with the same FILE, then start them all. A node"
          + " that still has data of the old cluster is refused.",
      "",
      "The cluster starts a new epoch, with revisions above all of the old cluster's."
          + " Requests from the old epoch are rejected with WRONG_EPOCH. Client sessions are"
          + " dropped and leases are ended; bound facts follow their kind's policy."
          + " A file from 'stele etcd import' keeps its leases.",
      "",
      "The data directory must be empty or absent. If the restore is interrupted, run it again."
    },
    footer = {
      "  stele snapshot restore backup.snapshot --config /etc/stele/server.yaml",
      "  sudo -u stele stele snapshot restore - --config /etc/stele/server.yaml <backup.snapshot",
      "  stele snapshot restore backup.snapshot --data data --set cluster.name=prod",
      "  stele snapshot restore backup.snapshot --config server.yaml --epoch 3"
    })
public final class SnapshotRestoreCommand extends OutputCommand {

  @Mixin private ConfigOptions config = new ConfigOptions();

  @Parameters(
      paramLabel = "FILE",
      description = "A snapshot of all kinds, or - for standard input.")
  private Path file = Path.of("");

  @Option(
      names = "--data",
      paramLabel = "DIR",
      description = "The node's data directory (default: node.data-dir of --config).")
  private @Nullable Path data;

  @Option(
      names = "--epoch",
      paramLabel = "N",
      description =
          "The lowest epoch to begin; use the same on all nodes. Needed for a repeated restore below feature level 6, or if the clock is wrong.")
  private @Nullable Long epoch;

  @Option(
      names = "--revisions",
      paramLabel = "SIZE",
      description =
          "short (14 digits, for Lua clients) or long (16); use the same on all nodes. Default: long if the cluster"
              + " began below feature level 7, or has long revisions. See docs/operations/restore.md#revision-size.")
  private @Nullable RevisionScale scale;

  @Mixin private IdentityOption identity = new IdentityOption();

  @Override
  public Integer call() throws IOException {
    StoreConfig node = node();
    OptionalLong wanted = epoch == null ? OptionalLong.empty() : OptionalLong.of(epoch);
    Identities identities = identity.read(terminal());
    Path snapshot = FileArguments.readable(terminal(), "FILE", file, Long.MAX_VALUE);
    requireRisingRevisions(snapshot, identities, wanted);
    Restored restored =
        new RestoreWithProgress(terminal(), identities)
            .run(snapshot, wanted, Optional.ofNullable(scale), node);
    if (epoch == null && !restored.meta().awaitsEpoch()) {
      terminal()
          .note(
              "warning: every restore of this file begins the same epoch, because its feature level is below 6. If the cluster was restored since the snapshot, start again with a higher --epoch (docs/operations/restore.md#restore-again)");
    }
    if (isJson()) {
      print(json(node, restored));
    } else {
      terminal().out().print(text(node, restored));
    }
    return ExitCode.OK;
  }

  /** A later epoch in the same place proves an earlier restore, whose revisions must not repeat. */
  private void requireRisingRevisions(Path snapshot, Identities identities, OptionalLong wanted)
      throws IOException {
    Optional<PublishedSnapshot> own = PublishedSnapshot.parse(snapshot.getFileName().toString());
    Path place = snapshot.toAbsolutePath().getParent();
    if (own.isEmpty()) {
      return;
    }
    if (!Files.isReadable(place)) {
      note(
          "warning: cannot list "
              + place
              + ", so it was not checked for snapshots of earlier restores");
      return;
    }
    PublishedSnapshot last =
        new DirectoryPlace(place).list().stream().findFirst().orElse(own.get());
    if (last.epoch() > own.get().epoch()) {
      try (SnapshotRestore restore = SnapshotRestore.open(snapshot, identities, wanted)) {
        requireAbove(last, place, restore);
      }
    }
  }

  private void requireAbove(PublishedSnapshot last, Path place, SnapshotRestore restore) {
    if (scale == null
        && restore.hasOwnEpoch()
        && !restore.hasLongRevisions()
        && last.revision() >= RevisionScale.SHORT_LIMIT) {
      throw CliException.badInput(
              "--revisions",
              "is required, because " + place + " has a snapshot at revision " + last.revision())
          .withAdvice(
              "Pass --revisions long on every node, so that revisions and fencing tokens keep rising.");
    }
    if (scale == RevisionScale.SHORT && last.revision() >= RevisionScale.SHORT_LIMIT) {
      note(
          "warning: "
              + place
              + " has a snapshot at revision "
              + last.revision()
              + ", so --revisions short makes revisions and fencing tokens decrease");
    }
    long used = last.epoch();
    if (epoch == null && !restore.hasOwnEpoch()) {
      throw CliException.badInput(
              "--epoch", "is required, because " + place + " has a snapshot of epoch " + used)
          .withAdvice(
              "For a new cluster, pass --epoch "
                  + epochAfter(last)
                  + " on every node. For a late node of the running cluster, pass that cluster's epoch.");
    }
  }

  /** A timed epoch has only one second's revisions to itself, so the next number is too low. */
  private static long epochAfter(PublishedSnapshot last) {
    if (last.epoch() <= Epochs.MAX_COUNTED) {
      return last.epoch() + 1;
    }
    long now = Instant.now().getEpochSecond();
    return now > last.epoch()
        ? now
        : Math.max(
            last.epoch() + 1,
            RevisionScale.LONG.timedAfter(last.revision() + Epochs.UNSEEN_REVISIONS));
  }

  private StoreConfig node() {
    if (data == null && !config.hasFile()) {
      throw CliException.badInput("--data", "is required unless --config is given");
    }
    List<String> place =
        data == null ? List.of() : List.of("node.data-dir=" + terminal().resolve(data));
    return config.loadWithoutSecret(terminal(), place).requireData().config();
  }

  private static String text(StoreConfig node, Restored restored) {
    return String.format(
        Locale.ROOT,
        "restored %,d facts into %s, for node %s of cluster %s%n%s; %s; state %s%n%s%s%n",
        restored.summary().facts(),
        node.node().dataDir(),
        node.node().id(),
        node.cluster().name(),
        beginning(restored),
        restored.keptLeases() && restored.leases() == 0
            ? "leases kept"
            : String.format(Locale.ROOT, "leases ended: %,d", restored.leases()),
        hash(restored),
        permissions(node, restored).map(line -> line + System.lineSeparator()).orElse(""),
        voters(node));
  }

  private static List<String> voterIds(StoreConfig node) {
    return node.cluster().nodes().stream().map(NodeAddress::id).sorted().toList();
  }

  private static String voters(StoreConfig node) {
    List<String> ids = voterIds(node);
    return "voters: "
        + String.join(", ", ids)
        + System.lineSeparator()
        + (ids.size() == 1
            ? "This node will be a cluster by itself. If it should have peers, list them in"
                + " cluster.nodes before you start it."
            : addresses(node)
                + System.lineSeparator()
                + "Stop the other nodes, and restore the same file with the same voters there. Then"
                + " start them all.");
  }

  /** A running cluster follows a node that moves, so cluster.nodes can be stale unnoticed. */
  private static String addresses(StoreConfig node) {
    return node.cluster().nodes().stream()
        .map(each -> each.id() + " " + each.api() + " " + each.raft())
        .sorted()
        .collect(Collectors.joining(", ", "addresses, which must be current: ", ""));
  }

  static String beginning(Restored restored) {
    return restored.meta().awaitsEpoch()
        ? "a new epoch begins when the nodes elect a leader"
        : "epoch " + restored.identity().epoch() + " begins at revision " + restored.meta().floor();
  }

  /** What the operator needs to know about permissions in the new cluster. */
  public static Optional<String> permissions(StoreConfig node, Restored restored) {
    ModeFloor floor = new ModeFloor(node.cluster().auth());
    if (restored.authMode().isEmpty()) {
      return floor.isAbove("open")
          ? Optional.of(
              "permissions: none in the snapshot; cluster.auth sets the mode "
                  + floor.mode()
                  + ". Create the first admin with 'stele auth grant admin NAME --as-node FILE'")
          : Optional.empty();
    }
    String saved = restored.authMode().get();
    String mode = floor.isAbove(saved) ? floor.mode() : saved;
    // The node may start with other settings, as an embedded node does.
    boolean shut = mode.equals("enforce") && node.tls().mode() == NodeTls.Mode.OFF;
    return Optional.of(
        String.format(
            Locale.ROOT,
            "permissions: %,d, mode %s%s%nPermissions that were revoked after the snapshot"
                + " are back: revoke them again before clients connect.",
            restored.meta().usage().facts(KindNames.AUTH),
            mode,
            shut ? "; callers can authenticate only at a node that runs with TLS" : ""));
  }

  private static String json(StoreConfig node, Restored restored) {
    ClusterIdentity identity = restored.identity();
    ObjectNode document =
        Json.object()
            .put("data", node.node().dataDir().toString())
            .put("node", node.node().id())
            .put("cluster", node.cluster().name())
            .put("clusterId", identity.clusterId())
            .put("epoch", identity.epoch())
            .put("epochIsMinimum", restored.meta().awaitsEpoch())
            .put("floor", restored.meta().floor())
            .put("revision", restored.meta().revision())
            .put("facts", restored.summary().facts())
            .put("leasesEnded", restored.leases())
            .put("leasesKept", restored.keptLeases())
            .put("sha256", restored.summary().sha256())
            .put("hash", hash(restored));
    voterIds(node).forEach(document.putArray("voters")::add);
    restored
        .authMode()
        .ifPresent(mode ->
            document
                .put("permissions", restored.meta().usage().facts(KindNames.AUTH))
                .put("authMode", mode));
    return Json.write(document);
  }

  /** As 'stele hash' shows it. */
  private static String hash(Restored restored) {
    return HexFormat.of().toHexDigits(restored.meta().stateHash());
  }
}
