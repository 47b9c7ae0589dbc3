// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import dev.stele.server.core.model.Reason;
import dev.stele.server.port.Relay;
import dev.stele.server.request.Failure;
import dev.stele.server.transport.call.StatusMapping;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import java.util.regex.Pattern;

/**
 * Refuses the calls that concern the whole cluster at a relay, and names the nodes that serve them.
 */
record RelayInterceptor(Relay relay) implements ServerInterceptor {
  private static final Pattern FOR_NODES =
      Pattern.compile(
          "stele\\.v1\\.(Cluster/(?!Hello|WhoAmI|Status).*|Maintenance/.*|Diagnostics/(Findings|Inspect))|.*/(MoveLeader|Member(Add|Promote|Remove))");

  @Override
  public <Q, R> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
    if (!FOR_NODES.matcher(call.getMethodDescriptor().getFullMethodName()).matches()) {
      return next.startCall(call, headers);
    }
    Failure failure = Failure.of(Reason.INVALID_FIELD, relay.refusal());
    call.close(StatusMapping.status(failure), StatusMapping.trailers(failure));
    return new ServerCall.Listener<>() {};
  }
}
