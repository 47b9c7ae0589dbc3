// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.system;

/** How a cluster is secured. */
public enum Security {
  NONE,
  /** Mutual TLS on all connections. */
  TLS,
  /** Like {@link #TLS}, and each call is authorized. */
  PERMISSIONS
}
