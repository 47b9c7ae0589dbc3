// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import java.util.List;

/**
 * The result of an {@link AppliedQuery}: which watchers have applied a revision.
 *
 * @param outcome the overall result
 * @param watchers in name order: the expected watchers, or all known ones if none were named
 * @param unheardNodes the ids of nodes that did not respond, whose watchers are therefore unknown
 * @param info the node that responded
 */
public record AppliedReport(
    Outcome outcome, List<Watcher> watchers, List<String> unheardNodes, ResponseInfo info) {
  public AppliedReport {
    watchers = List.copyOf(watchers);
    unheardNodes = List.copyOf(unheardNodes);
  }

  /** Whether enough watchers have applied the revision. False if that is unknown. */
  public boolean applied() {
    return outcome == Outcome.APPLIED;
  }

  /** Whether enough watchers have applied the revision. */
  public enum Outcome {
    /** Enough watchers have applied it. */
    APPLIED,
    /** Too few watchers applied it before the timeout. */
    LAGGING,
    /** So many watchers refused it that the requirement cannot be met. */
    REFUSED,
    /** A node did not respond, so the result is unknown. */
    INCOMPLETE
  }

  /** The state of a watcher with respect to the revision. */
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
   * @param name the watcher's name
   * @param state its state with respect to the revision
   * @param node the id of the node that it last connected to; empty if it has never connected
   * @param incarnation increases with each of its connections; 0 if it has never connected
   * @param applied it has applied every change up to this revision; 0 if it has not reported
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
      String lastRefusal) {}
}
