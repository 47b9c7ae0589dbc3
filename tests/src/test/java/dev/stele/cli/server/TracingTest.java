// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.protobuf.ByteString;
import dev.stele.cli.server.Collector.Received;
import dev.stele.client.Fact;
import dev.stele.client.Keys;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.Watch;
import dev.stele.client.WatchEvent;
import dev.stele.client.controller.Controller;
import dev.stele.client.controller.Next;
import dev.stele.client.kind.DesiredState;
import dev.stele.client.kind.Kinds;
import dev.stele.proto.etcd.KVGrpc;
import dev.stele.proto.etcd.PutRequest;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.testing.FreePorts;
import dev.stele.server.testing.proxy.TcpProxy;
import dev.stele.server.testing.proxy.TcpProxy.Route;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import io.grpc.Metadata;
import io.grpc.stub.MetadataUtils;
import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationHandler.FirstMatchingCompositeObservationHandler;
import io.micrometer.observation.ObservationRegistry;
import io.micrometer.tracing.handler.DefaultTracingObservationHandler;
import io.micrometer.tracing.handler.PropagatingReceiverTracingObservationHandler;
import io.micrometer.tracing.handler.PropagatingSenderTracingObservationHandler;
import io.micrometer.tracing.otel.bridge.OtelCurrentTraceContext;
import io.micrometer.tracing.otel.bridge.OtelPropagator;
import io.micrometer.tracing.otel.bridge.OtelTracer;
import io.opentelemetry.api.trace.Tracer;
import io.opentelemetry.api.trace.propagation.W3CTraceContextPropagator;
import io.opentelemetry.context.propagation.ContextPropagators;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Three nodes and an application with Micrometer Tracing send their spans to one collector. */
@Tag("integration")
final class TracingTest {
  private static final Duration MAX_WAIT = Duration.ofSeconds(60);
  private static final String PUT = "stele.v1.Facts/Put";
  private static final String REQUEST = "stele.client.requests";
  private static final String NODE = "service.instance.id";
  private static final List<StoreServer> NODES = new ArrayList<>();
  private static final List<TraceExport> EXPORTS = new ArrayList<>();
  private static final ObservationRegistry OBSERVATIONS = ObservationRegistry.create();

  @TempDir static Path directory;
  private static Collector collector;
  private static OtelTracer application;

  @BeforeAll
  static void start() throws IOException, InterruptedException {
    collector = new Collector();
    List<String> at = FreePorts.find(12).stream().map(port -> "127.0.0.1:" + port).toList();
    String members =
        IntStream.range(0, 3)
            .mapToObj(i -> "n" + i + "=" + at.get(i) + "/" + at.get(3 + i))
            .collect(Collectors.joining(","));
    for (int i = 0; i < 3; i++) {
      StoreConfig config =
          StoreConfig.builder()
              .dataDir(directory.resolve("n" + i))
              .set("node.id", "n" + i)
              .set("cluster.nodes", members)
              .set("cluster.secret", "s".repeat(16))
              .set("api.listen", at.get(i))
              .set("raft.listen", at.get(3 + i))
              .set("etcd.listen", at.get(6 + i))
              .set("web.listen", at.get(9 + i))
              .set("http.listen", "127.0.0.1:0")
              .set("raft.election-timeout-min", "3s")
              .set("raft.election-timeout-max", "5s")
              .set("raft.min-free-space", "0B")
              .set("storage.reserve", "0B")
              .set("log.slow", "0s")
              .set("trace.endpoint", collector.endpoint())
              .build();
      NODES.add(StoreServer.start(config, traced(config)));
    }
    observeAsSpringBootDoes();
    for (StoreServer node : NODES) {
      assertThat(node.awaitReady(MAX_WAIT)).isTrue();
    }
  }

  private static StoreServer.Options traced(StoreConfig config) {
    TraceExport export = new TraceExport(config);
    EXPORTS.add(export);
    return export.addTo(StoreServer.Options.embedded());
  }

  private static void observeAsSpringBootDoes() {
    Tracer tracer =
        traced(StoreConfig.of(Map.of("trace.endpoint", collector.endpoint())))
            .openTelemetry()
            .orElseThrow()
            .getTracer("application");
    application = new OtelTracer(tracer, new OtelCurrentTraceContext(), event -> {});
    OtelPropagator w3c =
        new OtelPropagator(
            ContextPropagators.create(W3CTraceContextPropagator.getInstance()), tracer);
    OBSERVATIONS
        .observationConfig()
        // Requests outside a test's trace must not use up the nodes' rate limit.
        .observationPredicate((name, context) ->
            !name.equals(REQUEST) || OBSERVATIONS.getCurrentObservation() != null)
        .observationHandler(
            new FirstMatchingCompositeObservationHandler(
                new PropagatingSenderTracingObservationHandler<>(application, w3c),
                new PropagatingReceiverTracingObservationHandler<>(application, w3c),
                new DefaultTracingObservationHandler(application)));
  }

