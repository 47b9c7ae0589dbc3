// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static dev.stele.server.api.Requests.put;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.common.util.concurrent.ListenableFuture;
import com.google.protobuf.ByteString;
import dev.stele.proto.v1.AwaitAppliedRequest;
import dev.stele.proto.v1.AwaitAppliedResponse;
import dev.stele.proto.v1.AwaitAppliedResponse.Outcome;
import dev.stele.proto.v1.KeyRange;
import dev.stele.proto.v1.WatchGrpc;
import dev.stele.proto.v1.WatchSelector;
import dev.stele.proto.v1.WatcherStanding;
import dev.stele.proto.v1.WatcherStanding.State;
import dev.stele.server.core.auth.Share;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.port.ReadIndex;
import dev.stele.server.testing.FreePorts;
import dev.stele.server.transport.call.Credentials;
import dev.stele.server.watch.AppliedQuery;
import dev.stele.server.watch.NamedWatchers.Seat;
import dev.stele.server.watch.Selector;
import dev.stele.server.watch.WatcherName;
import io.grpc.Metadata;
import io.grpc.stub.MetadataUtils;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

@Tag("integration")
@Execution(ExecutionMode.CONCURRENT)
final class AwaitAppliedTest {
  /** More than any answer should need that does not wait for the deadline. */
  private static final long LONG_MILLIS = 20_000;

  /** Enough for a node to ask the others. */
  private static final long SHORT_MILLIS = 1_500;

  private final List<TestNode> nodes = new ArrayList<>();
  private TestNode second;
  private TestNode third;
  private TestNode leader;

  @BeforeEach
  void start() throws IOException {
    second = started(TestNode.formed("n2"));
    third = started(TestNode.formed("n3"));
    leader = started(TestNode.formed("n1", second.address(), third.address()));
    for (int i = 0; i < 9; i++) {
      leader.facts().put(put("desired/a").build());
    }
  }

  @AfterEach
  void stop() {
    nodes.forEach(TestNode::close);
  }

  private TestNode started(TestNode node) {
    nodes.add(node);
    return node;
  }

  private void lose(TestNode node) {
    nodes.remove(node);
    node.close();
  }

  private static Seat seat(TestNode node, String name, long incarnation) {
    return (Seat) node.named.open(new WatcherName(name, incarnation), Selector.ALL, Share.EXEMPT);
  }

  private static AwaitAppliedRequest.Builder query(long revision, String... expected) {
    return AwaitAppliedRequest.newBuilder().setRevision(revision).addAllExpected(List.of(expected));
  }

  private static AwaitAppliedResponse ask(
      TestNode node, long timeoutMillis, AwaitAppliedRequest.Builder query) {
    return WatchGrpc.newBlockingStub(node.channel())
        .withDeadlineAfter(timeoutMillis, TimeUnit.MILLISECONDS)
        .awaitApplied(query.build());
  }

  /**
   * The verdict when the time is over. A peer that is slow at that moment counts as unheard, so the
   * question is repeated until only nodes that are {@code down} do.
   */
  private static AwaitAppliedResponse askBriefly(
      TestNode node, AwaitAppliedRequest.Builder query, String... down) {
    return await()
        .pollDelay(Duration.ZERO)
        .until(
            () -> askBriefly(node, SHORT_MILLIS, query),
            response -> List.of(down).containsAll(response.getUnheardNodesList()));
  }

  /** Asks a node whose time for it is over after {@code leftMillis}, and the caller's is not. */
  private static AwaitAppliedResponse askBriefly(
      TestNode node, long leftMillis, AwaitAppliedRequest.Builder query) {
    ReadIndex before = node.gate;
    node.gate = node.lateGate(leftMillis);
    try {
      return ask(node, LONG_MILLIS, query);
    } finally {
      node.gate = before;
    }
  }

  private void assertApplied(String watcher) {
    assertThat(ask(leader, LONG_MILLIS, query(5, watcher)).getOutcome()).isEqualTo(Outcome.APPLIED);
  }

  private static CompletableFuture<AwaitAppliedResponse> asking(
      TestNode node, long timeoutMillis, AwaitAppliedRequest.Builder query) {
    return CompletableFuture.supplyAsync(() -> ask(node, timeoutMillis, query));
  }

