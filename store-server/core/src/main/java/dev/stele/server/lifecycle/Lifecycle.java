// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle;

import java.io.IOException;
import java.util.Optional;

/** A node's lifecycle as its components see it. Any thread; only {@link #admitsFounder} blocks. */
public interface Lifecycle {
  /** For components that run without a driver, and whose node has always had its data. */
  Lifecycle SERVING =
      new Lifecycle() {
        @Override
        public State state() {
          return new State.Serving();
        }

        @Override
        public void report(Event event) {}

        @Override
        public boolean mayBeCopy() {
          return false;
        }
      };

  /** The current state. Components that are closing keep the last one in which they were open. */
  State state();

  /** Applies {@code event} to the state at once. Its effects follow on another thread. */
  void report(Event event);

  /** {@link State#obstacle} for a fresh sample of the node's Raft. */
  default Optional<String> obstacle() {
    return state().obstacle();
  }

  /** Whether the node needs {@link Evidence} that its data is the member's latest. */
  default boolean mayBeCopy() {
    return true;
  }

  /** Whether the node set its data aside with a leader's consent, instead of losing it. */
  default boolean keepsData() {
    return false;
  }

  /**
   * Whether {@code dataId} is the first data directory with which the founder {@code node} has
   * asked. The answer is durable. False if this node cannot know.
   */
  default boolean admitsFounder(String node, String dataId) throws IOException {
    return false;
  }

  /** Whether {@code node} is another founder that this one has never heard from. */
  default boolean awaitsFounder(String node) {
    return false;
  }

  /**
   * What this node knows about a caller of another cluster.
   *
   * @param isListed whether this node's configuration has the caller
   */
  default Event.Stranger stranger(String caller, boolean isListed, boolean awaitedByCaller) {
    return new Event.Stranger(false, false, isListed, awaitedByCaller);
  }
}
