// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import static dev.stele.bench.load.ReportLines.line;
import static dev.stele.bench.load.ReportLines.rounded;
import static dev.stele.bench.load.ReportLines.spread;

import dev.stele.cli.output.Json;
import dev.stele.client.NodeStatus;
import dev.stele.client.StoreClient;
import java.util.List;
import java.util.Locale;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele bench watch}. */
@Command(
    name = "watch",
    header = "Measure watch latency under a steady write rate.",
    description = {
      "Exits with code 1 unless every watch delivers each acknowledged write once and"
          + " in order. Latency counts from a write's scheduled time. The watches use raw"
          + " gRPC, all at one node.",
      "With --stalled, that many additional watches read nothing until the writes end,"
          + " and then catch up."
    },
    footer = {
      "  stele bench watch --watchers 1000 --connections 100 --rate 200",
      "  stele bench watch --watchers 10000 --own-keys --keys 10000 --rate 1000 --connections 100"
    })
public final class BenchWatchCommand extends ClusterLoadCommand {
  private static final int DEFAULT_CONNECTIONS = 10;
  private static final int DEFAULT_KEYS = 1_000;

  @Mixin private FactOptions facts = new FactOptions();

  @Option(
      names = "--watchers",
      paramLabel = "N",
      defaultValue = "100",
      description = "The number of watches (default: 100).")
  private int watchers = 100;

  @Option(
      names = "--stalled",
      paramLabel = "N",
      defaultValue = "0",
      description = "The number of additional watches that stall (default: 0).")
  private int stalled;

  @Option(names = "--own-keys", description = "Give each watch one key, instead of all of them.")
  private boolean ownKeys;

  @Option(
      names = "--rate",
      paramLabel = "N",
      defaultValue = "100",
      description = "Writes per second (default: 100).")
  private int rate = 100;

  @Option(
      names = "--from",
      paramLabel = "REVISION",
      defaultValue = "0",
      description = "Start one more watch at this revision when the measurement starts.")
  private long fromRevision;

  @Option(
      names = "--node",
      paramLabel = "HOST:PORT",
      description = "The node to watch (default: the first follower).")
  private @Nullable String node;

  @Override
  public Integer call() throws Exception {
    WatchOptions options = options();
    WatchReport report = run(1, (clients, progress) -> watch(options, clients, progress));
    return report(WatchText.json(report), WatchText.table(report), report.holds());
  }

  private WatchReport watch(
      WatchOptions options, List<StoreClient> clients, Consumer<String> progress) throws Exception {
    try (LoadRunner runner = new LoadRunner();
        GrpcFeed feed = new GrpcFeed(node(clients.get(0)))) {
      return new WatchRun(options, feed, new SteleDriver(clients, ""), runner).run(progress);
    }
  }

  private WatchOptions options() {
    String prefix = facts.prefix();
    int connections = facts.connections(DEFAULT_CONNECTIONS, WatchOptions.STREAMS_MAX);
    return Ranges.checked(() ->
        new WatchOptions(
            watchers,
            stalled,
            connections,
            ownKeys,
            rate,
            facts.keys(DEFAULT_KEYS),
            facts.warmup(),
            facts.duration(),
            facts.valueBytes(),
            prefix,
            fromRevision));
  }

  private String node(StoreClient client) throws Exception {
    if (node != null) {
      return node;
    }
    List<NodeStatus> nodes = client.cluster().status().get().nodes();
    return nodes.stream()
        .filter(NodeStatus::healthy)
        .filter(each -> each.role() == NodeStatus.Role.FOLLOWER)
        .findFirst()
        .orElse(nodes.get(0))
        .client();
  }

  /** The report of a watch run, as a table and as JSON. */
  static final class WatchText {
    private WatchText() {}

    static ObjectNode json(WatchReport report) {
      WatchOptions options = report.options();
      ObjectNode document =
          Json.object()
              .put("operation", "watch")
              .put("watchers", options.watchers())
              .put("stalled", options.stalled())
              .put("connections", options.streams())
              .put("ownKeys", options.ownKeys())
              .put("rate", options.rate())
              .put("seconds", rounded(report.seconds()))
              .put("events", report.events())
              .put("eventsPerSecond", rounded(report.eventsPerSecond()));
      document.set("delayMicros", report.delay().json());
      document.put("writes", report.writes()).put("failedWrites", report.failedWrites());
      ObjectNode errors = document.putObject("errors");
      report.errors().forEach(errors::put);
      document.set("writeMicros", report.write().json());
      document
          .put("holds", report.holds())
          .put("incomplete", report.incomplete())
          .put("outOfOrder", report.outOfOrder());
      ArrayNode endings = document.putArray("endings");
      report.endings().forEach(endings::add);
      report.catchUpMillis().ifPresent(millis -> document.put("catchUpMillis", millis));
      report
          .past()
          .ifPresent(past ->
              document
                  .putObject("past")
                  .put("events", past.events())
                  .put("seconds", rounded(past.seconds())));
      return document;
    }

    static String table(WatchReport report) {
      WatchOptions options = report.options();
      StringBuilder text = new StringBuilder();
      line(
          text,
          "watch: %,d watches of %s, %,d connections, %,d writes/s of %,d bytes, %.1f s",
          options.watchers(),
          options.ownKeys() ? "a key each" : "one prefix",
          options.streams(),
          options.rate(),
          options.valueBytes(),
          report.seconds());
      line(text, "  events       %,d, %,.0f/s", report.events(), report.eventsPerSecond());
      line(text, "  delay        %s", spread(report.delay()));
      line(
          text,
          "  writes       %,d, %,d failed%s",
          report.writes(),
          report.failedWrites(),
          report.errors().isEmpty() ? "" : " " + report.errors());
      line(text, "  latency      %s", spread(report.write()));
      report
          .catchUpMillis()
          .ifPresent(millis ->
              line(text, "  stalled      %,d, caught up in %,d ms", options.stalled(), millis));
      report
          .past()
          .ifPresent(past ->
              line(
                  text,
                  "  the past     %,d events in %.1f s, %,.0f/s",
                  past.events(),
                  past.seconds(),
                  past.events() / past.seconds()));
      line(text, "  verified     %s", verdict(report));
      report.endings().stream().limit(5).forEach(why -> line(text, "               %s", why));
      return text.toString();
    }

    private static String verdict(WatchReport report) {
      return report.holds()
          ? "every watch saw each acknowledged write, once and in order"
          : String.format(
              Locale.ROOT,
              "FAILED: %,d watches lack events, %,d were out of order, %,d ended",
              report.incomplete(),
              report.outOfOrder(),
              report.endings().size());
    }
  }
}
