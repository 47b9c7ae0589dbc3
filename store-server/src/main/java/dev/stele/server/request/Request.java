// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

import dev.stele.server.port.NodeAddress;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * A request as its listener received it. This is the port for forwarding: only the listener knows
 * how to send the request to another node. Thread-safe.
 */
public interface Request {
  /** The approximate size in bytes. */
  long bytes();

  /** Whether the client prefers an error to waiting while this node has no leader. */
  default boolean needsLeader() {
    return false;
  }

  /** The text of its {@link CallOrder.Tag}, if the client sent one. */
  default Optional<String> order() {
    return Optional.empty();
  }

  /**
   * Sends the request of {@code call} to {@code node}, marked as forwarded and with its caller.
   * Never blocks. The future always completes, and never exceptionally.
   *
   * @param <R> the response
   */
  <R> CompletableFuture<Forwarded<R>> forward(Call call, NodeAddress node);
}
