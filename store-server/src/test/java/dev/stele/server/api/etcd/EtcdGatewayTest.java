// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.abort;

import dev.stele.server.core.command.Refusal;
import dev.stele.server.port.CommandLog;
import dev.stele.server.testing.LocalCluster;
import dev.stele.tls.TlsContext;
import dev.stele.tls.TlsFiles;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** etcd's JSON gateway, over TLS with certificates like kubeadm's, which OpenSSL makes. */
@Tag("integration")
final class EtcdGatewayTest {
  private static final Duration MAX_WAIT = Duration.ofSeconds(30);

  @TempDir private static Path files;
  private static LocalCluster cluster;
  private static HttpClient client;

  @BeforeAll
  static void start() throws Exception {
    certificate("ca", "/CN=etcd-ca", "");
    certificate("server", "/CN=etcd", "subjectAltName=IP:127.0.0.1");
    certificate(
        "api", "/O=system:masters/CN=kube-apiserver-etcd-client", "extendedKeyUsage=clientAuth");
    certificate("other", "/CN=other", "extendedKeyUsage=clientAuth");
    certificate("forged", "/CN=n0", "subjectAltName=URI:spiffe://stele/node/n0");
    cluster =
        LocalCluster.start(
            1,
            Map.of(
                "etcd.listen",
                LocalCluster.FREE_PORT,
                "web.listen",
                LocalCluster.FREE_PORT,
                "web.origins",
                "https://app.test:8443",
                "etcd.cert",
                files.resolve("server.crt").toString(),
                "etcd.key",
                files.resolve("server.key").toString(),
                "etcd.client-ca",
                files.resolve("ca.crt").toString(),
                "tls.mode",
                "require"));
    permit("grant/api", "name cn:kube-*\nrole admin");
    permit("mode", "enforce");
    client = client("api");
  }

  @AfterAll
  static void stop() {
    if (cluster != null) {
      cluster.close();
    }
  }

  private static void permit(String name, String body) {
    assertThat(cluster.node(0).putPermission(name, body, MAX_WAIT).join())
        .isInstanceOfSatisfying(
            CommandLog.Proposal.Decided.class,
            it -> assertThat(it.result()).isNotInstanceOf(Refusal.class));
  }

  private static void certificate(String name, String subject, String extension)
      throws InterruptedException {
    List<String> command =
        new ArrayList<>(List.of("openssl", "req", "-x509", "-nodes", "-days", "2"));
    command.addAll(
        List.of("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-subj", subject));
    command.addAll(List.of("-keyout", name + ".key", "-out", name + ".crt"));
    if (!extension.isEmpty()) {
      command.addAll(List.of("-CA", "ca.crt", "-CAkey", "ca.key", "-addext", extension));
      command.addAll(List.of("-addext", "basicConstraints=CA:FALSE"));
    }
    try {
      Process process =
          new ProcessBuilder(command).directory(files.toFile()).redirectErrorStream(true).start();
      String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      assertThat(process.waitFor()).as(output).isZero();
    } catch (IOException e) {
      abort("needs openssl on the PATH");
    }
  }

  /** Trusts only etcd's CA. */
  private static HttpClient client(String name) throws Exception {
    return client(name, files.resolve("ca.crt"));
  }

  private static HttpClient client(String name, Path trusted) throws Exception {
    Optional<String> own = Optional.of(name).filter(it -> !it.isEmpty());
    TlsContext tls =
        TlsContext.ofClient(
            new TlsFiles(
                trusted,
                own.map(it -> files.resolve(it + ".crt")),
                own.map(it -> files.resolve(it + ".key")),
                Optional.empty()));
    SSLContext context = SSLContext.getInstance("TLS");
    context.init(new KeyManager[] {tls.keys()}, new TrustManager[] {tls.servers()}, null);
    return HttpClient.newBuilder().sslContext(context).build();
  }

  private static HttpRequest.Builder at(String path) {
    return HttpRequest.newBuilder(URI.create("https://" + cluster.etcdEndpoints().get(0) + path))
        .timeout(MAX_WAIT);
  }

  private static HttpRequest.Builder post(String path, String json) {
    return at(path)
        .header("Grpc-Timeout", "30S")
        .POST(HttpRequest.BodyPublishers.ofString(json.replace('\'', '"')));
  }

  /** The status and the body, with single quotes. */
  private static String send(HttpClient by, HttpRequest.Builder request) throws Exception {
    HttpResponse<String> response = by.send(request.build(), HttpResponse.BodyHandlers.ofString());
    return response.statusCode() + " " + response.body().replace('"', '\'');
  }

