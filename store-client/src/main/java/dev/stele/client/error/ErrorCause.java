// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.error;

/** Tells apart errors of one {@link Reason}. A later release may add causes. */
public enum ErrorCause {
  /** FORBIDDEN: the caller has no role that allows the call. */
  MISSING_PERMISSION,
  /** FORBIDDEN: the caller has no credentials, and no role of anonymous callers allows the call. */
  ANONYMOUS_CALLER,
  /** FORBIDDEN: an admin has denied the caller all access. */
  CALLER_DENIED,
  /** UNAUTHENTICATED: the connection is not encrypted, and the node requires TLS. */
  TLS_REQUIRED,
  /** LIMIT_REACHED: the caller has too many connections to this node. Another node may serve it. */
  CONNECTION_LIMIT,
  /** STORE_FULL: disk space is low. Deletes free none until a compaction. */
  DISK_LOW,
  /** COMPACTED: the store does not know the revision at the requested time. */
  TIME_UNAVAILABLE,
  /** OUTCOME_UNKNOWN: a retry has taken the place of this waiting call. */
  CALL_REPLACED,
  /** INVALID_FIELD: the fact is bound to a lease, and the put neither binds nor unbinds it. */
  FACT_BOUND
}
