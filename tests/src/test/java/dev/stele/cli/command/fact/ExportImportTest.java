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
import dev.stele.cli.output.Json;
import dev.stele.client.Keys;
import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseOptions;
import dev.stele.client.ListOptions;
import dev.stele.client.Operation;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.server.testing.LocalCluster;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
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
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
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

    assertThat(ok(target, export, "import - --dry-run"))
        .contains("create app/0\n", "skip lease/a\n", "skip config/bound\n", "2 skipped");
    assertThat(bodies(to, "kind/app")).isEmpty();
    assertThat(ok(target, export, "import -")).contains("0 updated, 0 unchanged, 2 skipped");
    for (String prefix : List.of("app/", "blobs/", "desired/", "pool/", "claim/", "kind/blobs")) {
      assertThat(bodies(to, prefix)).isEqualTo(bodies(from, prefix));
    }
    assertThat(ok(target, export, "import -")).startsWith("0 created, 0 updated");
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
    assertThat(ok(target, line, "import - --prefix other/")).contains(" 0 unchanged");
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