  @ParameterizedTest
  @EnumSource
  void putsRangesAndWatches(HttpClient.Version version) throws Exception {
    String key =
        Base64.getEncoder().encodeToString(version.name().getBytes(StandardCharsets.UTF_8));
    HttpResponse<Stream<String>> watch =
        client.send(
            post("/v3/watch", "{'create_request': {'key': '" + key + "'}}")
                .version(version)
                .build(),
            HttpResponse.BodyHandlers.ofLines());
    try (Stream<String> body = watch.body()) {
      assertThat(watch.version()).isEqualTo(version);
      Iterator<String> lines = body.iterator();
      assertThat(lines.next()).startsWith("{\"result\":{\"header\":").contains("\"created\":true");
      String value = "QUFB".repeat(100_000);
      String put = "{'key':'" + key + "','value':'" + value + "','unknown':[1]}";
      assertThat(send(client, post("/v3beta/kv/put", put).version(version)))
          .startsWith("200 {'header':");
      assertThat(lines.next()).contains("\"mod_revision\":\"").endsWith(value + "\"}}]}}");
      assertThat(
              send(
                  client, post("/v3/kv/range", "{'key':'" + key + "','limit':1}").version(version)))
          .endsWith("'version':'1','value':'" + value + "'}],'count':'1'}");
    }
  }

  @Test
  void aKeepAliveAnswersEachRequestAndEndsWithTheBody() throws Exception {
    assertThat(send(client, post("/v3/lease/grant", "{'ID':7,'TTL':'600'}")))
        .endsWith("'ID':'7','TTL':'600'}");
    assertThat(send(client, post("/v3/lease/keepalive", "{'ID':7}\n{'ID':8}")))
        .matches("200 \\{'result':.*'ID':'7','TTL':'600'}}\n\\{'result':.*'ID':'8'}}\n");
  }

  /** UNAVAILABLE would make clients retry, and count as a failure of the node in etcd's alerts. */
  @Test
  void aCallWhoseDeadlinePassedBeforeItArrivedEndsWithDeadlineExceeded() throws Exception {
    assertThat(send(client, post("/v3/lease/leases", "{}").setHeader("Grpc-Timeout", "0n")))
        .startsWith("504");
    // Scrapes within a second share one page, which another test may have asked for.
    Awaitility.await()
        .untilAsserted(() ->
            assertThat(send(client, at("/metrics")).lines())
                .filteredOn(line -> line.startsWith("grpc_server_handled_total"))
                .filteredOn(line -> line.contains("'LeaseLeases'") && !line.endsWith(" 0.0"))
                .singleElement()
                .asString()
                .contains("grpc_code='Canceled'"));
  }

  @Test
  void metricsNeedACredentialAndHealthIsAlsoAtTheMetricsPort() throws Exception {
    assertThat(send(client("api"), at("/metrics")))
        .startsWith("200")
        .contains("\netcd_server_has_leader 1.0");
    assertThat(send(client(""), at("/metrics")))
        .startsWith("401")
        .contains("present a client certificate");

    URI health =
        URI.create("http://" + cluster.node(0).httpAddress() + "/health?serializable=false");
    assertThat(send(client, HttpRequest.newBuilder(health)))
        .isEqualTo("200 {'health':'true','reason':''}");
  }

  @Test
  void aSnapshotEndsWithItsChecksum() throws Exception {
    List<byte[]> blobs =
        Pattern.compile("'blob':'([^']*)'")
            .matcher(send(client, post("/v3/maintenance/snapshot", "{}")))
            .results()
            .map(blob -> Base64.getDecoder().decode(blob.group(1)))
            .toList();

    MessageDigest checksum = MessageDigest.getInstance("SHA-256");
    blobs.subList(0, blobs.size() - 1).forEach(checksum::update);
    assertThat(blobs).hasSizeGreaterThan(1).last().isEqualTo(checksum.digest());
  }

  @Test
  void errorsHaveEtcdsShapeAndChangeNothing() throws Exception {
    String text = "etcdserver: requested lease not found";
    assertThat(send(client, post("/v3/kv/put", "{'key':'eA==','lease':99}")))
        .isEqualTo("404 {'error':'" + text + "','code':5,'message':'" + text + "'}");
    String put = "{'key':'eA=='}";
    for (String bad :
        List.of(
            "{",
            put + "x",
            "{'key':'*'}",
            "[".repeat(9_000),
            "{'a':[" + "1,".repeat(60_000) + "1]}")) {
      assertThat(send(client, post("/v3/kv/put", bad)))
          .startsWith("400 {'error':'stele: the body is not a valid PutRequest");
    }
    assertThat(send(client, post("/v3/kv/put", put).header("Origin", "null"))).startsWith("403");
    assertThat(send(client, at("/v3/kv/put"))).startsWith("405");
    assertThat(send(client, post("/v3/kv/range", put))).startsWith("200").doesNotContain("kvs");
  }

