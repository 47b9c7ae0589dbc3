// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

/** How fresh a read must be. */
public sealed interface ReadConsistency {
  /** It sees every write that was acknowledged before it began. */
  record Linearizable() implements ReadConsistency {}

  /** It sees this revision or a later one. */
  record AtLeast(long revision) implements ReadConsistency {}

  /** It sees the state of the node that serves it, which may be old. */
  record Local() implements ReadConsistency {}

  /**
   * It sees exactly this revision.
   *
   * @param field of the request that named it
   */
  record At(long revision, String field) implements ReadConsistency {}
}
