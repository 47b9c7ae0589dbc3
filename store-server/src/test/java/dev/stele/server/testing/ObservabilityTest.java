// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;
import static org.awaitility.Awaitility.await;

import dev.stele.proto.v1.WatchResponse.ResponseCase;
import dev.stele.proto.v1.WatcherName;
import dev.stele.server.GeneratedFile;
import dev.stele.server.api.WatchCall;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.core.model.Reason;
import dev.stele.testsupport.ReleasedInterface;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.yaml.snakeyaml.Yaml;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/** The dashboard, the alerts and the documentation only use metrics that exist. */
@Tag("integration")
final class ObservabilityTest {
  private static final Path ROOT = Path.of("").toAbsolutePath().getParent();
  private static final Path DASHBOARD = ROOT.resolve("config/grafana/stele-dashboard.json");
  private static final Path ALERTS = ROOT.resolve("config/prometheus/alerts.yaml");
  private static final Path SCRAPE = ROOT.resolve("config/prometheus/prometheus.yaml");

  private static final Pattern SAMPLE =
      Pattern.compile("([a-zA-Z_:][a-zA-Z0-9_:]*)(?:\\{(.*)})? [^ ]+");
  private static final Pattern LABEL = Pattern.compile("([a-zA-Z_][a-zA-Z0-9_]*)=\"");
  private static final Pattern METADATA = Pattern.compile("# (HELP|TYPE) (stele_\\w+) +(.+)");

  /** The labels that Prometheus itself adds to each sample. */
  private static final Set<String> TARGET_LABELS = Set.of("job", "instance");

  /** By metric: the labels that three nodes export after some work. */
  private static final Map<String, Set<String>> EXPOSED = new TreeMap<>();

  private static final Map<String, String> TYPES = new TreeMap<>();
  private static final Map<String, String> HELP = new TreeMap<>();

  @BeforeAll
  static void readTheMetricsOfAClusterThatWorked() throws InterruptedException, IOException {
    try (LocalCluster cluster = SteadyLeader.start(3)) {
      readRelay(cluster);
      for (String endpoint : cluster.endpoints()) {
        try (RawClient client = new RawClient(endpoint)) {
          client.put("config/a", "x");
          client.get("config/a");
          assertThat(
                  catchThrowableOfType(
                      StatusRuntimeException.class, () -> client.put("nonsense", "x")))
              .isNotNull();
        }
      }
      cluster
          .node(cluster.awaitLeader(LocalCluster.START_TIMEOUT))
          .putPermission("tenant/acme", "limit facts 10", LocalCluster.START_TIMEOUT)
          .join();
      ManagedChannel channel =
          NettyChannelBuilder.forTarget("dns:///" + cluster.endpoints().get(0))
              .usePlaintext()
              .build();
      // The watch has to last through an election, which a busy machine may bring about.
      WatchCall.open(channel)
          .send(
              WatchCall.create(1, "config/")
                  .setStayWithoutLeader(true)
                  .setWatcher(WatcherName.newBuilder().setName("w").setIncarnation(1)))
          .next(1, ResponseCase.CREATED);
      // The metric of pauses appears only after one, when the JVM has reported it.
      System.gc();
      // The values by kind and by peer are updated a few times a second.
      await()
          .atMost(Duration.ofSeconds(30))
          .untilAsserted(() -> {
            readAll(cluster);
            assertThat(EXPOSED.keySet())
                .contains(
                    "stele_facts",
                    "stele_tenant_limit",
                    "stele_raft_lag",
                    "stele_failures_tolerated",
                    "stele_applied_lag",
                    "jvm_gc_pause_seconds_max");
          });
      channel.shutdownNow();
    }
    EXPOSED.put("up", Set.of());
  }

  private static void readRelay(LocalCluster cluster) throws IOException, InterruptedException {
    StoreConfig config =
        StoreConfig.builder()
            .dataDir(cluster.directory().resolve("r0"))
            .set("node.id", "r0")
            .set("relay.upstreams", "127.0.0.1:" + FreePorts.find())
            .set("cluster.secret", cluster.node(0).config().cluster().secret())
            .set("api.listen", "127.0.0.1:" + FreePorts.find())
            .set("http.listen", "127.0.0.1:0")
            .set("raft.min-free-space", "0B")
            .build();
    try (StoreServer relay = StoreServer.start(config)) {
      read(List.of(relay));
    }
  }

