// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle.model;

import org.jspecify.annotations.Nullable;

/**
 * An observer's record of the answers that a process has had since its start. It is independent of
 * the product's rule, and decides whether the process could have known better.
 */
final class Answers {
  /** Whether the process has tried each of its peers. */
  boolean areComplete;

  /** Whether a peer has missed the member's addition, and so could not check its address. */
  boolean isUnchecked;

  /** By member: the entries that it has called committed, unless it has lost them since. */
  final @Nullable Log[] committed;

  /** By member: whether it has answered the latest question, and if so its log. */
  final boolean[] hasAnswered;

  final @Nullable Log[] logs;

  Answers(int members) {
    committed = new Log[members];
    hasAnswered = new boolean[members];
    logs = new Log[members];
  }
}