  private static State state(AwaitAppliedResponse response, String name) {
    return watcher(response, name).getState();
  }

  private static WatcherStanding watcher(AwaitAppliedResponse response, String name) {
    return response.getWatchersList().stream()
        .filter(watcher -> watcher.getName().equals(name))
        .findFirst()
        .orElseThrow();
  }

  @Test
  void succeedsOnceAllWatchersOnAllNodesApplied() {
    seat(leader, "a", 1).report(5, "");
    seat(second, "b", 1).report(6, "");
    seat(third, "c", 4).report(5, "");
    AwaitAppliedResponse response = ask(leader, LONG_MILLIS, query(5, "c", "a", "b"));
    assertThat(response.getOutcome()).isEqualTo(Outcome.APPLIED);
    assertThat(response.getUnheardNodesList()).isEmpty();
    assertThat(response.getHeader().getMember()).isEqualTo("n1");
    assertThat(response.getWatchersList().stream().map(WatcherStanding::getName))
        .containsExactly("a", "b", "c");
    assertThat(watcher(response, "c"))
        .isEqualTo(
            WatcherStanding.newBuilder()
                .setName("c")
                .setNode("n3")
                .setIncarnation(4)
                .setApplied(5)
                .setConnected(true)
                .setState(State.APPLIED)
                .build());
  }

  @Test
  void returnsWhenLastWatcherReportsAtFollower() {
    Seat here = seat(leader, "a", 1);
    Seat there = seat(third, "b", 1);
    CompletableFuture<AwaitAppliedResponse> answer =
        asking(leader, LONG_MILLIS, query(5, "a", "b"));
    await().until(() -> third.named.waiting() == 1);
    here.report(5, "");
    there.report(4, "");
    assertThat(answer).isNotDone();
    there.report(5, "");
    assertThat(answer).succeedsWithin(10, TimeUnit.SECONDS);
    assertThat(answer.join().getOutcome()).isEqualTo(Outcome.APPLIED);
  }

  @Test
  void returnsWhenLastWatcherReportsAtLeader() {
    Seat here = seat(leader, "a", 1);
    CompletableFuture<AwaitAppliedResponse> answer = asking(leader, LONG_MILLIS, query(5, "a"));
    for (int revision = 1; revision < 5; revision++) {
      here.report(revision, "");
    }
    assertThat(answer).isNotDone();
    here.report(5, "");
    assertThat(answer).succeedsWithin(10, TimeUnit.SECONDS);
    assertThat(answer.join().getOutcome()).isEqualTo(Outcome.APPLIED);
  }

  @Test
  void namesLaggingWatcherOnTimeout() {
    seat(leader, "a", 1).report(5, "");
    seat(second, "b", 1).report(4, "");
    assertApplied("a");
    AwaitAppliedResponse response = askBriefly(leader, query(5, "a", "b", "x"));
    assertThat(response.getOutcome()).isEqualTo(Outcome.LAGGING);
    assertThat(state(response, "a")).isEqualTo(State.APPLIED);
    assertThat(state(response, "b")).isEqualTo(State.LAGGING);
    assertThat(watcher(response, "b").getApplied()).isEqualTo(4);
    assertThat(state(response, "x")).isEqualTo(State.AWAY);
    assertThat(response.getUnheardNodesList()).isEmpty();
  }

  @Test
  void refusalByRequiredWatcherEndsWait() {
    seat(leader, "a", 1);
    seat(second, "b", 1).report(5, "no such image");
    AwaitAppliedResponse response = ask(leader, LONG_MILLIS, query(5, "a", "b"));
    assertThat(response.getOutcome()).isEqualTo(Outcome.REFUSED);
    assertThat(watcher(response, "b").getRefusal()).isEqualTo("no such image");
    assertThat(watcher(response, "b").getRefused()).isEqualTo(5);
    assertThat(state(response, "a")).isEqualTo(State.LAGGING);
  }

