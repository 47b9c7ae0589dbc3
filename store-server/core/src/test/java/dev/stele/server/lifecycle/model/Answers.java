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

  /** The most that a peer has remembered the member to have committed. */
  @Nullable Log reminded;

  /** A bit for each member that last answered without knowing of this member's addition. */
  int unchecked;

  /** A bit for each member that last found another process at this member's address. */
  int twins;

  /** By member: how many times in a row its call back has been refused or dropped. */
  final int[] misses;

  /** By member: how many times in a row its call back has been dropped. */
  final int[] drops;

  /** By member: how many times in a row it has responded without an answer. */
  final int[] withheld;

  /** By member: how many questions it has answered. */
  final int[] count;

  /** By member: the index of its configuration, if that is committed and has several voters. */
  final int[] sharedSince;

  /** By member: the entries that it has called committed, unless it has lost them since. */
  final @Nullable Log[] committed;

  /** By member: whether it has answered the latest question, and if so its log. */
  final boolean[] hasAnswered;

  final @Nullable Log[] logs;

  Answers(int members) {
    committed = new Log[members];
    hasAnswered = new boolean[members];
    logs = new Log[members];
    misses = new int[members];
    drops = new int[members];
    count = new int[members];
    withheld = new int[members];
    sharedSince = new int[members];
  }
}
