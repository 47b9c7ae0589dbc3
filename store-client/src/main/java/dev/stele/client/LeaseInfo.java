// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import java.time.Duration;

/** A held lease as the leader sees it. Immutable. */
public final class LeaseInfo {
  private final LeaseRef lease;
  private final String holder;
  private final Duration ttl;
  private final Duration remaining;
  private final byte[] metadata;
  private final long boundFacts;
  private final int waiters;

  /** Created by {@link Leases}; public so that applications can create one in tests. */
  public LeaseInfo(
      LeaseRef lease,
      String holder,
      Duration ttl,
      Duration remaining,
      byte[] metadata,
      long boundFacts,
      int waiters) {
    this.lease = lease;
    this.holder = holder;
    this.ttl = ttl;
    this.remaining = remaining;
    this.metadata = metadata.clone();
    this.boundFacts = boundFacts;
    this.waiters = waiters;
  }

  /** The name and the fencing token. */
  public LeaseRef lease() {
    return lease;
  }

  /** The holder's name. */
  public String holder() {
    return holder;
  }

  /** How long the lease lives without a renewal. */
  public Duration ttl() {
    return ttl;
  }

  /** The time until expiry without a renewal; zero while the lease is expiring. */
  public Duration remaining() {
    return remaining;
  }

  /** The metadata that the holder stored with the lease. */
  public byte[] metadata() {
    return metadata.clone();
  }

  /** The number of facts that are bound to the lease. */
  public long boundFacts() {
    return boundFacts;
  }

  /** The number of queued acquisitions. */
  public int waiters() {
    return waiters;
  }
}
