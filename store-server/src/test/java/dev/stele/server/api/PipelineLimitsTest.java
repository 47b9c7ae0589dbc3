// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static dev.stele.server.api.ExchangeCall.get;
import static dev.stele.server.api.ExchangeCall.put;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.proto.v1.CallBatch;
import dev.stele.proto.v1.GetRequest;
import dev.stele.server.core.model.Reason;
import dev.stele.server.memory.Purpose;
import dev.stele.server.port.CommandLog.Proposal;
import dev.stele.server.transport.CallLimits;
import io.grpc.ManagedChannel;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Each call of a pipeline is charged, and refused alone. */
@Tag("integration")
final class PipelineLimitsTest {
  private static final int CALLS = 20;
  private static final long HEAP_BYTES = 2 << 20;
  private static final int BODY_BYTES = 16 << 10;

  /** Of one fact: three times as much as a client of gRPC takes before it reads. */
  private static final int UNREAD_CALLS = 200;

  private final List<CompletableFuture<Proposal>> proposals = new CopyOnWriteArrayList<>();
  private final List<ManagedChannel> channels = new ArrayList<>();
  private TestNode node;

  @BeforeEach
  void start() throws IOException {
    node = TestNode.limited("n1", new TestNode.Capacity(8, HEAP_BYTES));
  }

  @AfterEach
  void stop() {
    channels.forEach(ManagedChannel::shutdownNow);
    node.close();
  }

  /** A client of its own, with a connection of its own. */
  private ManagedChannel connection() {
    ManagedChannel channel = TestNode.channel(node.server().port());
    channels.add(channel);
    return channel;
  }

  private void holdWrites() {
    node.log =
        (command, deadlineNanos) -> {
          CompletableFuture<Proposal> proposal = new CompletableFuture<>();
          proposals.add(proposal);
          return proposal;
        };
  }

  private double gauge(String name) {
    return node.meters.get(name).gauge().value();
  }

  private static CallBatch.Builder puts(long from, int count) {
    CallBatch.Builder batch = CallBatch.newBuilder();
    for (long id = from; id < from + count; id++) {
      batch.addCalls(put(id, Requests.put("desired/a")));
    }
    return batch;
  }

  @Test
  void callsBeyondTheShareAreRefusedWhileAnotherCallerIsServed() {
    holdWrites();
    ExchangeCall greedy = ExchangeCall.open(connection());
    greedy.send(puts(1, 200));

    ExchangeCall.Reported beyond = greedy.next();

    assertThat(beyond.id()).isGreaterThan(100);
    assertThat(beyond.refusal().reason()).isEqualTo(Reason.OVERLOADED);
    assertThat(beyond.refusal().retry()).isPresent();
    ExchangeCall modest = ExchangeCall.open(connection());
    modest.send(get(1, local("desired/a")));
    assertThat(modest.next().answer().hasGet()).isTrue();
  }

  private static GetRequest.Builder local(String key) {
    return Requests.get(key).setRead(Requests.local());
  }

  @Test
  void answeredCallsFreeTheirMemory() {
    holdWrites();
    ExchangeCall stream = ExchangeCall.open(connection());
    stream.send(puts(1, CALLS / 2 - 1));
    await().untilAsserted(() -> assertThat(proposals).hasSize(CALLS / 2 - 1));
    assertThat(gauge("stele.api.calls")).isEqualTo(CALLS / 2);
    proposals.forEach(proposal -> proposal.complete(new Proposal.Unknown("not told")));
    for (int i = 0; i < CALLS / 2 - 1; i++) {
      stream.next();
    }
    await().untilAsserted(() -> assertThat(gauge("stele.api.calls")).isEqualTo(1));
    assertThat(gauge("stele.api.request.bytes")).isZero();
    stream.finish();
    stream.end();
    await().untilAsserted(() -> assertThat(gauge("stele.api.calls")).isZero());
  }

  @Test
  void largeCallsBeyondTheShareWaitForEarlierOnes() {
    holdWrites();
    ExchangeCall stream = ExchangeCall.open(connection());
    for (int id = 1; id <= CALLS; id++) {
      stream.send(put(id, Requests.put("config/a").setBody(Requests.config(BODY_BYTES))));
    }
    await().until(() -> gauge("stele.memory.waiting") == 1);
    assertThat(proposals).hasSizeBetween(4, 8);

    node.log = node::apply;
    proposals.forEach(proposal -> proposal.complete(new Proposal.Unknown("not told")));

    assertThat(Stream.generate(stream::next).limit(CALLS).filter(it -> it.answer().hasPut()))
        .hasSize(CALLS - proposals.size());
    stream.close();
    await().untilAsserted(() -> assertThat(gauge("stele.api.calls")).isZero());
  }

  /** A node with a large fact. */
  private static TestNode wide(long heapBytes) throws IOException {
    TestNode wide = TestNode.limited("n2", new TestNode.Capacity(8, heapBytes));
    wide.facts().put(Requests.put("config/0").setBody(Requests.config(BODY_BYTES)).build());
    return wide;
  }

  private static CallBatch.Builder gets(long from, int count) {
    CallBatch.Builder batch = CallBatch.newBuilder();
    for (long id = from; id < from + count; id++) {
      batch.addCalls(get(id, local("config/0")));
    }
    return batch;
  }

  @Test
  void unreadResponsesAreBoundedAndFurtherReadsWait() throws IOException {
    try (TestNode wide = wide(2 * HEAP_BYTES)) {
      ExchangeCall stream = ExchangeCall.openUnread(wide.channel());
      stream.send(gets(1, UNREAD_CALLS));
      await().until(() -> wide.memory().waiting() > 0);
      assertThat(wide.memory().usedBytes()).isLessThan(wide.memory().shares().clients());

      stream.readAll();

      for (int i = 0; i < UNREAD_CALLS; i++) {
        assertThat(stream.next().answer().hasGet()).isTrue();
      }
      await().until(() -> wide.memory().clientBytes(Purpose.RESPONSE) == 0);
    }
  }

  @Test
  void streamThatIsNotReadIsCut() throws IOException {
    try (TestNode wide = wide(64 << 20)) {
      ExchangeCall stream = ExchangeCall.openUnread(wide.channel());
      stream.send(gets(1, UNREAD_CALLS));
      await()
          .until(() ->
              wide.meters.find("stele.api.requests").tag("outcome", "OK").timers().stream()
                  .anyMatch(timer -> timer.count() == UNREAD_CALLS));
      await()
          .until(() -> {
            wide.nanos.addAndGet(CallLimits.REPLY_TIME.toNanos() / 10);
            return wide.meters.get("stele.api.calls").gauge().value() == 0;
          });
      stream.readAll();
      assertThat(stream.end().status().isOk()).isFalse();
    }
  }
}
