// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.console;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.protobuf.ByteString;
import dev.stele.cli.CliRun;
import dev.stele.cli.ClientFiles;
import dev.stele.cli.output.Json;
import dev.stele.proto.etcd.KVGrpc;
import dev.stele.proto.etcd.PutRequest;
import dev.stele.server.api.console.ConsoleProxy;
import dev.stele.server.testing.LocalCluster;
import dev.stele.tls.AccessToken;
import dev.stele.tls.TlsFiles;
import io.grpc.ManagedChannel;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;
import tools.jackson.databind.JsonNode;

/** {@code stele console} against three secure nodes. Single quotes stand for double ones. */
@Timeout(180)
@Tag("integration")
final class ConsoleProxyTest {
  private static final Duration MAX_WAIT = Duration.ofSeconds(60);
  private static final String STAY = "'stayWithoutLeader':true";
  private static final HttpClient HTTP =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

  private static LocalCluster cluster;
  private static ClientFiles admin;

  @BeforeAll
  static void start() throws InterruptedException {
    cluster =
        LocalCluster.start(
            3,
            Map.of(
                "tls.mode",
                "require",
                "cluster.auth",
                "enforce",
                "etcd.listen",
                LocalCluster.FREE_PORT,
                // An election can move the proxy away from the first node.
                "raft.election-timeout-min",
                "3s",
                "raft.election-timeout-max",
                "5s"));
    TlsFiles files = cluster.admin("alice");
    admin =
        new ClientFiles(
            files.authorities(),
            files.certificate().orElseThrow(),
            files.key().orElseThrow(),
            null);
  }

