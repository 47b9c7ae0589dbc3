// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

import dev.stele.server.core.model.Reason;
import dev.stele.server.lease.GrantedLeases.GrantedLease;
import dev.stele.server.lease.GrantedLeases.RenewalList;
import dev.stele.server.port.Leadership.Confirmer.Confirmation;
import dev.stele.server.port.Leadership.Confirmer.Leads;
import dev.stele.server.port.Leadership.Confirmer.Unconfirmed;
import dev.stele.server.port.Vote;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Confirms this node's leadership with a quorum check, for renewals and for leases past their
 * deadline. One round is in flight at a time, and whatever arrives meanwhile joins the next one. If
 * a round fails, everything in it is retried in another round after the next scan.
 *
 * <p>A forwarded renewal needs no round if the vote that came with it suffices. A vote confirms
 * nothing else: it may be older than another renewal, or than the deadline of a lease.
 */
final class LeaseRenewals {
  private final long term;
  private final TermEffects effects;
  private final LeaseTime time;
  private final LeaseTimings timings;
  private final LeaseExpirations expirations;
  private final ConfirmedRound roundConfirmed;

  private final RenewalList waiting = new RenewalList();
  private final RenewalList inRound = new RenewalList();
  private final Map<Vote, RenewalList> byVote = new LinkedHashMap<>();

  /** Renewals whose votes are being checked. */
  private final Set<RenewalList> inVote = new LinkedHashSet<>();

  private List<GrantedLease> dueInRound = List.of();
  private boolean inFlight;
  private boolean resting;
  private Renewal notConfirmed =
      new Renewal.NotConfirmed(Reason.NO_QUORUM, "the leader did not reach a quorum in time");

  LeaseRenewals(
      long term,
      TermEffects effects,
      LeaseTime time,
      LeaseTimings timings,
      LeaseExpirations expirations,
      ConfirmedRound roundConfirmed) {
    this.term = term;
    this.effects = effects;
    this.time = time;
    this.timings = timings;
    this.expirations = expirations;
    this.roundConfirmed = roundConfirmed;
  }

  /** The callback for a successful round. */
  interface ConfirmedRound {
    /**
     * The round proves that this node was the leader in this term, and no later term had a leader,
     * at some moment after each of {@code renewals} was sent and each of {@code due} was past its
     * deadline.
     */
    void roundConfirmed(List<PendingRenewal> renewals, List<GrantedLease> due);
  }

  /** Adds a renewal to the next round, or to those with the same vote. */
  void add(PendingRenewal renewal) {
    renewal
        .vote()
        .map(vote -> byVote.computeIfAbsent(vote, first -> new RenewalList()))
        .orElse(waiting)
        .add(renewal);
  }

  /** Starts a round if anything waits for one. */
  void begin() {
    byVote.forEach(this::checkVote);
    byVote.clear();
    if (inFlight || resting) {
      return;
    }
    dueInRound = expirations.takeDue();
    if (waiting.isEmpty() && dueInRound.isEmpty()) {
      return;
    }
    if (!dueInRound.isEmpty()) {
      // Otherwise the round could end first, and expire a lease whose renewal has arrived.
      inVote.forEach(renewals -> renewals.takeAll().forEach(waiting::add));
    }
    inFlight = true;
    waiting.takeAll().forEach(inRound::add);
    effects.confirm(time.ticks() + timings.confirmNanos(), this::confirmed);
  }

  private void checkVote(Vote vote, RenewalList renewals) {
    inVote.add(renewals);
    effects.confirmByVote(
        vote,
        time.ticks() + timings.confirmNanos(),
        confirmation -> {
          inVote.remove(renewals);
          if (confirmation instanceof Leads leads && leads.term() == term) {
            roundConfirmed.roundConfirmed(renewals.takeAll(), List.of());
          } else {
            renewals.takeAll().forEach(waiting::add);
          }
        });
  }

  private void confirmed(Confirmation confirmation) {
    inFlight = false;
    List<PendingRenewal> renewals = inRound.takeAll();
    List<GrantedLease> due = dueInRound;
    dueInRound = List.of();
    switch (confirmation) {
      case Leads leads -> {
        // The round may have started in one term of this node and ended in another one.
        if (leads.term() == term) {
          roundConfirmed.roundConfirmed(renewals, due);
          return;
        }
      }
      case Unconfirmed why -> notConfirmed = new Renewal.NotConfirmed(why.reason(), why.message());
    }
    resting = true;
    renewals.forEach(waiting::add);
    due.forEach(expirations::addDue);
  }

  /** Responds to renewals that have timed out, and requeues those from a failed round. */
  void scan() {
    resting = false;
    for (RenewalList renewals : pending()) {
      renewals.takeLate(time.ticks()).forEach(late -> effects.answer(late, notConfirmed));
    }
  }

  boolean isIdle() {
    return !inFlight && !resting && waiting.isEmpty() && byVote.isEmpty() && inVote.isEmpty();
  }

  /** Completes all pending renewals with {@code answer}. */
  void end(Renewal answer) {
    for (RenewalList renewals : pending()) {
      renewals.takeAll().forEach(renewal -> effects.answer(renewal, answer));
    }
  }

  private List<RenewalList> pending() {
    List<RenewalList> all = new ArrayList<>(List.of(waiting, inRound));
    all.addAll(byVote.values());
    all.addAll(inVote);
    return all;
  }
}
