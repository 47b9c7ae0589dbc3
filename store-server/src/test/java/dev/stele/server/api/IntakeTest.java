// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static dev.stele.server.api.Requests.put;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;

import com.google.protobuf.ByteString;
import com.google.rpc.RetryInfo;
import dev.stele.proto.peer.v1.ConfirmTermRequest;
import dev.stele.proto.peer.v1.PeerGrpc;
import dev.stele.proto.v1.ClusterGrpc;
import dev.stele.proto.v1.FactsGrpc;
import dev.stele.proto.v1.HelloRequest;
import dev.stele.proto.v1.KindPolicy;
import dev.stele.proto.v1.PutRequest;
import dev.stele.proto.v1.PutResponse;
import dev.stele.proto.v1.TxnRequest;
import dev.stele.proto.v1.TxnResponse;
import dev.stele.server.core.model.Reason;
import dev.stele.server.memory.Account;
import dev.stele.server.memory.Purpose;
import dev.stele.server.port.CommandLog.Proposal;
import dev.stele.server.port.ReadIndex;
import dev.stele.server.request.Call;
import dev.stele.server.transport.CallLimits;
import dev.stele.server.transport.call.StatusMapping;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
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

/** Connections, calls, requests and responses are admitted within the memory budget. */
@Tag("integration")
final class IntakeTest {
  private static final int CONNECTIONS = 3;
  private static final long HEAP_BYTES = 6 << 20;

  /** Its reservation is more than half of what one caller may hold, and less than the whole. */
  private static final int LARGE = 200 << 10;

  private final List<ManagedChannel> channels = new ArrayList<>();
  private final CompletableFuture<Proposal> decision = new CompletableFuture<>();

  private TestNode node;
  private int port;

  @BeforeEach
  void start() throws IOException {
    node = TestNode.limited("n1", new TestNode.Capacity(CONNECTIONS, HEAP_BYTES));
    port = node.server().port();
  }

  @AfterEach
  void stop() {
    channels.forEach(ManagedChannel::shutdownNow);
    node.close();
  }

  /** A client of its own, with a connection of its own. */
  private ManagedChannel connection() {
    ManagedChannel channel = TestNode.channel(port);
    channels.add(channel);
    return channel;
  }

  /** A call that stays in flight until its caller ends it. */
  private static final class Open extends ClientCall.Listener<byte[]> {
    final CompletableFuture<RawCall.End> end = new CompletableFuture<>();
    final ClientCall<byte[], byte[]> call;

    Open(ManagedChannel channel) {
      call =
          channel.newCall(
              FactsGrpc.getPutMethod().toBuilder(RawCall.BYTES, RawCall.BYTES)
                  .setType(MethodDescriptor.MethodType.BIDI_STREAMING)
                  .build(),
              CallOptions.DEFAULT);
      call.start(this, new Metadata());
      call.request(1);
    }

    @Override
    public void onClose(Status status, Metadata trailers) {
      end.complete(new RawCall.End(status, trailers));
    }
  }

  private double gauge(String name) {
    return node.meters.get(name).gauge().value();
  }

  private void awaitCalls(int calls) {
    await().untilAsserted(() -> assertThat(gauge("stele.api.calls")).isEqualTo(calls));
  }

  private void awaitNoRequests() {
    await().untilAsserted(() -> assertThat(gauge("stele.api.request.bytes")).isZero());
  }

  private void awaitWaiting(int count) {
    await().untilAsserted(() -> assertThat(gauge("stele.memory.waiting")).isEqualTo(count));
  }

  /** Opens calls until the connection's share is full. */
  private List<Open> fill(ManagedChannel channel) {
    List<Open> open = Stream.generate(() -> new Open(channel)).limit(250).toList();
    await()
        .until(() ->
            gauge("stele.api.calls") + open.stream().filter(it -> it.end.isDone()).count()
                == open.size());
    return open;
  }

  private static RawCall.End refusal(List<Open> calls) {
    return calls.stream().filter(it -> it.end.isDone()).findFirst().orElseThrow().end.join();
  }

  @Test
  void connectionWithManyCallsIsRefusedWhileAnotherIsServed() {
    ManagedChannel greedy = connection();
    RawCall.End beyond = refusal(fill(greedy));
    assertThat(beyond.reason()).isEqualTo("OVERLOADED");
    assertThat(beyond.status().getCode()).isEqualTo(Status.Code.RESOURCE_EXHAUSTED);
    assertThat(node.facts().put(put("desired/a").build()).getRevision()).isEqualTo(1);
  }

