// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import com.google.protobuf.Any;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.rpc.ErrorInfo;
import dev.stele.proto.v1.ResponseHeader;
import dev.stele.server.core.auth.Rights;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.Caller;
import dev.stele.server.port.Relay;
import dev.stele.server.port.StateStore;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.Failure;
import dev.stele.server.request.Forwarded;
import dev.stele.server.request.Source;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** What nodes accept from relays, and what relays hide from their clients. */
final class RelayRules {
  private RelayRules() {}

  /**
   * Refuses what no relay may ask of a node, whatever its permissions are, and what a relay does
   * not serve.
   *
   * @param self present if this node is a relay
   */
  static CompletableFuture<Optional<Failure>> check(InboundCall call, Optional<Relay> self) {
    Rpc rpc = call.rpc();
    Source source = call.source();
    if (self.isPresent() && rpc.has(Trait.NOT_AT_RELAY)) {
      return CallCheck.refuse(Reason.INVALID_FIELD, self.get().refusal());
    }
    if (source.relay() == null) {
      return CallCheck.PASSED;
    }
    if (!source.forwarded()) {
      return rpc.has(Trait.BY_RELAY)
          ? CallCheck.PASSED
          : CallCheck.refuse(Reason.FORBIDDEN, "a relay may not call " + rpc.name());
    }
    if (source.caller().kind() == Caller.Kind.NODE) {
      return CallCheck.refuse(
          Reason.FORBIDDEN,
          "a relay does not forward calls with a node's certificate: call a node, or use a client certificate");
    }
    // Streams check only their caller's permissions, and not the relay's.
    return rpc.has(Trait.VIA_RELAY) && !rpc.sendsManyResponses()
        ? CallCheck.PASSED
        : CallCheck.refuse(Reason.FORBIDDEN, "a relay may not forward " + rpc.name());
  }

  /** Why this cluster does not serve {@code relay}, in any authorization mode. */
  static Optional<String> refusal(StateStore store, Caller relay) {
    try (StateStore.Snapshot snapshot = store.snapshot()) {
      int level = snapshot.meta().featureLevel();
      if (level < FeatureLevels.RELAYS) {
        return Optional.of(
            "relays need feature level %s, but the cluster is at level %s: 'stele cluster status' shows what holds the level back"
                .formatted(FeatureLevels.RELAYS, level));
      }
      Rights rights = snapshot.rights(relay.principal());
      return rights.mayRelay()
          ? Optional.empty()
          : Optional.of(
              rights.explain(
                  "%s lacks the built-in role relay: run 'stele auth grant relay %<s'"
                      .formatted(relay.name())));
    }
  }

  /** Removes the leader's address from its response, so that the client stays at its relays. */
  static <R> Forwarded<R> withoutLeader(MethodDescriptor<?, ?> method, Forwarded<R> outcome) {
    if (!(outcome instanceof Forwarded.Answered<R> answered)) {
      return outcome;
    }
    try {
      if (answered.answer() instanceof CallResult.Passed<R> passed) {
        return new Forwarded.Answered<>(
            new CallResult.Passed<>(withoutLeader(method, passed.message())));
      }
      if (answered.answer() instanceof PeerFailure<R> failed) {
        removeLeader(failed.trailers());
      }
      return outcome;
    } catch (InvalidProtocolBufferException e) {
      return new Forwarded.Answered<>(
          new CallResult.Failed<>(
              Failure.of(Reason.OUTCOME_UNKNOWN, "the leader's response is malformed")));
    }
  }

  private static Bytes withoutLeader(MethodDescriptor<?, ?> method, Bytes response)
      throws InvalidProtocolBufferException {
    Message empty = Rpc.prototype(method.getResponseMarshaller());
    FieldDescriptor field = empty.getDescriptorForType().findFieldByName("header");
    if (field == null) {
      return response;
    }
    Message.Builder message = empty.newBuilderForType().mergeFrom(response.unsafeArray());
    ResponseHeader header = (ResponseHeader) message.getField(field);
    return Bytes.wrap(
        message
            .setField(field, header.toBuilder().clearLeaderEndpoint().clearNodesHash().build())
            .build()
            .toByteArray());
  }

  private static void removeLeader(Metadata trailers) throws InvalidProtocolBufferException {
    com.google.rpc.Status status = trailers.get(StatusMapping.DETAILS);
    if (status != null && status.getDetailsCount() > 0) {
      ErrorInfo info =
          status.getDetails(0).unpack(ErrorInfo.class).toBuilder()
              .removeMetadata(Failure.LEADER_ENDPOINT)
              .build();
      trailers.discardAll(StatusMapping.DETAILS);
      trailers.put(StatusMapping.DETAILS, status.toBuilder().setDetails(0, Any.pack(info)).build());
    }
  }
}
