// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.core.command.LeaseCommands.ExpireLease;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.Reason;
import dev.stele.server.lease.Renewal.Lost;
import dev.stele.server.lease.Renewal.NotConfirmed;
import dev.stele.server.lease.Renewal.Renewed;
import dev.stele.server.port.Leadership.Confirmer.Leads;
import dev.stele.server.port.Leadership.Confirmer.Unconfirmed;
import dev.stele.server.port.Vote;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Renewals, deadlines and ends, one event at a time. */
final class LessorTest {
  private static final long TTL = 1_000;

  private final Bench bench = new Bench();
  private final LeaseRef lease = bench.stored("a", 9, TTL);

  @BeforeEach
  void begin() {
    bench.tick();
  }

  private static Reason reason(CompletableFuture<Renewal> renewal) {
    return ((NotConfirmed) renewal.join()).reason();
  }

  /**
   * The lease is not renewed, the leadership is confirmed, and the end of the lease is proposed.
   */
  private Bench.Proposed closes() {
    bench.pass(TTL + Bench.SCAN_MILLIS);
    bench.confirm();
    return bench.proposed.remove();
  }

  @Test
  void loadedLeaseGetsFullTtlHoweverLongLoadingTook() {
    LeaseRef found = bench.stored("found", 11, TTL);
    bench.loadMillis = 40;
    bench.lessor.missed();
    assertThat(bench.lessor.remainingMillis(found)).hasValue(TTL);
  }

  @Test
  void renewalIsAcknowledgedAfterLaterQuorumCheck() {
    PendingRenewal renewal = bench.renew(lease);
    assertThat(bench.asked).as("asked when all that came was taken").isEmpty();
    bench.tick();
    assertThat(renewal).isNotDone();
    bench.confirm();
    assertThat(renewal).isCompletedWithValue(new Renewed(TTL));
  }

  private PendingRenewal forwarded(long deadlineMillis) {
    PendingRenewal renewal =
        bench.renew(lease, Optional.of(new Vote("n2", bench.term, "h")), deadlineMillis);
    bench.tick();
    return renewal;
  }

  @Test
  void voteConfirmsOnlyTheRenewalThatCarriedIt() {
    PendingRenewal direct = bench.renew(lease);
    PendingRenewal forwarded = forwarded(5_000);
    bench.votes.remove().accept(new Leads(bench.term));
    assertThat(forwarded).isCompletedWithValue(new Renewed(TTL));
    assertThat(direct).isNotDone();
  }

  @Test
  void renewalWhoseVoteDoesNotSufficeGetsQuorumCheck() {
    PendingRenewal renewal = forwarded(5_000);
    assertThat(bench.asked).isEmpty();
    bench.votes.remove().accept(new Unconfirmed(Reason.NO_QUORUM, ""));
    bench.tick();
    assertThat(renewal).isNotDone();
    bench.confirm();
    assertThat(renewal).isCompletedWithValue(new Renewed(TTL));
  }

  @Test
  void expiryDoesNotOvertakeRenewalWhoseVoteIsBeingChecked() {
    bench.pass(TTL - Bench.SCAN_MILLIS);
    PendingRenewal renewal = forwarded(5_000);
    bench.pass(2 * Bench.SCAN_MILLIS);
    bench.confirm();
    assertThat(bench.proposed).isEmpty();
    assertThat(renewal).isCompletedWithValue(new Renewed(TTL));
  }

  @Test
  void renewalWhoseVoteIsBeingCheckedTimesOutOrEndsWithTheLeadership() {
    PendingRenewal late = forwarded(100);
    PendingRenewal open = forwarded(5_000);
    bench.pass(200);
    assertThat(late).isDone();
    assertThat(reason(late)).isEqualTo(Reason.NO_QUORUM);
    bench.lessor.close();
    assertThat(open).isDone();
    assertThat(reason(open)).isEqualTo(Reason.NOT_LEADER);
  }

  @Test
  void renewalsDuringQuorumCheckShareTheNextOne() {
    PendingRenewal first = bench.renew(lease);
    bench.tick();
    PendingRenewal second = bench.renew(lease);
    PendingRenewal third = bench.renew(lease);
    bench.tick();
    assertThat(bench.asked).as("one round at a time").hasSize(1);
    bench.confirm();
    assertThat(first).isDone();
    assertThat(second).isNotDone();
    assertThat(bench.asked).as("one for both").hasSize(1);
    bench.confirm();
    assertThat(second).isCompletedWithValue(new Renewed(TTL));
    assertThat(third).isCompletedWithValue(new Renewed(TTL));
  }

