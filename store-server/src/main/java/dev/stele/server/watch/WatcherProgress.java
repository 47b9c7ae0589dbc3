// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.watch;

import java.util.Comparator;

/**
 * The progress of a named watcher, according to one node.
 *
 * @param node that has, or had, its stream; empty if no node knows the watcher
 * @param incarnation 0 if no node knows the watcher
 * @param applied the revision through which it has applied everything; 0 if it reported nothing
 * @param refused the earliest revision that it refused and has not applied since; 0 if there is
 *     none
 * @param refusal why it refused that revision
 * @param connected whether its stream is open
 * @param lastRefused the latest revision that it refused and has not applied since; 0 unless it is
 *     later than {@code refused}
 * @param lastRefusal why it refused that revision
 */
public record WatcherProgress(
    String name,
    String node,
    long incarnation,
    long applied,
    long refused,
    String refusal,
    boolean connected,
    long lastRefused,
    String lastRefusal) {
  /**
   * If two nodes report the same name, the greater report counts: that of the newer stream. If a
   * watcher wrongly uses an incarnation twice, the lower of its two revisions counts.
   */
  static final Comparator<WatcherProgress> BY_NEWNESS =
      Comparator.comparingLong(WatcherProgress::incarnation)
          .thenComparing(WatcherProgress::connected)
          .thenComparing(Comparator.comparingLong(WatcherProgress::applied).reversed())
          .thenComparing(WatcherProgress::node);

  /** A watcher with at most one refusal. */
  public WatcherProgress(
      String name,
      String node,
      long incarnation,
      long applied,
      long refused,
      String refusal,
      boolean connected) {
    this(name, node, incarnation, applied, refused, refusal, connected, 0, "");
  }

  /** A watcher that no node knows. */
  public static WatcherProgress unheardOf(String name) {
    return new WatcherProgress(name, "", 0, 0, 0, "", false);
  }
}
