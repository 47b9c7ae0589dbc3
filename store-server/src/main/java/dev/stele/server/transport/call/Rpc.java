// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import com.google.protobuf.Message;
import dev.stele.server.transport.call.UnaryCall.Access;
import io.grpc.MethodDescriptor;
import java.util.EnumSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;

/**
 * One row of an RPC table: everything that the transport knows about a method.
 *
 * @param prototype the empty request
 */
public record Rpc(
    MethodDescriptor<?, ?> method,
    Message prototype,
    Role role,
    Access access,
    Set<Trait> traits,
    DefaultWait defaultWait,
    Protocol protocol,
    Server server) {

  /** An optional column. A later one overrides an earlier one of its type. */
  public sealed interface Option permits Trait, DefaultWait, Protocol {}

  /** Starts the calls of a method that have passed their checks. */
  @FunctionalInterface
  public interface Server {
    /** Runs on the event loop. No request arrives before {@link InboundCall#request}. */
    InboundCall.Listener start(InboundCall call);
  }

  public static Rpc of(
      MethodDescriptor<?, ?> method,
      Role role,
      Access access,
      Server server,
      List<Option> options) {
    Set<Trait> traits = EnumSet.noneOf(Trait.class);
    DefaultWait defaultWait = DefaultWait.USUAL;
    Protocol protocol = Protocol.NATIVE;
    for (Option option : options) {
      switch (option) {
        case Trait trait -> traits.add(trait);
        case DefaultWait wait -> defaultWait = wait;
        case Protocol own -> protocol = own;
      }
    }
    Message prototype = prototype(method.getRequestMarshaller());
    return new Rpc(method, prototype, role, access, traits, defaultWait, protocol, server);
  }

  /** The empty message of a generated method's marshaller. */
  public static Message prototype(MethodDescriptor.Marshaller<?> marshaller) {
    return (Message)
        Objects.requireNonNull(
            ((MethodDescriptor.PrototypeMarshaller<?>) marshaller).getMessagePrototype());
  }

  /** The full name, for metrics and messages. */
  public String name() {
    return method.getFullMethodName();
  }

  public boolean has(Trait trait) {
    return traits.contains(trait);
  }

  /** Whether a call takes any number of requests. */
  public boolean takesManyRequests() {
    return !method.getType().clientSendsOneMessage();
  }

  public boolean sendsManyResponses() {
    return !method.getType().serverSendsOneMessage();
  }
}
