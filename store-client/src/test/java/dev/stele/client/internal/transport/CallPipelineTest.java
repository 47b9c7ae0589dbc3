// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.client.internal.call.ClientFuture;
import dev.stele.client.internal.concurrent.CallbackExecutor;
import dev.stele.client.internal.concurrent.ListenerExecutor;
import dev.stele.client.internal.transport.CallPipeline.BatchBuilder;
import dev.stele.proto.v1.CallBatch;
import dev.stele.proto.v1.PipelineAnswer;
import dev.stele.proto.v1.PipelineCall;
import dev.stele.proto.v1.PutResponse;
import dev.stele.proto.v1.RequestHeader;
import dev.stele.proto.v1.ResponseHeader;
import io.grpc.Status;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests batching, the outcome of each call, and cleanup. */
final class CallPipelineTest {
  private static final ResponseHeader BY_A = ResponseHeader.newBuilder().setMember("a").build();

  private final ManualLoop loop = new ManualLoop();
  private final List<ScriptedExchange> streams = new ArrayList<>();
  private boolean ready = true;
  private Supplier<ScriptedExchange> opened = ScriptedExchange::new;
  private final CallPipeline pipe = new CallPipeline(this::open, loop, loop, () -> {});

  private ScriptedExchange open() {
    ScriptedExchange stream = opened.get();
    stream.ready = ready;
    streams.add(stream);
    return stream;
  }

  private ScriptedExchange stream() {
    return streams.get(streams.size() - 1);
  }

  private List<CallBatch> sent() {
    return streams.stream().flatMap(stream -> stream.sent.stream()).toList();
  }

  private RecordedCall send() {
    return send(new RecordedCall());
  }

  private RecordedCall send(RecordedCall call) {
    pipe.send(call, loop.nanoTime() + TimeUnit.SECONDS.toNanos(1));
    return call;
  }

