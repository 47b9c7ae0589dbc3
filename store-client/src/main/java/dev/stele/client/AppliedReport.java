// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import java.util.List;

/**
 * Which watchers have applied a revision: the answer to an {@link AppliedQuery}.
 *
 * @param outcome the answer in one word
 * @param watchers in the order of their names: the expected ones, or all known ones if none were
 *     named
 * @param unheardNodes ids of nodes that did not answer, so that their watchers are unknown
 * @param info the node that answered
 */
public record AppliedReport(
    Outcome outcome, List<Watcher> watchers, List<String> unheardNodes, ResponseInfo info) {
  public AppliedReport {
    watchers = List.copyOf(watchers);
    unheardNodes = List.copyOf(unheardNodes);
  }

  /** Whether enough watchers have applied the revision. True is never a guess. */
  public boolean applied() {
    return outcome == Outcome.APPLIED;
  }

  /** Whether enough watchers have applied the revision. */
  public enum Outcome {
    /** Enough watchers have applied it. */
    APPLIED,
    /** Too few watchers had applied it when the time was over. */
    LAGGING,
    /** So many watchers refused it that too few are left. */
    REFUSED,
    /** A node did not answer, so the cluster cannot tell. */
    INCOMPLETE
  }

  /** How a watcher counts. */
  public enum State {
    APPLIED,
    LAGGING,
    REFUSED,
    /** The watcher is not connected. Its earlier reports do not count. */
    AWAY
  }

  /**
   * A named watcher.
   *
   * @param name the name that it gave itself
   * @param state how it counts
   * @param node the id of the node that it is or was connected to last; empty if it was never heard
   *     of
   * @param incarnation grows with each of its connections; 0 if it was never heard of
   * @param applied it has applied every change up to this revision; 0 if it reported nothing
   * @param refused the earliest revision that it refused and has not applied since; 0 if there is
   *     none
   * @param refusal why it refused that revision
   * @param connected whether it is connected now
   * @param lastRefused the latest revision that it refused and has not applied since; 0 if there is
   *     none. Nodes of earlier releases report only {@code refused}
   * @param lastRefusal why it refused that revision
   */
  public record Watcher(
      String name,
      State state,
      String node,
      long incarnation,
      long applied,
      long refused,
      String refusal,
      boolean connected,
      long lastRefused,
      String lastRefusal) {
    /** A watcher with at most one refusal. */
    public Watcher(
        String name,
        State state,
        String node,
        long incarnation,
        long applied,
        long refused,
        String refusal,
        boolean connected) {
      this(name, state, node, incarnation, applied, refused, refusal, connected, refused, refusal);
    }
  }
}
