// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.fact;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.cli.Cli;
import dev.stele.cli.CliRun.Result;
import dev.stele.cli.ExitCode;
import dev.stele.cli.Terminal;
import dev.stele.cli.output.BodyFormat;
import dev.stele.cli.output.FactProgress;
import dev.stele.cli.output.Json;
import dev.stele.client.Keys;
import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseOptions;
import dev.stele.client.ListOptions;
import dev.stele.client.Operation;
import dev.stele.client.PageOptions;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.server.testing.LocalCluster;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.math.BigDecimal;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;

/** Bodies come back byte for byte, through export and import and through the JSON of commands. */
@Tag("integration")
final class ExportImportTest {
  private static final List<String> COMPACT =
      List.of(
          "{\"limit\":1200.0,\"ratio\":2.0}",
          "[1e3,1E+3,-0,-0.0,0.10,1.0E-7,12345678901234567890123,1e99999999999]",
          "9".repeat(400),
          "{\"base64\":\"aGVsbG8=\"}",
          "null",
          "\"é😀\"");

  private static final List<String> SCALARS =
      List.of(
          "1.10",
          "-0",
          "0.0001",
          "0.00001",
          "9007199254740993",
          "12345e7",
          "true",
          "\"\\u00e9\"",
          "\"\\u0000\"");

  @TempDir private Path directory;

  private static LocalCluster source;
  private static LocalCluster target;
  private static StoreClient from;
  private static StoreClient to;

  @BeforeAll
  static void start() throws Exception {
    source = LocalCluster.start(1);
    target = LocalCluster.start(1);
    from = connect(source);
    to = connect(target);
  }

  @AfterAll
  static void stop() {
    from.close();
    to.close();
    source.close();
    target.close();
  }

  private static StoreClient connect(LocalCluster cluster) {
    return StoreClient.builder()
        .endpoints(cluster.endpoints().get(0))
        .requestTimeout(Duration.ofSeconds(30))
        .build();
  }

