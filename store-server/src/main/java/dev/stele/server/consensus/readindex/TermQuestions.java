// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.readindex;

import java.util.concurrent.CompletableFuture;

/** Asks other nodes the question of a confirm round. */
@FunctionalInterface
public interface TermQuestions {
  /**
   * Asks {@code member} for its term; never blocks. The future completes exceptionally when there
   * is no answer by {@code deadlineNanos} (on the node's ticker), and may never complete at all.
   *
   * @param term this node's own, which the other node is hoped to have too
   */
  CompletableFuture<TermAnswer> ask(String member, long term, long deadlineNanos);

  /** What a node said of itself. */
  record TermAnswer(String groupId, String member, long term) {}
}
