// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.wire.call;

import com.google.protobuf.Message;
import dev.stele.proto.v1.RequestHeader;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.Caller;
import dev.stele.server.port.CommandLog.Origin;
import dev.stele.server.port.FaultPolicy;
import dev.stele.server.port.StoreFault;
import dev.stele.server.port.Ticker;
import dev.stele.server.wire.call.ApiSettings.CallLimits;
import dev.stele.server.wire.call.Call.Source;
import dev.stele.server.wire.call.Failure.RefusedException;
import dev.stele.server.wire.call.LimitInterceptor.CallTracer;
import dev.stele.server.wire.call.MessageBytes.Parsing;
import dev.stele.server.wire.call.MessageBytes.RequestBytes;
import dev.stele.server.wire.call.MessageBytes.ResponseBytes;
import dev.stele.server.wire.call.RequestQuota.InFlightLimit;
import io.grpc.Context;
import io.grpc.Deadline;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.Status;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** One call. Thread-safe: the event loop may cancel it while other threads work on it. */
public final class Call {
  private final Source source;
  private final Request request;
  private final long deadlineNanos;
  private final Ticker ticker;
  private final List<Runnable> onCancel = new ArrayList<>(1);
  private boolean cancelled;

  /** The request as it was sent. The handler of a method gets it parsed. */
  public interface Request {
    /** The request as a call of its own would send it. The array must not be changed. */
    byte[] encoded();

    /** About the length of the request. */
    long bytes();

    /** The header that counts. {@code own} is the one of the request itself. */
    RequestHeader header(RequestHeader own);
  }

  /** The request of a unary call. */
  private static final class UnaryRequest implements Request {
    private final byte[] bytes;

    UnaryRequest(byte[] bytes) {
      this.bytes = bytes;
    }

    @Override
    public byte[] encoded() {
      return bytes;
    }

    @Override
    public long bytes() {
      return bytes.length;
    }

    @Override
    public RequestHeader header(RequestHeader own) {
      return own;
    }
  }

  /**
   * @param request as it arrived. The array must not be changed afterwards
   * @param deadlineNanos on {@code ticker}
   */
  public Call(Source source, byte[] request, long deadlineNanos, Ticker ticker) {
    this(source, new UnaryRequest(request), deadlineNanos, ticker);
  }

  /**
   * @param deadlineNanos on {@code ticker}
   */
  public Call(Source source, Request request, long deadlineNanos, Ticker ticker) {
    this.source = source;
    this.request = request;
    this.deadlineNanos = deadlineNanos;
    this.ticker = ticker;
  }

  /** Where it comes from. */
  public Source source() {
    return source;
  }

  /** Who makes it; the client, if another node forwards it. */
  public Caller caller() {
    return source.caller();
  }

  /** The request as it was sent, for forwarding. It may have to be encoded again. */
  public byte[] request() {
    return request.encoded();
  }

  /** About the length of the request in bytes. */
  public long requestBytes() {
    return request.bytes();
  }

  /** The header that counts. {@code own} is the one of the request itself. */
  public RequestHeader header(RequestHeader own) {
    return request.header(own);
  }

  /** The deadline on the node's ticker. */
  public long deadlineNanos() {
    return deadlineNanos;
  }

  /** Time until the deadline; zero or less after it. */
  public long remainingNanos() {
    return deadlineNanos - ticker.nanos();
  }

  /** Whether the caller no longer waits for the answer. */
  public synchronized boolean cancelled() {
    return cancelled;
  }

  /** Runs {@code action} when the call is cancelled, or at once if it was. */
  public void onCancel(Runnable action) {
    synchronized (this) {
      if (!cancelled) {
        onCancel.add(action);
        return;
      }
    }
    action.run();
  }

  /** The caller no longer waits for the answer. */
  public void cancel() {
    List<Runnable> actions;
    synchronized (this) {
      cancelled = true;
      actions = List.copyOf(onCancel);
      onCancel.clear();
    }
    actions.forEach(Runnable::run);
  }

  /**
   * Where a call comes from.
   *
   * @param peer id of the node that calls, which it has proved; empty for clients
   * @param forwarded whether that node forwards a client's call
   * @param origin the client's connection, also if another node has it
   * @param caller who makes the call; the client, if a node forwards it
   * @param credential with which the call was admitted
   */
  public record Source(
      Optional<String> peer,
      boolean forwarded,
      Origin origin,
      Caller caller,
      Credential credential) {
    /** Set for every call before its handler runs. */
    public static final Context.Key<Source> KEY = Context.key("stele-source");

    /** One whose credential is never checked again. */
    public Source(Optional<String> peer, boolean forwarded, Origin origin, Caller caller) {
      this(peer, forwarded, origin, caller, Credential.PERMANENT);
    }

    Source with(Credential admitted) {
      return new Source(peer, forwarded, origin, caller, admitted);
    }
  }

