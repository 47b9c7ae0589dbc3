// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.UnsafeByteOperations;
import dev.stele.proto.peer.v1.ForwardedCalls;
import dev.stele.proto.peer.v1.ForwardedResults;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Reason;
import dev.stele.server.memory.Account;
import dev.stele.server.port.Caller;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.Ticker;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.Failure;
import dev.stele.server.request.Forwarded;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;

/**
 * Forwards the small writes of one event loop turn in one call, which {@link ForwardedBatch} serves
 * at the leader. No write waits for a batch to fill. Thread-safe.
 */
final class ForwardBatcher {
  /** A larger batch would wait among the large requests in the budget of the leader. */
  private static final int MAX_BYTES = 4_800;

  private static final int WRITE_OVERHEAD_BYTES = 66;

  /**
   * The results arrive together, so the deadlines in a batch differ by less than the time that the
   * leader reserves for the response.
   */
  private static final long DEADLINE_STEP_NANOS = Deadlines.RETURN_TRIP_MAX.toNanos() / 2;

  /** How a request travels to the leader. */
  enum Form {
    SINGLE,
    BATCH,
    /** A batch on one of the {@link ForwardStreams}. */
    STREAMED_BATCH
  }

  /** Sends one call to the leader. See {@link PeerClient#forward}. */
  interface Sender {
    <R> CompletableFuture<Forwarded<R>> send(
        Call call, MethodDescriptor<?, ?> method, byte[] request, NodeAddress leader, Form form);
  }

  /** What the writes of one batch have in common. */
  private record Route(
      NodeAddress leader,
      MethodDescriptor<?, ?> method,
      Caller caller,
      Account.Priority priority,
      long deadlineStep) {}

  private final Sender sender;
  private final Executor afterTurn;
  private final Ticker ticker;
  private final Map<Route, Batch> open = new HashMap<>();

  /**
   * @param afterTurn runs a task after the current event loop's I/O
   */
  ForwardBatcher(Sender sender, Executor afterTurn, Ticker ticker) {
    this.sender = sender;
    this.afterTurn = afterTurn;
    this.ticker = ticker;
  }

  /**
   * The leader charges a batch to its first write. So nothing is batched while memory is scarce,
   * when each connection must be charged for its own.
   */
  static boolean accepts(Call call, byte[] request) {
    return call.mayBeBatched()
        && request.length <= PeerClient.SMALL_BYTES
        && call.trace() == null
        && call.remainingNanos() >= Deadlines.BATCH_MIN.toNanos()
        && !call.memory().isContended();
  }

  <R> CompletableFuture<Forwarded<R>> add(
      Call call, MethodDescriptor<?, ?> method, byte[] request, NodeAddress leader) {
    long step = Math.floorDiv(call.deadlineNanos(), DEADLINE_STEP_NANOS);
    Route route = new Route(leader, method, call.caller(), call.memory().priority(), step);
    Write<R> write = new Write<>(call, Bytes.wrap(request), new CompletableFuture<>());
    Batch batch;
    boolean isFirst;
    synchronized (open) {
      int bytes = WRITE_OVERHEAD_BYTES + request.length;
      batch = open.get(route);
      isFirst = batch == null || batch.bytes + bytes > MAX_BYTES;
      if (isFirst) {
        batch = new Batch(route);
        open.put(route, batch);
      }
      batch.writes.add(write);
      batch.bytes += bytes;
    }
    if (isFirst) {
      try {
        afterTurn.execute(batch);
      } catch (RejectedExecutionException stopping) {
        batch.run();
      }
    }
    return write.outcome();
  }

  private final class Batch implements Runnable {
    private final Route route;
    private final List<Write<?>> writes = new ArrayList<>();
    private int bytes;

    Batch(Route route) {
      this.route = route;
    }

    @Override
    public void run() {
      synchronized (open) {
        open.remove(route, this);
      }
      try {
        if (writes.getFirst().call().mayBeStreamed()) {
          sendTogether(Form.STREAMED_BATCH);
        } else if (writes.size() == 1) {
          sendAlone(writes.getFirst());
        } else {
          sendTogether(Form.BATCH);
        }
      } catch (RuntimeException e) {
        failAll("forwarding failed: " + e);
      }
    }