  @Test
  void disconnectedWatcherDoesNotCountAsApplied() {
    Seat gone = seat(second, "a", 1);
    gone.report(5, "");
    assertApplied("a");
    gone.close();
    AwaitAppliedResponse response = askBriefly(leader, query(5, "a"));
    assertThat(response.getOutcome()).isEqualTo(Outcome.LAGGING);
    assertThat(state(response, "a")).isEqualTo(State.AWAY);
    assertThat(watcher(response, "a").getApplied()).isEqualTo(5);
  }

  @Test
  void newestStreamOfWatcherCountsOnAnyNode() {
    seat(second, "a", 1).report(9, "");
    assertApplied("a");
    Seat young = seat(third, "a", 2);
    AwaitAppliedResponse lagging = askBriefly(leader, query(5, "a"));
    assertThat(lagging.getOutcome()).isEqualTo(Outcome.LAGGING);
    assertThat(watcher(lagging, "a").getNode()).isEqualTo("n3");
    young.report(5, "");
    assertThat(ask(leader, LONG_MILLIS, query(5, "a")).getOutcome()).isEqualTo(Outcome.APPLIED);
  }

  @Test
  void isIncompleteWhileNodeIsUnreachable() {
    seat(leader, "a", 1).report(5, "");
    assertApplied("a");
    lose(third);

    AwaitAppliedResponse response = askBriefly(leader, query(5, "a"), "n3");
    assertThat(response.getOutcome()).isEqualTo(Outcome.INCOMPLETE);
    assertThat(response.getUnheardNodesList()).containsExactly("n3");
    assertThat(state(response, "a")).isEqualTo(State.APPLIED);
  }

  @Test
  void isIncompleteWhileANodeIsSilent() throws IOException {
    try (ServerSocket silent = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      NodeAddress mute = new NodeAddress("n2", "127.0.0.1:" + silent.getLocalPort(), "127.0.0.1:9");
      TestNode asked = started(TestNode.formed("n1", mute));
      asked.facts().put(put("desired/a").build());
      seat(asked, "a", 1).report(1, "");
      AwaitAppliedResponse response = askBriefly(asked, query(1, "a"), "n2");
      assertThat(response.getOutcome()).isEqualTo(Outcome.INCOMPLETE);
      assertThat(response.getUnheardNodesList()).containsExactly("n2");
    }
  }

  /** It was heard at first; by the time that the last report comes it could know better. */
  @Test
  void aNodeThatFellSilentMeanwhileMakesItIncomplete() throws IOException {
    // It has no other peer, which could be slow when the time is over.
    TestNode asked = started(TestNode.formed("n1", third.address()));
    asked.facts().put(put("desired/a").build());
    Seat here = seat(asked, "a", 1);
    CompletableFuture<AwaitAppliedResponse> answer =
        CompletableFuture.supplyAsync(() -> askBriefly(asked, 8_000, query(1, "a")));
    await().until(() -> third.named.waiting() == 1);
    lose(third);
    here.report(1, "");

    assertThat(answer).succeedsWithin(LONG_MILLIS, TimeUnit.MILLISECONDS);
    assertThat(answer.join().getOutcome()).isEqualTo(Outcome.INCOMPLETE);
    assertThat(answer.join().getUnheardNodesList()).containsExactly("n3");
  }

  @Test
  void aNodeThatComesBackInTimeMakesItComplete() throws IOException {
    int port = FreePorts.find();
    NodeAddress away = new NodeAddress("n2", "127.0.0.1:" + port, "127.0.0.1:9");
    TestNode asked = started(TestNode.formed("n1", away));
    asked.facts().put(put("desired/a").build());
    seat(asked, "a", 1).report(1, "");
    CompletableFuture<AwaitAppliedResponse> answer = asking(asked, LONG_MILLIS, query(1, "a", "b"));
    TestNode back = started(TestNode.formedAt(port, "n2"));
    seat(back, "b", 1).report(1, "");
    assertThat(answer).succeedsWithin(15, TimeUnit.SECONDS);
    assertThat(answer.join().getOutcome()).isEqualTo(Outcome.APPLIED);
  }

