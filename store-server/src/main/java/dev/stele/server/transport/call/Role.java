// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

/** What a caller needs to call a method. */
public enum Role {
  /** Nothing, not even TLS: load balancers ask in this way whether the node lives. */
  ANYBODY,
  /** Any role. */
  KNOWN,
  /**
   * Rights to what the request names. The method asks for them: {@link
   * dev.stele.server.request.CallRights} for reads, and the log for writes.
   */
  BY_REQUEST,
  /** The right to read the cluster. */
  CLUSTER_READER,
  /** The right to write the cluster. */
  CLUSTER_WRITER,
  /** To be a node of this cluster. */
  PEER
}
