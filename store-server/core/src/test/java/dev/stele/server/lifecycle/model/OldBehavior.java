// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle.model;

/** Mutants, most of which release 0.5.0 had. Each changes what the product's rules are told. */
public enum OldBehavior {
  REFUSAL_IS_SILENCE,
  JOIN_IS_OVERRIDDEN,
  SECOND_CLUSTER_SERVES,
  READY_BEFORE_COMMIT,
  ALL_DAMAGE_IS_ALIKE,
  EXCHANGE_IS_UNNOTICED,
  /** As up to release 1.1.0. */
  CLAIM_IS_IGNORED,
  CLAIM_DISPLACES_A_LIVE_MEMBER,
  CLAIM_NEEDS_NO_QUORUM_WITH_DATA
}
