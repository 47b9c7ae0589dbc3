// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc;

import dev.stele.proto.v1.CallBatch;
import dev.stele.proto.v1.PipelineCall;
import dev.stele.server.core.model.Reason;
import dev.stele.server.memory.Account;
import dev.stele.server.memory.MemoryBudget;
import dev.stele.server.memory.Purpose;
import dev.stele.server.memory.Reservation;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.Failure;
import dev.stele.server.request.ReadExecutor.ReadBatch;
import dev.stele.server.request.RefusedException;
import dev.stele.server.transport.CallLimits;
import dev.stele.server.transport.Connection;
import dev.stele.server.transport.call.Credentials;
import dev.stele.server.transport.call.HeldRequest;
import dev.stele.server.transport.call.InboundCall;
import dev.stele.server.transport.call.ResponseStream;
import dev.stele.server.transport.call.StreamCall.RequestListener;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * One stream of calls. Each call is served as it arrives. Responses that become ready while the
 * event loop is busy are batched. A call is in flight until its response is sent, which gives
 * backpressure: no more calls are read from a caller that reads no responses.
 *
 * <p>Threads that complete a call push it onto a stack without locking. The thread that pushes the
 * first call schedules the send on the event loop. Nothing is sent under the lock.
 */
public final class PipelineStream implements RequestListener<CallBatch> {
  /**
   * Maximum calls per stream that are in flight, or whose responses the caller has not read. Beyond
   * it no message is read, so it is exceeded by at most the calls of one message.
   */
  public static final int STREAM_MAX_CALLS = 1_024;

  /** Maximum calls per message. */
  public static final int BATCH_MAX_CALLS = 1_024;

  /** Memory for the objects of one call, from its message to the queue in which it waits. */
  private static final int CALL_BYTES = 768;

  private final PipelineService service;
  private final ResponseStream responses;
  private final Connection connection;

  private final Runnable sendAnswers = this::sendAnswers;

  /** The most recently completed call, which links to the previous one. */
  private final AtomicReference<@Nullable PipelinedCall> answered = new AtomicReference<>();

  /** By id. */
  private final Map<Long, PipelinedCall> unanswered = new HashMap<>();

  /** Calls whose answers are ready and were not sent, in order. */
  private final Deque<PipelinedCall> unsent = new ArrayDeque<>();

  /** Collects the reads of the calls that are being started. Used only on the event loop. */
  private @Nullable ReadBatch reads;

  private boolean stalled;
  private boolean closed;

  PipelineStream(PipelineService service, ResponseStream responses) {
    this.service = service;
    this.responses = responses;
    this.connection = responses.connection();

    responses.limit(STREAM_MAX_CALLS, 1);
  }

  PipelineService service() {
    return service;
  }

  InboundCall inbound() {
    return responses.call();
  }

  @Override
  public void request(CallBatch batch) {
    // From here on, each call is accounted separately.
    List<PipelinedCall> calls;
    try (HeldRequest held = responses.takeRequest()) {
      calls = register(batch);
      responses.begin(calls.size());
      reserve(calls, held.bytes(), batch.getSerializedSize());
    }
    connection.stats().called(calls.size());
    for (int i = 0; i < batch.getCancelledCount(); i++) {
      cancel(batch.getCancelled(i));
    }
    serve(calls);
    responses.requestNext();
  }

  /**
   * Each call gets its share of the message's memory. The message has waited for that, so a large
   * call is not refused now. A small one moves to the memory for small calls, which may be full.
   */
  private void reserve(List<PipelinedCall> calls, long messageCost, int messageBytes) {
    for (PipelinedCall call : calls) {
      long bytes = CALL_BYTES + call.bytes() * messageCost / Math.max(1, messageBytes);
      Account account = responses.memory();
      Reservation memory =
          bytes > MemoryBudget.SMALL_BYTES
              ? account.record(Purpose.CALL, bytes)
              : account.tryReserve(Purpose.CALL, bytes);
      if (memory == null) {
        call.refuse(Failure.noMemory(account));
      } else {
        call.holdRequest(memory);
      }
    }
  }

  @Override
  public boolean refusesEachRequest() {
    return true;
  }

  /** Registers all calls of {@code batch} before any of them is served. */
  private synchronized List<PipelinedCall> register(CallBatch batch) {
    int count = batch.getCallsCount();
    if (count > BATCH_MAX_CALLS) {
      throw new RefusedException(
          Reason.INVALID_FIELD,
          "calls",
          "has " + count + " calls, at most " + BATCH_MAX_CALLS + " are allowed");
    }
    if (closed) {
      return List.of();
    }
    List<PipelinedCall> calls = new ArrayList<>(count);
    long now = service.runtime().ticker().nanos();
    for (int i = 0; i < count; i++) {
      PipelineCall message = batch.getCalls(i);
      PipelinedCall call = new PipelinedCall(this, message, batch.getHeader(), now);
      call.begin();
      if (message.getId() == 0) {
        throw wrongId(i, "must not be 0");
      }
      if (unanswered.putIfAbsent(message.getId(), call) != null) {
        throw wrongId(i, "is already used by a call in flight");
      }

      calls.add(call);
    }
    return calls;
  }

