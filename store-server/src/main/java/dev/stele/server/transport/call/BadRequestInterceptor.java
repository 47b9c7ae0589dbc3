// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import dev.stele.server.core.model.Reason;
import dev.stele.server.request.Failure;
import io.grpc.ForwardingServerCallListener.SimpleForwardingServerCallListener;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.ServerInterceptors;
import io.grpc.ServerServiceDefinition;
import io.grpc.StatusRuntimeException;

/**
 * Refuses invalid messages to gRPC's own services (health, reflection) as INVALID_FIELD. By
 * themselves these services end such a call as UNKNOWN.
 */
public final class BadRequestInterceptor implements ServerInterceptor {
  private BadRequestInterceptor() {}

  public static ServerServiceDefinition guarded(ServerServiceDefinition service) {
    // With streams as messages, parsing happens inside of the interceptor, which can catch
    // errors.
    return ServerInterceptors.intercept(
        ServerInterceptors.useInputStreamMessages(service), new BadRequestInterceptor());
  }

  @Override
  public <Q, R> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
    return new SimpleForwardingServerCallListener<>(next.startCall(call, headers)) {
      private boolean refused;

      @Override
      public void onMessage(Q message) {
        if (refused) {
          return;
        }
        try {
          super.onMessage(message);
        } catch (StatusRuntimeException e) {
          refused = true;
          Failure failure =
              Failure.of(
                  Reason.INVALID_FIELD,
                  "request",
                  "the request is not a valid message for this method");
          call.close(StatusMapping.status(failure), StatusMapping.trailers(failure));
        }
      }

      @Override
      public void onHalfClose() {
        if (!refused) {
          super.onHalfClose();
        }
      }
    };
  }
}