  @Test
  void countOrPercentOfKnownWatchersSuffices() {
    seat(leader, "a", 1).report(5, "");
    seat(second, "b", 1).report(5, "");
    seat(third, "c", 1).report(1, "");
    assertThat(ask(leader, LONG_MILLIS, query(5).setCount(2)).getOutcome())
        .isEqualTo(Outcome.APPLIED);
    assertThat(askBriefly(leader, query(5).setCount(3)).getOutcome()).isEqualTo(Outcome.LAGGING);
    assertThat(ask(leader, LONG_MILLIS, query(5).setPercent(66)).getOutcome())
        .isEqualTo(Outcome.APPLIED);
    assertThat(askBriefly(leader, query(5).setPercent(67)).getOutcome()).isEqualTo(Outcome.LAGGING);
    assertThat(askBriefly(leader, query(5)).getWatchersCount()).isEqualTo(3);
  }

  @Test
  void onlyWatchersWithRequestedSelectorCount() {
    Selector desired =
        Selector.range(dev.stele.server.core.model.KeyRange.prefix(Bytes.utf8("desired/")));
    Seat match = (Seat) second.named.open(new WatcherName("a", 1), desired, Share.EXEMPT);
    match.report(5, "");
    seat(third, "b", 1);
    WatchSelector selector =
        WatchSelector.newBuilder().setPrefix(ByteString.copyFromUtf8("desired/")).build();
    AwaitAppliedResponse response = ask(leader, LONG_MILLIS, query(5).setSelector(selector));
    assertThat(response.getOutcome()).isEqualTo(Outcome.APPLIED);
    assertThat(response.getWatchersList().stream().map(WatcherStanding::getName))
        .containsExactly("a");
    seat(third, "a", 2).report(5, "");
    assertThat(askBriefly(leader, query(5, "a").setSelector(selector)).getOutcome())
        .as("its newest stream has another one")
        .isEqualTo(Outcome.LAGGING);
  }

  @Test
  void anyNodeCanBeAskedAndTheLeaderAnswers() throws IOException {
    seat(third, "a", 1).report(5, "");
    TestNode follower = started(TestNode.formed("n4", leader.address()));
    follower.standing = TestNode.following(Optional.of("n1"));
    AwaitAppliedResponse response = ask(follower, LONG_MILLIS, query(5, "a"));
    assertThat(response.getOutcome()).isEqualTo(Outcome.APPLIED);
    assertThat(response.getHeader().getMember()).isEqualTo("n1");
  }

  @Test
  void aNodeWithoutALeaderWaitsForOne() throws IOException {
    seat(third, "a", 1).report(5, "");
    TestNode follower = started(TestNode.formed("n4", leader.address()));
    follower.standing = TestNode.following(Optional.empty());
    follower.onNextRetry(() -> follower.standing = TestNode.following(Optional.of("n1")));

    assertThat(ask(follower, LONG_MILLIS, query(5, "a")).getOutcome()).isEqualTo(Outcome.APPLIED);
  }

  @Test
  void failsWithinDeadlineWithoutLeader() throws IOException {
    TestNode follower = started(TestNode.formed("n4"));
    follower.standing = TestNode.following(Optional.empty());
    follower.passAtEachRetry(Duration.ofMillis(LONG_MILLIS / 4));
    assertThat(Refused.by(() -> ask(follower, LONG_MILLIS, query(5, "a"))).reason())
        .isEqualTo(Reason.NO_QUORUM);
  }

  @Test
  void isNotForwardedTwice() throws IOException {
    TestNode follower = started(TestNode.formed("n4", leader.address()));
    follower.standing = TestNode.following(Optional.of("n1"));
    Metadata forwarded = Credentials.of(new PeerIdentity("n3", TestNode.SECRET), follower.id);
    forwarded.merge(RawCall.headers("stele-forwarded", "n3"));
    Refused refused =
        Refused.by(() ->
            WatchGrpc.newBlockingStub(follower.channel())
                .withInterceptors(MetadataUtils.newAttachHeadersInterceptor(forwarded))
                .awaitApplied(query(5).build()));
    assertThat(refused.reason()).isEqualTo(Reason.NOT_LEADER);
    assertThat(refused.metadata("leader")).isEqualTo("n1");
  }

