// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import com.google.protobuf.Message;
import dev.stele.server.transport.call.StreamCall.StreamMethod;
import dev.stele.server.transport.call.UnaryCall.Access;
import dev.stele.server.transport.call.UnaryCall.Handler;
import io.grpc.MethodDescriptor;
import io.grpc.ServerMethodDefinition;
import io.grpc.ServerServiceDefinition;
import io.grpc.ServiceDescriptor;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** Builds a gRPC service from the handlers of its methods. */
public final class ServiceBuilder {
  private final ServiceDescriptor service;
  private final CallRuntime runtime;
  private final Map<String, Role> roles;
  private final List<ServerMethodDefinition<RequestBytes, ResponseBytes>> methods =
      new ArrayList<>();

  /**
   * @param roles receives the role of each method
   */
  public ServiceBuilder(ServiceDescriptor service, CallRuntime runtime, Map<String, Role> roles) {
    this.roles = roles;
    this.service = service;
    this.runtime = runtime;
  }

  /** Has {@code handler} serve the unary {@code method}. */
  public <Q extends Message, R extends Message> ServiceBuilder add(
      MethodDescriptor<Q, R> method, Role role, Access effect, Handler<Q, R> handler) {
    roles.put(method.getFullMethodName(), role);
    methods.add(
        ServerMethodDefinition.create(
            unparsed(method)
                // So that the interceptors can distinguish it from a stream method with one
                // request.
                .setType(MethodDescriptor.MethodType.CLIENT_STREAMING)
                .build(),
            new UnaryCall<>(method, typedPrototype(method), effect, handler, runtime)));
    return this;
  }

  /** Has {@code handler} serve the bidirectional streaming {@code method}. */
  public <Q extends Message, R extends Message> ServiceBuilder addStream(
      MethodDescriptor<Q, R> method, Role role, StreamMethod<Q> handler) {
    roles.put(method.getFullMethodName(), role);
    methods.add(
        ServerMethodDefinition.create(
            unparsed(method).build(), new StreamCall<>(typedPrototype(method), handler, runtime)));
    return this;
  }

  private static MethodDescriptor.Builder<RequestBytes, ResponseBytes> unparsed(
      MethodDescriptor<? extends Message, ?> method) {
    return method.toBuilder(
        new RequestBytes.Marshaller(prototype(method).getDescriptorForType()),
        ResponseBytes.MARSHALLER);
  }

  /** The empty request of a generated {@code method}. */
  public static <Q> Message prototype(MethodDescriptor<Q, ?> method) {
    return (Message)
        Objects.requireNonNull(
            ((MethodDescriptor.PrototypeMarshaller<Q>) method.getRequestMarshaller())
                .getMessagePrototype());
  }

  @SuppressWarnings("unchecked") // A method's prototype has its request type.
  private static <Q extends Message> Q typedPrototype(MethodDescriptor<Q, ?> method) {
    return (Q) prototype(method);
  }

  /** Builds the service. All of its methods must have been added. */
  public ServerServiceDefinition build() {
    ServiceDescriptor.Builder descriptor =
        ServiceDescriptor.newBuilder(service.getName())
            .setSchemaDescriptor(service.getSchemaDescriptor());
    methods.forEach(method -> descriptor.addMethod(method.getMethodDescriptor()));
    if (methods.size() != service.getMethods().size()) {
      throw new IllegalStateException(service.getName() + " lacks methods");
    }
    ServerServiceDefinition.Builder definition =
        ServerServiceDefinition.builder(descriptor.build());
    methods.forEach(definition::addMethod);
    return definition.build();
  }
}
