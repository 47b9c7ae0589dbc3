// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import com.google.common.base.Strings;
import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Message;
import com.google.protobuf.UnsafeByteOperations;
import dev.stele.proto.peer.v1.ForwardedCalls;
import dev.stele.proto.peer.v1.ForwardedResults;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.memory.Account;
import dev.stele.server.memory.Purpose;
import dev.stele.server.memory.Reservation;
import dev.stele.server.port.CommandLog.Origin;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.Failure;
import dev.stele.server.request.RefusedException;
import dev.stele.server.request.Source;
import dev.stele.server.transport.CallLimits;
import dev.stele.server.transport.call.UnaryCall.Handler;
import io.grpc.Metadata;
import io.grpc.Status;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

/** Decodes the writes that a {@link ForwardBatcher} sent in one call, and encodes their results. */
final class ForwardedBatch {
  /** The objects of one write, and of each field in its request. */
  private static final int WRITE_BYTES = 1 << 10;

  private static final int FIELD_BYTES = 128;

  static final UUID NO_ID = new UUID(0, 0);

  private final InboundCall batch;
  private final CallRuntime runtime;
  private final Consumer<ForwardedResults> respond;
  private final List<Reservation> held = new ArrayList<>();
  private final List<Write<?>> writes = new ArrayList<>();
  private final AtomicInteger pending = new AtomicInteger();

  /**
   * Takes over the memory of the request that is being delivered.
   *
   * @param respond runs on the event loop, unless the call is over
   */
  ForwardedBatch(InboundCall batch, CallRuntime runtime, Consumer<ForwardedResults> respond) {
    this.respond = respond;
    held.addAll(batch.takeRequest().parts());
    this.batch = batch;
    this.runtime = runtime;
  }

  /** Starts all writes once they have their memory, or refuses the call. Runs on the event loop. */
  void serve(byte[] request, Handler<?, ?> handler) {
    long now = runtime.ticker().nanos();
    orRefuse(() -> {
      List<ForwardedCalls.Call> calls =
          RequestBytes.parse(ForwardedCalls.getDefaultInstance(), request, true).getCallsList();
      reserve(calls.iterator(), now, () -> orRefuse(() -> start(calls, handler, now)));
    });
  }

  /** Runs a step that throws {@link RefusedException} only before any write has started. */
  private void orRefuse(Runnable step) {
    try {
      step.run();
    } catch (RefusedException e) {
      batch.refuse(e.failure());
    }
  }

  /** Waits for the memory of each write as long as a call of its own would. */
  private void reserve(Iterator<ForwardedCalls.Call> calls, long beganNanos, Runnable next) {
    Descriptor type = batch.rpc().prototype().getDescriptorForType();
    Account memory = batch.memory();
    while (calls.hasNext()) {
      ForwardedCalls.Call call = calls.next();
      long fields = FieldCount.of(call.getRequest().newCodedInput(), type);
      long bytes = WRITE_BYTES + FIELD_BYTES * fields;
      Reservation reserved = memory.tryReserve(Purpose.REQUEST, bytes);
      if (reserved == null) {
        Duration wait =
            Call.memoryWait(call.getTimeoutNanos())
                .minusNanos(runtime.ticker().nanos() - beganNanos);
        memory.reserve(
            Purpose.REQUEST,
            bytes,
            wait,
            batch::resume,
            granted -> {
              if (granted == null) {
                batch.refuse(Failure.noMemory(memory));
              } else {
                held.add(granted);
                reserve(calls, beganNanos, next);
              }
            });
        return;
      }
      held.add(reserved);
    }
    next.run();
  }

  private <Q extends Message> void start(
      List<ForwardedCalls.Call> calls, Handler<Q, ?> handler, long now) {
    long lastDeadline = now;
    List<Write<?>> all = new ArrayList<>();
    for (ForwardedCalls.Call call : calls) {
      ByteString encoded = call.getRequest();
      // The follower has parsed it, so this fails only if the batch is damaged.
      Q parsed = RequestBytes.parse(batch.rpc(), encoded, true);
      Source source = batch.source().from(new Origin(call.getOrigin()));
      UUID id = new UUID(call.getWriteIdHigh(), call.getWriteIdLow());
      source = id.equals(NO_ID) ? source : source.withWriteId(id);
      long deadline = Deadlines.endNanos(now, call.getTimeoutNanos());
      lastDeadline = Math.max(lastDeadline, deadline);
      all.add(new Write<>(handler, parsed, encoded, source, now, deadline));
    }

    writes.addAll(all);
    pending.set(writes.size() + 1);
    batch.expireAt(lastDeadline + CallLimits.REPLY_TIME.toNanos());
    for (Write<?> write : writes) {
      write.begin();
      write.serve();
    }
    ended();
  }

  /** Runs on the event loop. */
  void cancel() {
    writes.forEach(Write::cancel);
  }

  private void ended() {
    if (pending.decrementAndGet() == 0) {
      batch.resume(this::finish);
    }
  }

  private void finish() {
    ForwardedResults.Builder results = ForwardedResults.newBuilder();
    writes.forEach(write -> results.addResults(write.result));
    respond.accept(results.build());
    // The call's account outlives this batch.
    writes.forEach(Write::release);
    held.forEach(Reservation::close);
  }

  private final class Write<Q extends Message> extends BatchedCall {
    private final Handler<Q, ?> handler;
    private final Q request;
    private final ByteString encoded;
    private final ForwardedResults.Result.Builder result = ForwardedResults.Result.newBuilder();

    Write(
        Handler<Q, ?> handler,
        Q request,
        ByteString encoded,
        Source source,
        long beganNanos,
        long deadlineNanos) {
      super(
          batch,
          ForwardedBatch.this.runtime,
          batch.rpc(),
          request,
          source,
          beganNanos,
          deadlineNanos);
      this.handler = handler;
      this.request = request;
      this.encoded = encoded;
    }

    @Override
    protected CompletableFuture<? extends CallResult<?>> handle() {
      return handler.handle(call, request);
    }

    @Override
    protected void respond(Bytes response) {
      result
          .setStages(Strings.nullToEmpty(stopClock(Status.Code.OK.name(), response.length())))
          .setResponse(UnsafeByteOperations.unsafeWrap(response.unsafeArray()));
      ended();
    }

    @Override
    protected void fail(Status status, Metadata trailers) {
      result
          .setCode(status.getCode().value())
          .setStages(Strings.nullToEmpty(trailers.get(PeerClient.STAGES)))
          .setDescription(Strings.nullToEmpty(status.getDescription()))
          .setReason(Strings.nullToEmpty(trailers.get(StatusMapping.REASON)))
          .setDetails(StatusMapping.encodedDetails(status, trailers));
      ended();
    }

    @Override
    protected String traceparent() {
      return traceparentOf(request);
    }

    @Override
    protected byte[] encodedRequest() {
      return encoded.toByteArray();
    }

    @Override
    public long bytes() {
      return encoded.size();
    }
  }
}