  @AfterAll
  static void stop() {
    NODES.parallelStream().forEach(StoreServer::kill);
    EXPORTS.forEach(TraceExport::close);
    collector.close();
  }

  private static StoreServer node(boolean leads) {
    return await()
        .atMost(MAX_WAIT)
        .until(
            () ->
                NODES.stream()
                    .filter(node -> node.leadership().standing().ready() == leads)
                    .findFirst(),
            Optional::isPresent)
        .orElseThrow();
  }

  private static StoreClient client(Object endpoint) {
    return StoreClient.builder()
        .endpoints(endpoint.toString())
        .discovery(false)
        .requestTimeout(MAX_WAIT)
        .observationRegistry(OBSERVATIONS)
        .build();
  }

  /** Runs {@code work} in a new trace, and returns the id of its root span. */
  private static String inTrace(Runnable work) {
    return Observation.createNotStarted("deploy", OBSERVATIONS)
        .observe(() -> {
          work.run();
          return application.currentSpan().context().spanId();
        });
  }

  private static CompletableFuture<Fact<DesiredState>> put(StoreClient client, String name) {
    return client.facts().put(Keys.desired(name), DesiredState.replicas(1));
  }

  private static List<Received> children(Received parent, String name, int count) {
    return await(name)
        .atMost(MAX_WAIT)
        .until(
            () -> collector.spans(it -> it.parent().equals(parent.id()) && it.name().equals(name)),
            found -> found.size() >= count);
  }

  @Test
  void oneTraceRunsThroughAFollowerTheLeaderAndAController() {
    StoreServer follower = node(false);
    Set<String> reconciled = ConcurrentHashMap.newKeySet();
    try (StoreClient writer = client(follower.apiAddress());
        StoreClient operator = client(follower.apiAddress());
        Controller controller =
            operator
                .controller("web")
                .of(Kinds.DESIRED, "prod/")
                .wakes(Kinds.DESIRED, "shared/", fact -> Set.of("prod/dependent"))
                .start(pass -> {
                  put(operator, "status/" + pass.key().name()).join();
                  reconciled.add(pass.key().name());
                  return Next.done();
                })) {
      put(writer, "prod/first").join();
      await().atMost(MAX_WAIT).until(() -> reconciled.contains("prod/first"));

      Received request = collector.child(inTrace(() -> put(writer, "prod/web").join()), REQUEST);
      Received atFollower = collector.child(request.id(), PUT);
      Received atLeader = collector.child(atFollower.id(), PUT);
      Received pass = collector.child(atLeader.id(), "stele.reconcile");
      Received reaction = collector.child(collector.child(pass.id(), REQUEST).id(), PUT);

      assertThat(atFollower.attributes())
          .containsEntry(NODE, follower.nodeId())
          .containsEntry("stele.key", "desired/prod/web");
      assertThat(atLeader.attributes()).containsEntry(NODE, node(true).nodeId());
      assertThat(children(atFollower, "forward", 1)).hasSize(1);
      assertThat(children(atLeader, "commit", 1)).hasSize(1);
      assertThat(children(atLeader, "stele.apply", 3))
          .extracting(span -> span.attributes().get(NODE))
          .containsExactlyInAnyOrder("n0", "n1", "n2");
      assertThat(reaction.attributes()).containsEntry("stele.key", "desired/status/prod/web");
      assertThat(List.of(atFollower, atLeader, pass, reaction))
          .extracting(Received::trace)
          .containsOnly(request.trace());

      Received shared = collector.child(inTrace(() -> put(writer, "shared/a").join()), REQUEST);
      Received written = collector.child(collector.child(shared.id(), PUT).id(), PUT);
      assertThat(collector.child(written.id(), "stele.reconcile").attributes())
          .containsEntry("key", "prod/dependent");
      assertThat(controller.status().problems()).isEmpty();
    }
  }

