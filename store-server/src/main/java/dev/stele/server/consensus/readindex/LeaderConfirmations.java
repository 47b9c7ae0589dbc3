// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.readindex;

import dev.stele.server.port.Leadership.Confirmer;
import dev.stele.server.port.PeerQueries.ConfirmedIndex;
import dev.stele.server.port.PeerQueries.IndexAnswer;
import dev.stele.server.port.PeerQueries.NotConfirmed;
import dev.stele.server.port.ReadIndex.Admission;
import dev.stele.server.port.ReadIndex.Denied;
import dev.stele.server.port.Vote;
import java.util.concurrent.CompletableFuture;

/** Confirms this node's leadership with the same quorum checks that confirm reads. Any thread. */
public final class LeaderConfirmations implements Confirmer {
  private final LeadershipConfirmer rounds;
  private final AppliedIndex applied;

  public LeaderConfirmations(LeadershipConfirmer rounds, AppliedIndex applied) {
    this.rounds = rounds;
    this.applied = applied;
  }

  @Override
  public CompletableFuture<Confirmation> confirm(long deadlineNanos) {
    return rounds.confirm(deadlineNanos).thenCompose(answer -> onceApplied(answer, deadlineNanos));
  }

  @Override
  public CompletableFuture<Confirmation> confirmByVote(Vote vote, long deadlineNanos) {
    return rounds
        .confirmByVote(vote)
        .map(index -> onceApplied(index, deadlineNanos))
        .orElseGet(() -> Confirmer.super.confirmByVote(vote, deadlineNanos));
  }

  private CompletableFuture<Confirmation> onceApplied(IndexAnswer answer, long deadlineNanos) {
    return switch (answer) {
      case ConfirmedIndex confirmed ->
          applied
              .awaitIndex(confirmed.index(), deadlineNanos)
              .thenApply(admission -> confirmation(confirmed.term(), admission));
      case NotConfirmed why ->
          CompletableFuture.completedFuture(new Unconfirmed(why.reason(), why.message()));
    };
  }

  private static Confirmation confirmation(long term, Admission admission) {
    return admission instanceof Denied denied
        ? new Unconfirmed(denied.reason(), denied.message())
        : new Leads(term);
  }
}
