// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import dev.stele.client.kind.Claim;

/**
 * A claim that this client acquired.
 *
 * @param key {@code claim/<pool>/<item>}
 * @param owner the holder of the lease that the claim was acquired under
 * @param epoch the claim epoch, incremented for each new owner
 * @param revision the revision at which the claim became owned
 */
public record ClaimGrant(FactKey<Claim> key, String owner, long epoch, long revision) {
  /** The name of the pool. */
  public String pool() {
    String name = key.name();
    return name.substring(0, Math.max(0, name.lastIndexOf('/')));
  }

  /** The item that is claimed: the last segment of the key. */
  public String item() {
    String name = key.name();
    return name.substring(name.lastIndexOf('/') + 1);
  }
}