  @Test
  void quorumCheckOfAnotherTermConfirmsNothing() {
    PendingRenewal renewal = bench.renew(lease);
    bench.tick();
    bench.confirm(Bench.TERM + 2);
    assertThat(renewal).isNotDone();
    bench.pass(Bench.SCAN_MILLIS);
    bench.confirm();
    assertThat(renewal).isCompletedWithValue(new Renewed(TTL));
  }

  @Test
  void failedQuorumCheckIsRetriedEachScanUntilDeadline() {
    PendingRenewal renewal = bench.renew(lease, 120);
    bench.tick();
    bench.refuse(Reason.NO_QUORUM);
    bench.tick();
    assertThat(bench.asked).as("not in a tight loop").isEmpty();
    bench.pass(Bench.SCAN_MILLIS);
    bench.refuse(Reason.OVERLOADED);
    bench.pass(Bench.SCAN_MILLIS);
    assertThat(renewal).isNotDone();
    bench.pass(Bench.SCAN_MILLIS);
    assertThat(reason(renewal)).isEqualTo(Reason.OVERLOADED);
  }

  @Test
  void renewalTimingOutDuringQuorumCheckGetsNoQuorum() {
    PendingRenewal renewal = bench.renew(lease, 60);
    bench.tick();
    bench.pass(2 * Bench.SCAN_MILLIS);
    assertThat(reason(renewal)).isEqualTo(Reason.NO_QUORUM);
    bench.confirm();
    assertThat(bench.lessor.remainingMillis(lease)).hasValue(TTL - 2 * Bench.SCAN_MILLIS);
  }

  @Test
  void renewalWithStaleTokenReturnsLost() {
    assertThat(bench.renewed(new LeaseRef("a", 8)).join()).isInstanceOf(Lost.class);
    assertThat(bench.renewed(new LeaseRef("a", 10)).join()).isInstanceOf(Lost.class);
    assertThat(bench.renewed(new LeaseRef("b", 9)).join()).isInstanceOf(Lost.class);
  }

  @Test
  void onlyReadyLeaderRenewsLeases() {
    bench.ready = false;
    assertThat(reason(bench.renew(lease))).isEqualTo(Reason.NOT_LEADER);
    bench.ready = true;
    bench.leads = false;
    assertThat(reason(bench.renew(lease))).isEqualTo(Reason.NOT_LEADER);
    assertThat(bench.lessor.remainingMillis(lease)).isEmpty();
  }

  @Test
  void renewedTtlStartsAtArrival() {
    bench.pass(400);
    PendingRenewal renewal = bench.renew(lease);
    bench.tick();
    bench.pass(300);
    bench.confirm();
    assertThat(renewal).isDone();
    assertThat(bench.lessor.remainingMillis(lease)).hasValue(TTL - 300);
  }

  @Test
  void overdueLeaseExpiresAfterQuorumCheck() {
    bench.pass(TTL - 1);
    assertThat(bench.asked).isEmpty();
    bench.pass(1 + Bench.SCAN_MILLIS);
    assertThat(bench.asked).hasSize(1);
    assertThat(bench.proposed).isEmpty();
    bench.confirm();
    assertThat(bench.proposed.remove().command()).isEqualTo(new ExpireLease(Bench.TERM, lease));
    assertThat(bench.lessor.remainingMillis(lease)).hasValue(0);
    bench.pass(500);
    assertThat(bench.proposed).as("once").isEmpty();
  }

  @Test
  void unconfirmedLeaderExpiresNothing() {
    bench.pass(TTL + Bench.SCAN_MILLIS);
    bench.refuse(Reason.NO_QUORUM);
    bench.pass(Bench.SCAN_MILLIS);
    bench.confirm(Bench.TERM + 1);
    assertThat(bench.proposed).isEmpty();
    bench.pass(Bench.SCAN_MILLIS);
    bench.confirm();
    assertThat(bench.proposed).hasSize(1);
  }

  @Test
  void renewalBeforeQuorumCheckPreventsExpiry() {
    bench.pass(TTL - 10);
    PendingRenewal renewal = bench.renew(lease);
    bench.pass(60);
    assertThat(bench.asked).hasSize(1);
    bench.confirm();
    assertThat(renewal).isCompletedWithValue(new Renewed(TTL));
    assertThat(bench.proposed).isEmpty();
    bench.pass(TTL);
    assertThat(bench.asked).as("it is looked at again").hasSize(1);
  }

  @Test
  void lateRenewalSavesLeaseIfExpiryIsNotProposed() {
    bench.pass(TTL + Bench.SCAN_MILLIS);
    PendingRenewal renewal = bench.renew(lease);
    bench.confirm();
    Bench.Proposed end = bench.proposed.remove();
    bench.confirm();
    assertThat(renewal).as("its round was the next one").isNotDone();
    end.notProposed();
    bench.pass(Bench.SCAN_MILLIS);
    bench.confirm();
    assertThat(renewal).isCompletedWithValue(new Renewed(TTL));
  }

