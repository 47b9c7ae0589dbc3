// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.system;

/** How a cluster is secured. */
public enum Security {
  NONE,
  /** Mutual TLS between the servers. Each client chooses between that and plaintext. */
  OPTIONAL_TLS,
  /** Mutual TLS on all connections. */
  TLS,
  /** Like {@link #TLS}, and each call is authorized. */
  PERMISSIONS;

  boolean requiresTls() {
    return this == TLS || this == PERMISSIONS;
  }
}
