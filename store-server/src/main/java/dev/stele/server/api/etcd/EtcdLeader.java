// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.Message;
import com.google.protobuf.UnsafeByteOperations;
import dev.stele.proto.peer.v1.EtcdForwardRequest;
import dev.stele.proto.peer.v1.EtcdForwardResponse;
import dev.stele.proto.peer.v1.EtcdPeerGrpc;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.Failure;
import dev.stele.server.request.Forwarded;
import dev.stele.server.request.RefusedException;
import dev.stele.server.request.Request;
import dev.stele.server.request.RequestLayer;
import dev.stele.server.request.ServerContext;
import dev.stele.server.request.WriteRouter;
import dev.stele.server.transport.call.PeerClient;
import dev.stele.server.transport.call.PeerFailure;
import dev.stele.server.transport.call.StatusMapping;
import dev.stele.server.transport.call.UnaryCall.Handler;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.regex.Pattern;

/**
 * Runs the leader's part of etcd calls, from any node. The client's own request is not forwarded:
 * the leader may have no etcd listener, and the node that the client talks to builds the response.
 * Thread-safe.
 */
public final class EtcdLeader {
  /** The request of a call that reaches the leader only through an {@link Operation}. */
  static final Request UNFORWARDED =
      new Request() {
        @Override
        public long bytes() {
          return 0;
        }

        @Override
        public <R> CompletableFuture<Forwarded<R>> forward(Call call, NodeAddress node) {
          throw new IllegalStateException("only an operation can be forwarded");
        }
      };

  /**
   * The longest wait for one leader, as in etcd. A leader that is cut off never responds, and the
   * client's deadline may be a minute.
   */
  static final Duration TIMEOUT = Duration.ofSeconds(7);

  /** The operations on keys and leases, and that of a login. */
  private static final Pattern THROUGH_RELAYS =
      Pattern.compile("Txn|Compact|Purge|login-key|lease-.*");

  private final ServerContext context;
  private final PeerClient peers;
  private final Map<String, Operation<?, ?>> operations = new ConcurrentHashMap<>();

  EtcdLeader(ServerContext context, PeerClient peers) {
    this.context = context;
    this.peers = peers;
  }

  /**
   * Declares an operation. Every node must declare it when it starts.
   *
   * @param name identifies the operation between nodes, so it must never change
   * @param request an empty request
   * @param response an empty response
   * @param handler runs at the calling node, and again at the leader if that is another node. It
   *     must pass its call to {@link WriteRouter#write} or {@link RequestLayer#atLeader}, and do
   *     nothing afterwards with a result that came from another node
   */
  public <Q extends Message, R extends Message> Operation<Q, R> operation(
      String name, Q request, R response, Handler<Q, R> handler) {
    Operation<Q, R> operation = new Operation<>(name, request, response, handler);
    if (operations.putIfAbsent(name, operation) != null) {
      throw new IllegalStateException("the operation " + name + " is declared twice");
    }
    return operation;
  }

  /** Serves {@code EtcdPeer.Forward}. */
  public CompletableFuture<CallResult<EtcdForwardResponse>> forwarded(
      Call call, EtcdForwardRequest request) {
    Operation<?, ?> operation = operations.get(request.getOperation());
    if (operation == null) {
      throw new RefusedException(
          Reason.INVALID_FIELD,
          "operation",
          "the leader does not know the operation '"
              + request.getOperation()
              + "': upgrade every node");
    }
    if (call.source().relay() != null
        && !THROUGH_RELAYS.matcher(request.getOperation()).matches()) {
      throw new RefusedException(
          Reason.FORBIDDEN, "", "a relay does not forward changes to the cluster");
    }
    if (!context.store().meta().hasEtcd()) {
      // The calling node has seen the feature level, so this node is still applying the log.
      throw new RefusedException(Reason.NO_QUORUM, "", "the leader is not ready");
    }
    return operation.serve(call, request.getRequest());
  }

  /** Transforms the response of {@code result}, which must not have come from another node. */
  public static <A, B> CompletableFuture<CallResult<B>> then(
      CompletableFuture<CallResult<A>> result, Function<A, CompletableFuture<CallResult<B>>> next) {
    return result.thenCompose(first -> {
      if (first instanceof CallResult.Given<A> given) {
        try {
          return next.apply(given.message());
        } catch (RefusedException e) {
          return CallResult.now(e.failure());
        }
      }
      return CallResult.now(((CallResult.Failed<A>) first).failure());
    });
  }