  @Test
  void renewalOfExpiringLeaseReturnsLostOnExpiry() {
    Bench.Proposed end = closes();
    PendingRenewal renewal = bench.renewed(lease);
    assertThat(renewal).isNotDone();
    end.ended();
    assertThat(renewal.join()).isInstanceOf(Lost.class);
    assertThat(bench.lessor.held()).isZero();
    assertThat(bench.notes).contains("EXPIRED a 9");
  }

  @Test
  void renewalOfExpiringLeaseResumesIfExpiryIsNotProposed() {
    Bench.Proposed end = closes();
    PendingRenewal renewal = bench.renewed(lease);
    end.notProposed();
    bench.pass(Bench.SCAN_MILLIS);
    assertThat(renewal).as("what was confirmed before does not count").isNotDone();
    bench.confirm();
    assertThat(renewal).isCompletedWithValue(new Renewed(TTL));
    assertThat(bench.proposed).isEmpty();
  }

  @Test
  void expiryCommittedInAnotherTermHasNoEffect() {
    closes().decided(Refusal.of(Reason.NOT_LEADER, "term", "of another term"));
    bench.pass(Bench.SCAN_MILLIS);
    bench.confirm();
    assertThat(bench.proposed).as("it is tried again").hasSize(1);
  }

  @Test
  void expiryWithUnknownOutcomeBlocksRenewalAndIsRetried() {
    closes().unknown();
    assertThat(bench.notes).contains("in doubt a: who knows");
    PendingRenewal renewal = bench.renewed(lease);
    bench.pass(900);
    assertThat(bench.proposed).isEmpty();
    bench.pass(150);
    Bench.Proposed again = bench.proposed.remove();
    assertThat(again.command()).isEqualTo(new ExpireLease(Bench.TERM, lease));
    again.notProposed();
    assertThat(renewal).as("the first may still come true").isNotDone();
    bench.pass(1_050);
    bench.proposed.remove().decided(Refusal.of(Reason.FENCED, "lease", "not that token"));
    assertThat(renewal.join()).isInstanceOf(Lost.class);
  }

  @Test
  void renewalOfExpiringLeaseIsUnconfirmedAtDeadline() {
    closes();
    PendingRenewal renewal = bench.renew(lease, 200);
    bench.tick();
    bench.confirm();
    bench.pass(250);
    assertThat(reason(renewal)).isEqualTo(Reason.NO_QUORUM);
  }

  @Test
  void leadershipLossFailsAllRequestsAndClearsState() {
    closes();
    PendingRenewal heldBack = bench.renewed(lease);
    PendingRenewal inRound = bench.renew(lease);
    bench.tick();
    PendingRenewal waiting = bench.renew(lease);
    bench.leads = false;
    bench.tick();
    assertThat(List.of(heldBack, inRound, waiting))
        .allSatisfy(renewal -> assertThat(reason(renewal)).isEqualTo(Reason.NOT_LEADER));
    assertThat(bench.lessor.held()).isZero();
    assertThat(bench.notes).endsWith("ended " + Bench.TERM);
  }

  @Test
  void resultsFromEarlierLeadershipAreIgnored() {
    Bench.Proposed end = closes();
    PendingRenewal old = bench.renew(lease);
    bench.tick();
    bench.term += 2;
    bench.tick();
    assertThat(reason(old)).isEqualTo(Reason.NOT_LEADER);
    end.ended();
    bench.asked.remove().accept(new Leads(bench.term));
    assertThat(bench.lessor.remainingMillis(lease)).as("granted anew").hasValue(TTL);
    assertThat(bench.renewed(lease).join()).isEqualTo(new Renewed(TTL));
  }

  @Test
  void newLeaderGrantsFullTtl() {
    bench.pass(900);
    bench.term++;
    bench.pass(Bench.SCAN_MILLIS);
    assertThat(bench.lessor.remainingMillis(lease)).hasValue(TTL);
    bench.pass(TTL - Bench.SCAN_MILLIS);
    assertThat(bench.asked).isEmpty();
    bench.pass(Bench.SCAN_MILLIS);
    bench.confirm();
    assertThat(bench.proposed.remove().command()).isEqualTo(new ExpireLease(Bench.TERM + 1, lease));
  }

  @Test
  void stallExtendsLeasesBeforeAnyExpiry() {
    bench.pass(500);
    bench.stall(20_000);
    assertThat(bench.asked).isEmpty();
    // The normal time between two scans has passed; it does not belong to the pause.
    assertThat(bench.lessor.remainingMillis(lease)).hasValue(500 - Bench.SCAN_MILLIS);
    assertThat(bench.notes).contains("stalled " + (20_000 - Bench.SCAN_MILLIS));
    bench.pass(500);
    assertThat(bench.asked).hasSize(1);
  }

