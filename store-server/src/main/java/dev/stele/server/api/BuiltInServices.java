// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import com.google.protobuf.Message;
import dev.stele.server.memory.Purpose;
import dev.stele.server.request.Failure;
import dev.stele.server.transport.call.InboundCall;
import dev.stele.server.transport.call.RequestBytes;
import dev.stele.server.transport.call.ResponseBytes;
import dev.stele.server.transport.call.Role;
import dev.stele.server.transport.call.Rpc;
import dev.stele.server.transport.call.RpcTable;
import dev.stele.server.transport.call.UnaryCall.Access;
import io.grpc.BindableService;
import io.grpc.Context;
import io.grpc.InternalServer;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Server;
import io.grpc.ServerCall;
import io.grpc.ServerMethodDefinition;
import io.grpc.ServerServiceDefinition;
import io.grpc.ServiceDescriptor;
import io.grpc.Status;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;

/**
 * Adapts the services that grpc-java implements, health and reflection, to the transport. This is
 * the only place that uses grpc-java's server interfaces. It is a {@link Server} only because
 * reflection lists the services of the one in its context.
 */
final class BuiltInServices extends Server {
  /** Reflection reserves nothing, and responds with descriptors of about this size. */
  private static final int REFLECTION_RESPONSE_BYTES = 64 << 10;

  private final List<ServerServiceDefinition> reflected = new CopyOnWriteArrayList<>();
  private final RpcTable table;

  BuiltInServices(RpcTable table) {
    this.table = table;
  }

  /** Has reflection list a service of the RPC table. */
  void reflect(ServiceDescriptor service) {
    ServerServiceDefinition.Builder listed = ServerServiceDefinition.builder(service);
    for (MethodDescriptor<?, ?> method : service.getMethods()) {
      listed.addMethod(
          method,
          (call, headers) -> {
            throw new IllegalStateException("reflection only lists " + service.getName());
          });
    }
    reflected.add(listed.build());
  }

  /** The rows of {@code service}. */
  List<Rpc> rows(BindableService service, Role role, Rpc.Option... options) {
    ServerServiceDefinition bound = service.bindService();
    reflected.add(bound);
    return bound.getMethods().stream()
        .map(method ->
            Rpc.of(
                method.getMethodDescriptor(),
                role,
                Access.READ,
                call -> new Adapter<>(call, method),
                List.of(options)))
        .toList();
  }

  private final class Adapter<Q, R> extends ServerCall<Q, R> implements InboundCall.Listener {
    private final InboundCall call;
    private final MethodDescriptor<Q, R> method;
    private final Context.CancellableContext context =
        Context.ROOT
            .withValue(InternalServer.SERVER_CONTEXT_KEY, BuiltInServices.this)
            .withCancellation();
    private ServerCall.Listener<Q> listener = new ServerCall.Listener<>() {};
    private volatile boolean cancelled;

    Adapter(InboundCall call, ServerMethodDefinition<Q, R> definition) {
      this.call = call;
      method = definition.getMethodDescriptor();
      context.run(
          () -> listener = definition.getServerCallHandler().startCall(this, call.headers()));
    }

    @Override
    @SuppressWarnings("unchecked") // The prototype of a method has its request type.
    public void message(byte[] request) {
      boolean isStream = call.rpc().takesManyRequests();
      if (isStream && !call.memory().fits(Purpose.RESPONSE, REFLECTION_RESPONSE_BYTES)) {
        call.refuse(Failure.noMemory(call.memory()));
        return;
      }
      Q parsed = (Q) RequestBytes.parse(call.rpc().prototype(), request, true);
      context.run(() -> listener.onMessage(parsed));
      if (isStream) {
        call.takeRequest().close();
      }
    }

    @Override
    public void halfClose() {
      context.run(listener::onHalfClose);
    }

    @Override
    public void ready() {
      context.run(listener::onReady);
    }

    @Override
    public void ended(boolean completed) {
      cancelled = !completed;
      try {
        context.run(completed ? listener::onComplete : listener::onCancel);
      } finally {
        context.cancel(null);
      }
    }

    @Override
    public void request(int count) {
      call.request(count);
    }

    /** No built-in service sets headers. */
    @Override
    public void sendHeaders(Metadata headers) {}

    @Override
    public void sendMessage(R message) {
      call.send(ResponseBytes.of((Message) message));
    }

    @Override
    public void close(Status status, Metadata trailers) {
      call.close(status, trailers);
    }

    @Override
    public boolean isReady() {
      return call.isReady();
    }

    @Override
    public boolean isCancelled() {
      return cancelled;
    }

    @Override
    public MethodDescriptor<Q, R> getMethodDescriptor() {
      return method;
    }
  }

  @Override
  public List<ServerServiceDefinition> getImmutableServices() {
    table.loadAll();
    return reflected;
  }

  @Override
  public Server start() {
    return this;
  }

  @Override
  public Server shutdown() {
    return this;
  }

  @Override
  public Server shutdownNow() {
    return this;
  }

  @Override
  public boolean isShutdown() {
    return false;
  }

  @Override
  public boolean isTerminated() {
    return false;
  }

  @Override
  public boolean awaitTermination(long timeout, TimeUnit unit) {
    return false;
  }

  @Override
  public void awaitTermination() {}
}
