// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

import dev.stele.server.core.command.LeaseCommands.ExpireLease;
import dev.stele.server.core.command.LeaseCommands.LeaseEnded;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.model.Reason;
import dev.stele.server.lease.GrantedLeases.GrantedLease;
import dev.stele.server.port.CommandLog.Proposal;
import dev.stele.server.port.CommandLog.Proposal.Decided;
import dev.stele.server.port.CommandLog.Proposal.Unknown;
import java.util.List;
import java.util.function.Consumer;

/**
 * Expires leases that were not renewed in time. Once its expiry was proposed, a lease is closing:
 * no renewal of it is acknowledged until it is certain that no proposed expiry can take effect.
 */
final class LeaseExpirations {
  /** The maximum number of expiries in flight: as many as fit into one log entry. */
  static final int MAX_IN_FLIGHT = 512;

  /**
   * Only the smallest leases are added while the expiries in flight change this many facts. They go
   * ahead of all clients' writes, so this bounds how long those wait.
   */
  static final int MAX_CHANGES_IN_FLIGHT = 2_048;

  private final long term;
  private final TermEffects effects;
  private final LeaseTime time;
  private final LeaseTimings timings;
  private final GrantedLeases leases;
  private final Consumer<GrantedLease> ended;
  private final Consumer<GrantedLease> reopened;
  private final LeaseNotes notes;
  private final LeaseSource source;
  private final DueLeases due = new DueLeases(this::changes);
  private int inFlight;
  private long changesInFlight;

  /**
   * @param ended called after a lease has ended
   * @param reopened called for a lease that still exists, once no proposed expiry can take effect
   */
  LeaseExpirations(
      long term,
      TermEffects effects,
      LeaseTime time,
      LeaseTimings timings,
      GrantedLeases leases,
      LeaseSource source,
      Consumer<GrantedLease> ended,
      Consumer<GrantedLease> reopened,
      LeaseNotes notes) {
    this.term = term;
    this.effects = effects;
    this.time = time;
    this.timings = timings;
    this.leases = leases;
    this.source = source;
    this.ended = ended;
    this.reopened = reopened;
    this.notes = notes;
  }

  /** Queues {@code held}, which is past its deadline. It can still be renewed. */
  void addDue(GrantedLease held) {
    due.add(held);
  }

  /** Removes the queued leases that can expire after the next quorum check. */
  List<GrantedLease> takeDue() {
    return inFlight < MAX_IN_FLIGHT
        ? due.take(MAX_IN_FLIGHT - inFlight, MAX_CHANGES_IN_FLIGHT - changesInFlight)
        : List.of();
  }

  private boolean hasRoom() {
    return inFlight < MAX_IN_FLIGHT && changesInFlight < MAX_CHANGES_IN_FLIGHT;
  }

  private long changes(GrantedLease held) {
    return leases.contains(held) ? 1 + source.boundFacts(leases.lease(held).name()) : 0;
  }

  /** Proposes the expiry of {@code held}, which is from {@link #takeDue}. */
  void close(GrantedLease held) {
    long changes = changes(held);
    held.close();
    inFlight++;
    changesInFlight += changes;
    effects.propose(
        new ExpireLease(term, leases.lease(held)),
        time.ticks() + timings.proposeNanos(),
        outcome -> decided(held, changes, outcome));
  }

  /**
   * Retries the expiry if the outcome of the last proposal is unknown. If that proposal was lost,
   * the retry decides. If it still takes effect, the retry does nothing.
   */
  void again(GrantedLease held) {
    if (hasRoom()) {
      close(held);
    } else {
      due.add(held);
    }
  }

  private void decided(GrantedLease held, long changes, Proposal outcome) {
    inFlight--;
    changesInFlight -= changes;
    if (!leases.contains(held)) {
      return;
    }
    switch (outcome) {
      case Decided decided when isOver(decided) -> ended.accept(held);
      case Unknown unknown -> {
        if (!held.isEndUnknown()) {
          notes.endUnknown(leases.lease(held), unknown.message());
        }
        held.setEndUnknown();
        leases.schedule(held, time.now() + timings.retryNanos());
      }
      case Decided _, Proposal.NotProposed _ -> {
        if (held.isEndUnknown()) {
          // This proposal did nothing, but an earlier one may still take effect.
          leases.schedule(held, time.now() + timings.retryNanos());
        } else {
          held.reopen();
          reopened.accept(held);
        }
      }
    }
  }

  private static boolean isOver(Decided decided) {
    return decided.result() instanceof LeaseEnded
        || (decided.result() instanceof Refusal refusal && refusal.reason() == Reason.FENCED);
  }
}