  /** Serves the calls of one unary method with its {@link UnaryCall.Handler}. */
  public static final class UnaryCall<Q extends Message, R extends Message>
      implements ServerCallHandler<RequestBytes, ResponseBytes> {
    private final Parsing<Q> parsing;
    private final Access effect;
    private final Handler<Q, R> handler;
    private final CallRuntime runtime;

    UnaryCall(Q prototype, Access effect, Handler<Q, R> handler, CallRuntime runtime) {
      this.parsing = new Parsing<>(prototype, true);
      this.effect = effect;
      this.handler = handler;
      this.runtime = runtime;
    }

    @Override
    public ServerCall.Listener<RequestBytes> startCall(
        ServerCall<RequestBytes, ResponseBytes> call, Metadata headers) {
      CallTracer tracer = CallTracer.KEY.get();
      tracer.expireAt(runtime.ticker().nanos() + CallLimits.REQUEST_TIME.toNanos());
      // Asks for two messages, to find callers that send more than one.
      call.request(2);
      return new Listener(new Responder<>(call, effect, runtime), tracer);
    }

    private CompletableFuture<CallResult<R>> serve(Call call) {
      try {
        Q request = parsing.parse(call.request());
        return handler.handle(call, request);
      } catch (RefusedException e) {
        return CallResult.now(e.failure());
      }
    }

    private final class Listener extends ServerCall.Listener<RequestBytes> {
      private final Responder<R> responder;
      private @Nullable RequestBytes request;
      private @Nullable Call call;
      private final CallTracer tracer;
      private boolean refused;

      Listener(Responder<R> responder, CallTracer tracer) {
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
          refuse(
              Failure.of(
                  Reason.BODY_TOO_LARGE,
                  "request",
                  "more than " + ApiSettings.REQUEST_MAX_BYTES + " bytes"));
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
        call =
            new Call(
                Source.KEY.get(), bytes, Deadlines.ofThisCall(runtime.ticker()), runtime.ticker());
        tracer.expireAt(call.deadlineNanos() + CallLimits.REPLY_TIME.toNanos());
        // Work that the handler starts for many callers must not be cancelled with this call.
        Context callers = Context.ROOT.attach();
        try {
          CompletableFuture<CallResult<R>> unused = serve(call).whenComplete(this::answer);
        } catch (RuntimeException | Error e) {
          responder.refuse(runtime.unexpected(e));
          rethrowError(e);
        } finally {
          Context.ROOT.detach(callers);
        }
      }

      private void answer(@Nullable CallResult<R> answer, @Nullable Throwable thrown) {
        if (answer != null) {
          responder.answer(answer);
        } else if (thrown != null) {
          responder.refuse(runtime.unexpected(thrown));
        }
      }

      @Override
      public void onCancel() {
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

      Responder(ServerCall<RequestBytes, ResponseBytes> call, Access effect, CallRuntime runtime) {
        this.call = call;
        this.effect = effect;
        this.runtime = runtime;
      }

      void answer(CallResult<R> answer) {
        if (answer instanceof CallResult.Given<R> given) {
          send(ResponseBytes.of(given.message()));
        } else if (answer instanceof CallResult.Passed<R> passed) {
          send(ResponseBytes.of(passed.message()));
        } else if (answer instanceof CallResult.PassedFailure<R> passed) {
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
          call.close(status, trailers);
        }
      }

      private void send(ResponseBytes reply) {
        if (!hold(reply.sizeBytes())) {
          refuse(
              Failure.of(Reason.OVERLOADED, "callers have not taken enough of their replies yet")
                  .retryAfter(runtime.replies().refuse(runtime.ticker().nanos())));
          return;
        }
        if (answered.compareAndSet(false, true)) {
          call.sendHeaders(new Metadata());
          call.sendMessage(reply);
          call.close(Status.OK, new Metadata());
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
      }
    }

    /** Whether the answer of a method may be replaced by a refusal. */
    public enum Access {
      /**
       * It may: the method changes nothing. If there is no room for the answer, the call is
       * refused.
       */
      READ,
      /** It may not: the method may have changed something, and the caller must know. */
      WRITE
    }

    /**
     * What all calls need.
     *
     * @param replies bounds the answers that callers have not taken
     */
    public record CallRuntime(Ticker ticker, FaultPolicy faults, InFlightLimit replies) {
      private static final Logger log = LoggerFactory.getLogger(CallRuntime.class);

      /** The failure for an unexpected exception. If the store has failed, the node must stop. */
      public Failure unexpected(Throwable thrown) {
        Throwable cause =
            thrown instanceof CompletionException && thrown.getCause() != null
                ? thrown.getCause()
                : thrown;
        log.atError().setCause(cause).log("a call failed unexpectedly");
        if (cause instanceof StoreFault) {
          faults.fatal("the store failed under a call", cause);
          return Failure.of(Reason.CORRUPT, "the store of this node failed");
        }
        return Failure.of(Reason.OUTCOME_UNKNOWN, "this node failed in the middle of the call");
      }
    }

    /** Computes the deadlines of calls. */
    public static final class Deadlines {
      /** If the caller sets none. */
      public static final Duration DEFAULT = Duration.ofSeconds(5);

      /** The longest time for a call. */
      public static final Duration MAX = Duration.ofSeconds(60);

      /**
       * Time that is kept for the answer's way to the caller, or a tenth of the call's time if that
       * is less. If the answer came too late, the caller would not know the outcome.
       */
      public static final Duration WAY_BACK_MAX = Duration.ofMillis(100);

      private static final int WAY_BACK_PART = 10;

      private Deadlines() {}

      /**
       * The time by which a call must be answered, on the same ticker as {@code nowNanos}.
       *
       * @param callerNanos time until the caller's deadline
       */
      public static long endNanos(long nowNanos, OptionalLong callerNanos) {
        return nowNanos + Math.min(ownNanos(callerNanos), MAX.toNanos());
      }

      /** The time by which the gRPC call must be answered whose context this thread has. */
      static long ofThisCall(Ticker ticker) {
        Deadline deadline = Context.current().getDeadline();
        return endNanos(
            ticker.nanos(),
            deadline == null
                ? OptionalLong.empty()
                : OptionalLong.of(deadline.timeRemaining(TimeUnit.NANOSECONDS)));
      }

      private static long ownNanos(OptionalLong callerNanos) {
        if (callerNanos.isEmpty()) {
          return DEFAULT.toNanos();
        }
        long givenNanos = callerNanos.getAsLong();
        return givenNanos - Math.min(givenNanos / WAY_BACK_PART, WAY_BACK_MAX.toNanos());
      }
    }
  }
}
