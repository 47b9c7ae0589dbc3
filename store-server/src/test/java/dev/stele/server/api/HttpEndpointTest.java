// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.assertj.core.api.Assertions.within;

import dev.stele.server.core.model.Reason;
import dev.stele.server.diagnostics.HttpListener;
import dev.stele.server.diagnostics.HttpListener.HttpSettings;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.ReadIndex;
import dev.stele.server.request.Readiness;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.SocketException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

@Tag("integration")
final class HttpEndpointTest {
  private final PrometheusMeterRegistry metrics =
      new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
  private final HttpClient client = HttpClient.newHttpClient();
  private TestNode node;
  private Readiness readiness;
  private HttpListener endpoint;

  @BeforeEach
  void start() throws IOException {
    node = TestNode.formed("n1");
    readiness = new Readiness(node.context);
    endpoint =
        HttpListener.start(
            new HttpSettings("127.0.0.1", 0, false),
            node.context,
            readiness,
            node.server().etcdHealth(),
            metrics);
  }

  @AfterEach
  void stop() {
    endpoint.close();
    node.close();
  }

  private HttpRequest request(String method, String path) {
    return HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + endpoint.port() + path))
        .method(method, HttpRequest.BodyPublishers.noBody())
        .timeout(Duration.ofSeconds(20))
        .build();
  }

  private HttpResponse<String> send(String method, String path)
      throws IOException, InterruptedException {
    return client.send(request(method, path), BodyHandlers.ofString());
  }

  @Test
  void metricsAreInPrometheusFormat() throws Exception {
    metrics.counter("stele.rejected", "reason", "FENCED").increment();
    HttpResponse<String> response = send("GET", "/metrics");
    assertThat(response.statusCode()).isEqualTo(200);
    assertThat(response.headers().firstValue("Content-Type").orElseThrow())
        .startsWith("text/plain; version=0.0.4");
    assertThat(response.body()).contains("stele_rejected_total{reason=\"FENCED\"} 1.0");
  }

  @Test
  void everyResponseIncludesCurrentTime() throws Exception {
    String date = send("GET", "/livez").headers().firstValue("Date").orElseThrow();
    assertThat(ZonedDateTime.parse(date, DateTimeFormatter.RFC_1123_DATE_TIME).toInstant())
        .isCloseTo(Instant.now(), within(1, ChronoUnit.MINUTES));
  }

  @Test
  void theVersionIsJson() throws Exception {
    JsonNode json = new ObjectMapper().readTree(send("GET", "/version").body());
    assertThat(json.get("version").asString()).isEqualTo("1.2.3");
    assertThat(json.get("node").asString()).isEqualTo("n1");
    assertThat(json.get("clusterId").asString()).isEqualTo("cluster-1");
    assertThat(json.get("epoch").asLong()).isEqualTo(3);
  }

  @Test
  void aLeaderThatAppliedIsReady() throws Exception {
    assertThat(send("GET", "/readyz").statusCode()).isEqualTo(200);
  }

  @Test
  void aNodeThatIsNotReadySaysWhyAndIsAlive() throws Exception {
    saysWhy(TestNode.following(Optional.empty()), "no leader is known");
    saysWhy(follower(2_001, 0), "no contact with the leader for 2001 ms");
    saysWhy(follower(Long.MAX_VALUE, 0), "no contact with a leader yet");
    saysWhy(
        new Leadership.Standing(Leadership.Role.LEADER, 7, Optional.of("n1"), false, 0, 0),
        "not applied an entry of its own term");
    assertThat(send("GET", "/livez").statusCode()).isEqualTo(200);
  }

  @Test
  void stoppingNodeIsNotReadyWhileDrainingCalls() throws Exception {
    readiness.stop();
    HttpResponse<String> response = send("GET", "/readyz");
    assertThat(response.statusCode()).isEqualTo(503);
    assertThat(response.body()).contains("is stopping");
  }

  @Test
  void followerAtLagThresholdIsReady() throws Exception {
    node.standing = follower(2_000, 500);
    assertThat(send("GET", "/readyz").statusCode()).isEqualTo(200);
    node.nanos.addAndGet(Readiness.MAX_UNAPPLIED.toNanos());
    assertThat(send("GET", "/readyz").statusCode()).isEqualTo(200);
  }

  @Test
  void aFollowerThatAppliesNothingForMoreThanASecondIsNotReady() throws Exception {
    node.standing = follower(10, 500);
    assertThat(send("GET", "/readyz").statusCode()).isEqualTo(200);
    node.nanos.addAndGet(Readiness.MAX_UNAPPLIED.toNanos() + 1);
    saysWhy(follower(10, 700), "has lagged behind the commit index for 1000 ms: 700 entries");
  }

  @Test
  void aFollowerThatAppliesWhileMoreIsCommittedStaysReady() throws Exception {
    for (int second = 1; second <= 5; second++) {
      node.standing = follower(10, node.store.applied().index() + 1);
      assertThat(send("GET", "/readyz").statusCode()).isEqualTo(200);
      node.compact(0);
      node.nanos.addAndGet(Readiness.MAX_UNAPPLIED.toNanos() + 1);
    }
  }

  @Test
  void nodeIsReadyOnceItAppliesWritesFromBeforeItsStart() throws Exception {
    var admission = new CompletableFuture<ReadIndex.Admission>();
    node.gate =
        new TestNode.OpenGate() {
          @Override
          public CompletableFuture<Admission> linearizable(long deadlineNanos) {
            return admission;
          }
        };
    saysWhy(follower(10, 3), "acknowledged before it started: 3 entries");
    admission.complete(new ReadIndex.Denied(Reason.NO_QUORUM, "nobody answers"));
    saysWhy(follower(10, 3), "acknowledged before it started");
    node.gate = new TestNode.OpenGate();
    assertThat(send("GET", "/readyz").statusCode()).isEqualTo(200);
    node.gate = null;
    assertThat(send("GET", "/readyz").statusCode()).as("asked once").isEqualTo(200);
  }

  /** {@code behind}: entries beyond what the node applied, which is entry 0 or so. */
  private static Leadership.Standing follower(long ageMillis, long behind) {
    return new Leadership.Standing(
        Leadership.Role.FOLLOWER, 7, Optional.of("n2"), false, ageMillis, behind);
  }

  private void saysWhy(Leadership.Standing standing, String why) throws Exception {
    node.standing = standing;
    HttpResponse<String> response = send("GET", "/readyz");
    assertThat(response.statusCode()).isEqualTo(503);
    assertThat(response.body()).contains(why);
  }

  @ParameterizedTest
  @ValueSource(strings = {"/", "/metrics/", "/metricsx", "/livez/a", "/readyz%2f", "/../version"})
  void unknownPathReturnsNotFound(String path) throws Exception {
    assertThat(send("GET", path).statusCode()).isEqualTo(404);
  }

  @ParameterizedTest
  @ValueSource(strings = {"POST", "PUT", "DELETE", "OPTIONS"})
  void onlyGetAndHeadAreAllowed(String method) throws Exception {
    HttpResponse<String> response = send(method, "/metrics");
    assertThat(response.statusCode()).isEqualTo(405);
    assertThat(response.headers().firstValue("Allow")).contains("GET, HEAD");
  }

  @Test
  void headReturnsLengthWithoutBody() throws Exception {
    HttpResponse<String> response = send("HEAD", "/livez");
    assertThat(response.statusCode()).isEqualTo(200);
    assertThat(response.body()).isEmpty();
    assertThat(response.headers().firstValue("Content-Length")).contains("3");
  }

  @Test
  void partialRequestsDoNotBlockOthers() throws Exception {
    List<Socket> halves = new ArrayList<>();
    try {
      for (int i = 0; i < 100; i++) {
        Socket half = new Socket(InetAddress.getLoopbackAddress(), endpoint.port());
        halves.add(half);
        half.getOutputStream().write("GET /livez HTTP/1.1\r\nHos".getBytes(StandardCharsets.UTF_8));
      }
      assertThat(send("GET", "/livez").statusCode()).isEqualTo(200);
      halves.get(0).setSoTimeout(5_000);
      assertThat(
              catchThrowable(() -> assertThat(halves.get(0).getInputStream().read()).isNegative()))
          .as("the oldest was closed, or reset")
          .satisfiesAnyOf(
              it -> assertThat(it).isNull(),
              it -> assertThat(it).isInstanceOf(SocketException.class));
    } finally {
      for (Socket half : halves) {
        half.close();
      }
    }
  }

  @Test
  void healthDoesNotWaitBehindAScrape() throws Exception {
    CountDownLatch gathered = new CountDownLatch(1);
    metrics.gauge(
        "slow",
        gathered,
        latch -> {
          try {
            latch.await();
          } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
          }
          return 1;
        });
    List<CompletableFuture<HttpResponse<String>>> scrapes =
        Stream.generate(() -> client.sendAsync(request("GET", "/metrics"), BodyHandlers.ofString()))
            .limit(3)
            .toList();
    assertThat(send("GET", "/livez").statusCode()).isEqualTo(200);
    assertThat(send("GET", "/readyz").statusCode()).isEqualTo(200);
    gathered.countDown();
    for (CompletableFuture<HttpResponse<String>> scrape : scrapes) {
      assertThat(scrape.join().body()).contains("slow 1.0");
    }
  }

  @Test
  void nonHttpInputIsRejected() throws Exception {
    try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), endpoint.port())) {
      socket.getOutputStream().write("hello\r\n\r\n".getBytes(StandardCharsets.UTF_8));
      assertThat(new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8))
          .startsWith("HTTP/1.1 400 ");
    }
  }

  @Test
  void portInUseIsReportedAndLeaksNothing() {
    assertThatThrownBy(() ->
            HttpListener.start(
                new HttpSettings("127.0.0.1", endpoint.port(), false),
                node.context,
                readiness,
                node.server().etcdHealth(),
                metrics))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("Address already in use");
  }

  @Test
  void aClosedEndpointRefusesConnections() {
    endpoint.close();
    assertThatThrownBy(() -> send("GET", "/livez")).isInstanceOf(ConnectException.class);
  }
}