  @Test
  void stallDetectedByRenewalAlsoExtendsLeases() {
    bench.pass(500);
    bench.ticker.advanceMillis(20_000);
    PendingRenewal renewal = bench.renew(lease);
    bench.tick();
    bench.confirm();
    assertThat(renewal).isDone();
    assertThat(bench.lessor.remainingMillis(lease)).hasValue(TTL);
    bench.pass(TTL);
    assertThat(bench.asked).as("and not twice").hasSize(1);
  }

  @Test
  void aScanThatIsALittleLateIsNoStall() {
    bench.stall(100);
    assertThat(bench.lessor.remainingMillis(lease)).hasValue(TTL - 100);
    assertThat(bench.notes).noneMatch(note -> note.startsWith("stalled"));
  }

  @Test
  void anAcquisitionCountsFromWhenItWasApplied() {
    bench.pass(200);
    LeaseRef other = bench.acquired("b", 101, 700);
    assertThat(bench.lessor.remainingMillis(other)).hasValue(700);
    assertThat(bench.renewed(other).join()).isEqualTo(new Renewed(700));
  }

  @Test
  void handOverGrantsFullTtlAndEndsPreviousHold() {
    closes();
    PendingRenewal old = bench.renewed(lease);
    LeaseRef next = bench.acquired("a", 101, TTL);
    assertThat(old.join()).isInstanceOf(Lost.class);
    assertThat(bench.renewed(lease).join()).isInstanceOf(Lost.class);
    assertThat(bench.renewed(next).join()).isEqualTo(new Renewed(TTL));
    assertThat(bench.notes).as("nobody lost it").noneMatch(note -> note.contains(" a "));
  }

  @Test
  void releaseIsReportedAsRelease() {
    PendingRenewal renewal = bench.renew(lease);
    bench.ended("a", 101);
    bench.tick();
    bench.confirm();
    assertThat(renewal.join()).isInstanceOf(Lost.class);
    assertThat(bench.notes).contains("RELEASED a 9");
    bench.pass(2 * TTL);
    assertThat(bench.asked).as("it is not looked at again").isEmpty();
  }

  @Test
  void changeAlreadyInLoadedStateIsIgnored() {
    bench.acquired("a", 100, TTL);
    bench.ended("a", 100);
    assertThat(bench.lessor.remainingMillis(lease)).hasValue(TTL);
  }

  @Test
  void missedChangesAreRecoveredFromState() {
    LeaseRef gone = bench.acquired("gone", 101, TTL);
    LeaseRef old = bench.acquired("moved", 102, TTL);
    bench.pass(400);
    bench.stored.clear();
    bench.stored("a", 9, TTL);
    LeaseRef moved = bench.stored("moved", 103, TTL);
    LeaseRef fresh = bench.stored("fresh", 104, TTL);
    bench.storedRevision = 104;
    bench.lessor.missed();
    assertThat(bench.lessor.remainingMillis(lease)).as("what was counted stays").hasValue(600);
    assertThat(bench.lessor.remainingMillis(gone)).isEmpty();
    assertThat(bench.lessor.remainingMillis(old)).isEmpty();
    assertThat(bench.lessor.remainingMillis(moved)).hasValue(TTL);
    assertThat(bench.lessor.remainingMillis(fresh)).hasValue(TTL);
    bench.acquired("gone", 101, TTL);
    assertThat(bench.lessor.held()).as("what comes late is known").isEqualTo(3);
  }

  @Test
  void atMostFiveHundredExpiriesAreInFlight() {
    int more = 40;
    for (int i = 0; i < LeaseExpirations.MAX_IN_FLIGHT + more; i++) {
      bench.acquired("many/" + i, 101 + i, 500);
    }
    bench.pass(550);
    bench.confirm();
    assertThat(bench.proposed).hasSize(LeaseExpirations.MAX_IN_FLIGHT);
    bench.pass(100);
    assertThat(bench.proposed).hasSize(LeaseExpirations.MAX_IN_FLIGHT);
    assertThat(bench.asked).as("nobody is asked in vain").isEmpty();
    List<Bench.Proposed> first = new ArrayList<>(bench.proposed);
    bench.proposed.clear();
    first.forEach(Bench.Proposed::ended);
    bench.tick();
    bench.confirm();
    assertThat(bench.proposed).hasSize(more);
    assertThat(bench.lessor.held()).isEqualTo(1 + more);
  }

  @Test
  void nonLeaderLoadsNoLeases() {
    bench.leads = false;
    bench.tick();
    bench.acquired("b", 101, TTL);
    bench.lessor.missed();
    bench.tick();
    assertThat(bench.loads).isEqualTo(1);
    assertThat(bench.lessor.held()).isZero();
  }
}
