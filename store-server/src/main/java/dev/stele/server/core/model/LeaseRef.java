// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.model;

import dev.stele.server.core.kind.Leases;

/**
 * One tenure of a lease: from an acquisition until the lease ends or is handed over.
 *
 * @param name without the kind, for instance {@code controllers/scheduler}
 * @param token the revision of the acquisition, at least 1
 */
public record LeaseRef(String name, long token) {
  /** The key of the fact that represents the lease. */
  public Key key() {
    return Leases.key(name);
  }

  /** Adds the name and the token to a fingerprint. */
  public Fingerprint addTo(Fingerprint print) {
    return print.add(name).add(token);
  }
}
