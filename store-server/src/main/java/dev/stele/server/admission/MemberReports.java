// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.admission;

import dev.stele.server.admission.KindPolicyCache.TickerMeter;
import dev.stele.server.common.Lazy;
import dev.stele.server.common.RetryDelay;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.command.CallerCommand;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.MemberCommands.UpdateMember;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.command.Result;
import dev.stele.server.core.kind.MemberRecord;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.core.view.Members;
import dev.stele.server.core.view.View;
import dev.stele.server.port.CommandLog;
import dev.stele.server.port.CommandLog.Origin;
import dev.stele.server.port.CommandLog.Proposal;
import dev.stele.server.port.Ticker;
import io.github.bucket4j.Bucket;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.MeterRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.LongAdder;

/**
 * Handles the reports of members about themselves, at the leader. It compares a report with the
 * stored member, and proposes a write if the difference matters and the budget allows it.
 * Thread-safe.
 */
public final class MemberReports {
  private final CommandLog log;
  private final ReportRule rule;
  private final Lazy<ReportBudget> budget;
  private final ReportMetrics metrics;

  public MemberReports(
      CommandLog log, ReportSettings settings, Ticker ticker, MeterRegistry meters) {
    this.log = log;
    rule = new ReportRule(settings.thresholdPercent());
    budget = new Lazy<>(() -> new ReportBudget(settings, ticker));
    metrics = new ReportMetrics(meters);
  }

  /**
   * Writes the significant reports. If the budget is short, health changes have priority. {@code
   * view} may be closed when this returns.
   *
   * @param view as fresh as for a linearizable read: a lease missing from it counts as lost
   * @param reports at most one per member
   * @param caller the sender of the reports
   * @param deadlineNanos on the node's ticker
   * @return one outcome per report, in order. Always completes, and never exceptionally
   */
  public CompletableFuture<List<ReportOutcome>> report(
      View view, List<UpdateMember> reports, Principal caller, long deadlineNanos, Origin origin) {
    Sender sender = new Sender(caller, view.meta(), deadlineNanos, origin);
    List<Evaluated> evaluated = reports.stream().map(report -> evaluate(view, report)).toList();
    List<CompletableFuture<ReportOutcome>> outcomes = new ArrayList<>(reports.size());
    for (Evaluated each : evaluated) {
      outcomes.add(CompletableFuture.completedFuture(each.outcome()));
    }
    propose(ReportRule.Weight.HEALTH, reports, evaluated, outcomes, sender);
    propose(ReportRule.Weight.CAPACITY, reports, evaluated, outcomes, sender);
    return CompletableFuture.allOf(outcomes.toArray(CompletableFuture<?>[]::new))
        .thenApply(done -> {
          List<ReportOutcome> all = outcomes.stream().map(CompletableFuture::join).toList();
          all.forEach(metrics::answered);
          return all;
        });
  }

  /**
   * The sender of reports.
   *
   * @param meta of the store that the reports are for
   */
  private record Sender(Principal caller, StoreMeta meta, long deadlineNanos, Origin origin) {}

  /**
   * A report after the comparison with the store.
   *
   * @param outcome the final one, unless the report has a weight
   */
  private record Evaluated(ReportRule.Weight weight, ReportOutcome outcome) {
    static Evaluated ended(ReportOutcome outcome) {
      return new Evaluated(ReportRule.Weight.NONE, outcome);
    }
  }

  private Evaluated evaluate(View view, UpdateMember report) {
    LeaseRef lease = report.lease();
    long standing = view.fact(lease.key()).map(Fact::modRevision).orElse(0L);
    if (standing != lease.token()) {
      return Evaluated.ended(new ReportOutcome.Lost(lost(lease, standing)));
    }
    Optional<Fact> member = Members.boundTo(view, lease.name());
    if (member.isEmpty()) {
      return Evaluated.ended(new ReportOutcome.Lost("no member is bound to lease " + lease.name()));
    }
    return new Evaluated(
        rule.weight(Members.record(member.get()), report), new ReportOutcome.Unchanged());
  }

  private static String lost(LeaseRef lease, long standing) {
    return String.format(
        Locale.ROOT,
        "lease %s is not held with token %d: %s",
        lease.name(),
        lease.token(),
        standing == 0 ? "it has expired or was released" : "its token is " + standing);
  }