  private static void readAll(LocalCluster cluster) throws IOException, InterruptedException {
    read(IntStream.range(0, cluster.size()).mapToObj(cluster::node).toList());
  }

  private static void read(List<StoreServer> servers) throws IOException, InterruptedException {
    HttpClient http = HttpClient.newHttpClient();
    for (StoreServer server : servers) {
      URI metrics = URI.create("http://" + server.httpAddress() + "/metrics");
      String page =
          http.send(HttpRequest.newBuilder(metrics).build(), HttpResponse.BodyHandlers.ofString())
              .body();
      page.lines().filter(line -> !line.startsWith("#")).forEach(ObservabilityTest::note);
      METADATA
          .matcher(page)
          .results()
          .filter(line -> !line.group(2).endsWith("_max"))
          .forEach(line ->
              (line.group(1).equals("HELP") ? HELP : TYPES).put(line.group(2), line.group(3)));
    }
  }

  private static void note(String line) {
    Matcher sample = SAMPLE.matcher(line);
    assertThat(sample.matches()).as(line).isTrue();
    Set<String> labels = EXPOSED.computeIfAbsent(sample.group(1), it -> new TreeSet<>());
    if (sample.group(2) != null) {
      LABEL.matcher(sample.group(2)).results().forEach(it -> labels.add(it.group(1)));
    }
  }

  @Test
  void everyPanelOfTheDashboardDrawsSomethingThatThereIs() throws IOException {
    List<String> expressions = new ArrayList<>();
    for (JsonNode panel : dashboard().get("panels")) {
      if (panel.get("type").asString().equals("row")) {
        continue;
      }
      assertThat(panel.get("title").asString()).isNotEmpty();
      assertThat(panel.get("datasource").get("uid").asString()).isEqualTo("${datasource}");
      assertThat(panel.get("targets")).as(panel.get("title").asString()).isNotEmpty();
      panel.get("targets").forEach(target -> expressions.add(target.get("expr").asString()));
    }
    assertThat(expressions).hasSizeGreaterThan(30).allSatisfy(ObservabilityTest::assertKnown);
  }

  @Test
  void theDashboardsVariablesAreThoseThatItUses() throws IOException {
    String json = Files.readString(DASHBOARD);
    Set<String> names = new HashSet<>(Set.of("__rate_interval", "__all"));
    for (JsonNode variable : dashboard().get("templating").get("list")) {
      names.add(variable.get("name").asString());
      if (variable.get("type").asString().equals("query")) {
        Matcher query =
            Pattern.compile("label_values\\((\\w+), (\\w+)\\)")
                .matcher(variable.get("definition").asString());
        assertThat(query.matches()).isTrue();
        assertThat(EXPOSED.get(query.group(1))).contains(query.group(2));
      }
    }
    assertThat(
            Pattern.compile("\\$\\{?(\\w+)")
                .matcher(json)
                .results()
                .map(it -> it.group(1))
                .toList())
        .isSubsetOf(names);
  }

  @Test
  void gridPlacesOfPanelsDontOverlap() throws IOException {
    Set<String> cells = new HashSet<>();
    Set<Integer> ids = new HashSet<>();
    for (JsonNode panel : dashboard().get("panels")) {
      assertThat(ids.add(panel.get("id").asInt())).isTrue();
      JsonNode at = panel.get("gridPos");
      int right = at.get("x").asInt() + at.get("w").asInt();
      assertThat(right).isLessThanOrEqualTo(24);
      for (int x = at.get("x").asInt(); x < right; x++) {
        for (int y = at.get("y").asInt(); y < at.get("y").asInt() + at.get("h").asInt(); y++) {
          assertThat(cells.add(x + "," + y)).as(panel.get("title").asString()).isTrue();
        }
      }
    }
  }

  @Test
  void everyAlertUsesExistingMetricsAndNamesAnAction() throws IOException {
    Set<String> names = new HashSet<>();
    for (Map<?, ?> rule : rules()) {
      String name = (String) rule.get("alert");
      assertThat(names.add(name)).as(name).isTrue();
      assertThat(name).startsWith("Stele");
      assertKnown((String) rule.get("expr"));
      assertThat(((Map<?, ?>) rule.get("labels")).get("severity")).isIn("page", "ticket");
      Map<?, ?> annotations = (Map<?, ?>) rule.get("annotations");
      assertThat((String) annotations.get("summary")).isNotBlank();
      assertThat((String) annotations.get("description")).isNotBlank();
      // LinksTest checks that the page and the section exist.
      assertThat((String) annotations.get("runbook")).as(name).matches("docs/.+\\.md#.+");
    }
    assertThat(names).hasSizeGreaterThan(10);
  }

