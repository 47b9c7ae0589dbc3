// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import dev.stele.server.core.model.Reason;
import dev.stele.server.request.Failure;
import dev.stele.server.transport.Connection;
import dev.stele.server.transport.TlsAcceptor;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;

/** Under {@code tls.mode: require}, refuses plaintext calls even of methods that need no caller. */
public final class TlsOnlyInterceptor implements ServerInterceptor {
  @Override
  public <Q, R> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
    if (!Connection.of(call.getAttributes()).lacksTls()) {
      return next.startCall(call, headers);
    }
    Failure failure = Failure.of(Reason.UNAUTHENTICATED, TlsAcceptor.ONLY_TLS);
    call.close(StatusMapping.status(failure), StatusMapping.trailers(failure));
    return new ServerCall.Listener<>() {};
  }
}
