// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.controller;

import java.time.Duration;

/** Configures and starts an {@link Elector}. Not thread-safe. */
public interface ElectorBuilder {
  /** The default {@link #ttl}. */
  Duration DEFAULT_TTL = Duration.ofSeconds(10);

  /**
   * Sets the lease's TTL: 500 ms to 24 h; 10 s by default. After a crash, failover takes this long.
   *
   * @throws IllegalArgumentException if it is out of range
   */
  ElectorBuilder ttl(Duration ttl);

  /**
   * Publishes an address while this process leads, for {@link dev.stele.client.StoreClient#leader}
   * and {@link dev.stele.client.StoreClient#watchLeader}.
   *
   * <p>The address is the lease's metadata. It appears just before the leader's code starts, and
   * outlives a crashed leader by the TTL, so retry your calls to it. A manual handover of the lease
   * keeps the old address.
   *
   * @param address any text of 1 to 1,024 bytes, such as {@code host:port} or a URL
   * @throws IllegalArgumentException if it is empty, too long or not well-formed Unicode
   */
  ElectorBuilder address(String address);

  /** Starts campaigning and returns immediately. */
  Elector start(Leader leader);
}
