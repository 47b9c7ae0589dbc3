// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.console;

import com.google.protobuf.Message;
import dev.stele.proto.v1.WatchResponse;
import dev.stele.server.core.model.Reason;
import dev.stele.server.request.Failure;
import dev.stele.server.request.RefusedException;
import dev.stele.server.transport.call.InboundCall;
import dev.stele.server.transport.call.RequestBytes;
import dev.stele.server.transport.call.ResponseBytes;
import dev.stele.server.transport.call.StatusMapping;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.Deadline;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Relays one call to a node, with backpressure in both directions. It is never repeated, so a write
 * takes effect at most once. Used only on the proxy's event loop.
 */
final class ProxyCall implements InboundCall.Listener {
  private static final Metadata.Key<String> TRACEPARENT =
      Metadata.Key.of("traceparent", Metadata.ASCII_STRING_MARSHALLER);

  private final InboundCall page;
  private final ProxyNodes nodes;
  private final boolean isUnary;
  private final @Nullable Deadline deadline;

  private @Nullable ClientCall<Message, Message> node;
  private boolean awaitsNode;
  private boolean awaitsPage;
  private boolean requestsEnded;
  private boolean halfClosed;
  private boolean over;

  private ProxyCall(InboundCall page, ProxyNodes nodes) {
    this.page = page;
    this.nodes = nodes;
    this.isUnary = !page.rpc().takesManyRequests();
    long nanos = page.remainingNanos();
    deadline =
        nanos == InboundCall.NO_DEADLINE ? null : Deadline.after(nanos, TimeUnit.NANOSECONDS);
  }

  static ProxyCall start(
      InboundCall page,
      MethodDescriptor<Message, Message> method,
      ProxyNodes nodes,
      Executor loop) {
    ProxyCall call = new ProxyCall(page, nodes);
    // The page's Authorization header is the proxy's secret, which no node should see.
    Metadata passed = new Metadata();
    passed.merge(page.headers(), Set.of(TRACEPARENT));
    CompletableFuture<?> unused =
        nodes
            .connected()
            .whenComplete((channel, thrown) -> {
              if (thrown instanceof RefusedException refused) {
                page.refuse(refused.failure());
              } else if (!call.over) {
                call.connect(channel, method, passed, loop);
              }
            });
    return call;
  }

  private void connect(
      Channel channel, MethodDescriptor<Message, Message> method, Metadata headers, Executor loop) {
    node = channel.newCall(method, CallOptions.DEFAULT.withDeadline(deadline).withExecutor(loop));
    node.start(new Responses(), headers);
    node.request(1);
    page.request(1);
  }

  @Override
  public void message(byte[] encoded) {
    Message request = RequestBytes.parse(page.rpc().prototype(), encoded, true);

    if (node != null) {
      node.sendMessage(request);
    }
    if (!isUnary) {
      page.takeRequest().close();
    }
    awaitsNode = !isUnary;
    advance();
  }

  @Override
  public void halfClose() {
    requestsEnded = true;
    advance();
  }

  @Override
  public void ready() {
    advance();
  }

  @Override
  public void ended(boolean completed) {
    over = true;
    if (node != null) {
      node.cancel("the page has cancelled the call", null);
      node = null;
    }
    if (!completed && page.remainingNanos() <= 0) {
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
    if (requestsEnded && !halfClosed) {
      halfClosed = true;
      node.halfClose();
    }
  }

  private final class Responses extends ClientCall.Listener<Message> {
    @Override
    public void onMessage(Message response) {
      if (response instanceof WatchResponse watch
          && watch.hasProgress()
          && !watch.getProgress().getLeaderKnown()) {
        nodes.suspect();
      }
      page.send(ResponseBytes.of(response));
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
        page.refuse(
            Failure.of(
                Reason.OUTCOME_UNKNOWN,
                "lost the connection to the node: " + ProxyNodes.cause(status)));
      } else {
        page.close(status, trailers);
      }
    }
  }
}
