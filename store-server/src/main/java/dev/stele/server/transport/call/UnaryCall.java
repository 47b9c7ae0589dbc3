// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import dev.stele.proto.v1.RequestHeader;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Reason;
import dev.stele.server.memory.Account;
import dev.stele.server.memory.Purpose;
import dev.stele.server.memory.Reservation;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.CallTiming;
import dev.stele.server.request.Failure;
import dev.stele.server.request.Forwarded;
import dev.stele.server.request.RefusedException;
import dev.stele.server.request.Request;
import dev.stele.server.request.Source;
import dev.stele.server.transport.CallLimits;
import io.grpc.Context;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.Status;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Serves the calls of one unary method with its {@link UnaryCall.Handler}.
 *
 * <p>The size of a read's response is known only afterwards. If it does not fit into the budget, it
 * is dropped, and the read is repeated once that much is reserved.
 */
public final class UnaryCall<Q extends Message, R extends Message>
    implements ServerCallHandler<RequestBytes, ResponseBytes> {
  /**
   * The methods that read or write data. The others wait by design, for watchers, for a node that
   * is down, or for a membership change, and would crowd out the calls that matter.
   */
  private static final Pattern TIMED =
      Pattern.compile(
          ".*\\.((Facts|Leases|Members|Claims|KV|Lease|Lock|Election)/.*|EtcdPeer/Forward)");

  private static final int REPARSED_FIELDS_MAX = 4_096;

  private final MethodDescriptor<Q, R> method;
  private final CallTiming timing;
  private final Q prototype;
  private final Access effect;
  private final Handler<Q, R> handler;
  private final CallRuntime runtime;

  UnaryCall(
      MethodDescriptor<Q, R> method,
      Q prototype,
      Access effect,
      Handler<Q, R> handler,
      CallRuntime runtime) {
    this.method = method;
    this.prototype = prototype;
    this.effect = effect;
    this.handler = handler;
    this.timing =
        TIMED.matcher(method.getFullMethodName()).matches() ? runtime.timing() : CallTiming.OFF;
    this.runtime = runtime;
  }

  @Override
  public ServerCall.Listener<RequestBytes> startCall(
      ServerCall<RequestBytes, ResponseBytes> call, Metadata headers) {
    CallControl control = CallControl.KEY.get();
    long beganNanos = runtime.ticker().nanos();
    // Requests two messages, to detect callers that send more than one.
    call.request(2);
    String traceparent = timing.traces() ? headers.get(PeerClient.TRACEPARENT) : null;
    ForwardedBatch batch =
        headers.containsKey(Credentials.BATCH)
            ? new ForwardedBatch(call, runtime, beganNanos)
            : null;
    return new Listener(call, control, beganNanos, traceparent, batch);
  }

  /**
   * The context in the request's header, or else that of the metadata. A forwarded request still
   * has the client's header, so there the metadata comes first: it names the forwarding node's
   * span.
   */
  private static String traceparent(Call call, Message request, @Nullable String metadata) {
    FieldDescriptor field = request.getDescriptorForType().findFieldByName("header");
    String own =
        field != null && request.getField(field) instanceof RequestHeader header
            ? header.getTraceparent()
            : "";
    return metadata != null && (own.isEmpty() || call.source().forwarded()) ? metadata : own;
  }

  private final class Listener extends ServerCall.Listener<RequestBytes> {
    private final ServerCall<RequestBytes, ResponseBytes> grpc;
    private final CallControl control;
    private final long beganNanos;
    private final @Nullable String traceparent;
    private final @Nullable ForwardedBatch batch;
    private byte @Nullable [] request;
    private @Nullable Served served;
    private boolean refused;

    Listener(
        ServerCall<RequestBytes, ResponseBytes> grpc,
        CallControl control,
        long beganNanos,
        @Nullable String traceparent,
        @Nullable ForwardedBatch batch) {
      this.batch = batch;
      this.grpc = grpc;
      this.control = control;
      this.beganNanos = beganNanos;
      this.traceparent = traceparent;
    }

    @Override
    public void onMessage(RequestBytes message) {
      try {
        if (request != null) {
          throw new RefusedException(Reason.INVALID_FIELD, "request", "more than one request");
        }
        request = message.bytes();
      } catch (RefusedException e) {
        refuse(e.failure());
      }
    }

    private void refuse(Failure failure) {
      request = null;
      refused = true;
      grpc.close(StatusMapping.status(failure), StatusMapping.trailers(failure));
    }

    @Override
    public void onHalfClose() {
      if (request != null && !refused && batch != null) {
        try {
          batch.serve(request, prototype.getDescriptorForType(), this::serveBatched);
        } catch (RefusedException e) {
          refuse(e.failure());
        }
      } else if (request != null && !refused) {
        served = new Served(grpc, control, request);
        served.begin(beganNanos, traceparent);
      } else if (!refused) {
        refuse(Failure.of(Reason.INVALID_FIELD, "request", "no request"));
      }
    }

    private Runnable serveBatched(
        ServerCall<RequestBytes, ResponseBytes> write,
        byte[] bytes,
        Source source,
        long deadlineNanos) {
      Served one = new Served(write, control, bytes, source, deadlineNanos);
      one.begin(beganNanos, null);
      return one::cancel;
    }

    @Override
    public void onReady() {
      if (served != null) {
        served.ready();
      }
    }

    @Override
    public void onCancel() {
      if (served != null) {
        served.cancel();
      } else if (batch != null) {
        batch.cancel();
      }
    }
  }

  /** How long a request asks to be queued, such as for a lease. */
  private long waitMillis(byte[] request) {
    FieldDescriptor wait = prototype.getDescriptorForType().findFieldByName("wait_millis");
    try {
      return wait == null
          ? 0
          : (Long) prototype.getParserForType().parseFrom(request).getField(wait);
    } catch (InvalidProtocolBufferException refusedLater) {
      return 0;
    }
  }

  /** One call, from its complete request to its response. Thread-safe. */
  private final class Served implements Request, CallTiming.Subject {
    private final ServerCall<RequestBytes, ResponseBytes> grpc;
    private final CallControl control;
    private final byte[] request;
    private final Call call;
    private final boolean needsLeader = CallRuntime.NEEDS_LEADER.get();
    private volatile @Nullable PieceWriter writer;
    private boolean timed = true;

    Served(ServerCall<RequestBytes, ResponseBytes> grpc, CallControl control, byte[] request) {
      this.grpc = grpc;
      this.control = control;
      this.request = request;
      call =
          Deadlines.call(
              CallRuntime.SOURCE.get(), this, runtime.ticker(), () -> waitMillis(request));
    }

    Served(
        ServerCall<RequestBytes, ResponseBytes> grpc,
        CallControl control,
        byte[] request,
        Source source,
        long deadlineNanos) {
      this.grpc = grpc;
      this.control = control;
      this.request = request;
      call = new Call(source, this, deadlineNanos, runtime.ticker());
    }

    @Override
    public boolean needsLeader() {
      return needsLeader;
    }

    void begin(long beganNanos, @Nullable String traceparent) {
      timing.began(call, beganNanos);
      control.expireAt(call.readDeadlineNanos() + CallLimits.REPLY_TIME.toNanos());
      Q parsed;
      try {
        parsed = RequestBytes.parse(prototype, request, true);
      } catch (RefusedException e) {
        refuse(e.failure());
        return;
      }
      if (timing.traces()) {
        timing.trace(call, methodName(), traceparent(call, parsed, traceparent), beganNanos);
      }
      serve(parsed, null);
    }

    /**
     * @param reserved for the response, if an earlier one did not fit
     */
    private void serve(Q parsed, @Nullable Reservation reserved) {
      // The queues of the handler keep the request even if the client cancels the call.
      control.memory().retain();
      // Work that the handler starts for many callers must not be cancelled with this call.
      Context callers = Context.ROOT.attach();
      CompletableFuture<CallResult<R>> result;
      try {
        result = handler.handle(call, parsed);
      } catch (RefusedException e) {
        result = CallResult.now(e.failure());
      } catch (RuntimeException | Error e) {
        result = CompletableFuture.failedFuture(e);
      } finally {
        Context.ROOT.detach(callers);
      }
      CompletableFuture<CallResult<R>> unused =
          result.whenComplete(
              (answer, thrown) -> {
                try (Account held = control.memory();
                    Reservation earlier = reserved) {
                  if (answer == null) {
                    refuse(runtime.unexpected(thrown));
                  } else {
                    answer(answer, parsed, earlier);
                  }
                }
              });
    }

    private boolean isRead() {
      return effect == Access.READ || call.isReadOnly();
    }

    private void answer(CallResult<R> answer, Q parsed, @Nullable Reservation reserved) {
      if (answer instanceof CallResult.Given<R> given) {
        R message = given.message();
        if (hasRoom(message.getSerializedSize(), parsed, reserved)) {
          send(Bytes.wrap(message.toByteArray()));
        }
      } else if (answer instanceof CallResult.Passed<R> passed) {
        if (hasRoom(passed.message().length(), parsed, reserved)) {
          send(passed.message());
        }
      } else if (answer instanceof ChunkedResponse.Answer<R> large) {
        send(large.pieces());
      } else if (answer instanceof PeerFailure<R> passed) {
        close(passed.status(), passed.trailers());
      } else if (answer instanceof CallResult.Failed<R> failed) {
        refuse(failed.failure());
      }
    }

    /**
     * If the response does not fit, the read is retried or rejected. A write reserved memory before
     * it was proposed.
     */
    private boolean hasRoom(int bytes, Q parsed, @Nullable Reservation reserved) {
      if (bytes <= CallLimits.FREE_RESPONSE_BYTES || !isRead()) {
        return true;
      }
      long cost = control.responseCost(bytes);
      if (reserved != null) {
        boolean fits = reserved.tryResize(cost);
        if (!fits) {
          refuse(Failure.noMemory(control.memory()));
        }
        return fits;
      }
      if (control.memory().fits(Purpose.RESPONSE, cost)) {
        return true;
      }
      control
          .memory()
          .reserve(
              Purpose.RESPONSE,
              cost,
              call.memoryWait(),
              control.connection()::execute,
              granted -> {
                if (granted == null) {
                  refuse(Failure.noMemory(control.memory()));
                } else {
                  serve(parsed, granted);
                }
              });
      return false;
    }

    private void send(Bytes response) {
      Metadata trailers = withStages(new Metadata(), Status.Code.OK.name(), response.length());
      grpc.sendMessage(ResponseBytes.of(List.of(response)));
      grpc.close(Status.OK, trailers);
    }

    private void send(ChunkedResponse pieces) {
      // From here on, the client sets the pace.
      stopClock(Status.Code.OK.name(), pieces.totalBytes());
      PieceWriter started =
          new PieceWriter(grpc, control, runtime, call.source().credential(), pieces, this::sent);
      writer = started;
      long leftNanos = call.readDeadlineNanos() - runtime.ticker().nanos();
      started.start(isRead() ? Call.memoryWait(leftNanos) : Deadlines.MAX);
      call.onCancel(started::cancel);
    }

    private void sent(Optional<Failure> failure) {
      if (failure.isEmpty()) {
        close(Status.OK, new Metadata());
      } else if (failure.get().reason() == Reason.OVERLOADED && !isRead()) {
        // OVERLOADED would claim that nothing has changed.
        refuse(Failure.of(Reason.OUTCOME_UNKNOWN, failure.get().message()));
      } else {
        refuse(failure.get());
      }
    }

    private void refuse(Failure failure) {
      close(StatusMapping.status(failure), StatusMapping.trailers(failure));
    }

    private void close(Status status, Metadata trailers) {
      String reason = trailers.get(StatusMapping.REASON);
      grpc.close(
          status, withStages(trailers, reason == null ? status.getCode().name() : reason, 0));
    }

    private Metadata withStages(Metadata trailers, String outcome, long responseBytes) {
      String stages = stopClock(outcome, responseBytes);
      if (stages != null) {
        trailers.put(PeerClient.STAGES, stages);
      }
      return trailers;
    }

    /** Returns the stage times for the node that forwarded the call, or null. */
    private @Nullable String stopClock(String outcome, long responseBytes) {
      synchronized (this) {
        if (!timed) {
          return null;
        }
        timed = false;
      }
      return runtime.timing().ended(call, this, outcome, responseBytes, runtime.ticker().nanos());
    }

    void ready() {
      PieceWriter running = writer;
      if (running != null) {
        running.ready();
      }
    }

    void cancel() {
      stopClock(Status.Code.CANCELLED.name(), 0);
      call.cancel();
    }

    @Override
    public long bytes() {
      return request.length;
    }

    @Override
    public String methodName() {
      return method.getFullMethodName();
    }

    /** Parses the request again, unless that is slow, so that fast calls need not keep it. */
    @Override
    public Bytes key() {
      CodedInputStream fields = CodedInputStream.newInstance(request);
      if (FieldCount.of(fields, prototype.getDescriptorForType()) > REPARSED_FIELDS_MAX) {
        return Bytes.EMPTY;
      }
      try {
        return RequestKeys.first(RequestBytes.parse(prototype, request, true));
      } catch (RefusedException malformed) {
        return Bytes.EMPTY;
      }
    }

    @Override
    public <T> CompletableFuture<Forwarded<T>> forward(Call forwarded, NodeAddress node) {
      return runtime.peers().forward(forwarded, method, request, node);
    }
  }

  /**
   * Serves one method. It runs on an event loop, and must not block it.
   *
   * @param <Q> the request
   * @param <R> the response
   */
  @FunctionalInterface
  public interface Handler<Q extends Message, R extends Message> {
    /**
     * Answers {@code request}, now or later, from any thread.
     *
     * @throws RefusedException if the request is wrong
     */
    CompletableFuture<CallResult<R>> handle(Call call, Q request);
  }

  /** Whether a method changes anything. */
  public enum Access {
    /** Changes nothing, so a call may be retried or rejected if its response does not fit. */
    READ,
    /** May change the state, unless its handler calls {@link Call#readOnly}. */
    WRITE
  }
}
