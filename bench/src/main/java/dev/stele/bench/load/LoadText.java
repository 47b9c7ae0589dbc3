// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import static dev.stele.bench.load.ReportLines.line;
import static dev.stele.bench.load.ReportLines.millis;
import static dev.stele.bench.load.ReportLines.rounded;

import dev.stele.bench.load.LoadReport.Latency;
import dev.stele.bench.load.LoadReport.Verification;
import dev.stele.cli.output.Json;
import java.util.Locale;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** The report of a load run, as a table and as JSON. */
public final class LoadText {
  private LoadText() {}

  static ObjectNode json(LoadReport report) {
    LoadOptions options = report.options();
    Latency latency = report.latency();
    ObjectNode document =
        Json.object()
            .put("operation", name(options))
            .put("clients", options.clients())
            .put("connections", report.connections())
            .put("keys", options.keys())
            .put("valueBytes", options.valueBytes())
            .put("seconds", rounded(report.seconds()))
            .put("operations", report.operations())
            .put("opsPerSecond", rounded(report.opsPerSecond()));
    if (options.rate() > 0) {
      document.put("rate", options.rate());
    }
    document
        .putObject("latencyMicros")
        .put("p50", latency.p50Micros())
        .put("p90", latency.p90Micros())
        .put("p99", latency.p99Micros())
        .put("p999", latency.p999Micros())
        .put("max", latency.maxMicros())
        .put("mean", rounded(latency.meanMicros()));
    ObjectNode errors = document.putObject("errors");
    report.errors().forEach(errors::put);
    document.put("unknown", report.unknown()).put("longestGapMillis", report.longestGapMillis());
    Verification verification = report.verification();
    if (verification != null) {
      document.set("verification", json(verification));
    }
    return document;
  }

  private static ObjectNode json(Verification verification) {
    ObjectNode document =
        Json.object()
            .put("holds", verification.holds())
            .put("keys", verification.keys())
            .put("acknowledged", verification.acknowledged())
            .put("unknownDone", verification.unknownDone())
            .put("unknownNotDone", verification.unknownNotDone())
            .put("lost", verification.lost())
            .put("twice", verification.twice())
            .put("phantoms", verification.phantoms())
            .put("wentBack", verification.wentBack())
            .put("foreign", verification.foreign())
            .put("unread", verification.unread());
    ArrayNode examples = document.putArray("examples");
    verification.examples().forEach(examples::add);
    return document;
  }

  static String table(LoadReport report) {
    LoadOptions options = report.options();
    Latency latency = report.latency();
    StringBuilder text = new StringBuilder();
    line(
        text,
        "%s: %,d clients, %d connections, %,d keys, documents of %,d bytes, %.1f s",
        name(options),
        options.clients(),
        report.connections(),
        options.keys(),
        options.valueBytes(),
        report.seconds());
    line(text, "  operations   %,d, %,.0f/s", report.operations(), report.opsPerSecond());
    if (options.rate() > 0) {
      line(text, "  target rate  %,d/s; latency counts from the scheduled time", options.rate());
    }
    line(
        text,
        "  latency      p50 %s, p90 %s, p99 %s, p99.9 %s, max %s",
        millis(latency.p50Micros()),
        millis(latency.p90Micros()),
        millis(latency.p99Micros()),
        millis(latency.p999Micros()),
        millis(latency.maxMicros()));
    line(text, "  longest gap  %,d ms without a success", report.longestGapMillis());
    line(text, "  errors       %s", report.errors().isEmpty() ? "none" : report.errors());
    line(text, "  unknown      %,d outcomes", report.unknown());
    Verification verification = report.verification();
    if (verification != null) {
      line(text, "  verified     %s", sentence(verification));
      verification.examples().forEach(example -> line(text, "               %s", example));
    }
    return text.toString();
  }

  private static String sentence(Verification found) {
    if (found.holds()) {
      return String.format(
          Locale.ROOT,
          "%,d acknowledged writes of %,d keys, each there exactly once; of %,d unknown ones %,d"
              + " once, %,d never",
          found.acknowledged(),
          found.keys(),
          found.unknownDone() + found.unknownNotDone(),
          found.unknownDone(),
          found.unknownNotDone());
    }
    return String.format(
        Locale.ROOT,
        "FAILED: of %,d keys %d lost, %d twice, %d phantoms, %d went back, %d written by"
            + " others, %d unread",
        found.keys(),
        found.lost(),
        found.twice(),
        found.phantoms(),
        found.wentBack(),
        found.foreign(),
        found.unread());
  }

  private static String name(LoadOptions options) {
    return options.operation() == LoadOperation.PUT ? "put" : "get";
  }
}
