// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static dev.stele.server.api.FrameClient.DATA;
import static dev.stele.server.api.FrameClient.END_STREAM;
import static dev.stele.server.api.FrameClient.frame;
import static dev.stele.server.api.FrameClient.prefixed;
import static dev.stele.server.api.Requests.put;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.stele.proto.v1.FactsGrpc;
import dev.stele.proto.v1.KindPolicy;
import dev.stele.proto.v1.PutRequest;
import dev.stele.proto.v1.WatchGrpc;
import dev.stele.proto.v1.WatchRequest;
import dev.stele.server.memory.Purpose;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** With the default heap, ordinary load reserves little and is never refused. */
@Tag("integration")
final class OrdinaryLoadTest {
  private static final long HEAP_BYTES = 256 << 20;
  private static final int LARGE_BYTES = 250_000;
  private static final int SLOW_CLIENTS = 50;
  private static final int CALLERS = 1_024;
  private static final Duration MAX_WAIT = Duration.ofSeconds(30);

  private final List<ManagedChannel> channels = new ArrayList<>();
  private final List<FrameClient> rawClients = new ArrayList<>();
  private TestNode node;

  @BeforeEach
  void start() throws IOException {
    node = TestNode.limited("n1", new TestNode.Capacity(4_096, HEAP_BYTES));
  }

  @AfterEach
  void stop() throws IOException {
    for (FrameClient client : rawClients) {
      client.close();
    }
    channels.forEach(ManagedChannel::shutdownNow);
    node.close();
    assertThat(node.faults).isEmpty();
  }

  private ManagedChannel connection() {
    ManagedChannel channel = TestNode.channel(node.server().port());
    channels.add(channel);
    return channel;
  }

  private void awaitUsedBytes(long bytes) {
    await()
        .atMost(MAX_WAIT)
        .pollInterval(Duration.ofMillis(10))
        .untilAsserted(() -> assertThat(node.memory().usedBytes()).isEqualTo(bytes));
  }

  @Test
  void oldIdleStreamCostsWhatANewOneDoes() {
    ExchangeCall stream = ExchangeCall.open(connection());
    await().atMost(MAX_WAIT).until(() -> node.memory().reservations(Purpose.STREAM) == 1);
    long whenNew = node.memory().usedBytes();

    for (int id = 1; id <= 100; id++) {
      int bytes = id % 2 == 0 ? 1 << 10 : 16 << 10;
      stream.send(ExchangeCall.put(id, put("config/a").setBody(Requests.config(bytes))));
      assertThat(stream.next().answer().hasPut()).isTrue();
    }

    awaitUsedBytes(whenNew);
  }

  private PutRequest largePut(int bytes) {
    KindPolicy policy =
        KindPolicy.newBuilder()
            .setBodyType(KindPolicy.BodyType.BYTES)
            .setMaxBodyBytes(bytes)
            .build();
    node.facts().put(put("kind/large").setBody(policy.toByteString()).build());
    return put("large/a").setBody(ByteString.copyFrom(new byte[bytes])).build();
  }

  /** Starts a call that gets no more of its responses than HTTP/2's default window. */
  private FrameClient slowCall(MethodDescriptor<?, ?> method, Message request) throws IOException {
    FrameClient client = new FrameClient(node.server().port());
    rawClients.add(client);
    client.write(FrameClient.call(1, method.getFullMethodName()));
    int flags = method.getType().clientSendsOneMessage() ? END_STREAM : 0;
    client.write(frame(DATA, flags, 1, prefixed(request.toByteArray())));
    client.next(DATA);
    return client;
  }

  private void awaitOneCopy(Purpose purpose) {
    await()
        .atMost(MAX_WAIT)
        .pollInterval(Duration.ofMillis(10))
        .untilAsserted(() ->
            assertThat(node.memory().clientBytes(purpose))
                .isBetween((long) LARGE_BYTES, LARGE_BYTES + SLOW_CLIENTS * (40L << 10)));
  }

  @Test
  void slowReadersOfOneValueHoldOneCopy() throws IOException {
    node.facts().put(largePut(LARGE_BYTES));
    for (int i = 0; i < SLOW_CLIENTS; i++) {
      slowCall(FactsGrpc.getGetMethod(), Requests.get("large/a").build());
    }
    awaitOneCopy(Purpose.RESPONSE);
  }

  @Test
  void slowWatchersOfOneEventHoldOneCopy() throws IOException {
    PutRequest large = largePut(LARGE_BYTES);
    for (int i = 0; i < SLOW_CLIENTS; i++) {
      WatchRequest.Builder create = WatchRequest.newBuilder();
      slowCall(WatchGrpc.getWatchMethod(), create.setCreate(WatchCall.create(1, "large/")).build());
    }
    node.facts().put(large);
    for (FrameClient client : rawClients) {
      while (client.next(DATA).payload().length < 1 << 10) {
        // Not the event yet.
      }
    }
    awaitOneCopy(Purpose.BACKLOG);
  }

  /** The puts together need twice the memory for requests, and none ends before all have begun. */
  @ParameterizedTest
  @ValueSource(ints = {1, CALLERS})
  void noneOfManyCallersFails(int connections) throws Exception {
    PutRequest put = largePut(32 << 10);
    CompletableFuture<Void> begun = new CompletableFuture<>();
    node.log = (command, deadline) -> begun.thenCompose(any -> node.apply(command, deadline));
    List<FactsGrpc.FactsFutureStub> stubs =
        Stream.generate(this::connection).limit(connections).map(FactsGrpc::newFutureStub).toList();
    List<Future<?>> calls = new ArrayList<>();
    for (int i = 0; i < CALLERS; i++) {
      calls.add(stubs.get(i % connections).put(put));
    }
    await().atMost(MAX_WAIT).until(() -> node.memory().reservations(Purpose.CALL) == CALLERS);
    assertThat(node.memory().usedBytes()).isLessThan(node.memory().shares().clients());

    // A busy node needs seconds for them.
    node.nanos.addAndGet(TimeUnit.SECONDS.toNanos(4));
    node.memory().sweep();
    begun.complete(null);
    for (int i = 0; i < CALLERS; i++) {
      calls.get(i).get(MAX_WAIT.toSeconds(), TimeUnit.SECONDS);
      calls.add(stubs.get(i % connections).get(Requests.get("large/a").build()));
    }

    for (Future<?> call : calls) {
      call.get(MAX_WAIT.toSeconds(), TimeUnit.SECONDS);
    }
    // The node's own client has one more connection.
    awaitUsedBytes((connections + 1) * (8L << 10));
  }
}
