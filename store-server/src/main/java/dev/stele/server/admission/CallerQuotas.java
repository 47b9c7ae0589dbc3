// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.admission;

import dev.stele.server.admission.KindPolicyCache.TickerMeter;
import dev.stele.server.admission.WriteAdmission.Verdict;
import dev.stele.server.common.AccessGuard;
import dev.stele.server.core.auth.CallerLimit;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.auth.Rights;
import dev.stele.server.core.command.Footprint;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.Ticker;
import io.github.bucket4j.Bucket;
import io.github.bucket4j.ConsumptionProbe;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;

/**
 * Enforces the write and lease quotas in callers' grants. Only the leader enforces them, and each
 * new leader starts with full budgets. Thread-safe; never blocks.
 */
public final class CallerQuotas {
  /**
   * Maximum number of callers whose budgets are tracked. The least recent writer is evicted, which
   * refills its budget.
   */
  static final int CALLERS_MAX = 10_000;

  private final AccessGuard accesses;
  private final Ticker ticker;
  private final HeldLeases leases;

  private final Map<String, Account> accounts =
      new LinkedHashMap<>(16, 0.75f, true) {
        private static final long serialVersionUID = 1L;

        @Override
        protected boolean removeEldestEntry(Map.Entry<String, Account> eldest) {
          return size() > CALLERS_MAX;
        }
      };

  private record Account(int perSecond, Bucket bucket) {}

  /** Counts leases. */
  @FunctionalInterface
  public interface HeldLeases {
    /** The number of leases that {@code caller} holds, excluding the lease named {@code except}. */
    int of(String caller, String except);
  }

  public CallerQuotas(AccessGuard accesses, Ticker ticker, HeldLeases leases) {
    this.accesses = accesses;
    this.ticker = ticker;
    this.leases = leases;
  }

  /**
   * Charges {@code caller} for a command. Empty if it may be proposed.
   *
   * @param rights of the caller
   */
  public Optional<Verdict.OverBudget> take(Principal caller, Rights rights, Footprint footprint) {
    Optional<String> lease = footprint.acquiredLease();
    if (lease.isPresent() && rights.limit(CallerLimit.Of.LEASES).isPresent()) {
      int has = leases.of(caller.keptName(), lease.get());
      Optional<String> why = accesses.beyond(caller, rights, CallerLimit.Of.LEASES, has);
      if (why.isPresent()) {
        return Optional.of(
            new Verdict.OverBudget(Reason.LIMIT_REACHED, "", why.get(), Duration.ZERO));
      }
    }
    return rights.limit(CallerLimit.Of.WRITES).flatMap(limit -> write(caller, rights, limit));
  }

  private Optional<Verdict.OverBudget> write(Principal caller, Rights rights, CallerLimit limit) {
    ConsumptionProbe probe = bucket(caller.name(), limit.most()).tryConsumeAndReturnRemaining(1);
    String why = caller.name() + " writes faster than " + limit + " allows";
    return probe.isConsumed() || !accesses.refuses(rights.beyondLimit(), caller.name(), () -> why)
        ? Optional.empty()
        : Optional.of(
            new Verdict.OverBudget(
                Reason.OVER_BUDGET, "", why, Duration.ofNanos(probe.getNanosToWaitForRefill())));
  }

  private synchronized Bucket bucket(String caller, int perSecond) {
    Account known = accounts.get(caller);
    if (known == null || known.perSecond() != perSecond) {
      known = new Account(perSecond, full(perSecond));
      accounts.put(caller, known);
    }
    return known.bucket();
  }

  private Bucket full(int perSecond) {
    return Bucket.builder()
        .withCustomTimePrecision(new TickerMeter(ticker))
        .addLimit(limit -> limit.capacity(perSecond).refillGreedy(perSecond, Duration.ofSeconds(1)))
        .build();
  }
}
