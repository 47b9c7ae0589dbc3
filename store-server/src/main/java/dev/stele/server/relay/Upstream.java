// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.relay;

import dev.stele.proto.peer.v1.EntriesRequest;
import dev.stele.proto.peer.v1.EntriesResponse;
import dev.stele.proto.peer.v1.NodeRequest;
import dev.stele.proto.peer.v1.NodeResponse;
import dev.stele.proto.peer.v1.PeerGrpc;
import dev.stele.server.common.NodeTls;
import dev.stele.server.consensus.readindex.PeerHeaders;
import dev.stele.server.net.PeerChannels;
import dev.stele.tls.CertificateProblem;
import io.grpc.Channel;
import io.grpc.ClientInterceptors;
import io.grpc.ManagedChannel;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Future;

/** A connection to one node, for polls. Closing it ends the poll in flight. */
final class Upstream implements AutoCloseable {
  /** The largest log entry, with room to spare. */
  private static final int RESPONSE_MAX_BYTES = 8 << 20;

  /** These need an operator, unlike a node that is down or has no quorum. */
  private static final Set<Status.Code> REFUSALS =
      Set.of(
          Status.Code.UNAUTHENTICATED,
          Status.Code.PERMISSION_DENIED,
          Status.Code.INVALID_ARGUMENT,
          Status.Code.UNIMPLEMENTED);

  private final String address;
  private final int generation;
  private final PeerChannels channels = new PeerChannels("stele-upstream");
  private final ManagedChannel channel;
  private final Channel authenticated;

  Upstream(String address, RelaySetup setup) {
    this.address = address;
    generation = setup.tls().generation();
    channel =
        channels
            .toAnyNode(address, setup.tls().to(address))
            .disableRetry()
            .maxInboundMessageSize(RESPONSE_MAX_BYTES)
            .build();
    authenticated = ClientInterceptors.intercept(channel, PeerHeaders.of(setup.identity(), ""));
  }

  String address() {
    return address;
  }

  /** Whether the connection presents the relay's current certificate. */
  boolean fits(NodeTls tls) {
    return generation == tls.generation();
  }

  /** Blocks until the node responds. */
  EntriesResponse poll(EntriesRequest request, Duration timeout) throws PollException {
    try {
      return PeerGrpc.newBlockingStub(authenticated).withDeadlineAfter(timeout).entries(request);
    } catch (StatusRuntimeException e) {
      Status status = e.getStatus();
      Optional<String> certificate = CertificateProblem.explain(status.getCause());
      boolean isRefusal = certificate.isPresent() || REFUSALS.contains(status.getCode());
      throw new PollException(certificate.orElseGet(() -> describe(status, timeout)), isRefusal);
    }
  }

  private static String describe(Status status, Duration timeout) {
    return switch (status.getCode()) {
      case DEADLINE_EXCEEDED -> "no response within " + timeout.toMillis() + " ms";
      case UNIMPLEMENTED -> "it feeds no relays: use the port of api.listen, and upgrade the nodes";
      default ->
          status.getCause() == null
              ? String.valueOf(status.getDescription())
              : String.valueOf(status.getCause().getMessage());
    };
  }

  /** Asks for the node's status without blocking. */
  Future<NodeResponse> status(String groupId, Duration timeout) {
    return PeerGrpc.newFutureStub(authenticated)
        .withDeadlineAfter(timeout)
        .node(NodeRequest.newBuilder().setGroupId(groupId).build());
  }

  @Override
  public void close() {
    channel.shutdownNow();
    channels.close();
  }

  /** Why a node does not bring the relay up to date. */
  static final class PollException extends Exception {
    private static final long serialVersionUID = 1L;

    /** Whether an operator has to act. */
    final boolean isRefusal;

    PollException(String message, boolean isRefusal) {
      super(message, null, false, false);
      this.isRefusal = isRefusal;
    }
  }
}
