// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.membership;

import dev.stele.proto.peer.v1.PeerGrpc.PeerStub;
import dev.stele.server.port.NodeAddress;
import io.grpc.stub.StreamObserver;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;

/**
 * The connections that {@link Peers} uses. Each future fails without a response by the deadline.
 */
public interface PeerLinks {
  /** Calls a member over its lasting connection. */
  <R> CompletableFuture<R> call(
      String member, long deadlineNanos, BiConsumer<PeerStub, StreamObserver<R>> call);

  /** Calls the given address over a new connection, and closes that connection afterwards. */
  <R> CompletableFuture<R> callOnce(
      NodeAddress node, long deadlineNanos, BiConsumer<PeerStub, StreamObserver<R>> call);

  /** Like {@link #call} if the node has a lasting connection, and otherwise {@link #callOnce}. */
  <R> CompletableFuture<R> callAnyway(
      NodeAddress node, long deadlineNanos, BiConsumer<PeerStub, StreamObserver<R>> call);
}
