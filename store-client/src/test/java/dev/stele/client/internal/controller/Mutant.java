// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

/**
 * What can be wrong with a controller's parts, so that a simulation shows that it would be found.
 */
public enum Mutant {
  NONE,
  /** A term begins with whatever the cache has. */
  VIEW_BEFORE_TOKEN,
  /** A pass begins before the cache has the last one's write. */
  OWN_WRITE_NOT_AWAITED,
  /** What a write answers gets into the cache. */
  CACHE_WRITTEN_BY_ANSWERS,
  /** A fact counts as changed when its revision is greater. */
  REVISIONS_COMPARED_BY_ORDER,
  /** What is gone from a new list is not told. */
  RELIST_WITHOUT_DELETES,
  /** A body that can't be read counts as none. */
  UNREADABLE_AS_DELETE,
  /** A lease is released while passes run. */
  LEASE_RELEASED_EARLY,
  /** A term begins while passes of the last one run. */
  TERM_BESIDE_THE_LAST,
  /** A key that is added while it is worked on is free at once. */
  KEY_FREED_TWICE,
  /** Some keys are never freed. */
  KEY_NOT_FREED,
  /** A write of unknown outcome is made again. */
  UNKNOWN_REPEATED,
  /** An effect is recorded once it has happened. */
  RECORDED_AFTER_THE_ACT,
  /** A rollout continues although the watchers' progress is unknown. */
  NO_REPORT_FOR_A_YES,
  /** A rollout ignores a watcher whose earliest open refusal is older than the ring's body. */
  EARLIER_REFUSAL_HIDES_THIS_ONE,
  /** A rollout ignores that a watcher has restarted between two queries. */
  RESTART_UNNOTICED,
  /** A controller leads whatever the state of its cache. */
  LEADS_WITHOUT_CACHE,
  /** The retirement of a finished item is tried only once. */
  RETIREMENT_NOT_RETRIED
}
