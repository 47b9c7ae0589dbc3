// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

import dev.stele.server.core.command.Command;
import dev.stele.server.port.CommandLog.Proposal;
import dev.stele.server.port.Leadership.Confirmer.Confirmation;
import dev.stele.server.port.Vote;
import java.util.function.Consumer;

/**
 * The proposals and quorum checks of one leader term. Responses that arrive after the term ends are
 * dropped: the next term restarts its timers, and must not mistake them for responses to its own
 * requests.
 */
final class TermEffects {
  private final LeaseEffects effects;
  private final Runnable poll;
  private boolean over;

  /**
   * @param poll checks whether this leadership is over, and calls {@link #end} if so
   */
  TermEffects(LeaseEffects effects, Runnable poll) {
    this.effects = effects;
    this.poll = poll;
  }

  /** Drops all responses from now on. */
  void end() {
    over = true;
  }

  void propose(Command command, long deadlineNanos, Consumer<Proposal> outcome) {
    effects.propose(command, deadlineNanos, proposal -> event(() -> outcome.accept(proposal)));
  }

  void confirm(long deadlineNanos, Consumer<Confirmation> outcome) {
    effects.confirm(deadlineNanos, confirmed -> event(() -> outcome.accept(confirmed)));
  }

  void confirmByVote(Vote vote, long deadlineNanos, Consumer<Confirmation> outcome) {
    effects.confirmByVote(vote, deadlineNanos, confirmed -> event(() -> outcome.accept(confirmed)));
  }

  void answer(PendingRenewal renewal, Renewal answer) {
    effects.answer(renewal, answer);
  }

  boolean answer(Waiter waiter, LeaseRequests.Turn turn) {
    return effects.answer(waiter, turn);
  }

  void later(Runnable step) {
    effects.later(() -> event(step));
  }

  private void event(Runnable step) {
    if (over) {
      return;
    }
    poll.run();
    if (!over) {
      step.run();
    }
  }
}
