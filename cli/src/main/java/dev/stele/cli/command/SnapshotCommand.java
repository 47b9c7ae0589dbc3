// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.stele.cli.CliException;
import dev.stele.cli.ExitCode;
import dev.stele.cli.FileArguments;
import dev.stele.cli.StoreCommand;
import dev.stele.cli.Terminal;
import dev.stele.cli.command.SnapshotPublishCommand.PublisherEvents;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.OutputOption;
import dev.stele.cli.output.Table;
import dev.stele.cli.output.Table.ProgressLine;
import dev.stele.client.StoreClient;
import dev.stele.client.error.InvalidRequestException;
import dev.stele.client.snapshot.Saved;
import dev.stele.client.snapshot.SnapshotSaver;
import dev.stele.snapshot.SnapshotHeader;
import dev.stele.snapshot.SnapshotVerifier;
import dev.stele.snapshot.Verification;
import dev.stele.snapshot.Verification.Damage;
import dev.stele.snapshot.place.PublishedSnapshot;
import dev.stele.snapshot.place.SnapshotPlace;
import dev.stele.snapshot.place.SnapshotPlaces;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletionException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code stele snapshot}. */
@Command(
    name = "snapshot",
    header = "Back up, publish and restore snapshots.",
    synopsisSubcommandLabel = "COMMAND")
public final class SnapshotCommand {
  /** Resets the age of the last backup at the nodes. The backup is good even if this fails. */
  static void reportBackup(StoreClient client, Terminal terminal) {
    try {
      client.cluster().reportBackup().join();
    } catch (CompletionException failed) {
      Throwable why = Objects.requireNonNullElse(failed.getCause(), failed);
      // A node of an earlier release has no such metric.
      if (!(why instanceof InvalidRequestException)) {
        terminal
            .err()
            .println(
                "stele: the backup is complete, but stele_backup_age_seconds was not reset: "
                    + why.getMessage());
      }
    }
  }

  /** {@code stele snapshot save}. */
  @Command(
      name = "save",
      header = "Back up a running store.",
      description = {
        "Writes every fact at one revision to FILE, without blocking writes. FILE is"
            + " created or replaced atomically.",
        "'stele snapshot restore' creates a new cluster from it. A snapshot taken"
            + " with --kind is for replicas and cannot be restored."
      },
      footerHeading = "%nExamples:%n",
      footer = {
        "  stele snapshot save backup.snapshot",
        "  stele snapshot save - | gpg --encrypt --recipient backups >backup.gpg",
        "  stele snapshot save desired.snapshot --kind desired --kind endpoint",
        "  stele snapshot save rescued.snapshot --local --endpoints 10.0.0.2:7400"
      })
  public static final class SnapshotSaveCommand extends StoreCommand {
    @Parameters(paramLabel = "FILE", description = "A file, a pipe, or - for standard output.")
    private Path file = Path.of("");

    @Option(
        names = "--kind",
        paramLabel = "KIND",
        description = "Include only this kind. May be repeated.")
    private List<String> kinds = List.of();

    @Option(
        names = "--local",
        description =
            "Save one node's state without a quorum, to rescue a lost cluster. Writes"
                + " that the node has not received are missing.")
    private boolean local;

    /** For this terminal. */
    public SnapshotSaveCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    protected void prepare() {
      FileArguments.checkBinaryOutput(terminal(), "FILE", file);
    }

    @Override
    protected int run(StoreClient client) {
      Saved saved = save(client, terminal().resolve(file));
      if (kinds.isEmpty() && !local) {
        reportBackup(client, terminal());
      }
      PrintStream report = FileArguments.reports(terminal(), file);
      if (isJson()) {
        Path written = FileArguments.isStandardOutput(file) ? file : terminal().resolve(file);
        ObjectNode document =
            SnapshotJson.of(saved.header())
                .put("file", written.toString())
                .put("facts", saved.summary().facts())
                .put("bytes", saved.summary().bytes())
                .put("sha256", saved.summary().sha256());
        report.println(Json.write(document));
      } else {
        report.println(
            String.format(
                Locale.ROOT,
                "saved %,d facts at revision %d, %,d bytes: %s",
                saved.summary().facts(),
                saved.header().revision(),
                saved.summary().bytes(),
                file));
      }
      return ExitCode.OK;
    }

