// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.snapshot;

import dev.stele.cli.CliException;
import dev.stele.cli.ExitCode;
import dev.stele.cli.OutputCommand;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.Table;
import dev.stele.snapshot.SnapshotException;
import dev.stele.snapshot.SnapshotReader;
import dev.stele.snapshot.place.PublishedSnapshot;
import dev.stele.snapshot.place.SnapshotPlace;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele snapshot list}. */
@Command(
    name = "list",
    header = "List the snapshots that are published in a place.",
    description = {
      "Lists the newest first; 'latest' marks the one that readers use. Needs no" + " cluster.",
      "Exits with code 1 if the pointer 'latest' is damaged or dangling, or names a file without a valid header. Readers"
          + " then use the newest usable snapshot, and the next publication repairs the"
          + " pointer. Only 'stele snapshot verify' checks a whole file."
    },
    footer = {
      "  stele snapshot list /backups/stele",
      "  stele snapshot list 's3://backups/stele?endpoint=https://minio:9000' -o json"
    })
public final class SnapshotListCommand extends OutputCommand {

  @Mixin private PlaceArgument place = new PlaceArgument();

  @Override
  public Integer call() {
    try (SnapshotPlace opened = place.open(terminal())) {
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
          latest.flatMap(named ->
              (published.contains(named) ? damage(opened, named) : Optional.of("does not exist"))
                  .map(why -> "the pointer 'latest' names " + named.name() + ", which " + why));
    } catch (IOException e) {
      problem = Optional.of(PublisherEvents.message(e));
    }
    if (isJson()) {
      print(json(published, latest, problem));
    } else {
      print(published, latest);
      problem.ifPresent(text -> note(text));
    }
    return problem.isEmpty() ? ExitCode.OK : ExitCode.REFUSED;
  }

  /** Reads only the header, because the file may be large. */
  private Optional<String> damage(SnapshotPlace opened, PublishedSnapshot snapshot) {
    try {
      new SnapshotReader(opened.read(snapshot)).close();
    } catch (SnapshotException e) {
      return switch (e.problem()) {
        case ENCRYPTED, NEWER, COMPRESSED -> Optional.empty();
        case EMPTY, FOREIGN, TRUNCATED, DAMAGED, MIXED ->
            Optional.of("is unusable: " + e.getMessage());
      };
    } catch (IOException e) {
      // No verdict: this user may be allowed only to list.
      note("warning: cannot check " + snapshot.name() + ": " + PublisherEvents.message(e));
    }
    return Optional.empty();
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
    print(table);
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
