// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

import dev.stele.server.port.NodeAddress;
import java.util.concurrent.CompletableFuture;

/** A request that must not be forwarded. */
public record LocalRequest(long bytes) implements Request {
  @Override
  public <R> CompletableFuture<Forwarded<R>> forward(Call call, NodeAddress node) {
    throw new AssertionError("forwarded to " + node);
  }
}
