// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import com.google.protobuf.Message;
import com.google.protobuf.UnsafeByteOperations;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Reason;
import dev.stele.server.memory.Purpose;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.Failure;
import dev.stele.server.request.RefusedException;
import dev.stele.server.transport.CallLimits;
import io.grpc.Metadata;
import io.grpc.Status;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** A call that has one request, and an HTTP exchange of its own. */
public final class UnaryCall<Q extends Message> extends ServedCall {
  private final Handler<Q, ?> handler;
  private final Q request;
  private final byte[] encoded;
  private volatile @Nullable PieceWriter writer;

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

  private UnaryCall(
      InboundCall inbound, CallRuntime runtime, Handler<Q, ?> handler, Q request, byte[] encoded) {
    super(inbound, runtime, inbound.rpc(), request, own -> inbound.newCall(own, request));
    this.handler = handler;
    this.request = request;
    this.encoded = encoded;
  }

  static <Q extends Message> Rpc.Server server(Handler<Q, ?> handler, CallRuntime runtime) {
    return inbound -> {
      if (inbound.isBatch()) {
        return new BatchListener(inbound, runtime, handler);
      }
      // Two, to detect callers that send more than one.
      inbound.request(2);
      return new Listener<>(inbound, runtime, handler);
    };
  }

  /** Waits for the only request, and serves it. */
  private static final class Listener<Q extends Message> implements InboundCall.Listener {
    private final InboundCall inbound;
    private final CallRuntime runtime;
    private final Handler<Q, ?> handler;
    private byte @Nullable [] encoded;
    private boolean refused;
    private @Nullable UnaryCall<Q> call;

    Listener(InboundCall inbound, CallRuntime runtime, Handler<Q, ?> handler) {
      this.inbound = inbound;
      this.runtime = runtime;
      this.handler = handler;
    }

    @Override
    public void message(byte[] request) {
      if (encoded != null) {
        refused();
        inbound.refuse(Failure.of(Reason.INVALID_FIELD, "request", "more than one request"));
      }
      encoded = request;
    }

    @Override
    public void refused() {
      refused = true;
    }

    @Override
    public void halfClose() {
      if (refused) {
        return;
      }
      try {
        if (encoded == null) {
          throw new RefusedException(Reason.INVALID_FIELD, "request", "no request");
        } else {
          Q request =
              RequestBytes.parse(inbound.rpc(), UnsafeByteOperations.unsafeWrap(encoded), true);
          call = new UnaryCall<>(inbound, runtime, handler, request, encoded);
          call.begin();
        }
      } catch (RefusedException e) {
        inbound.refuse(e.failure());
      }
    }

    @Override
    public void ready() {
      PieceWriter running = call == null ? null : call.writer;
      if (running != null) {
        running.ready();
      }
    }

    @Override
    public void ended(boolean completed) {
      if (call != null && !completed) {
        call.cancel();
      }
    }
  }

  private void begin() {
    startClock(inbound.beganNanos());
    if (rpc.defaultWait().requestedMillis().applyAsLong(request) != 0) {
      // Waiters leave the memory for short calls, which the release that they wait for needs.
      inbound.admit(Purpose.STREAM);
    }
    inbound.expireAt(call.readDeadlineNanos() + CallLimits.REPLY_TIME.toNanos());
    serve();
  }

  @Override
  protected CompletableFuture<? extends CallResult<?>> handle() {
    return handler.handle(call, request);
  }

  /**
   * The context in the request's header, or else that of the metadata. A forwarded request still
   * has the client's header, so there the metadata comes first: it names the forwarding node's
   * span.
   */
  @Override
  protected String traceparent() {
    String metadata = inbound.headers().get(PeerClient.TRACEPARENT);
    String own = traceparentOf(request);
    return metadata != null && (own.isEmpty() || call.source().forwarded()) ? metadata : own;
  }

  @Override
  protected void respond(Bytes response) {
    Metadata trailers = new Metadata();
    String stages = stopClock(Status.Code.OK.name(), response.length());
    if (stages != null) {
      trailers.put(PeerClient.STAGES, stages);
    }
    inbound.respond(ResponseBytes.of(List.of(response)), trailers);
    // The transport accounts for what was sent.
    release();
  }

  @Override
  void respond(ChunkedResponse pieces) {
    // From here on, the client sets the pace.
    stopClock(Status.Code.OK.name(), pieces.totalBytes());
    release();
    PieceWriter started =
        new PieceWriter(inbound, runtime, call.source().credential(), pieces, this::sent);
    writer = started;
    long leftNanos = call.readDeadlineNanos() - runtime.ticker().nanos();
    started.start(isRead() ? Call.memoryWait(leftNanos) : Deadlines.MAX);
    call.onCancel(started::cancel);
  }

  private void sent(Optional<Failure> failure) {
    if (failure.isEmpty()) {
      inbound.close(Status.OK, new Metadata());
    } else if (failure.get().reason() == Reason.OVERLOADED && !isRead()) {
      // OVERLOADED would claim that nothing has changed.
      inbound.refuse(Failure.of(Reason.OUTCOME_UNKNOWN, failure.get().message()));
    } else {
      inbound.refuse(failure.get());
    }
  }

  @Override
  protected void fail(Status status, Metadata trailers) {
    inbound.close(status, trailers);
    release();
  }

  @Override
  int freeBytes() {
    return CallLimits.FREE_RESPONSE_BYTES;
  }

  @Override
  protected byte[] encodedRequest() {
    return encoded;
  }

  @Override
  public long bytes() {
    return encoded.length;
  }
}