  /** The statuses and headers are those of etcd 3.5 with {@code --cors}. */
  @Test
  void onlyAListedOriginMayCall() throws Exception {
    String listed = "https://app.test:8443";
    for (HttpRequest.Builder request :
        List.of(
            at("/v3/kv/range").method("OPTIONS", HttpRequest.BodyPublishers.noBody()),
            post("/v3/kv/range", "{'key':'eA=='}"),
            at("/version"))) {
      HttpResponse<Void> allowed = fromPage(listed, request);
      assertThat(allowed.statusCode()).isEqualTo(200);
      assertThat(allowed.headers().map())
          .containsEntry("access-control-allow-origin", List.of(listed))
          .containsEntry("access-control-allow-methods", List.of("POST, GET, OPTIONS, PUT, DELETE"))
          .containsEntry(
              "access-control-allow-headers", List.of("accept, content-type, authorization"));
      HttpResponse<Void> refused = fromPage("https://app.test", request);
      assertThat(refused.statusCode()).isEqualTo(403);
      assertThat(refused.headers().map()).doesNotContainKey("access-control-allow-origin");
    }
  }

  private static HttpResponse<Void> fromPage(String origin, HttpRequest.Builder request)
      throws Exception {
    return client.send(
        request.setHeader("Origin", origin).build(), HttpResponse.BodyHandlers.discarding());
  }

  @Test
  void inModeOpenTheClientCaStillRefusesAnonymousCallers() throws Exception {
    HttpClient anonymous = client("");
    permit("mode", "open");
    try {
      for (String path :
          List.of("kv/range", "kv/put", "watch", "lease/grant", "maintenance/status")) {
        assertThat(send(anonymous, post("/v3/" + path, "{'key':'eA=='}")))
            .startsWith("401")
            .contains("refuses anonymous callers");
      }
      assertThat(send(client("api"), post("/v3/kv/range", "{'key':'eA=='}"))).startsWith("200");
    } finally {
      permit("mode", "enforce");
    }
  }

  @Test
  void versionHealthAndMembersNeedNoCaller() throws Exception {
    HttpClient anonymous = client("");
    assertThat(send(anonymous, at("/version")))
        .isEqualTo("200 {'etcdserver':'3.6.9','etcdcluster':'3.6.0','storage':'3.6.0'}");
    assertThat(send(anonymous, at("/health"))).isEqualTo("200 {'health':'true','reason':''}");
    assertThat(send(anonymous, at("/livez"))).isEqualTo("200 ok\n");
    assertThat(send(anonymous, post("/v3/cluster/member/list", "")))
        .contains("'clientURLs':['https://" + cluster.etcdEndpoints().get(0) + "']");
    assertThat(send(anonymous, post("/v3/kv/range", "{'key':'eA=='}")))
        .contains("etcdserver: user name is empty");
    assertThat(
            send(
                anonymous, post("/v3/kv/range", "{'key':'eA=='}").header("Authorization", "wrong")))
        .startsWith("401")
        .contains("etcdserver: invalid auth token");
    URI plain = URI.create("http://" + cluster.etcdEndpoints().get(0) + "/v3/cluster/member/list");
    assertThat(send(anonymous, post("", "").uri(plain))).startsWith("401").contains("TLS only");
  }

  @Test
  void aCommonNameIsGrantedAndDeniedLikeAnyCaller() throws Exception {
    HttpClient other = client("other");
    HttpRequest.Builder range =
        post("/v3/kv/range", "{'key':'eA=='}").version(HttpClient.Version.HTTP_1_1);
    assertThat(send(other, range)).startsWith("403").contains("etcdserver: permission denied");
    permit("grant/other", "name cn:other\nrole admin");
    assertThat(send(other, range)).startsWith("200");
    permit("deny/other", "cn:other");
    // A denial also closes the connection, at any moment.
    assertThat(outcome(client("other"), range)).matches("(?s)403.*|closed");
  }

  private static String outcome(HttpClient by, HttpRequest.Builder request) throws Exception {
    try {
      return send(by, request);
    } catch (IOException e) {
      return "closed";
    }
  }

  @Test
  void etcdsCaNamesNoNodeAndCountsAtNoOtherListener() throws Exception {
    HttpClient forged = client("forged");
    assertThatThrownBy(() -> send(forged, at("/version"))).isInstanceOf(IOException.class);
    Path nodesCa = cluster.client("any").authorities();
    HttpRequest.Builder web =
        at("").uri(URI.create("https://" + cluster.webEndpoints().get(0) + "/v1/openapi.json"));
    assertThat(outcome(client("", nodesCa), web)).startsWith("200");
    assertThat(outcome(client("api", nodesCa), web)).isEqualTo("closed");
  }
}