  private static Result run(LocalCluster cluster, byte[] in, String line) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    ByteArrayOutputStream err = new ByteArrayOutputStream();
    Terminal terminal =
        new Terminal(
            new PrintStream(out, true, UTF_8),
            new PrintStream(err, true, UTF_8),
            new ByteArrayInputStream(in),
            Map.of(),
            Path.of("").toAbsolutePath(),
            false,
            (endpoints, timeout) -> connect(cluster));
    int code = Cli.run(terminal, line.split(" ", -1));
    return new Result(code, out.toString(UTF_8), err.toString(UTF_8));
  }

  private static String ok(LocalCluster cluster, String in, String line) {
    Result result = run(cluster, in.getBytes(UTF_8), line);
    assertThat(result.code()).as(result.err()).isZero();
    return result.out();
  }

  /** The error of a command that must change nothing. */
  private static String refused(String in, String line) {
    long before = revision();
    Result result = run(target, in.getBytes(UTF_8), line);
    assertThat(result.code()).as(in + result.err()).isEqualTo(ExitCode.USAGE);
    assertThat(revision()).isEqualTo(before);
    return result.err();
  }

  private static long revision() {
    return to.facts().raw().page(Selector.all(), PageOptions.defaults().limit(1)).join().revision();
  }

  private static String value(String key) {
    return ok(target, "", "get " + key + " --value");
  }

  private String jq(String input, String filter) throws Exception {
    Path file = Files.writeString(directory.resolve("input"), input);
    Process jq =
        new ProcessBuilder("jq", filter, file.toString()).redirectErrorStream(true).start();
    String output = new String(jq.getInputStream().readAllBytes(), UTF_8);
    assertThat(jq.waitFor()).as(output).isZero();
    return output;
  }

  private static String randomJson(Random random, int depth) {
    String space = random.nextInt(12) == 0 ? " " : "";
    return switch (random.nextInt(depth == 0 ? 5 : 7)) {
      case 0 -> Long.toString(random.nextLong() >> random.nextInt(64));
      case 1 ->
          BigDecimal.valueOf(random.nextLong() >> random.nextInt(64), random.nextInt(20))
              .toPlainString();
      case 2 -> random.nextInt(99) + "e" + (random.nextInt(700) - 350);
      case 3 -> SCALARS.get(random.nextInt(SCALARS.size()));
      case 4 -> "1" + "0".repeat(random.nextInt(20));
      case 5 -> "[" + randomJson(random, depth - 1) + "," + space + randomJson(random, 0) + "]";
      default -> "{\"z\":" + space + randomJson(random, depth - 1) + ",\"a\":1}";
    };
  }

  @Test
  void everyBodySurvivesJqInAnExportAndInAListing() throws Exception {
    Random random = new Random(146);
    List<byte[]> json = new ArrayList<>();
    Stream.of(COMPACT, SCALARS, List.of("{ \"base64\": \"aGk=\" }"))
        .flatMap(List::stream)
        .forEach(text -> json.add(text.getBytes(UTF_8)));
    IntStream.range(0, 200).forEach(_ -> json.add(randomJson(random, 3).getBytes(UTF_8)));
    json.removeIf(body -> new String(body, UTF_8).contains("e99999"));
    List<byte[]> any = new ArrayList<>(json);
    Stream.of(
            "",
            "007",
            "1.10\n",
            "\uFEFF1",
            "a\r\nb",
            "\u007f\u2028",
            "\0",
            "1e99999999999",
            "\"\\udc00\"")
        .forEach(text -> any.add(text.getBytes(UTF_8)));
    any.add(("[".repeat(101) + "]".repeat(101)).getBytes(UTF_8));
    any.add(new byte[] {-1, 'a'});
    ok(target, "", "kind set jq-json --type json");
    ok(target, "", "kind set jq-bytes --type bytes");
    List<byte[]> pools = new ArrayList<>();
    for (long last : List.of(3L, (1L << 53) + 1, Long.MAX_VALUE - 1)) {
      pools.add(
          BodyFormat.encode(
              "pool", "{\"numbers\":{\"first\":%s,\"last\":%s}}".formatted(last - 1, last)));
    }
    Map<String, List<byte[]>> all =
        Map.of(
            "jq-json/", json,
            "jq-bytes/", any,
            "stele-etcd/=", any,
            "pool/", pools,
            "config/", any.stream().map(it -> FactValues.toBody("config/", it, "", "-")).toList());
    for (Map.Entry<String, List<byte[]>> kind : all.entrySet()) {
      String prefix = kind.getKey() + "jq-old";
      put(to, prefix, kind.getValue());
      List<String> expected = List.copyOf(bodies(to, prefix).values());
      String export = ok(target, "", "export --prefix " + prefix);
      ok(target, jq(export, ".key |= sub(\"jq-old\"; \"jq-new\")"), "import -");
      assertThat(bodies(to, kind.getKey() + "jq-new").values()).containsExactlyElementsOf(expected);
      String listed = jq(ok(target, "", "list " + prefix + " -o json"), ".");
      assertThat(ok(target, listed, "import -")).as(prefix).startsWith("0 created, 0 updated");
    }
  }

  @Test
  void anEditOfAListedBodyWinsOverItsOriginalText() throws Exception {
    ok(target, "{ \"a\": 1.0 }", "put /edited -");
    ok(target, jq(ok(target, "", "get /edited -o json"), ".body.a = 2"), "import -");
    assertThat(value("/edited")).isEqualTo("{\"a\":2}");
  }

  @Test
  void anExportOfRelease120KeepsItsMeaning() {
    String export =
        """
        {"key":"config/old/a","body":{"contentType":"application/yaml","document":"YTogMQ==","sha256":""}}
        {"key":"config/old/b","base64":"EgJoaQoDYS9i"}
        {"key":"stele-etcd/=/=old/=number","body":1.10}
        {"key":"stele-etcd/=/=old/=string","body":"db1"}
        {"key":"stele-etcd/=/=old/=text","text":"db1"}
        """;
    ok(target, export, "import -");
    assertThat(Stream.of("config/old/a", "config/old/b", "/old/number", "/old/string", "/old/text"))
        .map(ExportImportTest::value)
        .containsExactly("a: 1", "hi", "1.10", "\"db1\"", "db1");
  }

  @Test
  void aConfigGivenAsAValueKeepsItsTypeAndItsLease() {
    ok(target, "{\"key\":\"config/kept.yaml\",\"text\":\"a: 1\"}", "import -");
    assertThat(ok(target, "", "export config/kept.yaml")).contains("application/yaml", "YTogMQ==");
    try (LeaseHandle lease =
        to.leases().acquire("keeper", LeaseOptions.ttl(Duration.ofMinutes(1))).join()) {
      byte[] body = FactValues.toBody("config/kept", new byte[0], "", "a.properties");
      to.facts()
          .txn()
          .then(Operation.put(Keys.raw("config/kept"), body, lease.ref()))
          .commit()
          .join();
      for (String field : List.of("\"text\":\"a=1\"", "\"body\":{\"document\":\"YT0y\"}")) {
        String line = "{\"key\":\"config/kept\"," + field + "}";
        assertThat(ok(target, line, "import -")).contains("1 updated");
        assertThat(ok(target, line, "import -")).contains("1 unchanged");
        assertThat(ok(target, "", "export config/kept"))
            .hasLineCount(1)
            .contains("properties", "keeper");
      }
      lease.release().join();
    }
    assertThat(refused("{\"key\":\"config/kept\",\"base64\":\"aGk=\"}", "import -"))
        .contains("document");
  }

  @Test
  void aFactThatIsBoundAfterTheCheckStaysBound() throws Exception {
    Path file =
        Files.writeString(directory.resolve("race"), "{\"key\":\"/race\",\"text\":\"new\"}");
    ImportPlan plan =
        new ImportPlan(
            to, file, new ImportKeys("", null), new ImportPlan.Losses(false, false), _ -> {});
    try (FactProgress progress = new FactProgress(Terminal.system());
        LeaseHandle lease =
            to.leases().acquire("race", LeaseOptions.ttl(Duration.ofMinutes(1))).join()) {
      plan.make(progress);
      Operation bind = Operation.put(Keys.raw("stele-etcd/=/=race"), new byte[0], lease.ref());
      to.facts().txn().then(bind).commit().join();
      ImportCommand.write(to, plan, progress);
      assertThat(ok(target, "", "export /race")).contains("\"text\":\"new\",\"lease\"");
      lease.release().join();
    }
  }

  /** The entries are as Consul 1.7 writes them. */
  @Test
  void aConsulExportBecomesConfigs() {
    String export =
        """
        [{"key":"shop/","flags":0,"value":""},
         {"key":"shop/empty","flags":0,"value":""},
         {"key":"shop/ü\\u0026","flags":0,"value":"MS4xMA=="},
         {"key":"shop/latin.properties","flags":0,"value":"YT38"},
         {"key":"odd/dir/","flags":0,"value":"dg=="},
         {"key":"flagged/a","flags":42,"value":"eA=="},
         {"key":"locked/a","flags":0,"value":"eA=="},
         {"key":"locked/.lock","flags":3304740253564472344,"value":""}]
        """;
    assertThat(ok(target, export, "import - --prefix shop/")).startsWith("3 created");
    assertThat(value("config/shop/ü&")).isEqualTo("1.10");
    assertThat(value("config/shop/empty")).isEmpty();
    assertThat(refused(export, "import - --prefix odd/")).contains("line 5", "--to etcd:");
    assertThat(refused(export, "import - --prefix flagged/")).contains("--drop-flags");
    assertThat(refused(export, "import - --prefix locked/")).contains("--skip-leased");
    assertThat(refused(export.replace("YT38", "YT38".repeat(90_000)), "import - --prefix shop/"))
        .contains("latin.properties", "--to etcd:");
    assertThat(refused(export, "import - --to config/shop")).contains("slash");
    assertThat(ok(target, export, "import - --to /consul/ --drop-flags --skip-leased"))
        .startsWith("6 created, 0 updated, 0 unchanged, 1 skipped");
    assertThat(value("/consul/odd/dir/")).isEqualTo("v");
  }

  /** The entries are as etcdctl 3.5 writes them. */
  @Test
  void anEtcdDumpKeepsItsKeysOrMovesThem() {
    String head = "{\"header\":{\"cluster_id\":16043351588656262912,\"revision\":11}";
    String empty =
        "{\"key\":\"L2FwcC9lbXB0eQ==\",\"create_revision\":3,\"mod_revision\":3,\"version\":1}";
    String dump =
        """
        %s,"kvs":[%s,{"key":"L2FwcC9ob3N0","mod_revision":2,"value":"ZGIx"},
        {"key":"a/8vL3g=","mod_revision":8,"value":"eQ=="},
        {"key":"L2w=","mod_revision":11,"value":"dg==","lease":3386886129920603406}],"count":4}
        """
            .formatted(head, empty);
    assertThat(refused(dump, "import -")).contains("etcd:/l", "--skip-leased");
    assertThat(refused(dump.replace("\"count", "\"more\":true,\"count"), "import -"))
        .contains("--limit");
    assertThat(refused(dump.substring(0, 250), "import -")).contains("not valid JSON");
    assertThat(refused(head + ",\"kvs\":[" + empty + "]}", "import -")).contains("--keys-only");
    assertThat(refused(head + "}", "import -")).contains("no keys");
    assertThat(refused(dump, "import - --to config/ --skip-leased")).contains("not UTF-8");
    assertThat(ok(target, dump, "import - --skip-leased")).startsWith("3 created");
    assertThat(value("etcd:k\\xff//x")).isEqualTo("y");
    assertThat(value("/app/empty")).isEmpty();
    ok(target, dump, "import - --prefix /app/ --to config/from-etcd/");
    ok(target, ok(target, "", "export config/from-etcd/"), "import - --to /back/");
    ok(target, ok(target, "", "export /back/"), "import - --to /archive/");
    assertThat(value("/archive/back/from-etcd/host")).isEqualTo("db1");
  }

  @Test
  void aSizeErrorNamesTheLimitThatAdmitsTheWholeFile() {
    String policy =
        "{\"key\":\"kind/sized\",\"body\":{\"bodyType\":\"BYTES\",\"maxBodyBytes\":2,\"maxFacts\":999}}\n";
    String facts =
        IntStream.range(0, 300)
            .mapToObj(i ->
                "{\"key\":\"sized/%s\",\"text\":\"%s\"}\n"
                    .formatted(i, "x".repeat(i == 200 ? 9 : i % 4)))
            .collect(Collectors.joining());
    assertThat(refused(policy + facts, "import -")).contains("BODY_TOO_LARGE", "maxBodyBytes");
    ok(target, policy, "import -");
    assertThat(refused(facts, "import -")).contains("sized/200", "kind set sized --max-body 9");
    ok(target, "", "kind set sized --max-body 9");
    assertThat(ok(target, facts, "import -")).startsWith("300 created");
  }

  @Test
  void aWrongFormatOrTargetGetsAdviceThatWorks() {
    for (String input :
        List.of(
            "[{\"Key\":\"a\",\"Value\":\"eA==\"}]", "{\"key\":\"a\",\"value\":\"\"}", "\"Key\"")) {
      assertThat(refused(input, "import -")).contains("consul kv export");
    }
    assertThat(refused("{\"key\":\"a\",\"flags\":0,\"value\":\"eA==\"}", "import - --to shop/"))
        .contains("--to config/shop/")
        .doesNotContain("--type json");
  }

  @Test
  void aListedEtcdValueThatLooksLikeBytesImportsWithoutAWarning() {
    ok(target, "{\"base64\":\"e30=\"}", "put /wrapped/a -");
    assertThat(ok(target, ok(target, "", "list /wrapped/ -o json"), "import - --strict"))
        .contains("1 unchanged");
  }

  @Test
  void anExportOfNothingFailsAndKeepsItsFile() throws Exception {
    ok(source, "", "put config/web/a 1");
    Path file = Files.writeString(directory.resolve("last.jsonl"), "last");
    for (String name :
        List.of("config/wbe/", "config/web", "config/*", "configs/", "configs", "/none/")) {
      assertThat(run(source, new byte[0], "export " + name + " --out " + file).code())
          .as(name)
          .isIn(1, 2);
    }
    assertThat(file).hasContent("last");
    assertThat(ok(source, "", "export config")).contains("config/web/a");
    assertThat(refused("", "import -")).contains("no keys");
  }

  private static Map<String, String> bodies(StoreClient store, String prefix) {
    Map<String, String> all = new TreeMap<>();
    store
        .facts()
        .raw()
        .list(Selector.prefix(prefix), ListOptions.defaults())
        .join()
        .facts()
        .forEach(fact -> all.put(fact.key().text(), HexFormat.of().formatHex(fact.body())));
    return all;
  }

  private static void put(StoreClient store, String prefix, List<byte[]> bodies) {
    IntStream.range(0, bodies.size())
        .mapToObj(i -> store.facts().put(Keys.raw(prefix + i), bodies.get(i)))
        .toList()
        .forEach(written -> written.join());
  }

  @Test
  void everythingArrivesInAnotherClusterAndLeasesAreSkipped() {
    ok(source, "", "kind set app --type json");
    ok(source, "", "kind set blobs --type bytes --max-body 262144");
    List<byte[]> bodies = new ArrayList<>();
    COMPACT.forEach(json -> bodies.add(json.getBytes(UTF_8)));
    List.of("{ \"a\" : 1 }\r\n", "\"\\u00e9\\/\"")
        .forEach(json -> bodies.add(json.getBytes(UTF_8)));
    put(from, "app/", bodies);
    List.of("", "hello", "\uFEFF{}", "{\"a\":1,\"a\":2}", "\"\\ud800\"", "\0")
        .forEach(text -> bodies.add(text.getBytes(UTF_8)));
    Random random = new Random(7);
    for (int i = 0; i < 150; i++) {
      byte[] bytes = new byte[i < 3 ? 262_144 : random.nextInt(12)];
      random.nextBytes(bytes);
      bodies.add(bytes);
    }
    put(from, "blobs/ü \"/", bodies);
    // Replicas 3, and the same as no encoder writes it.
    put(from, "desired/", List.of(new byte[] {8, 3}, new byte[] {8, 1, 8, 3}));
    ok(source, "", "claim pool ports --numbers 1-3");
    String export;
    try (LeaseHandle lease =
        from.leases().acquire("a", LeaseOptions.ttl(Duration.ofMinutes(1))).join()) {
      from.facts()
          .txn()
          .then(Operation.put(Keys.raw("config/bound"), new byte[0], lease.ref()))
          .commit()
          .join();
      export = ok(source, "", "export");
    }

    assertThat(refused(export, "import -")).contains("config/bound", "--skip-leased");
    assertThat(ok(target, export, "import - --skip-leased --dry-run"))
        .contains("create app/0\n", "skip lease/a\n", "skip config/bound\n", "2 skipped");
    assertThat(bodies(to, "kind/app")).isEmpty();
    assertThat(ok(target, export, "import - --skip-leased"))
        .contains("0 updated, 0 unchanged, 2 skipped");
    for (String prefix :
        List.of("app/", "blobs/", "desired/", "pool/ports", "claim/", "kind/blobs")) {
      assertThat(bodies(to, prefix)).isEqualTo(bodies(from, prefix));
    }
    assertThat(ok(target, export, "import - --skip-leased")).startsWith("0 created, 0 updated");
    assertThat(ok(source, "", "export desired/0")).hasLineCount(1).contains("\"replicas\":3");
  }

  @Test
  void listOutputRoundTripsThroughTxnPutAndImport() throws Exception {
    for (String type : List.of("json", "bytes")) {
      String kind = "shown-" + type;
      ok(target, "", "kind set " + kind + " --type " + type);
      put(to, kind + "/", COMPACT.stream().map(json -> json.getBytes(UTF_8)).toList());
      Map<String, String> before = bodies(to, kind + "/");
      String listed = ok(target, "", "list " + kind + "/ -o json");
      for (JsonNode fact : Json.read(listed).get("facts")) {
        String key = fact.get("key").stringValue();
        String body = Json.write(fact.get("body"));
        ok(
            target,
            "{\"then\":[{\"put\":{\"key\":\"" + key + "\",\"body\":" + body + "}}]}",
            "txn --file -");
        assertThat(bodies(to, kind + "/")).isEqualTo(before);
        ok(target, body, "put " + key + " --json -");
        assertThat(bodies(to, kind + "/")).isEqualTo(before);
      }
      assertThat(ok(target, listed, "import -")).startsWith("0 created, 0 updated, 6 unchanged");
    }
  }

  @Test
  void anImportFindsAnExistingKeyOutsideTheFolderOfItsFirstKey() {
    ok(target, "", "kind set folders --type json");
    String existing = "{\"key\":\"folders/a/c/1\",\"body\":{}}\n";
    assertThat(ok(target, existing, "import -")).contains("1 created");

    String both = "{\"key\":\"folders/a/b/1\",\"body\":{}}\n" + existing;
    assertThat(ok(target, both, "import - --dry-run"))
        .contains("1 created, 0 updated, 1 unchanged");
  }

  @Test
  void anImportIntoAnEmptyFolderBlamesAMalformedKeyAndNotItsTransaction() {
    assertThat(refused("{\"key\":\"desired/vacant/a/\",\"body\":{}}\n", "import -"))
        .contains("line 1 (desired/vacant/a/): key has an empty segment");
  }

  @Test
  void aFileWithOneBadFactChangesNothingAndNamesItsLine() {
    ok(target, "{\"type\":\"object\"}", "kind set strict --type json --schema -");
    String good = "{\"key\":\"strict/a\",\"body\":{}}\n";
    for (String bad :
        List.of(
            good,
            "{\"key\":\"strict/b\",\"body\":7}",
            "{\"key\":\"strict/b\",\"text\":\"{\"}",
            "{\"key\":\"strict/b\",\"base64\":\"?\"}",
            "{\"key\":\"strict/b\",\"body\":{},\"text\":\"{}\"}",
            "{\"key\":\"strict/b\",\"value\":{}}",
            "{\"key\":\"strict/b\"}",
            "{\"key\":\"strict/b\",\"body\":{",
            "{\"key\":\"undeclared/b\",\"body\":{}}",
            "{\"key\":\"no kind\",\"body\":{}}",
            "{\"key\":\"\",\"body\":{}}",
            "{\"key\":\"kind/b\",\"base64\":\"/w==\"}",
            "{\"key\":\"strict/\u00e9\",\"body\":{}}",
            "7")) {
      Result result = run(target, (good + bad).getBytes(ISO_8859_1), "import -");
      assertThat(result.code()).as(bad + result.err()).isEqualTo(ExitCode.USAGE);
      assertThat(result.err()).contains("line 2");
    }
    assertThat(bodies(to, "strict/")).isEmpty();
  }

  @Test
  void filesAreReadAsEditorsAndJqWriteThem() {
    ok(target, "", "kind set edited --type json");
    String line = "{\"key\":\"edited/é\",\"body\":1.0}";
    ok(target, line, "import -");
    for (byte[] same :
        List.of(
            ("\uFEFF" + line + "\r\n\r\n").getBytes(UTF_8),
            line.getBytes(UTF_16),
            ("[" + line.replace(",", ",\n  ") + "]").getBytes(UTF_8))) {
      assertThat(run(target, same, "import -").out()).startsWith("0 created, 0 updated, 1 unch");
    }
    assertThat(refused(line, "import - --prefix other/")).contains("edited/é", "--to");
  }

  @Test
  void anImportKeepsToABudgetAndSaysHowFarItGot() {
    ok(target, "", "kind set slow --type json --max-facts 25 --writes-per-second 100 --burst 10");
    String lines =
        IntStream.range(0, 30)
            .mapToObj(i -> "{\"key\":\"slow/" + i + "\",\"body\":1}\n")
            .collect(Collectors.joining());
    Result stopped = run(target, lines.getBytes(UTF_8), "import -");
    assertThat(stopped.code()).as(stopped.err()).isEqualTo(ExitCode.UNKNOWN);
    assertThat(stopped.err()).contains("after 25 of 30 facts", "line 26");
    ok(target, "", "kind set slow --max-facts 30");
    assertThat(ok(target, lines, "import -")).startsWith("5 created, 0 updated, 25 unchanged");
  }
}
