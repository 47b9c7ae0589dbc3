// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import static dev.stele.bench.load.ReportLines.line;
import static dev.stele.bench.load.ReportLines.rounded;
import static dev.stele.bench.load.ReportLines.spread;

import dev.stele.bench.load.LeaseRuns.HoldRun;
import dev.stele.bench.load.LeaseRuns.HoldRun.HoldOptions;
import dev.stele.bench.load.LeaseRuns.HoldRun.HoldReport;
import dev.stele.bench.load.LeaseRuns.WaitRun;
import dev.stele.bench.load.LeaseRuns.WaitRun.WaitReport;
import dev.stele.cli.output.Json;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele bench lease}. */
@Command(
    name = "lease",
    header = "Measure lease renewals, or contention for one lease.",
    description = {
      "Holds and renews --leases leases in one process. Renewals must write nothing to"
          + " the log. Exits with code 1 if a lease is lost.",
      "With --waiters, that many clients contend for one lease instead. Each releases"
          + " it immediately and queues again. The delay runs from just before a release is"
          + " sent until the next waiter learns that it holds the lease."
    },
    footer = {
      "  stele bench lease --leases 10000 --ttl 10s --duration 30s",
      "  stele bench lease --waiters 100 --duration 10s -o json"
    })
public final class BenchLeaseCommand extends ClusterLoadCommand {
  private static final String PREFIX = "bench/";

  @Mixin private SharedOptions shared = new SharedOptions();

  @Option(
      names = "--leases",
      paramLabel = "N",
      defaultValue = "10000",
      description = "The number of leases to hold (default: 10000).")
  private int leases = 10_000;

  @Option(
      names = "--waiters",
      paramLabel = "N",
      description = "The number of clients that contend for one lease.")
  private @Nullable Integer waiters;

  @Option(
      names = "--ttl",
      paramLabel = "DURATION",
      defaultValue = "10s",
      description = "The TTL of each lease (default: 10s).")
  private Duration ttl = Duration.ofSeconds(10);

  @Override
  public Integer call() throws Exception {
    HoldOptions options = options();
    int connections = shared.connections(1, LoadCommandOptions.CONNECTIONS_MAX);
    if (waiters == null) {
      HoldReport held =
          run(
              connections,
              (clients, progress) -> new HoldRun(options, clients, System::nanoTime).run(progress));
      return report(LeaseText.json(held), LeaseText.table(held), held.lost() == 0);
    }
    WaitReport waited =
        run(
            connections,
            (clients, progress) -> new WaitRun(options, clients, System::nanoTime).run(progress));
    return report(LeaseText.json(waited), LeaseText.table(waited), waited.holds());
  }

  private HoldOptions options() {
    return Ranges.checked(() ->
        new HoldOptions(
            waiters == null ? leases : waiters, ttl, shared.duration(), shared.prefix(PREFIX)));
  }

  /** The reports of lease runs, as tables and as JSON. */
  static final class LeaseText {
    private LeaseText() {}

    static ObjectNode json(HoldReport report) {
      ObjectNode document =
          Json.object()
              .put("operation", "lease")
              .put("leases", report.options().leases())
              .put("ttlMillis", report.options().ttl().toMillis())
              .put("acquireSeconds", rounded(report.acquireSeconds()))
              .put("seconds", rounded(report.seconds()))
              .put("renewals", report.renewals())
              .put("renewalsPerSecond", rounded(report.renewalsPerSecond()));
      document.set("renewalMicros", report.roundTrip().json());
      return document
          .put("lost", report.lost())
          .put("logEntries", report.entries())
          .put("revisions", report.revisions());
    }

    static ObjectNode json(WaitReport report) {
      ObjectNode document =
          Json.object()
              .put("operation", "lease-wait")
              .put("waiters", report.options().leases())
              .put("ttlMillis", report.options().ttl().toMillis())
              .put("seconds", rounded(report.seconds()))
              .put("handOvers", report.handOvers())
              .put("handOversPerSecond", rounded(report.handOversPerSecond()));
      document.set("handOverMicros", report.delay().json());
      document.put("tokensGrew", report.tokensGrew());
      ArrayNode failures = document.putArray("failures");
      report.failures().forEach(failures::add);
      return document;
    }

    static String table(HoldReport report) {
      StringBuilder text = new StringBuilder();
      line(
          text,
          "lease: %,d leases of %,d ms, held by one process, %.1f s",
          report.options().leases(),
          report.options().ttl().toMillis(),
          report.seconds());
      line(text, "  acquired in  %.1f s", report.acquireSeconds());
      line(text, "  renewals     %,d, %,.0f/s", report.renewals(), report.renewalsPerSecond());
      line(text, "  latency      %s", spread(report.roundTrip()));
      line(
          text,
          "  the log      %,d entries, %,d revisions meanwhile",
          report.entries(),
          report.revisions());
      line(text, "  lost         %,d", report.lost());
      return text.toString();
    }

    static String table(WaitReport report) {
      StringBuilder text = new StringBuilder();
      line(
          text,
          "lease: %,d waiters of one name, %.1f s",
          report.options().leases(),
          report.seconds());
      line(text, "  hand-overs   %,d, %,.0f/s", report.handOvers(), report.handOversPerSecond());
      line(text, "  delay        %s", spread(report.delay()));
      line(
          text,
          "  verified     %s",
          report.tokensGrew()
              ? "fencing tokens increased monotonically"
              : "FAILED: a fencing token decreased");
      report.failures().stream().limit(5).forEach(why -> line(text, "  failed       %s", why));
      return text.toString();
    }
  }
}
