// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Message;
import dev.stele.proto.peer.v1.PeerGrpc;
import dev.stele.proto.v1.ClaimsGrpc;
import dev.stele.proto.v1.ClusterGrpc;
import dev.stele.proto.v1.DiagnosticsGrpc;
import dev.stele.proto.v1.FactsGrpc;
import dev.stele.proto.v1.LeasesGrpc;
import dev.stele.proto.v1.MaintenanceGrpc;
import dev.stele.proto.v1.MembersGrpc;
import dev.stele.proto.v1.TenantsGrpc;
import dev.stele.proto.v1.WatchGrpc;
import dev.stele.server.api.json.JsonRoutes;
import dev.stele.server.api.json.MessageWriter;
import dev.stele.server.common.MoreInTheLongRun;
import io.grpc.CallOptions;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.health.v1.HealthGrpc;
import io.grpc.reflection.v1.ServerReflectionGrpc;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Tag;
import net.jqwik.api.constraints.Size;
import net.jqwik.api.lifecycle.AddLifecycleHook;
import net.jqwik.api.lifecycle.AfterContainer;
import net.jqwik.api.lifecycle.BeforeContainer;

/** Whatever is sent to whatever method, the answer is a result or a typed error (G9). */
@Tag("integration")
final class FuzzTest {
  private static final List<MethodDescriptor<?, ?>> METHODS =
      Stream.of(
              FactsGrpc.getServiceDescriptor(),
              ClusterGrpc.getServiceDescriptor(),
              TenantsGrpc.getServiceDescriptor(),
              DiagnosticsGrpc.getServiceDescriptor(),
              WatchGrpc.getServiceDescriptor(),
              LeasesGrpc.getServiceDescriptor(),
              MembersGrpc.getServiceDescriptor(),
              ClaimsGrpc.getServiceDescriptor(),
              MaintenanceGrpc.getServiceDescriptor(),
              PeerGrpc.getServiceDescriptor(),
              HealthGrpc.getServiceDescriptor(),
              ServerReflectionGrpc.getServiceDescriptor(),
              io.grpc.reflection.v1alpha.ServerReflectionGrpc.getServiceDescriptor())
          .<MethodDescriptor<?, ?>>flatMap(service -> service.getMethods().stream())
          .toList();

  /** Pieces that lead deep into the parsers. */
  private static final List<String> TEXTS =
      List.of(
          "",
          "desired/",
          "desired/a",
          "config/b",
          "lease/l",
          "kind/k",
          "k/a",
          "member/m",
          "pool/p",
          "claim/p/1",
          "endpoint/s/i",
          "h:1",
          "10.0.0.0/24",
          "10.0.0.1",
          "x",
          "cluster-1",
          "\u0000",
          "語");

  /** Revisions that there are from the beginning on. */
  private static final int COME = 3;

  private static final RandomMessages MESSAGES = new RandomMessages(TEXTS, COME);

  private static TestNode node;

  /** Each gets the same requests by its protocol, so their states stay equal. */
  private static final Map<Protocol, TestNode> TWINS = new EnumMap<>(Protocol.class);

  @BeforeContainer
  static void start() throws IOException {
    node = filled();
    for (Protocol protocol : Protocol.values()) {
      TWINS.put(protocol, filled());
    }
  }

  private static TestNode filled() throws IOException {
    TestNode node = TestNode.formed("n1");
    while (node.revision() < COME) {
      var unused = node.facts().put(Requests.put("desired/a").build());
    }
    return node;
  }

  @AfterContainer
  static void stop() {
    for (TestNode each : List.of(node, TWINS.get(Protocol.GRPC), TWINS.get(Protocol.JSON))) {
      assertThat(each.faults).isEmpty();
      each.close();
    }
  }

  @Property(tries = 20)
  @AddLifecycleHook(MoreInTheLongRun.class)
  void randomBytesGetATypedAnswer(@ForAll @Size(max = 200) byte[] bytes) {
    METHODS.forEach(method -> send(method, bytes));
  }

  @Property(tries = 20)
  @AddLifecycleHook(MoreInTheLongRun.class)
  void randomMessagesGetATypedAnswer(@ForAll long seed) {
    Random random = new Random(seed);
    for (MethodDescriptor<?, ?> method : METHODS) {
      send(
          method, MESSAGES.next(prototype(method).getDescriptorForType(), random, 4).toByteArray());
    }
  }

