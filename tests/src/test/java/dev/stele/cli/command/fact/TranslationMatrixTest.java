// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.fact;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.cli.output.Json;
import dev.stele.server.api.text.KeyText;
import dev.stele.server.testing.LocalCluster;
import dev.stele.server.testing.StoreExtension;
import dev.stele.tls.TlsContext;
import dev.stele.tls.TlsFiles;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import tools.jackson.databind.JsonNode;

/**
 * Front end × command × form of key × type of body × admin or tenant. Values have one character for
 * each byte.
 */
@Tag("integration")
final class TranslationMatrixTest {
  @RegisterExtension
  static final StoreExtension STORE =
      StoreExtension.nodes(1).secure().set("web.listen", LocalCluster.FREE_PORT).build();

  @TempDir static Path directory;

  private static final String JSON = "{ \"replicas\" : 1.0 }\r\n";
  private static final List<String> ANY =
      List.of(JSON, "db1.example", "\0\377\n", "{\"base64\":\"aGk=\"}");
  private static final Map<String, CliUser> USERS = new HashMap<>();
  private static final Map<String, HttpClient> BROWSERS = new HashMap<>();

  @BeforeAll
  static void start() throws Exception {
    connect("admin", STORE.admin("root"));
    Stream.of(
            "tenant set acme --etcd-prefix /acme/ --etcd-prefix acme/",
            "kind set docs --type json",
            "kind set blobs --type bytes")
        .forEach(line -> USERS.get("admin").ok(CliUser.words(line)));
    connect("tenant", STORE.client("dev", "read tenant:acme", "write tenant:acme"));
  }

  private static void connect(String caller, TlsFiles files) throws Exception {
    USERS.put(caller, new CliUser(STORE.endpoints(), files, directory));
    TlsContext tls = TlsContext.ofClient(files);
    SSLContext ssl = SSLContext.getInstance("TLS");
    ssl.init(new KeyManager[] {tls.keys()}, new TrustManager[] {tls.servers()}, null);
    BROWSERS.put(
        caller,
        HttpClient.newBuilder().sslContext(ssl).version(HttpClient.Version.HTTP_1_1).build());
  }

  @AfterAll
  static void stop() {
    USERS.values().forEach(CliUser::close);
    BROWSERS.clear();
  }

  /** A prefix as given and as stored, and the values that its kind takes. */
  private record Form(String prefix, String stored, List<String> values) {}

  static Stream<Arguments> cells() {
    return Stream.of(
            new Form("config/acme/", "config/acme/", ANY),
            new Form("blobs/acme/", "blobs/acme/", ANY),
            new Form("docs/acme/", "docs/acme/", List.of(JSON, ANY.get(3))),
            new Form(
                "desired/acme/",
                "desired/acme/",
                List.of(
                    "{\"replicas\":1,\"paused\":true,\"specDigest\":\"\",\"specLocation\":\"\"}\n")),
            new Form("/acme/", "stele-etcd/=/=acme/=", ANY),
            new Form("etcd:acme/\\xff//", "stele-etcd/=acme/=~ff/=/=", ANY),
            new Form("stele-etcd/=/=acme/=", "stele-etcd/=/=acme/=", ANY))
        .flatMap(form ->
            form.values().stream()
                .flatMap(value ->
                    Stream.of("admin", "tenant")
                        .map(caller ->
                            Arguments.of(caller, form.prefix(), form.stored() + "k", value))));
  }