  @BeforeEach
  void restoreAllNodes() throws InterruptedException {
    cluster.mend();
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  @Test
  void onlyTheTabThatUsedTheLinkMayCall() throws Exception {
    try (Tab tab = new Tab(admin)) {
      String put = "{'key':'desired/guarded','body':{}}";
      assertThat(tab.ok("cluster/whoAmI", "{}").get("caller").asString()).endsWith("/client/alice");
      assertThat(tab.links).containsExactly(tab.proxy.link()).doesNotContain(tab.link.toString());
      assertThat(send(tab.post("/ui/session", code(tab.link))).statusCode()).isEqualTo(401);
      assertThat(send(tab.post("/ui/session", " ".repeat(997) + "{}")).statusCode()).isEqualTo(401);
      assertThat(send(tab.post("/ui/session", " ".repeat(998) + "{}")).statusCode()).isEqualTo(400);
      for (Map.Entry<HttpRequest.Builder, Integer> refused :
          List.of(
              Map.entry(tab.post("/v1/facts/put", put), 401),
              Map.entry(tab.call("facts/put", put).setHeader("Authorization", "Bearer 0"), 401),
              Map.entry(tab.call("facts/put", put).header("Origin", "http://other.test"), 403),
              Map.entry(tab.call("facts/put", put).header("Sec-Fetch-Site", "same-site"), 403),
              Map.entry(tab.call("facts/put", put).setHeader("Content-Type", "text/plain"), 415))) {
        assertThat(send(refused.getKey()).statusCode()).isEqualTo(refused.getValue());
      }
      assertThat(tab.ok("facts/get", "{'key':'desired/guarded'}").has("fact")).isFalse();
      assertThat(send(HttpRequest.newBuilder(tab.link.resolve("vendor/htm.js"))).statusCode())
          .isEqualTo(200);
    }
  }

  @Test
  void aTokenHasItsOwnRightsAndErrorsKeepTheirDetails(@TempDir Path directory) throws Exception {
    AccessToken token = AccessToken.of("stele_" + "a".repeat(43)).orElseThrow();
    try (Tab tab = new Tab(admin)) {
      tab.ok("facts/put", "{'key':'stele-auth/token/ci','body':'sha256 " + token.sha256() + "'}");
      tab.ok("facts/put", "{'key':'stele-auth/role/ci','body':'read desired/'}");
      tab.ok("facts/put", "{'key':'stele-auth/grant/ci','body':'name token:ci\\nrole ci'}");
      // After a linearizable read, this node has applied the grant.
      tab.ok("facts/get", "{'key':'stele-auth/grant/ci'}");
    }
    Path file = Files.writeString(directory.resolve("token"), token.text());
    try (Tab tab = new Tab(new ClientFiles(admin.authorities(), null, null, file))) {
      tab.ok("facts/list", "{'prefix':'desired/'}");
      assertThat(send(tab.call("facts/put", "{'key':'desired/a','body':{}}")).body())
          .contains("FORBIDDEN", "token:ci may not write desired/a");
      assertThat(send(tab.call("facts/put", "{'ifRevison':1}")).body())
          .contains("\"field\":\"ifRevison\"");
    }
  }

  @Test
  void etcdKeysAreListedReadAndWatched() throws Exception {
    try (Tab tab = new Tab(admin);
        BufferedReader watch = tab.watch(STAY + ",'selector':{'prefix':'stele-etcd/='}")) {
      assertThat(watch.readLine()).contains("created");
      ManagedChannel etcd = tab.connector.connect(cluster.etcdEndpoints().get(0));
      PutRequest put =
          PutRequest.newBuilder()
              .setKey(ByteString.copyFromUtf8("/a b/c"))
              .setValue(ByteString.copyFromUtf8("1"))
              .build();
      long revision =
          KVGrpc.newBlockingStub(etcd)
              .withDeadlineAfter(MAX_WAIT)
              .put(put)
              .getHeader()
              .getRevision();
      etcd.shutdownNow();

      JsonNode fact = tab.ok("facts/get", "{'key':'stele-etcd/=/=a!20b/=c'}").get("fact");
      assertThat(fact.at("/body/base64").asString()).isEqualTo("MQ==");
      assertThat(fact.get("modRevision").asLong()).isEqualTo(revision);
      assertThat(next(watch, "events").at("/events/0/fact")).isEqualTo(fact);
      assertThat(
              tab.ok("facts/list", "{'prefix':'stele-etcd/=/=','delimiter':'/='}")
                  .at("/prefixes/0")
                  .asString())
          .isEqualTo("stele-etcd/=/=a!20b/=");
    }
  }

  @Test
  void aStreamCarriesLargeResponsesAndEndsWithItsLastWatch() throws Exception {
    try (Tab tab = new Tab(admin)) {
      tab.ok("facts/put", "{'key':'kind/big','body':{'bodyType':'JSON','maxBodyBytes':262144}}");
      try (BufferedReader watch = tab.watch(STAY + ",'selector':{'prefix':'big/'}")) {
        for (int i = 0; i < 4; i++) {
          tab.ok("facts/put", "{'key':'big/" + i + "','body':'" + "x".repeat(200_000) + "'}");
        }
        assertThat(watch.lines().anyMatch(line -> line.contains("big/3"))).isTrue();
      }
      try (BufferedReader refused = tab.watch("'selector':{'kinds':['unknown']}")) {
        assertThat(refused.lines().toList()).singleElement().asString().contains("UNKNOWN_KIND");
      }
    }
  }

  @Test
  void failsOverFromADeadNodeAndServesLocalReadsFromTheLastOne() throws Exception {
    try (Tab tab = new Tab(admin);
        BufferedReader watch = tab.watch(STAY)) {
      assertThat(tab.node()).isZero();
      cluster.kill(0);
      assertThat(next(watch, "error").get("message").asString()).isNotEmpty();
      tab.ok("facts/put", "{'key':'desired/moved','body':{}}");
      int second = tab.node();
      cluster.kill(second);
      assertThat(tab.node()).isEqualTo(3 - second);
      cluster.kill(3 - second);
      await()
          .atMost(MAX_WAIT)
          .untilAsserted(() ->
              assertThat(send(tab.call("facts/list", "{}")).body())
                  .contains("NO_QUORUM", "cannot reach any node"));
      cluster.mend();
      assertThat(tab.ok("facts/get", "{'key':'desired/moved'}").has("fact")).isTrue();
    }
  }

  @Test
  void failsOverFromAPartitionedNode() throws Exception {
    try (Tab tab = new Tab(admin)) {
      cluster.isolate(tab.node());
      assertThat(tab.ok("facts/list", "{'limit':1}").at("/header/member").asString())
          .isIn("n1", "n2");
    }
  }

  @Test
  void theCommandOpensALinkThatWorks(@TempDir Path directory) throws Exception {
    Path browser =
        Files.writeString(
            directory.resolve("browser"),
            "#!/bin/sh\nprintf %s \"$1\" >\"$0.new\" && mv \"$0.new\" \"$0.link\"\n");
    assertThat(browser.toFile().setExecutable(true)).isTrue();
    CompletableFuture<CliRun.Result> result = new CompletableFuture<>();
    Thread command = new Thread(() -> result.complete(run(browser, 0)));
    command.start();
    URI link;
    try {
      Path opened = directory.resolve("browser.link");
      await().atMost(MAX_WAIT).until(() -> Files.exists(opened) || result.isDone());
      assertThat(result).isNotDone();
      link = URI.create(Files.readString(opened));
      assertThat(send(post(link.resolve("session"), code(link))).body()).contains("secret");
      CliRun.Result taken = run(browser, link.getPort());
      assertThat(taken.code()).isEqualTo(2);
      assertThat(taken.err()).contains("cannot listen on port " + link.getPort());
    } finally {
      command.interrupt();
    }
    assertThat(result.get().code()).isZero();
    assertThat(result.get().out()).contains("Console: " + link, "For another tab");
  }

  private static CliRun.Result run(Path browser, int port) {
    CliRun cli = new CliRun(terminal -> new CommandLine(new ConsoleCommand()));
    cli.environment.put("BROWSER", browser.toString());
    return cli.run(
        "--endpoints=" + cluster.endpoints().get(0),
        "--ca=" + admin.authorities(),
        "--cert=" + admin.certificate(),
        "--cert-key=" + admin.key(),
        "--timeout=60s",
        "--port=" + port);
  }

  private static String code(URI link) {
    return "{'code':'" + link.getFragment().substring("code=".length()) + "'}";
  }

  private static HttpRequest.Builder post(URI target, String json) {
    return HttpRequest.newBuilder(target)
        .header("Content-Type", "application/json")
        .POST(BodyPublishers.ofString(json.replace('\'', '"')));
  }

  private static HttpResponse<String> send(HttpRequest.Builder request) throws Exception {
    return HTTP.send(request.build(), BodyHandlers.ofString());
  }

  /** The next line that has {@code field}. */
  private static JsonNode next(BufferedReader watch, String field) throws Exception {
    while (true) {
      String line = watch.readLine();
      assertThat(line).as("a line with %s", field).isNotNull();
      if (Json.read(line).has(field)) {
        return Json.read(line).get(field);
      }
    }
  }

  /** A proxy that was given only the first node, and a page that has signed in. */
  private static final class Tab implements AutoCloseable {
    final List<String> links = new CopyOnWriteArrayList<>();
    final NodeConnector connector;
    final ConsoleProxy proxy;
    final URI link;
    final String secret;

    Tab(ClientFiles files) throws Exception {
      connector = new NodeConnector(Optional.of(files), MAX_WAIT);
      proxy =
          new ConsoleProxy(0, cluster.endpoints().subList(0, 1), connector, MAX_WAIT, links::add);
      link = URI.create(proxy.link());
      secret = Json.read(send(post("/ui/session", code(link))).body()).get("secret").asString();
    }

    HttpRequest.Builder post(String path, String json) {
      return ConsoleProxyTest.post(link.resolve(path), json);
    }

    HttpRequest.Builder call(String route, String json) {
      return post("/v1/" + route, json).header("Authorization", "Bearer " + secret);
    }

    /** Repeats the call while the cluster is unavailable, as the page does. */
    JsonNode ok(String route, String json) throws Exception {
      HttpResponse<String> response =
          await()
              .pollDelay(Duration.ZERO)
              .atMost(MAX_WAIT)
              .until(() -> send(call(route, json)), it -> it.statusCode() < 503);
      assertThat(response.statusCode()).as(response.body()).isEqualTo(200);
      return Json.read(response.body());
    }

    int node() throws Exception {
      JsonNode read = ok("facts/list", "{'limit':1,'read':{'local':{}}}");
      return Integer.parseInt(read.at("/header/member").asString().substring(1));
    }

    BufferedReader watch(String fields) throws Exception {
      ok("facts/list", "{'limit':1}");
      HttpRequest request = call("watch/watch", "{'create':{'watchId':1," + fields + "}}").build();
      return new BufferedReader(
          new InputStreamReader(
              HTTP.send(request, BodyHandlers.ofInputStream()).body(), StandardCharsets.UTF_8));
    }

    @Override
    public void close() {
      proxy.close();
      connector.close();
    }
  }
}
