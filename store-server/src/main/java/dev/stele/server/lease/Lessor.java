// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.Reason;
import dev.stele.server.lease.LeaseRequests.Turn;
import dev.stele.server.port.CommandLog.Origin;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.Leadership.Standing;
import dev.stele.server.port.Ticker;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * Counts the time of leases and ends those that were not renewed. This is a state machine: its
 * inputs are renewals, applied changes and the time. In response it proposes commands, asks for
 * confirmations of its leadership, and answers callers. Only a leader that is ready counts.
 *
 * <p><b>No two holders.</b> A holder considers its lease valid until s + TTL, minus a margin, by
 * its own clock. Here s is the moment at which it sent the acquisition, or the last renewal that
 * was acknowledged. The claim is: before TTL has passed since s, the log contains no end of this
 * holding, except for one that the holder itself, or somebody who knew its token, asked for. So if
 * clocks differ by no more than the margin allows, the holder has stopped when somebody else
 * acquires the lease.
 *
 * <p>Proof: let the leader of term T acknowledge a renewal that was sent at s, and that reached the
 * Lessor at a, which is after s.
 *
 * <ul>
 *   <li>Only {@code ExpireLease} ends a holding that nobody gave up. It takes effect only in an
 *       entry of the term in which it was proposed, and only for the token that it names. The stamp
 *       of an entry says its term, and the entry is appended in no other term.
 *   <li>The leader of T itself can't end the holding too early. The renewal moved the deadline to a
 *       + TTL or later before it was acknowledged, and an end is only proposed after the deadline.
 *       Once an end was proposed, nothing is acknowledged until it is certain that this end will
 *       never take effect ({@link LeaseExpirations}). So an end that was proposed before a can't
 *       take effect after the acknowledgement. Pauses of the process extend deadlines and never
 *       shorten them ({@link LeaseTime}).
 *   <li>The leader of an earlier term can't either. Its entries are before the first entry of T in
 *       the log, and the leader of T starts with what is held after that entry was applied.
 *   <li>The leader of a later term can't either. A confirmation that started after a found that T
 *       was the latest term. So the later leader was elected after a. It became ready after that,
 *       and only then read its clock and gave the lease its whole TTL. By its own clock, it
 *       proposes no end before a + TTL. A forwarded renewal may instead be confirmed by the vote of
 *       the node that forwarded it, which was cast at v, between s and a. The same argument then
 *       gives v + TTL, which is enough.
 *   <li>A checkpoint may give the lease less than its TTL. It recorded the remaining time r at the
 *       moment p, when the deadline was p + r. A leader that reads the checkpoint is ready after p,
 *       so it counts until p + r or later. That is enough for every renewal that was acknowledged
 *       before p. A renewal that was acknowledged after p had to wait until a command that cleared
 *       the checkpoint was decided, later in the log ({@link LeaseCheckpoints}). So no leader that
 *       is elected later reads the checkpoint. The confirmation excludes that an earlier leader
 *       still counts.
 *   <li>An acquisition is like a renewal that arrived when the acquisition was applied. The leader
 *       that counts for it first read its clock after that, and so after the acquisition was sent.
 * </ul>
 *
 * <p><b>How long a lease can outlive its holder.</b> Let D be the time for a scan, for the
 * confirmation in progress and another one, and for a commit, which one batch of {@link DueLeases}
 * shares. A lease ends TTL + D after its last renewal arrived. This only counts time during which a
 * ready leader has a majority and is not paused. With n changes of leaders in between, it takes at
 * most (n + 1) · (TTL + D), where D also includes reading the held leases at the start of a term.
 * For a TTL of more than a minute, the remaining time is recorded every minute, so it takes at most
 * TTL + n · (1 min + D) + D.
 *
 * <p><b>What a lease can't do.</b> Nobody can stop a holder from outside. A process may be paused
 * between checking its clock and acting, and the clocks of many processes stand still while their
 * machine is suspended. The holder then acts although somebody else has the lease. So an action
 * that must not happen twice has to be guarded with the token, which the store compares when it
 * decides the write. Anything that a token can't guard is safe only while the holder is not paused,
 * and while its clock drifts by less than the margin.
 *
 * <p>One thread at a time uses it, except for {@link #remainingMillis}, {@link #token}, {@link
 * #waiters} and {@link #held}.
 */
public final class Lessor {
  private static final Renewal NOT_LEADER =
      new Renewal.NotConfirmed(
          Reason.NOT_LEADER, "this node is not the leader, or is not ready yet");

  private final LeaseEffects effects;
  private final Leadership leadership;
  private final Ticker ticker;
  private final LeaseSource source;
  private final LeaseTimings timings;
  private final LeaseNotes notes;

  /** Shared by all terms: direct memory that is dropped stays until a full collection. */
  private final LongNames names = new LongNames();

  private volatile Optional<LeaderLeases> leaderLeases = Optional.empty();
  private boolean closed;

  Lessor(
      LeaseEffects effects,
      Leadership leadership,
      Ticker ticker,
      LeaseSource source,
      LeaseTimings timings,
      LeaseNotes notes) {
    this.effects = effects;
    this.leadership = leadership;
    this.ticker = ticker;
    this.source = source;
    this.timings = timings;
    this.notes = notes;
  }

  /** A renewal arrived. */
  void renew(PendingRenewal renewal) {
    poll();
    leaderLeases.ifPresentOrElse(
        leading -> leading.renew(renewal), () -> effects.answer(renewal, NOT_LEADER));
  }

  /** A caller starts to wait. */
  void join(Waiter waiter) {
    poll();
    leaderLeases.ifPresentOrElse(
        leading -> leading.join(waiter), () -> effects.answer(waiter, new Turn.Elsewhere()));
  }

  /** Gives {@code waiter} its turn if that needs no wait. Never reads the store. */
  boolean joinIfFree(Waiter waiter) {
    Optional<LeaderLeases> free = current().filter(leading -> leading.isFree(waiter.name()));
    free.ifPresent(leading -> leading.join(waiter));
    return free.isPresent();
  }

  /** See {@link LeaseRequests#releasing}. Never reads the store. */
  void releasing(LeaseRef lease, Origin origin) {
    current().ifPresent(leading -> leading.releasing(lease, origin));
  }

  private Optional<LeaderLeases> current() {
    Standing standing = leadership.standing();
    return leaderLeases.filter(leading -> standing.ready() && leading.term() == standing.term());
  }

  /** A caller stops waiting. */
  void leave(Waiter waiter) {
    poll();
    leaderLeases.ifPresent(leading -> leading.leave(waiter));
  }

  /** Facts of kind {@code lease} were changed, in this order. */
  public void changed(List<Change> changes) {
    poll();
    leaderLeases.ifPresent(leading -> changes.forEach(leading::changed));
  }

  /** Some changes were missed. */
  public void missed() {
    poll();
    leaderLeases.ifPresent(LeaderLeases::reload);
  }

  /**
   * Does everything that is due. Call it after all events so far were handled, and at least every
   * {@link LeaseTimings#scanNanos}.
   */
  void tick() {
    poll();
    leaderLeases.ifPresent(LeaderLeases::tick);
  }

  /** How long the next {@link #tick} can wait if no event arrives. */
  long restNanos() {
    return leaderLeases.map(LeaderLeases::restNanos).orElse(timings.scanNanos());
  }

  /** Whether nothing is timed. If so, no {@link #tick} is needed before the next event. */
  boolean sleepIfIdle() {
    return leaderLeases.map(LeaderLeases::sleepIfIdle).orElse(true);
  }

  /** Stops the lease timers. All waiting callers get a response, and so do all later ones. */
  void close() {
    closed = true;
    endLeadership();
  }

  /**
   * The time until {@code lease} expires. Empty if this node does not track the lease with that
   * token.
   */
  OptionalLong remainingMillis(LeaseRef lease) {
    return leaderLeases.stream()
        .flatMap(leading -> leading.leases().find(lease).map(leading::remainingMillis).stream())
        .mapToLong(Long::longValue)
        .findFirst();
  }

  /** The token of the lease {@code name}. Empty if this node does not track it. */
  OptionalLong token(String name) {
    return leaderLeases
        .flatMap(leading -> leading.leases().named(name))
        .map(held -> OptionalLong.of(held.token()))
        .orElse(OptionalLong.empty());
  }

  /** The number of callers that wait for {@code name}. */
  int waiters(String name) {
    return leaderLeases.map(leading -> leading.waiters(name)).orElse(0);
  }

  /** The number of leases that {@code caller} holds, excluding those in {@code except}. */
  int heldBy(String caller, String... except) {
    return leaderLeases.map(leading -> leading.leases().of(caller, except)).orElse(0);
  }

  /** The number of leases whose expiry this node tracks. */
  int held() {
    return leaderLeases.map(leading -> leading.leases().size()).orElse(0);
  }

  private void poll() {
    if (closed) {
      return;
    }
    Standing standing = leadership.standing();
    boolean leads = standing.role() == Leadership.Role.LEADER && standing.ready();
    if (leaderLeases.isPresent() && !(leads && leaderLeases.get().term() == standing.term())) {
      endLeadership();
    }
    if (leaderLeases.isEmpty() && leads) {
      begin(standing.term());
    }
  }

  private void begin(long term) {
    TermEffects own = new TermEffects(effects, this::poll);
    // Read the clock after the leadership state, so that everything an earlier leader acknowledged
    // was sent before this reading.
    LeaseTime time = new LeaseTime(ticker, timings);
    leaderLeases = Optional.of(new LeaderLeases(term, time, timings, source, own, notes, names));
  }

  private void endLeadership() {
    leaderLeases.ifPresent(LeaderLeases::end);
    leaderLeases = Optional.empty();
  }
}