  @Test
  void refusalHasARetryDelayAndIsCounted() throws Exception {
    ManagedChannel greedy = connection();
    RawCall.End beyond = refusal(fill(greedy));
    RetryInfo retry =
        Refused.of(beyond.status(), beyond.trailers()).orElseThrow().retry().orElseThrow();
    assertThat(retry.getRetryDelay())
        .isEqualTo(com.google.protobuf.Duration.newBuilder().setNanos(50_000_000).build());
    assertThat(beyond.trailers().get(StatusMapping.REASON)).isEqualTo(Reason.OVERLOADED.name());
    assertThat(node.meters.get("stele.rejected").tag("reason", "OVERLOADED").counter().count())
        .isEqualTo(
            node.meters
                .get("stele.memory.rejections")
                .tag("pool", "clients")
                .functionCounter()
                .count())
        .isPositive();
  }

  @Test
  void endedCallsFreeTheirMemory() {
    ManagedChannel greedy = connection();
    fill(greedy).forEach(open -> open.call.cancel("enough", null));
    awaitCalls(0);
    assertThat(FactsGrpc.newBlockingStub(greedy).put(put("desired/a").build()).getRevision())
        .isEqualTo(1);
    awaitCalls(0);
    awaitNoRequests();
  }

  /** Sends a request of {@link #LARGE} bytes, and leaves its call open. */
  private Open unfinished(ManagedChannel channel) {
    Open open = new Open(channel);
    open.call.sendMessage(new byte[LARGE]);
    await().untilAsserted(() -> assertThat(gauge("stele.api.request.bytes")).isGreaterThan(LARGE));
    return open;
  }

  private PutRequest largePut() {
    KindPolicy policy =
        KindPolicy.newBuilder()
            .setBodyType(KindPolicy.BodyType.BYTES)
            .setMaxBodyBytes(LARGE)
            .build();
    node.facts().put(put("kind/large").setBody(policy.toByteString()).build());
    return put("large/a").setBody(ByteString.copyFrom(new byte[LARGE])).build();
  }

  @Test
  void largeRequestWaitsForMemoryWhileSmallOnesPass() throws Exception {
    PutRequest large = largePut();
    ManagedChannel channel = connection();
    Open first = unfinished(channel);

    Future<PutResponse> second = FactsGrpc.newFutureStub(channel).put(large);
    awaitWaiting(1);
    assertThat(FactsGrpc.newBlockingStub(channel).put(put("desired/a").build()).getRevision())
        .isEqualTo(2);
    first.call.cancel("enough", null);

    assertThat(second.get(30, TimeUnit.SECONDS).getRevision()).isEqualTo(3);
    awaitNoRequests();
  }

  @ParameterizedTest
  @ValueSource(strings = {"identity", "gzip"})
  void requestThatWaitsTooLongIsRefusedAndNotProposed(String compression) {
    PutRequest large = largePut();
    ManagedChannel channel = connection();
    unfinished(channel);
    CompletableFuture<Refused> refused =
        CompletableFuture.supplyAsync(() ->
            Refused.by(
                () -> FactsGrpc.newBlockingStub(channel).withCompression(compression).put(large)));
    awaitWaiting(1);

    node.nanos.addAndGet(Call.memoryWait(Long.MAX_VALUE).toNanos());

    assertThat(refused.join().reason()).isEqualTo(Reason.OVERLOADED);
    assertThat(node.proposalDeadlines).as("only the kind").hasSize(1);
  }

  @Test
  void readsWaitForMemoryAndWritesReserveTheirResponseFirst() throws Exception {
    PutRequest large = largePut();
    node.facts().put(large);
    TxnRequest.Builder read = TxnRequest.newBuilder();
    read.addThenBuilder().getGetBuilder().setKey(large.getKey());
    TxnRequest.Builder write = read.clone();
    write.addThenBuilder().getPutBuilder().setKey(ByteString.copyFromUtf8("desired/a"));
    FactsGrpc.FactsFutureStub facts = FactsGrpc.newFutureStub(node.channel());
    Future<TxnResponse> readResponse;
    Future<TxnResponse> writeResponse;
    try (Account hog = node.memory().open("hog")) {
      hog.record(Purpose.RESPONSE, HEAP_BYTES / 4);
      readResponse = facts.txn(read.build());
      writeResponse = facts.txn(write.build());
      awaitWaiting(2);
      assertThat(node.revision()).isEqualTo(2);
    }
    assertThat(readResponse.get(30, TimeUnit.SECONDS).getSerializedSize()).isGreaterThan(LARGE);
    assertThat(writeResponse.get(30, TimeUnit.SECONDS).getRevision()).isEqualTo(3);
  }