  private static RefusedException wrongId(int index, String why) {
    String field = "calls[" + index + "].id";
    return new RefusedException(Reason.INVALID_FIELD, field, field + " " + why);
  }

  private void cancel(long id) {
    PipelinedCall call;
    synchronized (this) {
      call = unanswered.get(id);
    }
    if (call != null) {
      call.cancelByCaller();
    }
  }

  /** Starts {@code calls}, with one quorum check for their reads. Runs on the event loop. */
  void serve(List<PipelinedCall> calls) {
    ReadBatch together = service.newReadBatch();
    reads = together;
    for (PipelinedCall call : calls) {
      Optional<Failure> withdrawn = responses.source().credential().refusal();
      if (withdrawn.isPresent()) {
        call.refuse(withdrawn.get());
      } else if (service.streams().isClosing()) {
        call.refuse(Failure.of(Reason.NO_QUORUM, "this node is stopping"));
      } else if (!call.isAnswered()) {
        call.serve();
      }
    }
    reads = null;
    together.start();
  }

  /** Runs the handler of a call that is being started. */
  CompletableFuture<? extends CallResult<?>> handle(Call call, PipelineCall message) {
    return service.handle(call, message, Objects.requireNonNull(reads));
  }

  /** Signals that the response of {@code call} is ready. Callable from any thread. */
  void answered(PipelinedCall call) {
    PipelinedCall before;
    do {
      before = answered.get();
      call.link(before);
    } while (!answered.compareAndSet(before, call));
    if (before == null) {
      connection.execute(sendAnswers);
    }
  }

  /** Sends the ready responses while the caller accepts them. */
  private void sendAnswers() {
    collectAnswered();
    int sent = 0;
    while (responses.isReady()) {
      List<PipelinedCall> leaving = new ArrayList<>();
      AnswerBatchEncoder message = next(leaving);
      if (leaving.isEmpty()) {
        break;
      }
      responses.send(List.of(message.encoded()));
      leaving.forEach(PipelinedCall::release);
      sent += leaving.size();
    }
    limitStall(sent > 0);
    responses.answered(sent);
  }

  private synchronized void collectAnswered() {
    List<PipelinedCall> newestFirst = new ArrayList<>();
    for (PipelinedCall call = answered.getAndSet(null); call != null; call = call.next()) {
      newestFirst.add(call);
    }
    for (int i = newestFirst.size() - 1; i >= 0; i--) {
      // Otherwise it would keep the earlier answers after they are sent.
      newestFirst.get(i).link(null);
      unsent.add(newestFirst.get(i));
    }
    if (closed) {

      unsent.clear();
    }
  }

  /** Moves the calls whose responses fit into one message to {@code leaving}. */
  private synchronized AnswerBatchEncoder next(List<PipelinedCall> leaving) {
    AnswerBatchEncoder message = new AnswerBatchEncoder();
    for (PipelinedCall call = unsent.peek(); call != null; call = unsent.peek()) {
      if (!message.add(call)) {
        break;
      }
      leaving.add(unsent.remove());
      unanswered.remove(call.id());
    }
    return message;
  }

  /**
   * Aborts the stream if the caller reads no responses for too long.
   *
   * @param progress whether the caller read enough for more to be sent
   */
  private void limitStall(boolean progress) {
    if (responses.isReady()) {
      responses.expireNever();
      stalled = false;
    } else if (progress || !stalled) {
      stalled = true;
      responses.expireAt(service.runtime().ticker().nanos() + CallLimits.REPLY_TIME.toNanos());
    }
  }

  @Override
  public void ready() {
    sendAnswers();
  }

  /** Socket buffers and proxies hide from a client whether its upload is making progress. */
  @Override
  public void receiving() {
    if (inbound().headers().containsKey(Credentials.PROGRESS) && responses.isReady()) {
      responses.send(List.of(new AnswerBatchEncoder().encoded()));
    }
  }

  @Override
  public void finished() {
    responses.endWhenAnswered();
  }

  /**
   * Ends the stream once its calls are answered: the node is stopping. Callable from any thread.
   */
  void close() {
    connection.execute(responses::endWhenAnswered);
  }

  @Override
  public void closed() {
    List<PipelinedCall> left;
    synchronized (this) {
      if (closed) {
        return;
      }
      closed = true;
      left = new ArrayList<>(unanswered.values());
      unanswered.clear();
    }
    service.streams().ended(this);
    for (PipelinedCall call : left) {
      if (!call.isAnswered()) {
        call.cancel();
      }
    }

    collectAnswered();
  }
}