  private void propose(
      ReportRule.Weight weight,
      List<UpdateMember> reports,
      List<Evaluated> evaluated,
      List<CompletableFuture<ReportOutcome>> outcomes,
      Sender sender) {
    for (int i = 0; i < reports.size(); i++) {
      if (evaluated.get(i).weight() == weight) {
        outcomes.set(i, propose(weight, reports.get(i), sender));
      }
    }
  }

  private CompletableFuture<ReportOutcome> propose(
      ReportRule.Weight weight, UpdateMember report, Sender sender) {
    String member = report.lease().name();
    Duration wait = budget.get().take(member, weight == ReportRule.Weight.HEALTH);
    if (!wait.isZero()) {
      return CompletableFuture.completedFuture(new ReportOutcome.Deferred(wait));
    }
    Command sent = CallerCommand.of(sender.caller(), report, sender.meta());
    return log.propose(sent, sender.deadlineNanos(), sender.origin())
        .thenApply(proposal -> outcome(member, proposal));
  }

  private ReportOutcome outcome(String member, Proposal proposal) {
    return switch (proposal) {
      case Proposal.Decided decided -> outcome(decided.result());
      case Proposal.Unknown unknown -> new ReportOutcome.Unknown(unknown.message());
      case Proposal.NotProposed notProposed -> {
        budget.get().giveBack(member);
        yield new ReportOutcome.NotProposed(notProposed);
      }
    };
  }

  private static ReportOutcome outcome(Result result) {
    if (result instanceof UpdateMember.Updated updated) {
      return new ReportOutcome.Written(updated.revision());
    }
    Refusal refusal = (Refusal) result;
    // NOT_FOUND: the lease has outlived the member's fact.
    return refusal.reason() == Reason.FENCED || refusal.reason() == Reason.NOT_FOUND
        ? new ReportOutcome.Lost(refusal.displayMessage())
        : new ReportOutcome.Refused(refusal.displayMessage());
  }

  /**
   * Decides whether a report is worth a write. A changed health or label always is. A capacity is
   * if it was added or removed, changed from or to zero, or changed by more than the threshold. A
   * pure function.
   */
  static final class ReportRule {
    private static final int PERCENT = 100;

    private final int thresholdPercent;

    /**
     * @param thresholdPercent of the stored capacity, 0 to 100
     */
    ReportRule(int thresholdPercent) {
      this.thresholdPercent = thresholdPercent;
    }

    /** How much a report matters. */
    enum Weight {
      /** The report does not differ significantly from the stored member. */
      NONE,
      /** Other clients use it for planning. */
      CAPACITY,
      /** Other clients act on it, so it has priority. */
      HEALTH
    }

    /** How much {@code report} matters if {@code written} is stored. */
    Weight weight(MemberRecord written, UpdateMember report) {
      if (report.health().isPresent() && report.health().get() != written.health()) {
        return Weight.HEALTH;
      }
      if (report.labels().isPresent() && !report.labels().get().equals(written.labels())) {
        return Weight.CAPACITY;
      }
      boolean moved =
          report.capacity().isPresent() && moved(written.capacity(), report.capacity().get());
      return moved ? Weight.CAPACITY : Weight.NONE;
    }

    private boolean moved(SortedMap<String, Long> written, SortedMap<String, Long> reported) {
      if (!written.keySet().equals(reported.keySet())) {
        return true;
      }
      for (Map.Entry<String, Long> entry : reported.entrySet()) {
        if (moved(written.get(entry.getKey()), entry.getValue())) {
          return true;
        }
      }
      return false;
    }

    /** Both from 0 to 2^63 - 1. */
    private boolean moved(long written, long reported) {
      if (written == reported) {
        return false;
      }
      if (written == 0 || reported == 0) {
        return true;
      }
      // The threshold, rounded down. In two steps, because one product could overflow.
      long share =
          written / PERCENT * thresholdPercent + written % PERCENT * thresholdPercent / PERCENT;
      return Math.abs(reported - written) > share;
    }
  }

