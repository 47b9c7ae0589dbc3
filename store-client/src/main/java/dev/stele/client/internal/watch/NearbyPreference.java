// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.watch;

import dev.stele.client.internal.transport.CallFailure;
import dev.stele.client.internal.transport.EndpointConnection;
import dev.stele.client.internal.transport.Endpoints;
import dev.stele.client.internal.transport.NearbyNode;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Whether one stream of watches prefers the client's nearby node. It has its own backoff, because a
 * node may serve reads and still refuse watches. Runs in the stream's context.
 */
final class NearbyPreference {
  private static final long MIN_BACKOFF_NANOS = TimeUnit.SECONDS.toNanos(5);
  private static final long MAX_BACKOFF_NANOS = TimeUnit.MINUTES.toNanos(10);

  private final NearbyNode nearby;
  private final Endpoints endpoints;
  private @Nullable EndpointConnection preferred;
  private long failedNanos;
  private long backoffNanos;

  NearbyPreference(NearbyNode nearby, Endpoints endpoints) {
    this.nearby = nearby;
    this.endpoints = endpoints;
  }

  /** Null if any node will do. */
  @Nullable EndpointConnection node(long now) {
    EndpointConnection near = nearby.among(endpoints, now);
    if (near == null || (backoffNanos > 0 && now - failedNanos < backoffNanos)) {
      return null;
    }
    preferred = near;
    return near;
  }

  void failed(EndpointConnection endpoint, CallFailure failure, long now) {
    if (failure.isOutage()) {
      nearby.leave(endpoint, String.valueOf(failure.exception().getMessage()));
    }
    if (endpoint == preferred) {
      preferred = null;
      boolean again = now - failedNanos < 2 * MAX_BACKOFF_NANOS;
      backoffNanos =
          Math.max(MIN_BACKOFF_NANOS, again ? Math.min(MAX_BACKOFF_NANOS, 2 * backoffNanos) : 0);
      failedNanos = now;
    }
  }
}
