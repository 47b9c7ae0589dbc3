// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.console;

import com.google.protobuf.Message;
import dev.stele.proto.v1.WatchRequest;
import dev.stele.proto.v1.WatchResponse;
import dev.stele.server.core.model.Reason;
import dev.stele.server.request.Failure;
import dev.stele.server.request.RefusedException;
import dev.stele.server.transport.call.StatusMapping;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.Context;
import io.grpc.Deadline;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.Status;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Relays one call to a node, with backpressure in both directions. It is never repeated, so a write
 * takes effect at most once. Used only on the proxy's event loop.
 */
final class ProxyCall extends ServerCall.Listener<Message> {
  private static final Metadata.Key<String> TRACEPARENT =
      Metadata.Key.of("traceparent", Metadata.ASCII_STRING_MARSHALLER);

  private final ServerCall<Message, Message> page;
  private final ProxyNodes nodes;
  private final boolean isUnary;
  private final @Nullable Deadline deadline = Context.current().getDeadline();

  /** The ids of the watches that have not ended, and whether the node has confirmed each. */
  private final Map<Long, Boolean> watches = new HashMap<>();

  private @Nullable ClientCall<Message, Message> node;
  private boolean awaitsNode;
  private boolean awaitsPage;
  private boolean requestsEnded;
  private boolean halfClosed;

  private ProxyCall(ServerCall<Message, Message> page, ProxyNodes nodes) {
    this.page = page;
    this.nodes = nodes;
    this.isUnary = page.getMethodDescriptor().getType().clientSendsOneMessage();
  }

  static ProxyCall start(
      ServerCall<Message, Message> page, Metadata headers, ProxyNodes nodes, Executor loop) {
    ProxyCall call = new ProxyCall(page, nodes);
    // The page's Authorization header is the proxy's secret, which no node should see.
    Metadata passed = new Metadata();
    passed.merge(headers, Set.of(TRACEPARENT));
    CompletableFuture<?> unused =
        nodes
            .connected()
            .whenComplete(
                (channel, thrown) -> {
                  if (thrown instanceof RefusedException refused) {
                    call.fail(refused.failure());
                  } else if (!page.isCancelled()) {
                    Context.ROOT.run(() -> call.connect(channel, passed, loop));
                  }
                });
    return call;
  }

  private void connect(Channel channel, Metadata headers, Executor loop) {
    node =
        channel.newCall(
            page.getMethodDescriptor(),
            CallOptions.DEFAULT.withDeadline(deadline).withExecutor(loop));
    node.start(new Responses(), headers);
    node.request(1);
    page.request(1);
  }

  @Override
  public void onMessage(Message request) {
    if (request instanceof WatchRequest watch
        && (watch.hasCreate()
            || watch.getRequestCase() == WatchRequest.RequestCase.REQUEST_NOT_SET)) {
      watches.putIfAbsent(watch.getCreate().getWatchId(), false);
    }
    if (node != null) {
      node.sendMessage(request);
    }
    awaitsNode = !isUnary;
    advance();
  }

  @Override
  public void onHalfClose() {
    requestsEnded = true;
    advance();
  }

  @Override
  public void onReady() {
    advance();
  }

  @Override
  public void onCancel() {
    if (node != null) {
      node.cancel("the page has cancelled the call", null);
      node = null;
    }
    if (deadline != null && deadline.isExpired()) {
      nodes.suspect();
    }
  }

  private void advance() {
    if (node == null) {
      return;
    }
    if (awaitsNode && node.isReady()) {
      awaitsNode = false;
      page.request(1);
    }
    if (awaitsPage && page.isReady()) {
      awaitsPage = false;
      node.request(1);
    }
    // Over gRPC, the end of the requests would end the watches. Over JSON they continue.
    if (requestsEnded && watches.isEmpty() && !halfClosed) {
      halfClosed = true;
      node.halfClose();
    }
  }

  private void fail(Failure failure) {
    page.close(StatusMapping.status(failure), StatusMapping.trailers(failure));
  }

  private final class Responses extends ClientCall.Listener<Message> {
    @Override
    public void onMessage(Message response) {
      if (response instanceof WatchResponse watch) {
        switch (watch.getResponseCase()) {
          case CREATED -> watches.put(watch.getWatchId(), true);
          case REFUSED -> watches.remove(watch.getWatchId(), false);
          case ENDED -> watches.remove(watch.getWatchId());
          default -> {}
        }
        if (watch.hasProgress() && !watch.getProgress().getLeaderKnown()) {
          nodes.suspect();
        }
      }
      page.sendMessage(response);
      awaitsPage = true;
      advance();
    }

    @Override
    public void onReady() {
      advance();
    }

    @Override
    public void onClose(Status status, Metadata trailers) {
      node = null;
      switch (status.getCode()) {
        case UNAVAILABLE, DEADLINE_EXCEEDED, DATA_LOSS -> nodes.suspect();
        default -> {}
      }
      if (status.getCode() == Status.Code.UNAVAILABLE
          && !trailers.containsKey(StatusMapping.DETAILS)) {
        fail(
            Failure.of(
                Reason.OUTCOME_UNKNOWN,
                "lost the connection to the node: " + ProxyNodes.cause(status)));
      } else {
        page.close(status, trailers);
      }
    }
  }
}
