// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.error;

/**
 * The reason for a failure, as in the protocol. For failures that it detects itself, the client
 * uses the closest reason: NO_QUORUM if it reached no node, OUTCOME_UNKNOWN if a write got no
 * response, and CORRUPT if a response violates a guarantee. {@code docs/reference/errors.md}
 * describes each.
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
