// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle.model;

/**
 * Each ignores one decision of the product's rule for clones and reverts, or distorts its input.
 */
public enum CopyMutant {
  LAGGING_NODE_VOTES,
  LAGGING_NODE_CAMPAIGNS,
  NODE_VOTES_BEFORE_IT_ASKS,
  EVIDENCE_IS_NOT_SAVED,
  HEARTBEAT_REPLACES_ANSWERS,
  CLONE_CAMPAIGNS,
  CLONE_KEEPS_RUNNING,
  DEPOSED_LEADER_IS_FOLLOWED,
  RIVAL_IS_IGNORED,
  UNREACHABLE_LEADER_STAYS,
  ORIGINAL_YIELDS_TO_ITS_CLONE,
  ONLY_VOTER_CALLS_ANYONE,
  REVERTED_FOLLOWER_IS_REFUSED,

  // RareCopiesTest has the counterexamples of these.
  STALE_ENTRIES_HIDE_A_REVERT,
  UNCHECKED_ADDRESS_COUNTS_AS_REACHED,
  ONLY_VOTER_COMPARES_ONLY_TERMS
}