  /**
   * Rate-limits report writes: one per interval for each member, and a total number per second.
   * Every new leader starts with a full budget. Thread-safe.
   *
   * <p>It tracks only the members that wrote in the last interval, so their number is bounded by
   * the budget and by the number of members.
   */
  static final class ReportBudget {
    /**
     * The share of the budget reserved for health changes, which must not wait behind capacity
     * changes.
     */
    static final int FOR_HEALTH_PERCENT = 25;

    private static final int PERCENT = 100;

    private final long intervalNanos;
    private final long forHealth;
    private final Ticker ticker;
    private final Bucket bucket;
    private final LongAdder served = new LongAdder();
    private final RetryDelay retryDelay = new RetryDelay(served);

    /** The time of each member's last write, oldest first. */
    private final Map<String, Long> wrote = new LinkedHashMap<>();

    ReportBudget(ReportSettings settings, Ticker ticker) {
      this.ticker = ticker;
      intervalNanos = settings.interval().toNanos();
      int perSecond = settings.writesPerSecond();
      forHealth = (long) perSecond * FOR_HEALTH_PERCENT / PERCENT;
      bucket =
          Bucket.builder()
              .withCustomTimePrecision(new TickerMeter(ticker))
              .addLimit(
                  limit -> limit.capacity(perSecond).refillGreedy(perSecond, Duration.ofSeconds(1)))
              .build();
    }

    /**
     * Charges one write for {@code member} and returns zero, or returns the time until a write is
     * available.
     */
    synchronized Duration take(String member, boolean health) {
      long now = ticker.nanos();
      forget(now);
      Long before = wrote.get(member);
      if (before != null) {
        return wholeMillis(before + intervalNanos - now);
      }
      long kept = health ? 0 : forHealth;
      if (bucket.getAvailableTokens() <= kept || !bucket.tryConsume(1)) {
        long nanos = bucket.estimateAbilityToConsume(kept + 1).getNanosToWaitForRefill();
        Duration refill = wholeMillis(nanos);
        return health ? refill : longer(refill, retryDelay.refuse(now, 1));
      }
      served.add(1);
      if (intervalNanos > 0) {
        wrote.put(member, now);
      }
      return Duration.ZERO;
    }

    /** Refunds the write of {@code member}, because it did not happen. */
    synchronized void giveBack(String member) {
      bucket.addTokens(1);
      wrote.remove(member);
    }

    /** The number of tracked members. */
    synchronized int remembered() {
      return wrote.size();
    }

    private void forget(long now) {
      Iterator<Long> times = wrote.values().iterator();
      while (times.hasNext() && now - times.next() >= intervalNanos) {
        times.remove();
      }
    }

    /** Rounds up, so that a member that retries after this delay is not too early. */
    private static Duration wholeMillis(long nanos) {
      long milli = Duration.ofMillis(1).toNanos();
      return Duration.ofMillis(Math.max(1, (nanos + milli - 1) / milli));
    }

    private static Duration longer(Duration one, Duration other) {
      return one.compareTo(other) < 0 ? other : one;
    }
  }

  /** Counts the reports by their outcomes. */
  static final class ReportMetrics {
    private final Counter written;
    private final Counter unchanged;
    private final Counter deferred;
    private final Counter lost;
    private final Counter unknown;
    private final Counter refused;
    private final Counter notProposed;

    ReportMetrics(MeterRegistry meters) {
      written = reports(meters, "written");
      unchanged = reports(meters, "unchanged");
      deferred = reports(meters, "deferred");
      lost = reports(meters, "lost");
      unknown = reports(meters, "unknown");
      refused = reports(meters, "refused");
      notProposed = reports(meters, "not_proposed");
    }

    private static Counter reports(MeterRegistry meters, String outcome) {
      return Counter.builder("stele.members.reports")
          .description("Member reports handled by the leader")
          .tag("outcome", outcome)
          .register(meters);
    }

    void answered(ReportOutcome outcome) {
      counter(outcome).increment();
    }

    private Counter counter(ReportOutcome outcome) {
      return switch (outcome) {
        case ReportOutcome.Unchanged _ -> unchanged;
        case ReportOutcome.Written _ -> written;
        case ReportOutcome.Deferred _ -> deferred;
        case ReportOutcome.Lost _ -> lost;
        case ReportOutcome.Unknown _ -> unknown;
        case ReportOutcome.Refused _ -> refused;
        case ReportOutcome.NotProposed _ -> notProposed;
      };
    }
  }
}
