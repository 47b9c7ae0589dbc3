// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import dev.stele.proto.v1.RequestHeader;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.CallTiming;
import dev.stele.server.request.Credential;
import dev.stele.server.request.Failure;
import dev.stele.server.request.Forwarded;
import dev.stele.server.request.RefusedException;
import dev.stele.server.request.Request;
import dev.stele.server.transport.CallLimits;
import dev.stele.server.transport.call.LimitInterceptor.CallTracer;
import dev.stele.server.transport.call.MessageBytes.Parsing;
import dev.stele.server.transport.call.MessageBytes.RequestBytes;
import dev.stele.server.transport.call.MessageBytes.ResponseBytes;
import io.grpc.Context;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.Status;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Serves the calls of one unary method with its {@link UnaryCall.Handler}. */
public final class UnaryCall<Q extends Message, R extends Message>
    implements ServerCallHandler<RequestBytes, ResponseBytes> {
  /**
   * The methods that read or write data. The others wait by design, for watchers, for a node that
   * is down, or for a membership change, and would crowd out the calls that matter.
   */
  private static final Pattern TIMED =
      Pattern.compile(
          ".*\\.((Facts|Leases|Members|Claims|KV|Lease|Lock|Election)/.*|EtcdPeer/Forward)");

  private final MethodDescriptor<Q, R> method;
  private final CallTiming timing;
  private final Parsing<Q> parsing;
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
    this.parsing = new Parsing<>(prototype, true);
    this.effect = effect;
    this.handler = handler;
    this.timing =
        TIMED.matcher(method.getFullMethodName()).matches() ? runtime.timing() : CallTiming.OFF;
    this.runtime = runtime;
  }

  @Override
  public ServerCall.Listener<RequestBytes> startCall(
      ServerCall<RequestBytes, ResponseBytes> call, Metadata headers) {
    CallTracer tracer = CallTracer.KEY.get();
    long beganNanos = runtime.ticker().nanos();
    tracer.expireAt(beganNanos + CallLimits.REQUEST_TIME.toNanos());
    // Asks for two messages, to find callers that send more than one.
    call.request(2);
    String traceparent = timing.traces() ? headers.get(PeerClient.TRACEPARENT) : null;
    return new Listener(new Responder<>(call, effect, runtime), tracer, beganNanos, traceparent);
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

  private final class UnaryRequest implements Request, CallTiming.Subject {
    private final byte[] bytes;

    UnaryRequest(byte[] bytes) {
      this.bytes = bytes;
    }

    @Override
    public long bytes() {
      return bytes.length;
    }

    @Override
    public String methodName() {
      return method.getFullMethodName();
    }

    /** Parses the request again, so that fast calls need not keep it. */
    @Override
    public Bytes key() {
      try {
        return RequestKeys.first(parsing.parse(bytes));
      } catch (RefusedException malformed) {
        return Bytes.EMPTY;
      }
    }

    @Override
    public <T> CompletableFuture<Forwarded<T>> forward(Call call, NodeAddress node) {
      return runtime.peers().forward(call, method, bytes, node);
    }
  }

  private final class Listener extends ServerCall.Listener<RequestBytes> {
    private final Responder<R> responder;
    private @Nullable RequestBytes request;
    private @Nullable Call call;
    private final CallTracer tracer;
    private final long beganNanos;
    private final @Nullable String traceparent;
    private boolean refused;

    Listener(
        Responder<R> responder, CallTracer tracer, long beganNanos, @Nullable String traceparent) {
      this.traceparent = traceparent;
      this.beganNanos = beganNanos;
      this.responder = responder;
      this.tracer = tracer;
    }

    @Override
    public void onMessage(RequestBytes message) {
      if (refused) {
        return;
      }
      if (request != null) {
        refuse(Failure.of(Reason.INVALID_FIELD, "request", "more than one request"));
        return;
      }
      byte[] bytes = message.bytes();
      if (bytes == null) {
        refuse(message.failure());
        return;
      }
      // A compressed request is longer than the bytes that were received.
      long unfolded = bytes.length - tracer.held();
      if (unfolded <= 0 || tracer.hold(unfolded)) {
        request = message;
      }
    }

    /** Refuses the call at once, without waiting for the rest of its messages. */
    private void refuse(Failure failure) {
      refused = true;
      request = null;
      responder.refuse(failure);
    }

    @Override
    public void onHalfClose() {
      byte[] bytes = request == null ? null : request.bytes();
      if (bytes == null) {
        if (!refused) {
          refuse(Failure.of(Reason.INVALID_FIELD, "request", "no request"));
        }
        return;
      }
      // The request may be freed before the call ends.
      request = null;
      UnaryRequest received = new UnaryRequest(bytes);
      call =
          new Call(
              CallRuntime.SOURCE.get(),
              received,
              Deadlines.ofThisCall(runtime.ticker()),
              runtime.ticker());
      timing.began(call, beganNanos);
      responder.time(call, received);
      tracer.expireAt(call.deadlineNanos() + CallLimits.REPLY_TIME.toNanos());
      // Work that the handler starts for many callers must not be cancelled with this call.
      Context callers = Context.ROOT.attach();
      try {
        CompletableFuture<CallResult<R>> unused = serve(call, bytes).whenComplete(this::answer);
      } catch (RuntimeException | Error e) {
        responder.refuse(runtime.unexpected(e));
        rethrowError(e);
      } finally {
        Context.ROOT.detach(callers);
      }
    }

    private CompletableFuture<CallResult<R>> serve(Call served, byte[] bytes) {
      try {
        Q parsed = parsing.parse(bytes);
        if (timing.traces()) {
          String parent = traceparent(served, parsed, traceparent);
          timing.trace(served, method.getFullMethodName(), parent, beganNanos);
        }
        return handler.handle(served, parsed);
      } catch (RefusedException e) {
        return CallResult.now(e.failure());
      }
    }

    private void answer(@Nullable CallResult<R> answer, @Nullable Throwable thrown) {
      if (answer instanceof Pieces.Answer<R> large && call != null) {
        responder.send(large.pieces(), tracer, call.source().credential());
      } else if (answer != null) {
        responder.answer(answer);
      } else if (thrown != null) {
        responder.refuse(runtime.unexpected(thrown));
      }
    }

    @Override
    public void onReady() {
      responder.ready();
    }

    @Override
    public void onCancel() {
      responder.stopClock(Status.Code.CANCELLED.name(), 0);
      if (call != null) {
        call.cancel();
      }
      responder.ended();
    }

    @Override
    public void onComplete() {
      responder.ended();
    }
  }

  private static void rethrowError(Throwable e) {
    if (e instanceof Error error) {
      throw error;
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

  /**
   * Answers one call, once. The answer is counted until the caller has taken it, so slow callers
   * can't fill the memory.
   *
   * @param <R> the response
   */
  static final class Responder<R extends Message> {
    private static final long NOTHING = -1;

    private final ServerCall<RequestBytes, ResponseBytes> call;
    private final Access effect;
    private final CallRuntime runtime;
    private final AtomicBoolean answered = new AtomicBoolean();

    /** Bytes of the answer that are counted. */
    private long held = NOTHING;

    private boolean ended;
    private volatile @Nullable PieceWriter writer;

    /** Null before the request has arrived, and after the end of the call was reported. */
    private @Nullable Call timed;

    private CallTiming.@Nullable Subject subject;

    Responder(ServerCall<RequestBytes, ResponseBytes> call, Access effect, CallRuntime runtime) {
      this.call = call;
      this.effect = effect;
      this.runtime = runtime;
    }

    /** Reports the end of {@code served} later. Call it before the handler runs. */
    void time(Call served, CallTiming.Subject request) {
      timed = served;
      subject = request;
    }

    /** Returns the stage times for the node that forwarded the call, or null. */
    @Nullable String stopClock(String outcome, long responseBytes) {
      Call served;
      synchronized (this) {
        served = timed;
        timed = null;
      }
      return served == null || subject == null
          ? null
          : runtime
              .timing()
              .ended(served, subject, outcome, responseBytes, runtime.ticker().nanos());
    }

    private Metadata withStages(Metadata trailers, String outcome, long responseBytes) {
      String stages = stopClock(outcome, responseBytes);
      if (stages != null) {
        trailers.put(PeerClient.STAGES, stages);
      }
      return trailers;
    }

    void answer(CallResult<R> answer) {
      if (answer instanceof CallResult.Given<R> given) {
        send(ResponseBytes.of(given.message()));
      } else if (answer instanceof CallResult.Passed<R> passed) {
        send(ResponseBytes.of(passed.message()));
      } else if (answer instanceof PeerFailure<R> passed) {
        close(passed.status(), passed.trailers());
      } else if (answer instanceof CallResult.Failed<R> failed) {
        refuse(failed.failure());
      }
    }

    void refuse(Failure failure) {
      close(StatusMapping.status(failure), StatusMapping.trailers(failure));
    }

    private void close(Status status, Metadata trailers) {
      if (answered.compareAndSet(false, true)) {
        String reason = trailers.get(StatusMapping.REASON);
        call.close(
            status, withStages(trailers, reason == null ? status.getCode().name() : reason, 0));
      }
    }

    private void send(ResponseBytes reply) {
      if (!hold(reply.sizeBytes())) {
        refuse(
            Failure.of(
                    Reason.OVERLOADED,
                    "too many responses are waiting for slow clients: retry with backoff")
                .retryAfter(runtime.replies().refuse(runtime.ticker().nanos())));
        return;
      }
      if (answered.compareAndSet(false, true)) {
        Metadata trailers = withStages(new Metadata(), Status.Code.OK.name(), reply.sizeBytes());
        call.sendHeaders(new Metadata());
        call.sendMessage(reply);
        call.close(Status.OK, trailers);
      }
    }

    void send(Pieces pieces, CallTracer tracer, Credential credential) {
      // From here on, the client sets the pace.
      stopClock(Status.Code.OK.name(), pieces.totalBytes());
      PieceWriter started = new PieceWriter(call, tracer, runtime, credential, pieces, this::sent);
      boolean isWanted;
      synchronized (this) {
        isWanted = !ended;
        writer = started;
      }
      if (isWanted) {
        call.sendHeaders(new Metadata());
        started.start();
      } else {
        started.cancel();
      }
    }

    private void sent(Optional<Failure> failure) {
      failure.ifPresentOrElse(this::refuse, () -> close(Status.OK, new Metadata()));
    }

    /** The caller can take more. */
    void ready() {
      PieceWriter running = writer;
      if (running != null) {
        running.ready();
      }
    }

    private boolean hold(long bytes) {
      if (effect == Access.WRITE) {
        runtime.replies().take(bytes);
      } else if (!runtime.replies().tryTake(bytes)) {
        return false;
      }
      synchronized (this) {
        if (!ended) {
          held = bytes;
          return true;
        }
      }
      runtime.replies().giveBack(bytes);
      return true;
    }

    /** The caller has taken the answer, or went away. */
    void ended() {
      long bytes;
      synchronized (this) {
        bytes = held;
        held = NOTHING;
        ended = true;
      }
      if (bytes != NOTHING) {
        runtime.replies().giveBack(bytes);
      }
      PieceWriter running = writer;
      if (running != null) {
        running.cancel();
      }
    }
  }

  /** Whether the answer of a method may be replaced by a refusal. */
  public enum Access {
    /**
     * It may: the method changes nothing. If there is no room for the answer, the call is refused.
     */
    READ,
    /** It may not: the method may have changed something, and the caller must know. */
    WRITE
  }
}
