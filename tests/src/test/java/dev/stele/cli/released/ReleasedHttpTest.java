// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.released;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.testing.FreePorts;
import dev.stele.testsupport.ReleasedInterface;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/**
 * The JSON API keeps the routes and fields of 1.2.0. On that release's data, the JSON API and the
 * etcd listener give that release's responses, to which they may add fields.
 */
@Tag("integration")
final class ReleasedHttpTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final HttpClient HTTP =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

  /** Their values depend on time, ports or elections, or are prose that may be reworded. */
  private static final Set<String> VARYING =
      Set.of(
          "raft_term",
          "term",
          "TTL",
          "remainingMillis",
          "storeTimeMillis",
          "timeMillis",
          "leaderContactAgeMillis",
          "leaderEndpoint",
          "nodesHash",
          "message");

  @TempDir Path directory;
  private int port;

  @Test
  void routesAndResponsesAreKept() throws Exception {
    ReleasedInterface requests = new ReleasedInterface("requests.txt");
    Released.unpack(requests.path().resolveSibling("data.zip"), directory);
    port = FreePorts.findRow(5);
    try (StoreServer server = StoreServer.start(config())) {
      assertThat(server.awaitReady(TIMEOUT)).isTrue();
      List<String> responses = new ArrayList<>();
      for (String request : requests.lines()) {
        if (!request.isBlank() && !request.startsWith("#")) {
          responses.addAll(Released.section(request, describe(send(request))));
        }
      }
      List<String> routes = routes(JSON.readTree(send("GET /v1/openapi.json").body()));
      Released.assertKept("routes.txt", routes, line -> true);
      Released.assertKept("responses.txt", responses, line -> true);
    }
  }

  private StoreConfig config() {
    return StoreConfig.builder()
        .dataDir(directory)
        .ports(port)
        .set("etcd.listen", "127.0.0.1:" + (port + 3))
        .set("web.listen", "127.0.0.1:" + (port + 4))
        .set("raft.min-free-space", "0B")
        .set("storage.reserve", "0B")
        .build();
  }

  /** Sends "METHOD PATH [BODY]" to the listener that serves the path. */
  private HttpResponse<String> send(String request) throws IOException, InterruptedException {
    String[] parts = request.split(" ", 3);
    int listener = port + (parts[1].startsWith("/v1/") ? 4 : 3);
    return HTTP.send(
        HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + listener + parts[1]))
            .method(parts[0], HttpRequest.BodyPublishers.ofString(parts.length > 2 ? parts[2] : ""))
            .header("Content-Type", "application/json")
            .header("Stele-Timeout", "30s")
            .timeout(TIMEOUT)
            .build(),
        HttpResponse.BodyHandlers.ofString());
  }

  private static Stream<String> describe(HttpResponse<String> response) throws IOException {
    List<String> lines = new ArrayList<>(List.of("status " + response.statusCode()));
    flatten("", JSON.readTree(response.body()), lines);
    return lines.stream();
  }

  private static void flatten(String path, JsonNode node, List<String> lines) {
    if (node.isObject() && !node.isEmpty()) {
      node.properties().forEach(it -> flatten(path + "/" + it.getKey(), it.getValue(), lines));
    } else if (node.isArray()) {
      lines.add(path + " has " + node.size());
      for (int i = 0; i < node.size(); i++) {
        flatten(path + "/" + i, node.get(i), lines);
      }
    } else if (node.isObject() || VARYING.contains(path.substring(path.lastIndexOf('/') + 1))) {
      lines.add(path + " is " + node.getNodeType());
    } else {
      lines.add(path + " = " + node);
    }
  }

  /** Every operation with its parameters and messages, and every message with its fields. */
  private static List<String> routes(JsonNode openApi) {
    List<String> lines = new ArrayList<>();
    for (var route : openApi.path("paths").properties()) {
      for (var method : route.getValue().properties()) {
        JsonNode operation = method.getValue();
        List<String> parts = new ArrayList<>(operation.findValuesAsString("$ref"));
        parts.add("id " + operation.path("operationId").asString());
        operation.path("parameters").findValuesAsString("name").forEach(it -> parts.add("?" + it));
        lines.addAll(Released.section(method.getKey() + " " + route.getKey(), parts.stream()));
      }
    }
    for (var schema : openApi.at("/components/schemas").properties()) {
      List<String> parts = new ArrayList<>();
      schema.getValue().path("enum").forEach(value -> parts.add(value.asString()));
      for (var field : schema.getValue().path("properties").properties()) {
        List<String> type = new ArrayList<>(field.getValue().findValuesAsString("type"));
        type.addAll(field.getValue().findValuesAsString("$ref"));
        parts.add(field.getKey() + " " + String.join(" ", type));
      }
      lines.addAll(Released.section(schema.getKey(), parts.stream()));
    }
    return lines.stream().map(line -> line.replace("#/components/", "")).toList();
  }
}
