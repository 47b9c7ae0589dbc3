// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

/** The yes-or-no columns of the RPC tables. */
public enum Trait implements Rpc.Option {
  /**
   * Its unary calls are traced, and recorded if they are slow. Methods that wait by design would
   * crowd out the calls that matter.
   */
  TIMED,
  /** It may use the protected memory: renewals, status and administration. */
  PROTECTED,
  /** Its responses are large and can wait, so even a peer's call has a client's priority. */
  BULK,
  /** Its unsent responses count as the backlog of watches. */
  WATCH,
  /** It takes one commit and has a small response, so a follower may forward it in a batch. */
  BATCHED,
  /** It is served without TLS in every mode, for load balancers and for nodes that are joining. */
  PLAINTEXT,
  /** A node that is denied may still call it. */
  WHEN_DENIED,
  /** It is served while the store is corrupt, or restored and still without its epoch. */
  WHEN_CORRUPT,
  /** A full node refuses it on a connection beyond the limit, although it is protected. */
  NOT_WHEN_FULL,
  /** A relay may call it for itself. */
  BY_RELAY,
  /** A relay may forward it for its clients, unless it is a stream. */
  VIA_RELAY,
  /** It concerns the whole cluster, so a relay refuses it and names the nodes. */
  NOT_AT_RELAY
}
