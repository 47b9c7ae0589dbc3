// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

import io.grpc.ConnectivityState;
import java.util.concurrent.TimeUnit;

/** Decides when an endpoint's connection is replaced because it serves nothing. Thread-safe. */
final class ReconnectPolicy {
  /** Consecutive reconnects back off, so that an outage causes no storm of handshakes. */
  private static final int MAX_DOUBLINGS = 2;

  /** A node closes a connection whose handshake takes longer. */
  private static final long MAX_HANDSHAKE_NANOS = TimeUnit.SECONDS.toNanos(10);

  private static final long MAX_UNSERVED_NANOS =
      EndpointConnection.RECONNECT_NANOS << MAX_DOUBLINGS;

  /** Failures with a longer pause between them belong to different outages. */
  private static final long OUTAGE_GAP_NANOS = TimeUnit.SECONDS.toNanos(30);

  /** A busy connection records its progress only this often, to keep shared writes rare. */
  private static final long COARSE_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  private final long connectTimeoutNanos;
  private final boolean usesTls;

  /** When the connection was opened, or last served a call. */
  private volatile long usefulNanos;

  private volatile long connectedNanos;
  private volatile boolean failing;
  private volatile int reconnects;
  private long failingSinceNanos;
  private long outageSinceNanos;
  private long lastFailureNanos;

  ReconnectPolicy(long connectTimeoutNanos, boolean usesTls, long nowNanos) {
    this.connectTimeoutNanos = connectTimeoutNanos;
    this.usesTls = usesTls;
    usefulNanos = nowNanos;
    connectedNanos = nowNanos;
  }

  /** A connection attempt begins. */
  void connecting(long nowNanos) {
    usefulNanos = nowNanos;
  }

  /** The TLS handshake has completed. */
  void connected(long nowNanos) {
    connectedNanos = nowNanos;
  }

  void served(long nowNanos) {
    if (failing || reconnects != 0 || nowNanos - usefulNanos >= COARSE_NANOS) {
      usefulNanos = nowNanos;
      failing = false;
      reconnects = 0;
    }
  }

  /**
   * Records a failed call, and returns whether the caller must replace the connection.
   *
   * @param sinceNanos when the call started waiting
   * @param limitNanos how long an established connection may go without serving a call
   */
  synchronized boolean unserved(
      ConnectivityState state, long sinceNanos, long limitNanos, long nowNanos) {
    if (!failing || sinceNanos - lastFailureNanos > OUTAGE_GAP_NANOS) {
      outageSinceNanos = sinceNanos;
    }
    lastFailureNanos = nowNanos;
    if (!failing) {
      failing = true;
      failingSinceNanos = sinceNanos;
    }
    long idleNanos = nowNanos - usefulNanos;
    int doublings = Math.min(reconnects, MAX_DOUBLINGS);
    boolean due = false;
    if (state == ConnectivityState.CONNECTING) {
      // gRPC waits indefinitely for a peer that accepts the connection and then says nothing.
      due = idleNanos >= Math.max(connectTimeoutNanos << doublings, grace(MAX_HANDSHAKE_NANOS));
    } else if (state == ConnectivityState.READY) {
      due =
          Math.min(idleNanos, nowNanos - failingSinceNanos) >= limitNanos << doublings
              && Math.min(idleNanos, nowNanos - connectedNanos) >= grace(MAX_UNSERVED_NANOS);
    }
    if (due) {
      reconnects = doublings + 1;
      usefulNanos = nowNanos;
    }
    return due;
  }

  /**
   * A TLS connection gets half as much time as the outage had lasted when it was opened. After a
   * long outage all clients reconnect at once, and each handshake that one discards delays the
   * others.
   */
  private long grace(long maxNanos) {
    return usesTls ? Math.min((usefulNanos - outageSinceNanos) / 2, maxNanos) : 0;
  }
}
