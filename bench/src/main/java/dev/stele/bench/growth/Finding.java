// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.growth;

import dev.stele.bench.compare.CsvText;
import dev.stele.bench.compare.Grid;
import dev.stele.bench.compare.Measured;
import dev.stele.bench.load.ReportLines;
import dev.stele.cli.output.Json;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Function;
import tools.jackson.databind.node.ObjectNode;

/**
 * One result, or why there is none.
 *
 * @param nodes in the cluster
 * @param facts in the cluster
 * @param watchers 0 without watchers
 * @param measured empty if there is no result; for watches, its latency is the delivery delay
 * @param problem why there is no result; empty if there is one
 */
record Finding(
    Measure what, int nodes, int facts, int watchers, Optional<Measured> measured, String problem) {
  static final List<String> HEADS =
      List.of("what", "nodes", "facts", "watchers", "figure", "unit", "p50 ms", "p99 ms", "note");
  static final String CSV_HEAD = "what,nodes,facts,watchers,value,unit,p50Millis,p99Millis,note\n";

  /** A row of the table under {@link #HEADS}. */
  List<String> cells() {
    return List.of(
        what.id(),
        String.valueOf(nodes),
        String.format(Locale.ROOT, "%,d", facts),
        watchers == 0 ? "–" : String.format(Locale.ROOT, "%,d", watchers),
        cell(Measured::value),
        what.unit(),
        cell(found -> found.latency().p50Millis()),
        cell(found -> found.latency().p99Millis()),
        measured.map(Measured::note).orElse(problem));
  }

  private String cell(Function<Measured, Double> figure) {
    return measured.map(figure).filter(value -> value > 0).map(Grid::number).orElse("–");
  }

  String csv() {
    return CsvText.line(
        what.id(),
        nodes,
        facts,
        watchers,
        field(Measured::value),
        what.unit(),
        field(found -> found.latency().p50Millis()),
        field(found -> found.latency().p99Millis()),
        measured.map(Measured::note).orElse(problem));
  }

  private Object field(Function<Measured, Object> figure) {
    return measured.map(figure).orElse("");
  }

  ObjectNode json() {
    ObjectNode object =
        Json.object()
            .put("what", what.id())
            .put("nodes", nodes)
            .put("facts", facts)
            .put("watchers", watchers)
            .put("unit", what.unit());
    return measured
        .map(found ->
            object
                .put("value", ReportLines.rounded(found.value()))
                .put("p50Millis", ReportLines.rounded(found.latency().p50Millis()))
                .put("p99Millis", ReportLines.rounded(found.latency().p99Millis()))
                .put("note", found.note()))
        .orElseGet(() -> object.put("problem", problem));
  }
}
