// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import static dev.stele.bench.load.ReportLines.line;
import static dev.stele.bench.load.ReportLines.rounded;
import static dev.stele.bench.load.ReportLines.spread;

import dev.stele.bench.load.MemberRun.MemberOptions;
import dev.stele.bench.load.MemberRun.MemberRunReport;
import dev.stele.cli.output.Json;
import java.time.Duration;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele bench member}. */
@Command(
    name = "member",
    header = "Measure capacity reports from many members.",
    description = {
      "Registers --members members from one process. Each reports its capacity every"
          + " second, with changes below the reporting threshold. Exits with code 1 if a"
          + " report is written to the log or a member is lost. No other program should write"
          + " meanwhile. The members are deregistered at the end."
    },
    footer = {
      "  stele bench member --members 10000 --for 30s",
      "  stele bench member --members 1000 --ttl 5s --duration 10s -o json"
    })
public final class BenchMemberCommand extends ClusterLoadCommand {
  private static final String PREFIX = "bench/";

  @Mixin private SharedOptions shared = new SharedOptions();

  @Option(
      names = "--members",
      paramLabel = "N",
      defaultValue = "10000",
      description = "The number of members (default: 10000).")
  private int members = 10_000;

  @Option(
      names = "--ttl",
      paramLabel = "DURATION",
      defaultValue = "10s",
      description = "The TTL of each member's lease (default: 10s).")
  private Duration ttl = Duration.ofSeconds(10);

  @Override
  public Integer call() throws Exception {
    MemberOptions options = options();
    int connections = shared.connections(1, LoadCommandOptions.CONNECTIONS_MAX);
    MemberRunReport report =
        run(
            connections,
            (clients, progress) -> new MemberRun(options, clients, System::nanoTime).run(progress));
    return report(MemberText.json(report), MemberText.table(report), report.holds());
  }

  private MemberOptions options() {
    return Ranges.checked(
        () -> new MemberOptions(members, ttl, shared.duration(), shared.prefix(PREFIX)));
  }

  /** The report of a member run, as a table and as JSON. */
  static final class MemberText {
    private MemberText() {}

    static ObjectNode json(MemberRunReport report) {
      ObjectNode document =
          Json.object()
              .put("operation", "member")
              .put("members", report.options().members())
              .put("ttlMillis", report.options().ttl().toMillis())
              .put("registerSeconds", rounded(report.registerSeconds()))
              .put("seconds", rounded(report.seconds()))
              .put("rounds", report.rounds())
              .put("lateRounds", report.lateRounds())
              .put("reports", report.reports())
              .put("reportsPerSecond", rounded(report.reportsPerSecond()));
      document.set("requestMicros", report.latency().json());
      ObjectNode outcomes = document.putObject("outcomes");
      report.outcomes().forEach(outcomes::put);
      return document
          .put("lost", report.lost())
          .put("logEntries", report.entries())
          .put("revisions", report.revisions());
    }

    static String table(MemberRunReport report) {
      StringBuilder text = new StringBuilder();
      line(
          text,
          "member: %,d members with a TTL of %,d ms, one report per second each, %.1f s",
          report.options().members(),
          report.options().ttl().toMillis(),
          report.seconds());
      line(text, "  registered   in %.1f s", report.registerSeconds());
      line(text, "  reports      %,d, %,.0f/s", report.reports(), report.reportsPerSecond());
      line(text, "  rounds       %,d, %,d of them late", report.rounds(), report.lateRounds());
      line(text, "  latency      %s per request", spread(report.latency()));
      report.outcomes().forEach((name, count) -> line(text, "  %-12s %,d", name, count));
      line(
          text,
          "  the log      %,d entries, %,d revisions meanwhile%s",
          report.entries(),
          report.revisions(),
          report.entries() == 0 && report.revisions() == 0 ? "" : ": FAILED");
      line(text, "  lost leases  %,d", report.lost());
      return text.toString();
    }
  }
}