  @Test
  void theScrapeExampleLoadsTheAlertsAndNamesTheJobThatTheyLookFor() throws IOException {
    Map<String, Object> scrape = new Yaml().load(Files.readString(SCRAPE));
    assertThat(scrape.get("rule_files")).isEqualTo(List.of(ALERTS.getFileName().toString()));
    Map<?, ?> job = (Map<?, ?>) ((List<?>) scrape.get("scrape_configs")).get(0);
    assertThat(job.get("job_name")).isEqualTo("stele");
    assertThat(job.get("metrics_path")).isEqualTo("/metrics");
  }

  @Test
  void theMetricsReferenceIsCurrent() throws IOException {
    StringBuilder page = new StringBuilder("\n## Metrics\n\n");
    page.append("| name | type | labels | description |\n|---|---|---|---|\n");
    TYPES.forEach((name, type) -> {
      Set<String> labels = new TreeSet<>(EXPOSED.getOrDefault(name + "_count", Set.of()));
      labels.addAll(EXPOSED.getOrDefault(name, Set.of()));
      labels.remove("node");
      page.append(
          "| `%s` | %s | %s | %s |\n"
              .formatted(name, type, String.join(", ", labels), HELP.getOrDefault(name, "")));
    });
    assertThat(TYPES).containsKeys("stele_leader", "stele_commit_seconds");
    GeneratedFile.assertPageCurrent("docs/reference/metrics.md", page.toString());
  }

  /** A released line has a metric's name and its labels. */
  @Test
  void everyReleasedMetricIsStillThereWithItsLabels() {
    ReleasedInterface released = new ReleasedInterface("metrics.txt");
    released.assertKept(
        released.lines(), released.lines().stream().filter(ObservabilityTest::isExposed).toList());
  }

  private static boolean isExposed(String metricAndLabels) {
    List<String> words = List.of(metricAndLabels.split(" ", -1));
    Set<String> labels = EXPOSED.get(words.getFirst());
    return labels != null && labels.containsAll(words.subList(1, words.size()));
  }

  @Test
  void latenciesHaveBucketsThatQuantilesOfSeveralNodesCanBeMadeOf() {
    for (String timer : List.of("api_requests", "commit", "apply", "confirm_rounds", "fsync")) {
      assertThat(EXPOSED.get("stele_" + timer + "_seconds_bucket")).contains("le", "node");
    }
    assertThat(EXPOSED.get("stele_proposer_batch_bucket")).contains("le", "node");
  }

  private static void assertKnown(String expression) {
    PromQl read = PromQl.parse(expression);
    Set<String> labelsOfAll = new HashSet<>(TARGET_LABELS);
    read.matchers()
        .forEach((metric, matchers) -> {
          assertThat(EXPOSED).as(expression).containsKey(metric);
          Set<String> labels = new HashSet<>(EXPOSED.get(metric));
          labels.addAll(TARGET_LABELS);
          assertThat(matchers.keySet()).as(expression).isSubsetOf(labels);
          labelsOfAll.addAll(labels);
          if (matchers.containsKey("reason")) {
            assertThat(Arrays.asList(matchers.get("reason").split("\\|")))
                .as(expression)
                .isSubsetOf(reasons(metric));
          }
        });
    assertThat(read.grouped()).as(expression).isSubsetOf(labelsOfAll);
  }

  private static List<String> reasons(String metric) {
    return metric.equals("stele_leases_lost_total")
        ? List.of("EXPIRED", "RELEASED")
        : Stream.of(Reason.values()).map(Reason::name).toList();
  }

  private static JsonNode dashboard() throws IOException {
    return new ObjectMapper().readTree(DASHBOARD.toFile());
  }

  private static List<Map<?, ?>> rules() throws IOException {
    Map<String, Object> alerts = new Yaml().load(Files.readString(ALERTS));
    List<Map<?, ?>> rules = new ArrayList<>();
    for (Object group : (List<?>) alerts.get("groups")) {
      for (Object rule : (List<?>) ((Map<?, ?>) group).get("rules")) {
        rules.add((Map<?, ?>) rule);
      }
    }
    return rules;
  }
}