    private <R> void sendAlone(Write<R> write) {
      CompletableFuture<Void> unused =
          sender
              .<R>send(
                  write.call(),
                  route.method(),
                  write.request().unsafeArray(),
                  route.leader(),
                  Form.SINGLE)
              .thenAccept(write.outcome()::complete);
    }

    private void sendTogether(Form form) {
      ForwardedCalls.Builder calls = ForwardedCalls.newBuilder();
      for (Write<?> write : writes) {
        UUID id = Objects.requireNonNullElse(write.call().writeId(), ForwardedBatch.NO_ID);
        calls.addCalls(
            ForwardedCalls.Call.newBuilder()
                .setRequest(UnsafeByteOperations.unsafeWrap(write.request().unsafeArray()))
                .setOrigin(write.call().source().origin().name())
                .setWriteIdHigh(id.getMostSignificantBits())
                .setWriteIdLow(id.getLeastSignificantBits())
                .setTimeoutNanos(Math.max(0, write.call().remainingNanos())));
      }
      // A call of its own, so that one client's cancellation does not end the others' writes.
      Call first = writes.get(0).call();
      long deadline = (route.deadlineStep() + 1) * DEADLINE_STEP_NANOS;
      Call all =
          writes.size() == 1 ? first : new Call(first.source(), first.request(), deadline, ticker);
      CompletableFuture<Void> unused =
          sender
              .send(all, route.method(), calls.build().toByteArray(), route.leader(), form)
              .thenAccept(this::ended);
    }

    private void ended(Forwarded<Object> outcome) {
      if (!(outcome instanceof Forwarded.Answered<Object> answered
          && answered.answer() instanceof CallResult.Passed<Object> passed)) {
        writes.forEach(write -> write.share(outcome));
        return;
      }
      try {
        ForwardedResults results = ForwardedResults.parseFrom(passed.message().unsafeArray());
        for (int i = 0; i < writes.size(); i++) {
          writes.get(i).complete(results.getResults(i));
        }
      } catch (InvalidProtocolBufferException | IndexOutOfBoundsException e) {
        failAll("the leader's response is malformed");
      }
    }

    private void failAll(String why) {
      Failure unknown = Failure.of(Reason.OUTCOME_UNKNOWN, why);
      writes.forEach(write -> write.answer(new CallResult.Failed<>(unknown)));
    }
  }

  private record Write<R>(Call call, Bytes request, CompletableFuture<Forwarded<R>> outcome) {
    void answer(CallResult<R> result) {
      outcome.complete(new Forwarded.Answered<>(result));
    }

    void complete(ForwardedResults.Result result) {
      call.leaderReported(result.getStages().isEmpty() ? null : result.getStages());
      if (result.getCode() == Status.Code.OK.value()) {
        answer(new CallResult.Passed<>(Bytes.wrap(result.getResponse().toByteArray())));
        return;
      }
      Metadata trailers = new Metadata();
      trailers.put(StatusMapping.REASON, result.getReason());
      trailers.put(StatusMapping.ENCODED_DETAILS, result.getDetails().toByteArray());
      Status status = Status.fromCodeValue(result.getCode());
      answer(new PeerFailure<>(status.withDescription(result.getDescription()), trailers));
    }

    /** Ends this write with the failure of the whole batch. */
    void share(Forwarded<Object> failure) {
      switch (failure) {
        case Forwarded.NotSent(String message) ->
            outcome.complete(new Forwarded.NotSent<>(message));
        case Forwarded.Answered(PeerFailure<Object> refused) -> {
          // Each call changes its trailers.
          Metadata trailers = new Metadata();
          trailers.merge(refused.trailers());
          answer(new PeerFailure<>(refused.status(), trailers));
        }
        case Forwarded.Answered(CallResult.Failed<Object> lost) ->
            answer(new CallResult.Failed<>(lost.failure()));
        case Forwarded.Answered<Object> _ -> {}
      }
    }
  }
}