  /**
   * One kind of step that only the leader can take.
   *
   * @param <Q> its request
   * @param <R> its response
   */
  public final class Operation<Q extends Message, R extends Message> {
    private final String name;
    private final Q emptyRequest;
    private final R emptyResponse;
    private final Handler<Q, R> handler;

    private Operation(String name, Q emptyRequest, R emptyResponse, Handler<Q, R> handler) {
      this.name = name;
      this.emptyRequest = emptyRequest;
      this.emptyResponse = emptyResponse;
      this.handler = handler;
    }

    /**
     * Runs the operation with the caller, deadline and cancellation of {@code call}; its {@link
     * Call#request} is not used. While there is no leader, it waits until the deadline.
     *
     * @return {@link CallResult.Given} or {@link CallResult.Failed}, wherever it ran
     */
    public CompletableFuture<CallResult<R>> call(Call call, Q request) {
      Call routed = call.step(new Forwarding(name, request), call.deadlineNanos());
      call.onCancel(routed::cancel);
      try {
        return handler.handle(routed, request).thenApply(this::local);
      } catch (RefusedException e) {
        return CallResult.now(e.failure());
      }
    }

    private CallResult<R> local(CallResult<R> result) {
      if (result instanceof CallResult.Passed<R> passed) {
        ByteString bytes = UnsafeByteOperations.unsafeWrap(passed.message().unsafeArray());
        ByteString response = parse(EtcdForwardResponse.getDefaultInstance(), bytes).getResponse();
        return new CallResult.Given<>(parse(emptyResponse, response));
      }
      if (result instanceof PeerFailure<R> failed) {
        return new CallResult.Failed<>(
            StatusMapping.failure(failed.trailers())
                .orElseGet(() -> Failure.of(Reason.OUTCOME_UNKNOWN, failed.message())));
      }
      return result;
    }

    private CompletableFuture<CallResult<EtcdForwardResponse>> serve(Call call, ByteString bytes) {
      return then(
          call(call, parse(emptyRequest, bytes)),
          response ->
              CallResult.now(
                  EtcdForwardResponse.newBuilder().setResponse(response.toByteString()).build()));
    }
  }

  @SuppressWarnings("unchecked") // A message's parser returns messages of its type.
  static <M extends Message> M parse(M empty, ByteString bytes) {
    try {
      CodedInputStream input = bytes.newCodedInput();
      input.enableAliasing(true);
      return (M) empty.getParserForType().parseFrom(input);
    } catch (IOException e) {
      throw new IllegalStateException("a node produced a malformed message", e);
    }
  }

  private final class Forwarding implements Request {
    private final String operation;
    private final Message request;

    Forwarding(String operation, Message request) {
      this.operation = operation;
      this.request = request;
    }

    @Override
    public long bytes() {
      return request.getSerializedSize();
    }

    @Override
    public <R> CompletableFuture<Forwarded<R>> forward(Call call, NodeAddress node) {
      byte[] bytes = encode();
      long nanos = Math.min(call.remainingNanos(), TIMEOUT.toNanos());
      Call attempt = call.step(this, context.ticker().nanos() + nanos);
      call.onCancel(attempt::cancel);
      return peers
          .<R>forward(attempt, EtcdPeerGrpc.getForwardMethod(), bytes, node, true)
          .thenApply(EtcdLeader::retryIfUndecided);
    }

    /** An {@link EtcdForwardRequest}, without the copy of the request that its builder needs. */
    private byte[] encode() {
      int name = EtcdForwardRequest.OPERATION_FIELD_NUMBER;
      int body = EtcdForwardRequest.REQUEST_FIELD_NUMBER;
      byte[] bytes =
          new byte
              [CodedOutputStream.computeStringSize(name, operation)
                  + CodedOutputStream.computeMessageSize(body, request)];
      CodedOutputStream output = CodedOutputStream.newInstance(bytes);
      try {
        output.writeString(name, operation);
        output.writeMessage(body, request);
      } catch (IOException e) {
        throw new AssertionError("the array has the right size", e);
      }
      return bytes;
    }
  }

  /** etcd's clients never retry a write, so this node retries if it was definitely not proposed. */
  private static <R> Forwarded<R> retryIfUndecided(Forwarded<R> forwarded) {
    if (forwarded instanceof Forwarded.Answered<R> answered
        && answered.answer() instanceof PeerFailure<R> failed
        && (failed.failedWith(Reason.NOT_LEADER)
            || Reason.NO_QUORUM.name().equals(failed.trailers().get(StatusMapping.REASON)))) {
      return new Forwarded.NotSent<>(failed.message());
    }
    return forwarded;
  }
}
