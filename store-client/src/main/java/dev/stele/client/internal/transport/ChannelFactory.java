// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

import java.util.concurrent.TimeUnit;

/** Makes connections. */
@FunctionalInterface
public interface ChannelFactory {
  /**
   * Makes a connection to one endpoint. It connects at its first call.
   *
   * @param endpoint {@code host:port}
   */
  BoundChannel open(String endpoint);

  /** Resolves {@code endpoint} in the background, so that a failover to it needs no DNS. */
  default void expect(String endpoint) {}

  /**
   * A number that changes when the client's credentials change. The client then needs new
   * connections, because a stream keeps the identity that opened it.
   */
  default int identity() {
    return 0;
  }

  /** Reads the files with the certificates now. */
  default void reloadCredentials() {}

  /** How long establishing a connection may take. */
  default long connectTimeoutNanos() {
    return TimeUnit.SECONDS.toNanos(1);
  }
}
