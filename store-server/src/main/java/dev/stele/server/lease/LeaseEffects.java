// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

import dev.stele.server.core.command.Command;
import dev.stele.server.port.CommandLog.Proposal;
import dev.stele.server.port.Leadership.Confirmer.Confirmation;
import dev.stele.server.port.Vote;
import java.util.function.Consumer;

/**
 * How a Lessor affects the rest of the node. No method blocks or calls back synchronously. Outcomes
 * arrive later, as separate events on the Lessor's thread.
 */
interface LeaseEffects {
  /**
   * Proposes {@code command} after everything that was proposed before.
   *
   * @param deadlineNanos on the node's ticker
   */
  void propose(Command command, long deadlineNanos, Consumer<Proposal> outcome);

  /** Requests a quorum check that this node is the leader. The check starts after this call. */
  void confirm(long deadlineNanos, Consumer<Confirmation> outcome);

  /** Checks whether {@code vote} confirms that this node is the leader. Asks no other node. */
  void confirmByVote(Vote vote, long deadlineNanos, Consumer<Confirmation> outcome);

  /** Answers {@code renewal}. Called once for each. */
  void answer(PendingRenewal renewal, Renewal answer);

  /**
   * Ends the wait of {@code waiter}. Called once for each.
   *
   * @return whether the caller was still waiting
   */
  boolean answer(Waiter waiter, LeaseRequests.Turn turn);

  /** Runs {@code event} later on the Lessor's thread. Any thread. */
  void later(Runnable event);
}