    private Saved save(StoreClient client, Path path) {
      ProgressLine progress = new ProgressLine(terminal().err(), terminal().interactive());
      try {
        SnapshotSaver all = SnapshotSaver.of(client);
        SnapshotSaver saver =
            (local ? all.local() : all)
                .kinds(kinds.toArray(String[]::new))
                .progress(
                    facts -> progress.show(String.format(Locale.ROOT, "saved %,d facts", facts)));
        return FileArguments.isStandardOutput(file)
            ? FileArguments.write(terminal(), file, Optional.empty(), saver::save)
            : saver.saveTo(path);
      } catch (IOException e) {
        throw CliException.file(path, e);
      } finally {
        progress.end();
      }
    }
  }

  /** {@code stele snapshot list}. */
  @Command(
      name = "list",
      header = "List the snapshots that are published in a place.",
      description = {
        "Lists the newest first; 'latest' marks the one that readers use. Needs no" + " cluster.",
        "Exits with code 1 if the pointer 'latest' is damaged or dangling. Readers"
            + " then use the newest usable snapshot, and the next publication repairs the"
            + " pointer."
      },
      footerHeading = "%nExamples:%n",
      footer = {
        "  stele snapshot list /backups/stele",
        "  stele snapshot list 's3://backups/stele?endpoint=https://minio:9000' -o json"
      })
  public static final class SnapshotListCommand implements Callable<Integer> {
    private final Terminal terminal;

    @Mixin private OutputOption output = new OutputOption();

    @Mixin private PlaceArgument place = new PlaceArgument();

    /** For this terminal. */
    public SnapshotListCommand(Terminal terminal) {
      this.terminal = terminal;
    }

    @Override
    public Integer call() {
      try (SnapshotPlace opened = place.open(terminal)) {
        return show(opened);
      }
    }

    private int show(SnapshotPlace opened) {
      List<PublishedSnapshot> published = list(opened);
      Optional<PublishedSnapshot> latest = Optional.empty();
      Optional<String> problem = Optional.empty();
      try {
        latest = opened.latest();
        problem =
            latest
                .filter(named -> !published.contains(named))
                .map(
                    named ->
                        "the pointer 'latest' names " + named.name() + ", which does not exist");
      } catch (IOException e) {
        problem = Optional.of(PublisherEvents.message(e));
      }
      if (output.isJson()) {
        terminal.out().println(Json.write(json(published, latest, problem)));
      } else {
        print(published, latest);
        problem.ifPresent(text -> terminal.err().println("stele: " + text));
      }
      return problem.isEmpty() ? ExitCode.OK : ExitCode.REFUSED;
    }

    private static List<PublishedSnapshot> list(SnapshotPlace opened) {
      try {
        return new ArrayList<>(opened.list());
      } catch (IOException e) {
        throw CliException.place("cannot list the snapshots: " + PublisherEvents.message(e));
      }
    }

    private void print(List<PublishedSnapshot> published, Optional<PublishedSnapshot> latest) {
      Table table = new Table("NAME", "EPOCH", "REVISION", "TAKEN AT", "");
      for (PublishedSnapshot one : published) {
        table.row(
            one.name(),
            one.epoch(),
            one.revision(),
            one.takenAt(),
            latest.equals(Optional.of(one)) ? "latest" : "");
      }
      terminal.out().print(table.text());
    }

    private static ObjectNode json(
        List<PublishedSnapshot> published,
        Optional<PublishedSnapshot> latest,
        Optional<String> problem) {
      ObjectNode document = Json.object();
      document.put("latest", latest.map(PublishedSnapshot::name).orElse(null));
      problem.ifPresent(text -> document.put("problem", text));
      ArrayNode snapshots = document.putArray("snapshots");
      for (PublishedSnapshot one : published) {
        snapshots.add(PublisherEvents.json(one).put("latest", latest.equals(Optional.of(one))));
      }
      return document;
    }
  }