  @ParameterizedTest(name = "{index}: {0} {1}")
  @MethodSource("cells")
  void commandLine(String caller, String prefix, String stored, String value) throws Exception {
    CliUser cli = USERS.get(caller);
    String key = prefix + "k";
    String revision =
        cli.okWith(value, "put", key, "--file", "-").strip().substring("revision ".length());
    assertThat(cli.ok("get", stored, "--value")).isEqualTo(value);
    assertThat(cli.ok("list", prefix)).contains("\n" + key + " ");
    assertThat(cli.ok("watch", prefix, "--initial", "--count", "1", "--timeout", "60s"))
        .contains(" " + key + " ");
    assertThat(cli.ok("history", key)).contains("\n" + revision + " ");
    String export = cli.ok("export", prefix);
    String printed = cli.ok("get", key, "-o", "json");
    JsonNode body = Json.read(printed).get("body");

    assertThat(cli.ok("delete", prefix, "--prefix")).contains("1 deleted");
    assertThat(cli.ok("diff", prefix, "--since", revision)).contains(key);
    cli.ok("revert", prefix, "--to", revision, "--yes");
    assertThat(cli.ok("get", key, "--value")).isEqualTo(value);
    assertThat(cli.okWith(export, "import", "-", "--prefix", prefix)).contains("1 unchanged");
    cli.okWith(value, "put", key, "-");
    assertThat(cli.ok("get", key, "--value")).isEqualTo(value);

    // A printed body is accepted too. As JSON, it has lost its white space.
    cli.okWith(printed, "import", "-");
    assertThat(cli.ok("get", key, "--value")).isEqualToIgnoringWhitespace(value);
    // The form of an etcd key says whether base64 is decoded.
    String target = Json.read(printed).has("literal") ? stored : KeyText.shown(key);
    String put = Json.write(Json.object().put("key", target).set("body", body));
    cli.okWith("{\"then\":[{\"put\":" + put + "}]}", "txn", "--file", "-");
    cli.ok("put", target, "--json", Json.write(body));
    assertThat(cli.okWith(put, "import", "-")).contains("1 unchanged");
    assertThat(cli.ok("get", key, "--value")).isEqualToIgnoringWhitespace(value);

    assertThat(cli.run("patch", key, "{\"replicas\":2}").code())
        .isEqualTo(value.startsWith("{") ? 0 : 2);
    assertThat(cli.ok("list", prefix, "--where", "replicas=2").contains(key))
        .isEqualTo(value.startsWith("{"));
    cli.environment.put("EDITOR", "echo '{\"replicas\":3}' >");
    boolean isText = !value.contains("\0");
    assertThat(cli.run("edit", key).code()).isEqualTo(isText ? 0 : 2);
    assertThat(cli.ok("get", key, "--value")).startsWith(isText ? "{\"replicas\":3" : value);
    assertThat(cli.ok("delete", key)).contains("1 deleted");
  }

  @ParameterizedTest(name = "{index}: {0} {1}")
  @MethodSource("cells")
  void jsonApi(String caller, String prefix, String stored, String value) throws Exception {
    CliUser cli = USERS.get(caller);
    String path = "kv/" + prefix.replace("\\", "%5C");
    String key = Json.write(Json.object().put("key", prefix + "k"));
    http(caller, "PUT", path + "k?raw", value);
    assertThat(cli.ok("get", stored, "--value")).isEqualTo(value);
    String raw = http(caller, "GET", path + "k?raw", "");
    assertThat(FactValues.isMessage(stored) ? raw.strip() + "\n" : raw).isEqualTo(value);
    assertThat(http(caller, "GET", path + "?prefix", "")).contains(stored);
    assertThat(http(caller, "POST", "facts/list", Json.write(Json.object().put("prefix", prefix))))
        .contains(stored);
    assertThat(http(caller, "POST", "facts/history", key)).contains(stored);
    JsonNode body = Json.read(http(caller, "POST", "facts/get", key)).at("/fact/body");

    http(caller, "DELETE", path + "k", "");
    http(
        caller,
        "POST",
        "facts/put",
        Json.write(Json.object().put("key", prefix + "k").set("body", body)));
    assertThat(cli.ok("get", stored, "--value")).isEqualToIgnoringWhitespace(value);
    http(caller, "DELETE", path + "?prefix", "");
    assertThat(cli.run("get", stored).code()).isEqualTo(1);
  }

  @ParameterizedTest
  @ValueSource(strings = {"read etcd:/app/", "read /app/", "read stele-etcd/=/=app/"})
  void roleRules(String rule) throws Exception {
    CliUser cli = USERS.get("admin");
    String key = "stele-auth/role/app";
    String put = "{\"key\":\"" + key + "\",\"body\":\"" + rule + "\"}";
    for (Callable<String> write :
        List.<Callable<String>>of(
            () -> cli.ok("auth", "role", "set", "app", rule),
            () -> cli.ok("put", key, rule),
            () -> cli.okWith(rule + "\r\n", "put", key, "--file", "-"),
            () -> cli.okWith(put, "import", "-"),
            () -> cli.okWith("{\"then\":[{\"put\":" + put + "}]}", "txn", "--file", "-"),
            () -> http("admin", "PUT", "kv/" + key + "?raw", rule),
            () -> http("admin", "POST", "facts/put", put))) {
      write.call();
      assertThat(cli.ok("get", key, "--raw").strip()).isEqualTo("read stele-etcd/=/=app/");
      cli.ok("delete", key);
    }
  }

  private static String http(String caller, String method, String path, String body)
      throws Exception {
    HttpRequest request =
        HttpRequest.newBuilder(
                URI.create("https://" + STORE.cluster().webEndpoints().get(0) + "/v1/" + path))
            .header("Content-Type", "application/json")
            .method(method, HttpRequest.BodyPublishers.ofString(body, ISO_8859_1))
            .build();
    HttpResponse<String> response =
        BROWSERS.get(caller).send(request, HttpResponse.BodyHandlers.ofString(ISO_8859_1));
    assertThat(response.statusCode()).as("%s %s: %s", method, path, response.body()).isEqualTo(200);
    return response.body();
  }
}
