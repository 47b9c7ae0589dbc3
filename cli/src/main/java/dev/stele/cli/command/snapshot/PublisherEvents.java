// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.snapshot;

import dev.stele.cli.Durations;
import dev.stele.cli.FileProblem;
import dev.stele.cli.Terminal;
import dev.stele.cli.output.Json;
import dev.stele.snapshot.place.PublishedSnapshot;
import dev.stele.snapshot.place.PublisherEvent;
import dev.stele.snapshot.place.PublisherEvent.Failed;
import dev.stele.snapshot.place.PublisherEvent.Pruned;
import dev.stele.snapshot.place.PublisherEvent.Published;
import dev.stele.snapshot.place.PublisherEvent.StandingBy;
import dev.stele.snapshot.place.PublisherEvent.TookOver;
import java.io.IOException;
import java.util.List;
import java.util.Locale;
import java.util.function.Consumer;
import tools.jackson.databind.node.ObjectNode;

/** Prints what a publisher does, a line each: failures on standard error, the rest on output. */
final class PublisherEvents implements Consumer<PublisherEvent> {
  private static final int MAX_NAMES = 10;

  private final Terminal terminal;
  private final boolean json;
  private final String lease;

  /**
   * @param lease under which one publisher works at a time
   */
  PublisherEvents(Terminal terminal, boolean json, String lease) {
    this.terminal = terminal;
    this.json = json;
    this.lease = lease;
  }

  @Override
  public void accept(PublisherEvent event) {
    if (event instanceof Failed failed) {
      fail(failed);
    } else if (json) {
      terminal.out().println(Json.write(json(event)));
    } else {
      terminal.out().println(text(event));
    }
    // The next event may be a long time away.
    terminal.out().flush();
  }

  static ObjectNode json(PublishedSnapshot snapshot) {
    return Json.object()
        .put("name", snapshot.name())
        .put("epoch", snapshot.epoch())
        .put("revision", snapshot.revision())
        .put("takenAt", snapshot.takenAt().toString());
  }

  static String message(Exception cause) {
    return cause instanceof IOException file
        ? FileProblem.of(file)
        : String.valueOf(cause.getMessage());
  }

  private void fail(Failed failed) {
    String message = failed.what() + ": " + message(failed.cause());
    if (json) {
      ObjectNode line = Json.object().put("event", "FAILED").put("message", message);
      terminal.err().println(Json.write(line.put("againMillis", failed.again().toMillis())));
    } else {
      String again =
          failed.again().isZero() ? "" : "; retrying in " + Durations.show(failed.again());
      terminal.note(message + again);
    }
  }

  private String text(PublisherEvent event) {
    return switch (event) {
      case Published published ->
          String.format(
              Locale.ROOT,
              "published revision %d, %,d facts, %,d bytes: %s",
              published.snapshot().revision(),
              published.summary().facts(),
              published.summary().bytes(),
              published.snapshot().name());
      case Pruned pruned -> "deleted " + names(pruned.snapshots());
      case StandingBy _ -> "standing by: another publisher holds lease/" + lease;
      case TookOver _ -> "publishing under lease/" + lease;
      case Failed _ -> throw new IllegalArgumentException("a failure goes to standard error");
    };
  }

  /** There may be thousands after a long time, so the first and the last are enough. */
  private static String names(List<PublishedSnapshot> snapshots) {
    List<String> names = snapshots.stream().map(PublishedSnapshot::name).toList();
    return names.size() <= MAX_NAMES
        ? String.join(", ", names)
        : String.format(
            Locale.ROOT,
            "%,d snapshots, %s to %s",
            names.size(),
            names.get(0),
            names.get(names.size() - 1));
  }

  private ObjectNode json(PublisherEvent event) {
    return switch (event) {
      case Published published -> {
        ObjectNode line = Json.object().put("event", "PUBLISHED");
        line.setAll(json(published.snapshot()));
        yield line.put("facts", published.summary().facts())
            .put("bytes", published.summary().bytes())
            .put("sha256", published.summary().sha256());
      }
      case Pruned pruned -> {
        ObjectNode line = Json.object().put("event", "DELETED");
        pruned.snapshots().forEach(one -> line.withArray("names").add(one.name()));
        yield line;
      }
      case TookOver _ -> Json.object().put("event", "TOOK_OVER").put("lease", lease);
      case StandingBy _ -> Json.object().put("event", "STANDING_BY").put("lease", lease);
      case Failed _ -> throw new IllegalArgumentException("a failure goes to standard error");
    };
  }
}
