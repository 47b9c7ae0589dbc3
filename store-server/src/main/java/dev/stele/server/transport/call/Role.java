// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

/** What a caller needs to call a method. */
public enum Role {
  /** Nothing: load balancers use such methods for health checks. */
  ANYBODY,
  /** Any role. */
  KNOWN,
  /**
   * Permissions for what the request names. The method checks them: {@link
   * dev.stele.server.request.CallRights} for reads, and the log for writes.
   */
  BY_REQUEST,
  /** The right to read the cluster. */
  CLUSTER_READER,
  /** The right to write the cluster. */
  CLUSTER_WRITER,
  /** The role {@code admin}, in every mode. */
  ADMIN,
  /** To be a node of this cluster, or a relay if the method has {@link Trait#BY_RELAY}. */
  PEER
}
