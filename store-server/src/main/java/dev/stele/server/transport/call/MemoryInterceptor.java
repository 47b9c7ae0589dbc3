// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import dev.stele.proto.peer.v1.PeerGrpc;
import dev.stele.server.core.model.Reason;
import dev.stele.server.memory.Account.Priority;
import dev.stele.server.memory.Purpose;
import dev.stele.server.port.Caller;
import dev.stele.server.request.Failure;
import dev.stele.server.request.Source;
import dev.stele.server.transport.Connection;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import java.util.function.Predicate;

/** Charges each authenticated call to its caller, or rejects it if the caller's share is full. */
public final class MemoryInterceptor implements ServerInterceptor {
  private static final String ENTRIES = PeerGrpc.getEntriesMethod().getFullMethodName();

  private final Predicate<String> isProtected;

  /**
   * @param isProtected whether a method may use the protected pool, by its full name
   */
  public MemoryInterceptor(Predicate<String> isProtected) {
    this.isProtected = isProtected;
  }

  @Override
  public <Q, R> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
    Source source = CallRuntime.SOURCE.get();
    CallControl control = CallControl.KEY.get();
    Connection connection = control.connection();
    MethodDescriptor<Q, R> method = call.getMethodDescriptor();
    if (source.peer().isPresent()) {
      connection.proved();
    } else {
      connection.stats().caller(source.caller().name());
    }
    if (connection.onProbation()) {
      String why =
          "this node has no capacity for more connections: raise api.max-connections or the heap";
      return refuse(
          call, Failure.of(Reason.OVERLOADED, why).retryAfter(control.memory().rejected()));
    }
    boolean isAnonymous = source.caller().kind() == Caller.Kind.ANONYMOUS;
    control
        .memory()
        .assign(
            isAnonymous ? source.origin().name() : source.caller().name(),
            priority(source, method, headers));
    return control.admit(method.getType().serverSendsOneMessage() ? Purpose.CALL : Purpose.STREAM)
        ? next.startCall(call, headers)
        : refuse(call, Failure.noMemory(control.memory()));
  }

  private Priority priority(Source source, MethodDescriptor<?, ?> method, Metadata headers) {
    if (source.peer().isPresent() && !source.forwarded()) {
      // Log entries for relays are large, and can wait.
      return method.getFullMethodName().equals(ENTRIES) ? Priority.CLIENT : Priority.PEER;
    }
    return isProtected.test(method.getFullMethodName())
            || (source.forwarded() && headers.containsKey(Credentials.PROTECTED))
        ? Priority.PROTECTED
        : Priority.CLIENT;
  }

  private static <Q> ServerCall.Listener<Q> refuse(ServerCall<Q, ?> call, Failure failure) {
    call.close(StatusMapping.status(failure), StatusMapping.trailers(failure));
    return new ServerCall.Listener<>() {};
  }
}