  @Test
  void cancelledReadIsChargedUntilItLeavesItsQueue() {
    CompletableFuture<ReadIndex.Admission> quorum = new CompletableFuture<>();
    node.gate =
        new TestNode.OpenGate() {
          @Override
          public CompletableFuture<Admission> linearizable(long deadlineNanos) {
            return quorum;
          }
        };
    ManagedChannel channel = connection();
    Future<?> unused = FactsGrpc.newFutureStub(channel).get(Requests.get("desired/a").build());
    await().untilAsserted(() -> assertThat(gauge("stele.api.request.bytes")).isPositive());
    channel.shutdownNow();
    await().untilAsserted(() -> assertThat(gauge("stele.api.connections")).isZero());

    assertThat(gauge("stele.api.request.bytes")).isPositive();
    quorum.complete(new ReadIndex.Admitted());
    awaitNoRequests();
  }

  @Test
  void callWithoutARequestIsCut() {
    Open idle = new Open(connection());
    awaitCalls(1);
    node.nanos.addAndGet(CallLimits.REQUEST_TIME.toNanos() - 1);
    assertThat(idle.end).isNotDone();
    node.nanos.addAndGet(1);
    assertThat(idle.end.join().status().isOk()).isFalse();
    awaitCalls(0);
  }

  @Test
  void cancelledWriteLeavesTheProposalQueue() {
    node.log = (command, deadlineNanos) -> decision;
    Open gone = new Open(connection());
    gone.call.sendMessage(put("desired/a").build().toByteArray());
    gone.call.halfClose();
    // A cancellation could overtake the request.
    await().until(() -> decision.getNumberOfDependents() > 0);
    gone.call.cancel("enough", null);
    await().untilAsserted(() -> assertThat(decision).isCancelled());
    awaitCalls(0);
  }

  @Test
  void peersAndAdministratorsAreServedWhenTheShareIsFull() {

    ManagedChannel greedy = connection();
    assertThat(refusal(fill(greedy)).reason()).isEqualTo("OVERLOADED");
    assertThat(confirm(greedy).status().isOk()).isTrue();
    assertThat(
            ClusterGrpc.newBlockingStub(greedy)
                .hello(HelloRequest.getDefaultInstance())
                .hasHeader())
        .isTrue();
  }

  private static RawCall.End confirm(ManagedChannel channel) {
    return RawCall.call(
        channel,
        PeerGrpc.getConfirmTermMethod(),
        RawCall.peerHeaders("n2", TestNode.SECRET),
        ConfirmTermRequest.newBuilder()
            .setGroupId(TestNode.GROUP)
            .setTo("n1")
            .build()
            .toByteArray());
  }

  /** The node's ticker is stopped, so no allowance of rejections would ever refill. */
  @Test
  void manyRefusalsDoNotSlowDownTheirConnection() {
    ManagedChannel nonsense = connection();
    assertTimeoutPreemptively(
        Duration.ofMinutes(1),
        () -> {
          for (int i = 0; i < 500; i++) {
            beRefused(nonsense, 1);
          }
        });
  }

  /** Makes that many calls without a request at once, and waits until all are refused. */
  private static void beRefused(ManagedChannel channel, int calls) {
    List<Open> refused = Stream.generate(() -> new Open(channel)).limit(calls).toList();
    refused.forEach(open -> open.call.halfClose());
    for (Open open : refused) {
      assertThat(open.end.orTimeout(1, TimeUnit.MINUTES).join().reason()).isNotEmpty();
    }
  }

  @Test
  void onlyNodesConnectBeyondTheLimit() {

    for (int i = 0; i < CONNECTIONS; i++) {
      new Open(connection());
    }
    await().untilAsserted(() -> assertThat(gauge("stele.api.connections")).isEqualTo(CONNECTIONS));
    ManagedChannel client = connection();
    Refused refused =
        Refused.by(() -> FactsGrpc.newBlockingStub(client).put(put("desired/a").build()));
    assertThat(refused.reason()).isEqualTo(Reason.OVERLOADED);
    ManagedChannel peer = connection();
    assertThat(confirm(peer).status().isOk()).isTrue();
    await()
        .untilAsserted(() ->
            assertThat(gauge("stele.api.connections"))
                .as("the client's is closed, the node's stays")
                .isEqualTo(CONNECTIONS + 1));
    assertThat(confirm(peer).status().isOk()).isTrue();
  }
}
