// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.ui;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.cli.PatientClient;
import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.DesiredState;
import dev.stele.server.testing.LocalCluster;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.Base64;
import java.util.Map;

/** Three nodes without TLS that serve the console, and a client. */
record WebCluster(LocalCluster nodes, StoreClient store) implements AutoCloseable {
  private static final HttpClient HTTP =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

  static WebCluster start() throws InterruptedException {
    LocalCluster nodes =
        LocalCluster.start(
            3,
            Map.of(
                "web.listen",
                LocalCluster.FREE_PORT,
                "etcd.listen",
                LocalCluster.FREE_PORT,
                "log.slow",
                "1ms"));
    return new WebCluster(nodes, PatientClient.connect(nodes));
  }

  String url(int node, String route) {
    return "http://" + nodes.webEndpoints().get(node) + "/ui/#/" + route;
  }

  /** Returns the revision. */
  long desire(String name, int replicas) {
    return store
        .facts()
        .put(Keys.desired(name), DesiredState.replicas(replicas))
        .join()
        .modRevision();
  }

  long put(String key, String body) {
    return store.facts().put(Keys.raw(key), body.getBytes(UTF_8)).join().modRevision();
  }

  <T> T body(FactKey<T> key) {
    return store.facts().get(key).join().fact().orElseThrow().body();
  }

  /** An idempotent call of the JSON API. */
  void call(String method, String json) {
    post(nodes.webEndpoints().get(0) + "/v1/" + method, json);
  }

  void putThroughEtcd(String key, String value) {
    Base64.Encoder base64 = Base64.getEncoder();
    post(
        nodes.etcdEndpoints().get(0) + "/v3/kv/put",
        "{\"key\":\"%s\",\"value\":\"%s\"}"
            .formatted(
                base64.encodeToString(key.getBytes(UTF_8)),
                base64.encodeToString(value.getBytes(UTF_8))));
  }

  private static void post(String target, String json) {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create("http://" + target))
            .header("Content-Type", "application/json")
            .POST(HttpRequest.BodyPublishers.ofString(json))
            .build();
    Browser.eventually(() -> {
      HttpResponse<String> response = HTTP.send(request, HttpResponse.BodyHandlers.ofString());
      assertThat(response.statusCode()).as(response.body()).isEqualTo(200);
    });
  }

  @Override
  public void close() {
    store.close();
    nodes.close();
  }
}
