// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle.model;

/** Undetectable accidents. {@code docs/reference/guarantees.md} has the same list. */
public enum Limit {
  /** Empty founders that reach no node with data form a new cluster. */
  BLIND_FOUNDING,
  /**
   * Two clusters cannot tell which is older if the first never had all its founders, or if the
   * second had all of them or was extended.
   */
  AMBIGUOUS_AGE,
  /**
   * A clone or a reverted node is part of a quorum, and no answer has shown it what it has
   * forgotten. {@link CopyRules} has the exact condition.
   */
  UNWITNESSED_COPY,
  /** A majority of the voters has lost its data, or one of at most two. */
  LOST_QUORUM,
  /** A restore drops later writes, and cannot stop a quorum of the old cluster. */
  RESTORE,
  /** A node of release 0.5.0 follows the rules of that release. */
  OLD_RELEASE
}
