// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import com.google.protobuf.Message;
import io.grpc.MethodDescriptor;
import java.util.concurrent.CompletableFuture;

/** What an HTTP method and a path lead to. */
public sealed interface Route {
  /**
   * A call with JSON messages.
   *
   * <p>If the method takes one request, that is the whole body. Otherwise the body is a sequence of
   * JSON objects. Without a body there is one request, which the dialect decodes from no text.
   *
   * @param method the generated descriptor. Its type decides whether responses are lines
   * @param outlivesBody whether the call continues after the request body ends, as a watch does
   */
  record Rpc(MethodDescriptor<? extends Message, ? extends Message> method, boolean outlivesBody)
      implements Route {
    public Rpc(MethodDescriptor<? extends Message, ? extends Message> method) {
      this(method, false);
    }
  }

  /** A static or computed page. It passes no interceptor, so anybody can get it. */
  @FunctionalInterface
  non-sealed interface Resource extends Route {
    /** Runs on an event loop, and must not block. */
    CompletableFuture<Reply> get(RequestHead head);

    /** A page that never changes. */
    static Resource of(Reply reply) {
      return head -> CompletableFuture.completedFuture(reply);
    }
  }
}