  @Test
  void revisionIsValidatedByLinearizableRead() {
    seat(second, "a", 1).report(9, "");
    assertThat(ask(leader, LONG_MILLIS, query(9, "a")).getOutcome()).isEqualTo(Outcome.APPLIED);
    Refused beyond = Refused.by(() -> ask(leader, LONG_MILLIS, query(10, "a")));
    assertThat(beyond.reason()).isEqualTo(Reason.INVALID_FIELD);
    assertThat(beyond.field()).isEqualTo("revision");
    leader.gate =
        new TestNode.OpenGate() {
          @Override
          public CompletableFuture<Admission> linearizable(long deadlineNanos) {
            return CompletableFuture.completedFuture(
                new ReadIndex.Denied(Reason.NO_QUORUM, "no majority"));
          }
        };
    assertThat(Refused.by(() -> ask(leader, LONG_MILLIS, query(9, "a"))).reason())
        .isEqualTo(Reason.NO_QUORUM);
  }

  static Stream<Arguments> wrong() {
    String[] many =
        IntStream.rangeClosed(0, AppliedQuery.EXPECTED_MAX)
            .mapToObj(i -> "w" + i)
            .toArray(String[]::new);
    return Stream.of(
        wrong("revision", query -> query.setRevision(0)),
        wrong("revision", query -> query.setRevision(-1)),
        wrong("expected", query -> query.addAllExpected(List.of(many))),
        wrong("expected[1]", query -> query.addExpected("a").addExpected("")),
        wrong("expected[0]", query -> query.addExpected("x".repeat(121))),
        wrong("expected[0]", query -> query.addExpected("a b")),
        wrong("expected[0]", query -> query.addExpected("é")),
        wrong("expected[1]", query -> query.addExpected("a").addExpected("a")),
        wrong("count", query -> query.setCount(0)),
        wrong("count", query -> query.setCount(-1)),
        wrong("count", query -> query.addExpected("a").setCount(2)),
        wrong("count", query -> query.setCount(AppliedQuery.EXPECTED_MAX + 1)),
        wrong("percent", query -> query.setPercent(0)),
        wrong("percent", query -> query.setPercent(101)),
        wrong(
            "selector.range.to",
            query ->
                query.setSelector(
                    WatchSelector.newBuilder()
                        .setRange(
                            KeyRange.newBuilder()
                                .setFrom(ByteString.copyFromUtf8("b"))
                                .setTo(ByteString.copyFromUtf8("a"))))),
        wrong(
            "selector.kinds",
            query ->
                query.setSelector(
                    WatchSelector.newBuilder()
                        .addKinds("desired")
                        .setPrefix(ByteString.copyFromUtf8("desired/")))));
  }

  private static Arguments wrong(String field, UnaryOperator<AwaitAppliedRequest.Builder> change) {
    return Arguments.of(field, change);
  }

  @ParameterizedTest
  @MethodSource("wrong")
  void invalidRequestIsRejectedWithItsField(
      String field, UnaryOperator<AwaitAppliedRequest.Builder> change) {
    Refused refused = Refused.by(() -> ask(leader, LONG_MILLIS, change.apply(query(5))));
    assertThat(refused.reason()).isEqualTo(Reason.INVALID_FIELD);
    assertThat(refused.field()).isEqualTo(field);
  }

  @Test
  void acceptsAllFieldsAtTheirLimits() {
    String[] many =
        IntStream.range(0, AppliedQuery.EXPECTED_MAX).mapToObj(i -> "w" + i).toArray(String[]::new);
    seat(leader, many[0], 1).report(1, "no");
    AwaitAppliedResponse response = ask(leader, LONG_MILLIS, query(1, many));
    assertThat(response.getOutcome()).isEqualTo(Outcome.REFUSED);
    assertThat(response.getWatchersCount()).isEqualTo(many.length);
    String longest = "aZ09-_./".repeat(WatcherName.MAX_CHARS / 8);
    assertThat(askBriefly(leader, query(1, longest).setCount(1)).getWatchersCount()).isEqualTo(1);
  }