  /** {@code stele snapshot verify}. */
  @Command(
      name = "verify",
      header = "Verify a snapshot file.",
      description = {
        "Checks every byte, and shows the file's cluster, revision and any damage."
            + " Needs no cluster.",
        "Exits with code 0 if the file is intact, and 1 if not."
      },
      footerHeading = "%nExamples:%n",
      footer = {
        "  stele snapshot verify backup.snapshot",
        "  stele snapshot verify backup.snapshot -o json | jq .damages"
      })
  public static final class SnapshotVerifyCommand implements Callable<Integer> {
    private final Terminal terminal;

    @Mixin private OutputOption output = new OutputOption();

    @Parameters(paramLabel = "FILE", description = "The snapshot, or - for standard input.")
    private Path file = Path.of("");

    /** For this terminal. */
    public SnapshotVerifyCommand(Terminal terminal) {
      this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
      Path path = FileArguments.readable(terminal, "FILE", file, Long.MAX_VALUE);
      Verification verified = verify(path, Math.max(1, Files.size(path)));
      if (output.isJson()) {
        terminal.out().println(Json.write(json(verified)));
      } else {
        print(verified);
      }
      return verified.isSound() ? ExitCode.OK : ExitCode.REFUSED;
    }

    private Verification verify(Path path, long size) throws IOException {
      ProgressLine progress = new ProgressLine(terminal.err(), terminal.interactive());
      try {
        return SnapshotVerifier.verify(
            path, bytes -> progress.show("verified " + (bytes * 100 / size) + " %"));
      } finally {
        progress.end();
      }
    }

    private void print(Verification verified) {
      verified
          .header()
          .ifPresent(
              header -> {
                terminal
                    .out()
                    .printf(
                        Locale.ROOT,
                        "cluster %s, epoch %d, revision %d, taken at %s%n",
                        header.clusterId(),
                        header.epoch(),
                        header.revision(),
                        header.takenAt());
                terminal.out().println(contents(header, verified));
              });
      for (Damage damage : verified.damages()) {
        terminal.out().println(damage.problem() + ": " + damage.message());
      }
      terminal.out().println(verified.isSound() ? "sound" : "NOT SOUND: do not restore it");
    }

    private static String contents(SnapshotHeader header, Verification verified) {
      String kinds = header.isWhole() ? "all kinds" : "only " + String.join(", ", header.kinds());
      return String.format(
          Locale.ROOT, "%,d facts, %,d bytes, %s", verified.facts(), verified.bytes(), kinds);
    }

    private static ObjectNode json(Verification verified) {
      ObjectNode document = verified.header().map(SnapshotJson::of).orElseGet(Json::object);
      document
          .put("sound", verified.isSound())
          .put("facts", verified.facts())
          .put("bytes", verified.bytes())
          .put("sha256", verified.sha256().orElse(null));
      ArrayNode damages = document.putArray("damages");
      for (Damage damage : verified.damages()) {
        damages
            .addObject()
            .put("problem", damage.problem().name())
            .put("offset", damage.offset())
            .put("message", damage.message());
      }
      return document;
    }
  }

  /** What a snapshot is of, as JSON. */
  static final class SnapshotJson {
    private SnapshotJson() {}

    static ObjectNode of(SnapshotHeader header) {
      ObjectNode document =
          Json.object()
              .put("clusterId", header.clusterId())
              .put("epoch", header.epoch())
              .put("revision", header.revision())
              .put("takenAt", header.takenAt().toString())
              .put("producer", header.producer());
      header.kinds().forEach(document.withArray("kinds")::add);
      return document;
    }
  }

  /** Where published snapshots lie. */
  static final class PlaceArgument {
    @Parameters(
        paramLabel = "PLACE",
        description =
            "A directory, or s3://BUCKET/PREFIX?endpoint=URL&region=NAME; without"
                + " endpoint, Amazon S3. Credentials come from AWS_ACCESS_KEY_ID and"
                + " AWS_SECRET_ACCESS_KEY, or the rest of the AWS provider chain. For stores"
                + " without SHA-256 checksums, add checksum=md5.")
    private String place = "";

    SnapshotPlace open(Terminal terminal) {
      try {
        return SnapshotPlaces.open(place, terminal.directory());
      } catch (IllegalArgumentException | IllegalStateException e) {
        throw CliException.badInput("PLACE", String.valueOf(e.getMessage()));
      }
    }
  }
}
