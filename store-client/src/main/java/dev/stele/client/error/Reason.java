// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.error;

/**
 * Why a request failed: the reasons of the protocol. For failures that the client finds by itself
 * it uses the nearest one: NO_QUORUM if it reached no node, OUTCOME_UNKNOWN if a write got no
 * answer, CORRUPT if an answer breaks a promise. {@code docs/reference/errors.md} describes each.
 */
public enum Reason {
  INVALID_FIELD,
  BODY_TOO_LARGE,
  UNKNOWN_KIND,
  COMPARE_FAILED,
  ALREADY_EXISTS,
  NOT_FOUND,
  FENCED,
  LEASE_HELD,
  COMPACTED,
  WRONG_EPOCH,
  KIND_FULL,
  STORE_FULL,
  OVER_BUDGET,
  OVERLOADED,
  NOT_LEADER,
  NO_QUORUM,
  OUTCOME_UNKNOWN,
  SESSION_EXPIRED,
  UNAUTHENTICATED,
  FORBIDDEN,
  SEQUENCE_REUSED,
  REPLY_TOO_LARGE,
  SEQUENCE_TOO_OLD,
  WINDOW_FULL,
  LIMIT_REACHED,
  CORRUPT,
  POOL_EXHAUSTED,
  UNSAFE_CHANGE
}