  @Test
  void anUnknownKindIsRefused() {
    Refused refused =
        Refused.by(() ->
            ask(
                leader,
                LONG_MILLIS,
                query(5)
                    .setSelector(
                        WatchSelector.newBuilder().addKinds("desired").addKinds("nokind"))));
    assertThat(refused.reason()).isEqualTo(Reason.UNKNOWN_KIND);
    assertThat(refused.field()).isEqualTo("selector.kinds[1]");
  }

  @Test
  void callersAwaitingSameWatchersSharePeerRequests() {
    Seat late = seat(leader, "a", 1);
    seat(leader, "b", 1).report(9, "");
    AtomicInteger admitted = new AtomicInteger();
    leader.gate =
        new TestNode.OpenGate() {
          @Override
          public CompletableFuture<Admission> linearizable(long deadlineNanos) {
            admitted.incrementAndGet();
            return super.linearizable(deadlineNanos);
          }
        };
    WatchGrpc.WatchFutureStub stub =
        WatchGrpc.newFutureStub(leader.channel())
            .withDeadlineAfter(LONG_MILLIS, TimeUnit.MILLISECONDS);
    List<ListenableFuture<AwaitAppliedResponse>> calls = new ArrayList<>();
    for (int revision = 1; revision <= 9; revision++) {
      calls.add(stub.awaitApplied(query(revision, "a").build()));
    }
    await().until(() -> admitted.get() == calls.size());
    // Behind them in every queue.
    assertThat(ask(leader, LONG_MILLIS, query(5, "b")).getOutcome()).isEqualTo(Outcome.APPLIED);
    // Read once: between two long polls there is none.
    int polls = await().until(third.named::waiting, waiting -> waiting > 0);
    assertThat(polls).as("one, and one that was too late").isBetween(1, 2);
    late.report(9, "");
    for (var call : calls) {
      assertThat(call).succeedsWithin(10, TimeUnit.SECONDS);
    }
  }

  @Test
  void largeResponsesWaitForMemory() throws IOException {
    TestNode small = started(TestNode.limited("n4", new TestNode.Capacity(64, 12 << 20)));
    small.facts().put(put("desired/a").build());
    String name = "w".repeat(WatcherName.MAX_CHARS - 4);
    for (int i = 1_000; i < 4_000; i++) {
      seat(small, name + i, 1).report(1, "");
    }
    WatchGrpc.WatchFutureStub stub =
        WatchGrpc.newFutureStub(small.channel())
            .withDeadlineAfter(LONG_MILLIS, TimeUnit.MILLISECONDS);
    List<ListenableFuture<AwaitAppliedResponse>> calls = new ArrayList<>();
    for (int i = 0; i < 32; i++) {
      calls.add(stub.awaitApplied(query(1).build()));
    }
    for (var call : calls) {
      assertThat(call)
          .succeedsWithin(20, TimeUnit.SECONDS)
          .satisfies(answer -> assertThat(answer.getWatchersCount()).isEqualTo(3_000));
    }
  }

  @Test
  void limitsNumberOfWaitingCalls() {
    WatchGrpc.WatchFutureStub stub =
        WatchGrpc.newFutureStub(leader.channel())
            .withDeadlineAfter(LONG_MILLIS, TimeUnit.MILLISECONDS);
    Seat seat = seat(leader, "a", 1);
    List<ListenableFuture<AwaitAppliedResponse>> calls = new ArrayList<>();
    for (int i = 0; i < 64 + 1; i++) {
      calls.add(stub.awaitApplied(query(5, "a").build()));
    }
    // They can be admitted in any order.
    await().atMost(Duration.ofSeconds(30)).until(() -> calls.removeIf(ListenableFuture::isDone));
    assertThat(calls).hasSize(64);
    assertThat(Refused.by(() -> ask(leader, LONG_MILLIS, query(5, "a"))).reason())
        .isEqualTo(Reason.OVERLOADED);
    seat.report(5, "");
    for (var call : calls) {
      assertThat(call).succeedsWithin(10, TimeUnit.SECONDS);
    }
    assertThat(ask(leader, LONG_MILLIS, query(5, "a")).getOutcome()).isEqualTo(Outcome.APPLIED);
  }
}