  @Test
  void aRetryAfterALostResponseStaysInTheTraceAndIsAppliedOnce() throws IOException {
    Route route = Route.to(node(false).apiAddress().toString());
    try (TcpProxy proxy = new TcpProxy(() -> route);
        StoreClient writer = client(proxy.address())) {
      put(writer, "retry/first").join();
      route.responses().cut();
      AtomicReference<CompletableFuture<Fact<DesiredState>>> write = new AtomicReference<>();
      String root = inTrace(() -> write.set(put(writer, "retry/web")));
      Predicate<Received> served = span -> span.attributes().containsValue("desired/retry/web");
      await().atMost(MAX_WAIT).until(() -> collector.spans(served).size() >= 2);
      assertThat(write.get()).isNotDone();
      proxy.disconnect();
      route.responses().heal();

      assertThat(write.get().join().version()).isOne();
      Received request = collector.child(root, REQUEST);
      List<Received> atLeader =
          children(request, PUT, 2).stream()
              .map(attempt -> collector.child(attempt.id(), PUT))
              .toList();
      assertThat(atLeader).extracting(Received::trace).containsOnly(request.trace());
      assertThat(children(atLeader.get(0), "stele.apply", 3))
          .containsExactlyElementsOf(
              collector.spans(span ->
                  span.trace().equals(request.trace()) && span.name().equals("stele.apply")));
    }
  }

  @Test
  void concurrentWritesKeepTheirOwnContextsInSharedBatchesAndEntries() {
    try (StoreClient client = client(node(true).apiAddress())) {
      long first = put(client, "busy-first").join().modRevision();
      Map<String, String> roots = new HashMap<>();
      List<CompletableFuture<Fact<DesiredState>>> writes = new ArrayList<>();
      for (int i = 0; i < 40; i++) {
        String name = "busy/" + i;
        roots.put("desired/" + name, inTrace(() -> writes.add(put(client, name))));
      }
      writes.forEach(CompletableFuture::join);
      List<WatchEvent> events = new CopyOnWriteArrayList<>();
      Watch watch =
          client
              .watch(Selector.prefix("desired/busy/"))
              .from(first)
              .start(batch -> events.addAll(batch.events()));
      await().atMost(MAX_WAIT).until(() -> events.size() == roots.size());
      watch.close();

      for (WatchEvent event : events) {
        Received write =
            collector.child(collector.child(roots.get(event.key().text()), REQUEST).id(), PUT);
        assertThat(event.traceparent()).isEqualTo("00-" + write.trace() + "-" + write.id() + "-01");
      }
    }
  }

  @Test
  void jsonAndEtcdClientsSendTheStandardHeader() throws IOException, InterruptedException {
    StoreConfig follower = node(false).config();
    String json = "http://" + follower.web().listen().orElseThrow() + "/v1/facts/put";
    String fact = "{\"key\":\"desired/json\",\"body\":{\"replicas\":1}}";
    post(json, fact, "not hexadecimal!");
    post(json, fact, "1".repeat(16));
    Metadata headers = new Metadata();
    headers.put(
        Metadata.Key.of("traceparent", Metadata.ASCII_STRING_MARSHALLER),
        traceparent("2".repeat(16)));
    ManagedChannel etcd =
        ManagedChannelBuilder.forAddress("127.0.0.1", follower.etcd().listen().orElseThrow().port())
            .usePlaintext()
            .intercept(MetadataUtils.newAttachHeadersInterceptor(headers))
            .build();
    try {
      PutRequest put = PutRequest.newBuilder().setKey(ByteString.copyFromUtf8("a")).build();
      assertThat(KVGrpc.newBlockingStub(etcd).withDeadlineAfter(MAX_WAIT).put(put).hasHeader())
          .isTrue();
    } finally {
      etcd.shutdownNow();
    }

    Received viaJson = collector.child("1".repeat(16), PUT);
    assertThat(children(collector.child(viaJson.id(), PUT), "stele.apply", 3)).hasSize(3);
    Received viaEtcd = collector.child("2".repeat(16), "etcdserverpb.KV/Put");
    Received forwarded = collector.child(viaEtcd.id(), "stele.peer.v1.EtcdPeer/Forward");
    assertThat(children(forwarded, "stele.apply", 3)).hasSize(3);
  }

  private static String traceparent(String span) {
    return "00-" + span + span + "-" + span + "-01";
  }

  /** Makes a successful call as a child of {@code span}. */
  static void post(String url, String json, String span) throws IOException, InterruptedException {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create(url))
            .version(HttpClient.Version.HTTP_1_1)
            .header("Content-Type", "application/json")
            .header("traceparent", traceparent(span))
            .POST(HttpRequest.BodyPublishers.ofString(json))
            .build();
    HttpResponse<String> response =
        HttpClient.newHttpClient().send(request, HttpResponse.BodyHandlers.ofString());
    assertThat(response.statusCode()).as(response.body()).isEqualTo(200);
  }
}
