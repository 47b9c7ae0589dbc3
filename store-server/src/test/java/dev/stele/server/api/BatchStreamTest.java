// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static dev.stele.server.api.Requests.put;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.stele.proto.peer.v1.ForwardedCalls;
import dev.stele.proto.peer.v1.ForwardedResults;
import dev.stele.proto.v1.FactsGrpc;
import dev.stele.proto.v1.LeaseRef;
import dev.stele.proto.v1.PutRequest;
import dev.stele.proto.v1.PutResponse;
import dev.stele.server.core.model.Reason;
import dev.stele.server.memory.Account;
import dev.stele.server.memory.Purpose;
import dev.stele.server.port.Alarm;
import dev.stele.server.port.CommandLog;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor.MethodType;
import io.grpc.Status;
import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A leader serves several batches of forwarded writes in one call. */
@Tag("integration")
@Timeout(60)
final class BatchStreamTest {
  private final BlockingQueue<byte[]> responses = new LinkedBlockingQueue<>();
  private final CompletableFuture<RawCall.End> end = new CompletableFuture<>();
  private TestNode leader;
  private ClientCall<byte[], byte[]> call;

  @BeforeEach
  void open() throws IOException {
    leader = TestNode.formed("n1");
    var method = FactsGrpc.getPutMethod().toBuilder(RawCall.BYTES, RawCall.BYTES);
    call =
        leader
            .channel()
            .newCall(method.setType(MethodType.BIDI_STREAMING).build(), CallOptions.DEFAULT);
    Metadata headers = RawCall.peerHeaders("n2", TestNode.SECRET);
    headers.merge(RawCall.headers("stele-forwarded", "n2/1", "stele-batch", "true"));
    call.start(
        new ClientCall.Listener<>() {
          @Override
          public void onMessage(byte[] message) {
            responses.add(message);
          }

          @Override
          public void onClose(Status status, Metadata trailers) {
            end.complete(new RawCall.End(status, trailers));
          }
        },
        headers);
    call.request(Integer.MAX_VALUE);
  }

  @AfterEach
  void stop() {
    leader.close();
  }

  private void send(String key) {
    send(put(key).build());
  }

  private void send(PutRequest request) {
    ForwardedCalls.Call.Builder write =
        ForwardedCalls.Call.newBuilder()
            .setRequest(request.toByteString())
            .setOrigin("n2/1")
            .setTimeoutNanos(TimeUnit.SECONDS.toNanos(30));
    call.sendMessage(ForwardedCalls.newBuilder().addCalls(write).build().toByteArray());
  }

  private long nextRevision() throws InterruptedException, InvalidProtocolBufferException {
    ForwardedResults results = ForwardedResults.parseFrom(responses.take());
    return PutResponse.parseFrom(results.getResults(0).getResponse()).getRevision();
  }

  @Test
  void answeredBatchesHoldNoMemory() throws Exception {
    for (int i = 1; i <= 50; i++) {
      send("desired/a");
      assertThat(nextRevision()).isEqualTo(i);
    }

    await().until(() -> leader.memory().reservations(Purpose.REQUEST) == 0);
    await().until(() -> leader.memory().reservations(Purpose.RESPONSE) == 0);
    assertThat(end).isNotDone();
    call.halfClose();
    assertThat(end.join().status().isOk()).isTrue();
  }

  @Test
  void eachBatchPassesTheChecksOfANewCall() throws Exception {
    send("desired/a");
    assertThat(nextRevision()).isEqualTo(1);

    leader.context.identity().renew(List.of("another-secret"));
    send("desired/b");

    assertThat(end.join().reason()).isEqualTo(Reason.UNAUTHENTICATED.name());
    assertThat(leader.revision()).isEqualTo(1);
  }

  @Test
  void corruptLeaderRefusesTheNextBatch() throws Exception {
    send("desired/a");
    assertThat(nextRevision()).isEqualTo(1);

    leader.alarms.raise(Alarm.CORRUPT, "a test says so");
    send("desired/b");

    assertThat(end.join().reason()).isEqualTo(Reason.CORRUPT.name());
    assertThat(leader.revision()).isEqualTo(1);
    assertThat(leader.meters.get("stele.api.requests").tag("outcome", "CORRUPT").timer().count())
        .isOne();
  }

  @Test
  void stoppingLeaderEndsAnIdleCall() throws Exception {
    send("desired/a");
    nextRevision();

    leader.server().close(Duration.ofSeconds(5));

    assertThat(end.join().status().getCode()).isEqualTo(Status.Code.OK);
    assertThat(
            end.join()
                .trailers()
                .get(Metadata.Key.of("stele-batches", Metadata.ASCII_STRING_MARSHALLER)))
        .isEqualTo("1");
  }

  @Test
  void writeWithManyFieldsWaitsForMemory() throws Exception {
    LeaseRef guard = LeaseRef.newBuilder().setName("a").setToken(1).build();
    try (Account hog = leader.memory().open("hog")) {
      hog.record(Purpose.REQUEST, leader.memory().shares().clients() / 8 * 7);
      send(put("desired/a").addAllGuards(Collections.nCopies(100, guard)).build());
      await().until(() -> leader.memory().waiting() == 1 || end.isDone());
      assertThat(end).isNotDone();
    }

    assertThat(ForwardedResults.parseFrom(responses.take()).getResultsCount()).isOne();
  }

  @Test
  void leaderThatLacksMemoryKeepsNoIdleCall() throws Exception {
    try (Account hog = leader.memory().open("hog")) {
      long all = leader.memory().shares().clients();
      hog.reserve(Purpose.REQUEST, all, Duration.ofMinutes(1), Runnable::run, _ -> {});
      send("desired/a");

      assertThat(nextRevision()).isEqualTo(1);
      await().until(end::isDone);
      assertThat(end.join().status().isOk()).isTrue();
    }
  }

  @Test
  void batchInFlightIsAnsweredAfterTheFollowerHalfCloses() throws Exception {
    CompletableFuture<Void> proposed = new CompletableFuture<>();
    CompletableFuture<Void> released = new CompletableFuture<>();
    CommandLog log = leader.log;
    leader.log =
        (command, deadline) -> {
          proposed.complete(null);
          return released.thenCompose(_ -> log.propose(command, deadline));
        };

    send("desired/a");
    call.halfClose();
    proposed.join();
    // A response on the same connection shows that the leader has read the end of the requests.
    Refused.by(() -> leader.facts().put(put("").build()));
    released.complete(null);

    assertThat(nextRevision()).isEqualTo(1);
    assertThat(end.join().status().isOk()).isTrue();
  }
}