  private List<RecordedCall> send(int count) {
    List<RecordedCall> calls = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      calls.add(send());
    }
    return calls;
  }

  private RecordedCall sized(int bytes) {
    return send(new RecordedCall(RequestHeader.getDefaultInstance(), bytes));
  }

  private static int[] callsOf(List<CallBatch> batches) {
    return batches.stream().mapToInt(CallBatch::getCallsCount).toArray();
  }

  @Test
  void queuedCallsAreSentInOrderInOneMessage() {
    List<RecordedCall> calls = send(100);
    assertThat(loop.executed).isEqualTo(1);
    loop.turn();

    assertThat(callsOf(stream().sent)).containsExactly(100);
    assertThat(stream().last().getCallsList().stream().map(PipelineCall::getId))
        .containsExactlyElementsOf(calls.stream().map(call -> call.id).toList())
        .isSorted()
        .doesNotContain(0L)
        .doesNotHaveDuplicates();
    assertThat(stream().last().getCalls(0).getTimeoutMillis()).isBetween(1_000, 1_001);
  }

  /** The caller may have been given its first role between the two. */
  @Test
  void streamRefusalDoesNotFailLaterCalls() {
    RecordedCall first = send();
    loop.turn();
    RecordedCall sent = send();
    loop.turn();
    stream().ready = false;
    RecordedCall unsent = send();
    loop.turn();
    stream().ends(Status.PERMISSION_DENIED);
    loop.turn();
    assertThat(first.reported).containsExactly("ended sent: PERMISSION_DENIED");
    assertThat(streams).hasSize(2);
    assertThat(stream().last().getCallsList().stream().map(PipelineCall::getId))
        .containsExactly(sent.id, unsent.id);

    stream().ends(Status.PERMISSION_DENIED);
    loop.turn();
    assertThat(sent.reported).containsExactly("ended sent: PERMISSION_DENIED");
    assertThat(unsent.reported).containsExactly("ended sent: PERMISSION_DENIED");
    assertThat(streams).hasSize(2);
    assertThat(pipe.size()).isZero();
  }

  @Test
  void callsTriggeredByOneResponseBatchAreBatched() {
    for (int i = 0; i < 50; i++) {
      send(
          new RecordedCall() {
            @Override
            protected void answered(ResponseHeader shared, PutResponse answer) {
              send();
            }
          });
    }
    loop.turn();
    stream().answers(stream().last());
    loop.turn();
    assertThat(callsOf(stream().sent)).containsExactly(50, 50);
    assertThat(streams).hasSize(1);
  }

  /** A call whose callback runs on a thread of {@code callbacks}. */
  private static RecordedCall calling(CallbackExecutor callbacks, Runnable callback) {
    return new RecordedCall() {
      @Override
      protected void answered(ResponseHeader shared, PutResponse answer) {
        callbacks.execute(callback);
      }
    };
  }

  @Tag("integration")
  @Test
  void callbacksOfOneMessageAreOneTaskAndTheirRequestsOneMessage() {
    CallbackExecutor callbacks =
        new CallbackExecutor(new ListenerExecutor("test-", 4, 4, poll -> {}));
    Set<Thread> threads = ConcurrentHashMap.newKeySet();
    Runnable callback =
        () -> {
          threads.add(Thread.currentThread());
          send();
          // The transport is as quick as can be: what does not wait for the others leaves alone.
          loop.turn();
        };
    for (int i = 0; i < 50; i++) {
      send(calling(callbacks, callback));
    }
    loop.turn();
    int wakeUps = loop.executed;
    stream().answers(stream().last());
    loop.turn();
    await().until(() -> loop.executed == wakeUps + 2);
    loop.turn();

    assertThat(callsOf(stream().sent)).containsExactly(50, 50);
    assertThat(threads).hasSize(1);
  }

  @Tag("integration")
  @Test
  void aCallbackThatBlocksHoldsUpNeitherItsRequestNorOtherCallbacks() throws Exception {
    Queue<Runnable> polls = new ConcurrentLinkedQueue<>();
    CallbackExecutor callbacks =
        new CallbackExecutor(new ListenerExecutor("test-", 1, 4, polls::add));
    CountDownLatch others = new CountDownLatch(9);
    CountDownLatch done = new CountDownLatch(1);
    Runnable blocks =
        () -> {
          send();
          try {
            others.await();
          } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
          }
          done.countDown();
        };
    send(calling(callbacks, blocks));
    for (int i = 0; i < 9; i++) {
      send(calling(callbacks, others::countDown));
    }
    loop.turn();
    int wakeUps = loop.executed;
    stream().answers(stream().last());
    loop.turn();

    await()
        .until(() -> {
          Runnable poll = polls.poll();
          if (poll != null) {
            poll.run();
          }
          return others.getCount() == 0 && loop.executed > wakeUps + 1;
        });
    loop.turn();
    assertThat(callsOf(stream().sent)).containsExactly(10, 1);
    assertThat(done.await(30, TimeUnit.SECONDS)).isTrue();
  }

  @Tag("integration")
  @Test
  void callbacksOfMessagesThatArriveTogetherSendOneMessage() {
    CallbackExecutor callbacks =
        new CallbackExecutor(new ListenerExecutor("test-", 4, 4, poll -> {}));
    CountDownLatch called = new CountDownLatch(3);
    for (int i = 0; i < 3; i++) {
      send(
          calling(
              callbacks,
              () -> {
                send();
                loop.turn();
                called.countDown();
              }));
      loop.turn();
    }
    int wakeUps = loop.executed;
    List.copyOf(stream().sent).forEach(stream()::answers);
    loop.turn();
    await().until(() -> called.getCount() == 0 && loop.executed >= wakeUps + 4);
    loop.turn();

    assertThat(callsOf(stream().sent)).containsExactly(1, 1, 1, 3);
  }

  @Tag("integration")
  @Test
  void callbackThatJoinsAFutureReleasesItsBatchWithoutACheck() {
    CallbackExecutor callbacks =
        new CallbackExecutor(new ListenerExecutor("test-", 2, 4, poll -> {}));
    CompletableFuture<Void> awaited = new ClientFuture<>();
    Runnable joins =
        () -> {
          send();
          awaited.join();
        };
    send(calling(callbacks, joins));
    send(calling(callbacks, () -> awaited.complete(null)));
    loop.turn();
    stream().answers(stream().last());
    loop.turn();
    await().until(awaited::isDone);
    loop.turn();

    assertThat(callsOf(stream().sent)).containsExactly(2, 1);
  }

  @Test
  void aMessageHoldsNoMoreCallsThanItsLimit() {
    send(2 * BatchBuilder.MAX_CALLS + 1);
    loop.turn();
    assertThat(callsOf(stream().sent))
        .containsExactly(BatchBuilder.MAX_CALLS, BatchBuilder.MAX_CALLS, 1);
  }

  @Test
  void aMessageHoldsNoMoreBytesThanItsLimitUnlessItIsOneCall() {
    sized(BatchBuilder.MAX_BYTES / 2);
    sized(BatchBuilder.MAX_BYTES / 2);
    sized(10);
    sized(CallPipeline.CALL_MAX_BYTES - 100);
    sized(10);
    loop.turn();
    assertThat(callsOf(sent())).containsExactly(1, 2, 1, 1);
    assertThat(sent().get(1).getSerializedSize()).isLessThan(BatchBuilder.MAX_BYTES + 1_000);
  }

  @Test
  void largestCallIsSentWithoutCancellations() {
    RecordedCall cancelled = send();
    loop.turn();
    RecordedCall large = sized(CallPipeline.CALL_MAX_BYTES - 100);
    pipe.cancel(cancelled);
    stream().ready = false;
    loop.turn();
    stream().becomesReady();
    loop.turn();
    assertThat(callsOf(sent())).containsExactly(1, 0, 1);
    assertThat(sent().get(1).getCancelledList()).containsExactly(cancelled.id);
    assertThat(stream().last().getSerializedSize()).isLessThanOrEqualTo(4 << 20);
    assertThat(large.reported).isEmpty();
  }

  @Test
  void oversizedRequestIsRejectedAndOthersAreSent() {
    RecordedCall before = send();
    RecordedCall large = sized(CallPipeline.CALL_MAX_BYTES);
    send();
    loop.turn();
    assertThat(large.reported).containsExactly("refused: INVALID_FIELD");
    assertThat(before.reported).isEmpty();
    assertThat(callsOf(stream().sent)).containsExactly(2);
    assertThat(pipe.size()).isEqualTo(2);
  }

  @Test
  void aStreamThatIsNotReadyIsGivenNothingUntilItIs() {
    ready = false;
    send(3);
    loop.turn();
    send(2);
    loop.turn();
    assertThat(stream().sent).isEmpty();

    stream().becomesReady();
    loop.turn();
    assertThat(callsOf(stream().sent)).containsExactly(5);
    stream().ready = false;
    send();
    loop.turn();
    assertThat(stream().sent).hasSize(1);
    stream().becomesReady();
    loop.turn();
    assertThat(callsOf(stream().sent)).containsExactly(5, 1);
    assertThat(streams).hasSize(1);
  }

  @Test
  void callsForDifferentEpochsUseSeparateMessages() {
    RequestHeader first = RequestHeader.newBuilder().setClusterId("x").setEpoch(1).build();
    RequestHeader second = first.toBuilder().setEpoch(2).build();
    for (RequestHeader header :
        List.of(
            RequestHeader.getDefaultInstance(), first, first.toBuilder().build(), second, first)) {
      send(new RecordedCall(header, 0));
    }
    loop.turn();
    assertThat(stream().sent.stream().map(CallBatch::getHeader))
        .containsExactly(RequestHeader.getDefaultInstance(), first, second, first);
    assertThat(callsOf(stream().sent)).containsExactly(1, 2, 1, 1);
  }

  @Test
  void responsesMatchTheirCallsInAnyOrderAndShareTheHeader() {
    List<RecordedCall> calls = send(3);
    loop.turn();
    stream().answers(BY_A, put(calls.get(2)), put(calls.get(0)));
    loop.turn();
    assertThat(calls.get(0).reported).containsExactly("answered by a");
    assertThat(calls.get(1).reported).isEmpty();
    assertThat(calls.get(2).reported).containsExactly("answered by a");
    assertThat(pipe.size()).isEqualTo(1);
  }

  @Test
  void responseToAnUnknownCallIsIgnored() {
    RecordedCall call = send();
    loop.turn();
    stream().answers(BY_A, put(call), put(call));
    stream().answers(BY_A, ScriptedExchange.put(77, PutResponse.getDefaultInstance()));
    loop.turn();
    assertThat(call.reported).hasSize(1);
    assertThat(pipe.size()).isZero();
  }

  @Test
  void oneCallThatThrowsAtItsAnswerDisturbsNoOther() {
    RecordedCall bad =
        send(
            new RecordedCall() {
              @Override
              protected void answered(ResponseHeader shared, PutResponse answer) {
                throw new IllegalStateException("bad");
              }
            });
    RecordedCall good = send();
    loop.turn();
    stream().answers(BY_A, put(bad), put(good));
    loop.turn();
    assertThat(bad.reported).containsExactly("threw: bad");
    assertThat(good.reported).containsExactly("answered by a");
    send();
    loop.turn();
    assertThat(streams).hasSize(1);
  }

  @Test
  void streamThatFailsToOpenLeavesItsCallsUnsent() {
    ready = false;
    List<RecordedCall> calls = send(2);
    loop.turn();
    stream().ends(Status.UNAVAILABLE);
    loop.turn();
    assertThat(calls).allMatch(call -> call.reported.equals(List.of("ended unsent: UNAVAILABLE")));
    assertThat(pipe.size()).isZero();
  }

  @Test
  void brokenStreamDistinguishesSentFromUnsentCalls() {
    List<RecordedCall> sent = send(2);
    loop.turn();
    stream().answers(BY_A, put(sent.get(0)));
    stream().ready = false;
    RecordedCall unsent = send();
    loop.turn();
    stream().ends(Status.INTERNAL);
    RecordedCall next = send();
    loop.turn();

    assertThat(sent.get(0).reported).containsExactly("answered by a");
    assertThat(sent.get(1).reported).containsExactly("ended sent: INTERNAL after answers");
    assertThat(unsent.reported).containsExactly("ended unsent: INTERNAL after answers");
    assertThat(next.reported).isEmpty();
    assertThat(streams).hasSize(2);
    assertThat(callsOf(stream().sent)).containsExactly(1);
    assertThat(next.id).isGreaterThan(unsent.id);
  }

  @Test
  void breakBetweenMessagesLeavesRemainingCallsUnsent() {
    opened = HaltingExchange::new;
    List<RecordedCall> calls = send(BatchBuilder.MAX_CALLS + 1);
    loop.turn();
    stream().ends(Status.UNAVAILABLE);
    loop.turn();
    assertThat(calls.subList(0, BatchBuilder.MAX_CALLS))
        .allMatch(call -> call.reported.equals(List.of("ended sent: UNAVAILABLE")));
    assertThat(calls.get(BatchBuilder.MAX_CALLS).reported)
        .containsExactly("ended unsent: UNAVAILABLE");
  }

  @Test
  void streamClosedWithOkStatusIsUnavailable() {
    RecordedCall call = send();
    loop.turn();
    stream().ends(Status.OK);
    loop.turn();
    assertThat(call.reported).containsExactly("ended sent: UNAVAILABLE");
  }

  @Test
  void closingPipelineDrainsQueuedCalls() {
    RecordedCall sent = send();
    loop.turn();
    stream().ready = false;
    RecordedCall waiting = send();
    pipe.finish();
    loop.turn();
    assertThat(stream().finished).isFalse();
    stream().becomesReady();
    loop.turn();
    assertThat(stream().finished).isTrue();
    stream().answers(BY_A, put(sent), put(waiting));
    loop.turn();
    assertThat(sent.reported).containsExactly("answered by a");
    assertThat(waiting.reported).containsExactly("answered by a");
    stream().ends(Status.OK);
    loop.turn();
    assertThat(pipe.size()).isZero();
    assertThat(streams).hasSize(1);
  }

  @Test
  void timedOutSentCallIsCancelledAtTheNode() {
    RecordedCall first = send();
    loop.turn();
    loop.pass(500);
    RecordedCall second = send();
    loop.turn();
    loop.pass(499);
    assertThat(first.reported).isEmpty();
    loop.pass(1);

    assertThat(first.reported).containsExactly("ended sent: DEADLINE_EXCEEDED");
    assertThat(stream().last().getCancelledList()).containsExactly(first.id);
    assertThat(second.reported).isEmpty();
    stream().answers(BY_A, put(first));
    loop.pass(500);
    assertThat(first.reported).hasSize(1);
    assertThat(second.reported).containsExactly("ended sent: DEADLINE_EXCEEDED");
    assertThat(pipe.size()).isZero();
  }

  @Test
  void timedOutQueuedCallIsUnsent() {
    ready = false;
    RecordedCall call = send();
    loop.turn();
    loop.pass(1_000);
    assertThat(call.reported).containsExactly("ended unsent: DEADLINE_EXCEEDED");
    assertThat(pipe.size()).isZero();
    stream().becomesReady();
    loop.turn();
    assertThat(stream().sent).isEmpty();
  }

  @Test
  void callThatTimesOutBeforeTheEventLoopRunsIsUnsent() {
    RecordedCall call = new RecordedCall();
    pipe.send(call, loop.nanoTime());
    loop.turn();
    assertThat(call.reported).containsExactly("ended unsent: DEADLINE_EXCEEDED");
    assertThat(stream().sent).isEmpty();
  }

  @Test
  void shortTimeoutFiresAmongLongOnesWithASharedTimer() {
    send(100);
    loop.turn();
    assertThat(loop.scheduled).isEqualTo(1);
    RecordedCall brief = new RecordedCall();
    pipe.send(brief, loop.nanoTime() + TimeUnit.MILLISECONDS.toNanos(50));
    loop.turn();
    loop.pass(50);
    assertThat(brief.reported).containsExactly("ended sent: DEADLINE_EXCEEDED");
    assertThat(pipe.size()).isEqualTo(100);
    loop.pass(950);
    assertThat(pipe.size()).isZero();
    assertThat(loop.scheduled).isLessThanOrEqualTo(3);
  }

  @Test
  void callsEndAtMostOneSweepLate() {
    List<RecordedCall> calls = new ArrayList<>();
    for (int i = 1; i <= 30; i++) {
      RecordedCall call = new RecordedCall();
      calls.add(call);
      pipe.send(call, loop.nanoTime() + TimeUnit.MILLISECONDS.toNanos(i));
    }
    loop.turn();
    for (int passed = 1; passed <= 40; passed++) {
      loop.pass(1);
      int overdue = passed - (int) TimeUnit.NANOSECONDS.toMillis(CallPipeline.SWEEP_NANOS);
      for (int i = 1; i <= Math.min(30, overdue); i++) {
        assertThat(calls.get(i - 1).reported).as("%s ms after %s", passed, i).isNotEmpty();
      }
    }
    assertThat(loop.scheduled).isLessThanOrEqualTo(6);
  }

  @Test
  void cancellationReachesTheNodeOnlyForSentCalls() {
    ready = false;
    RecordedCall early = send();
    pipe.cancel(early);
    RecordedCall sent = send();
    loop.turn();
    stream().becomesReady();
    loop.turn();
    assertThat(early.reported).containsExactly("ended unsent: CANCELLED");
    assertThat(callsOf(stream().sent)).containsExactly(1);
    assertThat(stream().last().getCancelledList()).isEmpty();
    pipe.cancel(sent);
    loop.turn();

    assertThat(sent.reported).containsExactly("ended sent: CANCELLED");
    assertThat(stream().last().getCancelledList()).containsExactly(sent.id);
    stream().answers(BY_A, put(sent));
    pipe.cancel(sent);
    pipe.cancel(early);
    loop.turn();
    assertThat(sent.reported).hasSize(1);
    assertThat(early.reported).hasSize(1);
    assertThat(pipe.size()).isZero();
  }

  @Test
  void callsThatAreCancelledWhileTheyWaitAreNotKept() {
    ready = false;
    RecordedCall stays = send();
    loop.turn();
    for (int i = 0; i < 3 * CallPipeline.MAX_CALLS; i++) {
      RecordedCall call = send();
      pipe.cancel(call);
      loop.turn();
      assertThat(call.reported).containsExactly("ended unsent: CANCELLED");
    }
    assertThat(pipe.size()).isEqualTo(1);
    stream().becomesReady();
    loop.turn();
    assertThat(stream().sent).hasSize(1);
    assertThat(stream().last().getCallsList()).hasSize(1);
    assertThat(stream().last().getCalls(0).getId()).isEqualTo(stays.id);
    assertThat(stream().last().getCancelledList()).isEmpty();
  }

  @Test
  void inFlightCallsAreLimitedAndCapacityIsReleased() {
    List<RecordedCall> calls = send(CallPipeline.MAX_CALLS);
    RecordedCall beyond = send();
    assertThat(beyond.reported).containsExactly("refused: OVERLOADED");
    loop.turn();
    assertThat(send().reported).containsExactly("refused: OVERLOADED");
    stream().answers(BY_A, put(calls.get(7)));
    loop.turn();
    assertThat(send().reported).isEmpty();
    assertThat(send().reported).containsExactly("refused: OVERLOADED");
    assertThat(calls.get(8).reported).isEmpty();
  }

  @Test
  void afterTheLoopHasEndedACallIsUnsent() {
    RecordedCall sent = send();
    loop.end();
    RecordedCall late = send();
    assertThat(late.reported).containsExactly("ended unsent: UNAVAILABLE");
    stream().ends(Status.UNAVAILABLE);
    assertThat(sent.reported).containsExactly("ended sent: UNAVAILABLE");
    assertThat(pipe.size()).isZero();
  }

  @Test
  void hundredThousandCallsLeakNothing() {
    Set<Long> ids = new HashSet<>();
    for (int round = 0; round < 1_000; round++) {
      List<RecordedCall> calls = send(100);
      loop.turn();
      for (ScriptedExchange stream : streams) {
        for (CallBatch batch : stream.sent) {
          batch.getCallsList().forEach(call -> ids.add(call.getId()));
          stream.answers(batch);
        }
        stream.sent.clear();
      }
      loop.pass(1);
      assertThat(calls).allMatch(call -> call.reported.size() == 1);
    }
    assertThat(ids).hasSize(100_000);
    assertThat(pipe.size()).isZero();
    loop.pass(10_000);
    assertThat(loop.scheduled).isLessThanOrEqualTo(2 * streams.size());
  }

  @Test
  void requestsAnotherMessageForEachThatArrives() {
    send();
    loop.turn();
    long before = stream().requested;
    stream().answers(stream().last());
    assertThat(stream().requested).isEqualTo(before + 1);
  }

  @Test
  void noStreamCarriesAMebibyteAndOnlySoManyAwaitAnswers() {
    List<RecordedCall> calls = new ArrayList<>();
    for (int i = 0; i < 200; i++) {
      calls.add(sized(100 << 10));
    }
    loop.turn();
    assertThat(streams).hasSize(CallPipeline.MAX_DRAINING_STREAMS + 1);
    for (int i = 0; i < streams.size(); i++) {
      ScriptedExchange stream = streams.get(i);
      assertThat(stream.sent.stream().mapToInt(CallBatch::getSerializedSize).sum())
          .isLessThan(1_000_000);
      List.copyOf(stream.sent).forEach(stream::answers);
      loop.turn();
      stream.ends(Status.OK);
      loop.turn();
    }
    assertThat(calls).allMatch(call -> call.reported.equals(List.of("answered by ")));
  }

  /** Takes one message. */
  private static final class HaltingExchange extends ScriptedExchange {
    @Override
    public boolean isReady() {
      return sent.isEmpty();
    }
  }

  private static PipelineAnswer put(RecordedCall call) {
    return ScriptedExchange.put(call.id, PutResponse.getDefaultInstance());
  }
}
