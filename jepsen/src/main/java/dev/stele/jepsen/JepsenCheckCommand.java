// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen;

import dev.stele.cli.CliException;
import dev.stele.cli.OutputCommand;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.Printable;
import dev.stele.cli.output.ProgressLine;
import dev.stele.jepsen.check.Checker.Checkers;
import dev.stele.jepsen.check.Checker.Limits;
import dev.stele.jepsen.check.Verdict;
import dev.stele.jepsen.check.Verdict.CheckResult;
import dev.stele.jepsen.history.HistoryFile.HistoryException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele jepsen check}. */
@Command(
    name = "check",
    header = "Check recorded histories.",
    description = {
      "Runs every checker that applies to a history's operations. Reads Stele's own"
          + " histories, and those that Jepsen, Knossos, Elle and Porcupine are tested with."
    },
    exitCodeListHeading = "%nExit codes:%n",
    exitCodeList = {
      "0:every history is valid",
      "1:there are anomalies",
      "2:a file is not a history, or is truncated; the others were checked",
      "3:inconclusive: no anomaly, but not everything could be checked"
    },
    footer = {
      "  stele jepsen check jepsen-report",
      "  stele jepsen check history.jsonl",
      "  stele jepsen check history.jsonl --model register -o json | jq .files[].verdict"
    })
public final class JepsenCheckCommand extends OutputCommand {
  private static final int VALID = 0;
  private static final int ANOMALIES = 1;
  private static final int UNKNOWN = 3;

  @Parameters(
      paramLabel = "FILE",
      arity = "1..*",
      description = "History files, or directories of them.")
  private List<Path> files = List.of();

  @Option(
      names = "--model",
      paramLabel = "NAME",
      description = "Run only this checker. An unknown name lists them all.")
  private @Nullable String model;

  @Option(
      names = "--time",
      paramLabel = "DURATION",
      description = "The timeout per checker and history (default: 5m).")
  private Duration time = Limits.defaults().time();

  private record Checked(Path file, CheckResult result, Verdict verdict) {}

  @Override
  public Integer call() throws IOException {
    Limits limits = new Limits(time, Limits.defaults().memoryBytes());
    List<Checked> checked = new ArrayList<>();
    List<String> unusable = new ArrayList<>();
    ProgressLine progress = new ProgressLine(terminal().err(), terminal().interactive());
    for (Path file : histories(unusable)) {
      progress.show("checking " + Printable.of(file.toString()));
      try {
        CheckResult result = check(terminal().resolve(file), limits);
        progress.end();
        checked.add(new Checked(file, result, result.overall()));
        if (!isJson()) {
          print(checked.get(checked.size() - 1));
        }
      } catch (HistoryException e) {
        unusable.add(file + ": " + e.getMessage());
      } finally {
        progress.end();
      }
    }
    if (isJson()) {
      print(json(checked));
    }
    if (!unusable.isEmpty()) {
      throw CliException.badInput("FILE", String.join("\n", unusable));
    }
    return code(checked);
  }

  /** The files that were named, and those in the folders that were named. */
  private List<Path> histories(List<String> unusable) throws IOException {
    List<Path> all = new ArrayList<>();
    for (Path named : files) {
      Path folder = terminal().resolve(named);
      if (Files.isDirectory(folder)) {
        List<Path> inside = HistoryFiles.in(folder);
        inside.forEach(file -> all.add(named.resolve(folder.relativize(file))));
        if (inside.isEmpty()) {
          unusable.add(named + ": has no histories");
        }
      } else {
        all.add(named);
      }
    }
    return all;
  }

  private CheckResult check(Path file, Limits limits) throws IOException, HistoryException {
    if (!Files.isRegularFile(file)) {
      throw new HistoryException("is not a file");
    }
    return Checkers.check(file, model, limits);
  }

  private static int code(List<Checked> checked) {
    if (checked.stream().anyMatch(it -> it.verdict() instanceof Verdict.Anomalies)) {
      return ANOMALIES;
    }
    return checked.stream().allMatch(it -> it.verdict().isValid()) ? VALID : UNKNOWN;
  }

  private void print(Checked checked) {
    terminal()
        .out()
        .printf(
            Locale.ROOT,
            "%s: %s; %,d operations, checked by %s%n",
            Printable.of(checked.file().toString()),
            word(checked.verdict()),
            checked.result().operations(),
            String.join(", ", checked.result().verdicts().keySet()));
    switch (checked.verdict()) {
      case Verdict.Anomalies anomalies -> {
        anomalies.first().forEach(anomaly -> line(anomaly.text()));
        if (anomalies.total() > anomalies.first().size()) {
          line(
              String.format(
                  Locale.ROOT, "and %,d more", anomalies.total() - anomalies.first().size()));
        }
        anomalies.notes().forEach(note -> line("note: " + note));
      }
      case Verdict.Unknown unknown -> line(unknown.reason());
      case Verdict.Valid valid -> valid.notes().forEach(note -> line("note: " + note));
    }
  }

  private void line(String text) {
    text.lines().forEach(part -> print("  " + Printable.of(part)));
  }

  private static String word(Verdict verdict) {
    if (verdict instanceof Verdict.Anomalies) {
      return "anomalies";
    }
    return verdict.isValid() ? "valid" : "unknown";
  }

  private static ObjectNode json(List<Checked> checked) {
    ObjectNode document = Json.object();
    ArrayNode files = document.putArray("files");
    for (Checked each : checked) {
      ObjectNode file = files.addObject().put("file", each.file().toString());
      file.put("workload", each.result().workload())
          .put("operations", each.result().operations())
          .put("verdict", word(each.verdict()));
      ObjectNode checkers = file.putObject("judges");
      each.result().verdicts().forEach((name, verdict) -> checkers.set(name, json(verdict)));
    }
    return document;
  }

  private static ObjectNode json(Verdict verdict) {
    ObjectNode node = Json.object().put("verdict", word(verdict));
    switch (verdict) {
      case Verdict.Anomalies anomalies -> {
        node.put("total", anomalies.total());
        ArrayNode first = node.putArray("anomalies");
        anomalies
            .first()
            .forEach(anomaly -> {
              ObjectNode each = first.addObject().put("name", anomaly.name());
              ArrayNode evidence = each.put("says", anomaly.says()).putArray("evidence");
              anomaly.evidence().forEach(operation -> evidence.add(operation.toString()));
            });
        anomalies.notes().forEach(node.putArray("notes")::add);
      }
      case Verdict.Unknown unknown -> node.put("reason", unknown.reason());
      case Verdict.Valid valid -> valid.notes().forEach(node.putArray("notes")::add);
    }
    return node;
  }

  static final class HistoryFiles {
    /** The folder in which a run keeps its histories, beside reports and logs. */
    private static final Path HISTORIES = Path.of("histories");

    private HistoryFiles() {}

    /**
     * Sorted: the histories that runs left somewhere in {@code folder}; if there are none, all its
     * files.
     */
    static List<Path> in(Path folder) throws IOException {
      List<Path> files;
      try (Stream<Path> below = Files.walk(folder)) {
        files = below.filter(Files::isRegularFile).sorted().toList();
      }
      List<Path> kept = files.stream().filter(HistoryFiles::isKept).toList();
      return kept.isEmpty() ? files : kept;
    }

    private static boolean isKept(Path file) {
      Path parent = file.toAbsolutePath().getParent();
      return parent != null && HISTORIES.equals(parent.getFileName());
    }
  }
}
