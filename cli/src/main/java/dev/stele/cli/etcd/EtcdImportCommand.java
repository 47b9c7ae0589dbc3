// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.etcd;

import dev.stele.cli.CliException;
import dev.stele.cli.ExitCode;
import dev.stele.cli.FileArguments;
import dev.stele.cli.OutputCommand;
import dev.stele.cli.command.snapshot.RecipientOption;
import dev.stele.cli.etcd.ImportFile.Imported;
import dev.stele.cli.output.Json;
import dev.stele.snapshot.WholeFile;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Locale;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele etcd import}. */
@Command(
    name = "import",
    header = "Copy a running etcd, or one of its snapshots, into a snapshot file.",
    description = {
      "With --from, copies all keys while etcd keeps serving, and follows its changes. Stop etcd's clients when"
          + " the command says so. Once nothing was written for --quiet-period, it adds the leases,"
          + " compares the copy with etcd, and creates FILE. It never writes to etcd.",
      "",
      "With --from-snapshot, converts a file of 'etcdctl snapshot save'. One release always converts"
          + " the same file to the same bytes, so each node can convert its own copy.",
      "",
      "'stele snapshot restore' creates a cluster from FILE. Keys keep their revisions and"
          + " versions, and leases their ids and TTLs. etcd's users and roles are not copied. See"
          + " docs/operations/migrate-from-etcd.md."
    },
    footer = {
      "  stele etcd import etcd.snapshot --from http://127.0.0.1:2379",
      "  stele etcd import etcd.snapshot --from-snapshot backup.db",
      "  stele etcd import etcd.snapshot --from https://10.0.0.1:2379 --ca ca.crt \\",
      "      --cert client.crt --cert-key client.key",
      "  stele etcd import etcd.snapshot --from 10.0.0.1:2379 --user root --password-file -"
    })
public final class EtcdImportCommand extends OutputCommand {

  @Mixin private EtcdOptions etcd = new EtcdOptions();

  @Parameters(paramLabel = "FILE", description = "The snapshot to create; must not exist.")
  private Path file = Path.of("");

  @Option(
      names = "--from-snapshot",
      paramLabel = "FILE",
      description = "A file of 'etcdctl snapshot save' to read instead of a running etcd.")
  private @Nullable Path snapshot;

  @Option(
      names = "--quiet-period",
      paramLabel = "DURATION",
      description = "Finish once etcd has had no write for this long (default: 15s).")
  private Duration quietPeriod = Duration.ofSeconds(15);

  @Option(
      names = "--wait",
      paramLabel = "DURATION",
      description = "Fail if writes continue this long after the first copy (default: 30m).")
  private Duration wait = Duration.ofMinutes(30);

  @Option(
      names = "--without-users",
      description =
          "Accept data whose users and roles cannot be copied: an etcd with authentication, or a snapshot of Stele whose caller could not read them. The restored cluster is in the mode enforce.")
  private boolean acceptsNoUsers;

  @Mixin private RecipientOption recipients = new RecipientOption();

  @Override
  public Integer call() throws IOException, InterruptedException {
    if (snapshot == null ? !etcd.hasUrl() : etcd.isUsed()) {
      throw CliException.badInput(
          "--from", "give either --from with its connection options, or --from-snapshot");
    }
    recipients.parse();
    Path target = target();
    Imported imported = snapshot == null ? copy(target) : convert(snapshot, target);
    if (imported.keysWithMissingLease() > 0) {
      note(
          imported.keysWithMissingLease()
              + " keys name a lease that etcd does not have; as in etcd, they will never expire");
    }
    print(isJson() ? json(target, imported) : text(imported));
    return ExitCode.OK;
  }

  private Imported copy(Path target) throws IOException, InterruptedException {
    try (EtcdSource source = etcd.connect(terminal())) {
      if (!acceptsNoUsers && source.requiresUsers()) {
        throw SnapshotImport.usersAreLost();
      }
      try (LocalCopy copy = new LocalCopy(target.getParent(), LocalCopy.BUFFER_BYTES)) {
        return new EtcdImport(source, copy, terminal(), recipients.parse())
            .run(target, quietPeriod, wait);
      } catch (IOException e) {
        throw CliException.file(target, e);
      }
    }
  }

  private Imported convert(Path given, Path target) throws InterruptedException {
    try (FileChannel source = FileArguments.seekable(terminal(), "--from-snapshot", given)) {
      return SnapshotImport.run(terminal(), source, target, recipients.parse(), acceptsNoUsers);
    } catch (IOException e) {
      throw CliException.file(target, e);
    }
  }

  private Path target() throws IOException {
    FileArguments.checkOutput(terminal(), "FILE", file);
    Path target = terminal().resolve(file);
    if (FileArguments.isStandardOutput(file) || WholeFile.isStream(target)) {
      throw CliException.badInput("FILE", "must be a regular file, but is " + file);
    }
    // If this import failed, an earlier one under the same name could be mistaken for its result.
    if (Files.exists(target)) {
      throw CliException.badInput("FILE", target + " already exists")
          .withAdvice("Delete it, or choose another name.");
    }
    return target;
  }

  private String text(Imported imported) {
    return String.format(
        Locale.ROOT,
        "imported and verified %,d keys and %,d leases at revision %d, %,d bytes: %s%n"
            + (snapshot == null ? "Stop etcd now" : "Keep etcd stopped")
            + ": later writes are not in this file. Then run 'stele snapshot restore'"
            + " on each node.%nIf etcd required certificates or passwords, set tls.cert, tls.key and"
            + " tls.ca on each node before it starts.",
        imported.keys(),
        imported.leases(),
        imported.revision(),
        imported.summary().bytes(),
        file);
  }

  private static String json(Path target, Imported imported) {
    ObjectNode document =
        Json.object()
            .put("file", target.toString())
            .put("revision", imported.revision())
            .put("keys", imported.keys())
            .put("leases", imported.leases())
            .put("keysWithMissingLease", imported.keysWithMissingLease())
            .put("bytes", imported.summary().bytes())
            .put("sha256", imported.summary().sha256());
    return Json.write(document);
  }
}