  @Property(tries = 20)
  @AddLifecycleHook(MoreInTheLongRun.class)
  void damagedMessagesGetATypedAnswer(@ForAll long seed) {
    Random random = new Random(seed);
    for (MethodDescriptor<?, ?> method : METHODS) {
      byte[] bytes =
          MESSAGES.next(prototype(method).getDescriptorForType(), random, 4).toByteArray();
      if (bytes.length > 0) {
        bytes[random.nextInt(bytes.length)] ^= (byte) (1 << random.nextInt(8));
      }
      send(method, bytes);
    }
  }

  @Property(tries = 20, seed = "1")
  @AddLifecycleHook(MoreInTheLongRun.class)
  void randomMessagesGetTheSameReasonByBothProtocols(@ForAll long seed) {
    Random random = new Random(seed);
    for (JsonRoutes.Route route : JsonRoutes.ALL) {
      Message request = MESSAGES.next(route.method().getInputType(), random, 4);
      // A caller that is refused again and again is read more slowly.
      TWINS.values().forEach(twin -> twin.nanos.addAndGet(TimeUnit.SECONDS.toNanos(1)));
      // A map with a key twice has no form in JSON.
      byte[] bytes = route.rpc().parseRequest(request.toByteString().newInput()).toByteArray();
      assertThat(send(TWINS.get(Protocol.JSON), Protocol.JSON, route.rpc(), bytes))
          .as("%s with %s", route.path(), request)
          .isEqualTo(send(TWINS.get(Protocol.GRPC), Protocol.GRPC, route.rpc(), bytes));
    }
  }

  @Property(tries = 20, seed = "1")
  @AddLifecycleHook(MoreInTheLongRun.class)
  void damagedJsonGetsATypedAnswer(@ForAll long seed) throws IOException {
    Random random = new Random(seed);
    for (JsonRoutes.Route route : JsonRoutes.ALL) {
      if (route.method().isServerStreaming()) {
        continue; // A watch that survives the damage would never end.
      }
      Message request = MESSAGES.next(route.method().getInputType(), random, 4);
      byte[] json = new MessageWriter(kind -> false).text(request).getBytes(StandardCharsets.UTF_8);
      json[random.nextInt(json.length)] ^= (byte) (1 << random.nextInt(8));
      openGate(node, route.rpc());
      try (RawHttp http = RawHttp.connect(node.webPort())) {
        RawHttp.Response response =
            http.exchange("POST", route.path(), Map.of("Content-Type", "application/json"), json);
        assertThat(response.body())
            .as("%s with %s", route.path(), new String(json, StandardCharsets.UTF_8))
            .matches(
                response.status() == 200
                    ? "(?s)\\{\"header\".*"
                    : "(?s)\\{\"reason\":.*\"mayHaveHappened\":false.*");
      }
    }
  }

  private static void send(MethodDescriptor<?, ?> method, byte[] bytes) {
    send(node, Protocol.GRPC, method, bytes);
  }

  private static void openGate(TestNode node, MethodDescriptor<?, ?> method) {
    // A valid wait for a revision that no watcher applies ends at the deadline.
    boolean waits = method.equals(WatchGrpc.getAwaitAppliedMethod());
    node.gate = waits ? node.lateGate(50) : new TestNode.OpenGate();
  }

  /** Returns the reason; empty if there is none. */
  private static String send(
      TestNode node, Protocol protocol, MethodDescriptor<?, ?> method, byte[] bytes) {
    openGate(node, method);
    // The JSON listener knows no peers, so the twins are compared for an ordinary caller.
    Metadata peer =
        TWINS.containsValue(node) ? new Metadata() : RawCall.peerHeaders("n2", TestNode.SECRET);
    CallOptions maxWait = CallOptions.DEFAULT.withDeadlineAfter(10, TimeUnit.SECONDS);
    RawCall.End end = RawCall.call(node.channel(protocol), method, maxWait, peer, bytes);
    if (end.status().isOk() || standardAnswer(method, end)) {
      return "";
    }
    assertThat(Refused.of(end.status(), end.trailers()))
        .as("%s answers %s", method.getFullMethodName(), end.status())
        .isPresent()
        .get()
        .satisfies(refused -> assertThat(refused.reason().name()).isNotEqualTo("OUTCOME_UNKNOWN"));
    return end.reason();
  }

  /** The health service says in gRPC's own way that it does not know a service. */
  private static boolean standardAnswer(MethodDescriptor<?, ?> method, RawCall.End end) {
    return method.getServiceName().equals(HealthGrpc.SERVICE_NAME)
        && Set.of(Status.Code.NOT_FOUND).contains(end.status().getCode());
  }

  private static Message prototype(MethodDescriptor<?, ?> method) {
    MethodDescriptor.PrototypeMarshaller<?> marshaller =
        (MethodDescriptor.PrototypeMarshaller<?>) method.getRequestMarshaller();
    return (Message) marshaller.getMessagePrototype();
  }
}
