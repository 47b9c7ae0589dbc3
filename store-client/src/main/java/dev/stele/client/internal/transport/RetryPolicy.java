// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

import dev.stele.client.error.LimitExceededException;
import dev.stele.client.error.SteleException;
import dev.stele.client.error.TlsException;
import dev.stele.client.internal.concurrent.Scheduler;
import dev.stele.client.internal.transport.DiscoveredNodes.Term;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Decides where and when to retry a request or reopen a stream. It tracks which endpoints have
 * failed, how many others were tried since the last backoff, and the length of the next backoff.
 *
 * <p>Each request and each stream has its own. Not thread-safe: attempts are sequential.
 */
public final class RetryPolicy {
  /**
   * An attempt that lasted this long is not part of a series of fast failures, so it resets the
   * backoff.
   */
  static final long LONG_ATTEMPT_NANOS = TimeUnit.SECONDS.toNanos(2);

  /**
   * After a long outage, retries that can wait are spread over the outage's duration divided by
   * this.
   */
  private static final int PART_OF_OUTAGE = 8;

  /** For how many of its timeouts a silent node comes last. A lease has time for three more. */
  private static final int SILENT_TIMEOUTS = 2;

  private final Endpoints endpoints;
  private final Scheduler scheduler;
  private final Rules rules;
  private @Nullable EndpointConnection failedAt;
  private int othersTried;
  private int backoffs;
  private long startedNanos;
  private boolean outage;
  private long outageSinceNanos;
  private @Nullable CallFailure lastFailure;
  private Term term = Term.UNKNOWN;

  /** When each endpoint has failed since the last success. Null while none has. */
  private @Nullable Map<EndpointConnection, Long> failedNanos;

  /**
   * The retry settings that differ between requests, renewals and watches.
   *
   * @param route which endpoints are preferred
   * @param only the only endpoint to use; null for any
   * @param othersAtOnce whether each other endpoint is tried once, without a delay, before the
   *     first backoff
   * @param maxOutageWaitNanos the maximum backoff after a long outage, so that clients that can
   *     wait do not all reconnect at once; 0 for those that cannot wait
   */
  public record Rules(
      Route route,
      @Nullable EndpointConnection only,
      boolean othersAtOnce,
      long maxOutageWaitNanos) {
    private static final Rules TO_LEADER = new Rules(Route.LEADER, null, true, 0);
    private static final Rules TO_ANY = new Rules(Route.ANY, null, true, 0);

    /** The rules for requests and lease renewals, which must recover as soon as possible. */
    public static Rules urgent(Route route) {
      return route == Route.LEADER ? TO_LEADER : TO_ANY;
    }

    /** The rules for watches, which always back off before trying the next endpoint. */
    public static Rules watch(@Nullable EndpointConnection only, long maxOutageWaitNanos) {
      return new Rules(Route.ANY, only, false, maxOutageWaitNanos);
    }
  }

  public RetryPolicy(Endpoints endpoints, Scheduler scheduler, Rules rules) {
    this.endpoints = endpoints;
    this.scheduler = scheduler;
    this.rules = rules;
  }

  /** The endpoint for an attempt that begins now. */
  public EndpointConnection next(long nowNanos) {
    startedNanos = nowNanos;
    EndpointConnection only = rules.only();
    if (only != null) {
      return only;
    }
    Term before = term;
    term = endpoints.term();
    EndpointConnection preferred = endpoints.pick(rules.route(), failedAt, nowNanos);
    boolean newLeader = rules.route() == Route.LEADER && !term.equals(before);
    return newLeader ? preferred : inTurn(preferred, nowNanos);
  }

  /**
   * Replaces an endpoint that has already failed with one that is untried, or has failed longest
   * ago. The order of preference alone would alternate between two nodes of a minority.
   */
  private EndpointConnection inTurn(EndpointConnection preferred, long nowNanos) {
    Map<EndpointConnection, Long> failed = failedNanos;
    EndpointConnection last = failedAt;
    CallFailure failure = lastFailure;
    if (failed == null
        || last == null
        || failure == null
        || !failure.isOutage()
        || failure.leaderEndpoint().equals(preferred.address())) {
      return preferred;
    }
    // Behind a proxy, each discovered address may cost a connect timeout.
    boolean discovered =
        !endpoints.isConfigured(preferred)
            || !(endpoints.isConfigured(last) || failure.endpointFailed());
    ToLongFunction<EndpointConnection> age =
        it -> failed.containsKey(it) ? nowNanos - failed.get(it) : Long.MAX_VALUE;
    EndpointConnection best = preferred;
    for (EndpointConnection other : endpoints.all()) {
      if (other != last
          && !other.isBackingOff(nowNanos)
          && (discovered || endpoints.isConfigured(other))
          && age.applyAsLong(other) > age.applyAsLong(best)) {
        best = other;
      }
    }
    return best;
  }

  /** Follows {@link #failed} if the endpoint has sent nothing for {@code waitedNanos}. */
  void timedOut(EndpointConnection endpoint, long waitedNanos, long nowNanos) {
    failedNanos().put(endpoint, nowNanos + SILENT_TIMEOUTS * waitedNanos);
  }

  private Map<EndpointConnection, Long> failedNanos() {
    if (failedNanos == null) {
      failedNanos = new HashMap<>();
    }
    return failedNanos;
  }

  Endpoints endpoints() {
    return endpoints;
  }

  /** When the last attempt began. */
  public long startedNanos() {
    return startedNanos;
  }

  /** Records a success at this endpoint. */
  public void succeeded(EndpointConnection endpoint) {
    endpoint.succeeded();
    failedAt = null;
    failedNanos = null;
    othersTried = 0;
    outage = false;
  }

  /** The attempt at this endpoint failed. */
  public void failed(EndpointConnection endpoint, CallFailure failure, long nowNanos) {
    if (failure.exception() instanceof TlsException) {
      endpoint.failedLastingly(nowNanos);
    } else if (failure.endpointFailed() || !rules.othersAtOnce()) {
      endpoint.failed(nowNanos);
    }
    if (!failure.leaderEndpoint().isEmpty()) {
      endpoints.hint(failure.leaderEndpoint());
    }
    failedAt = endpoint;
    lastFailure = failure;
    failedNanos().put(endpoint, nowNanos);
    if (nowNanos - startedNanos >= LONG_ATTEMPT_NANOS) {
      backoffs = 0;
    }
    if (!outage) {
      outage = true;
      outageSinceNanos = nowNanos;
    }
  }

  /**
   * The delay before the next attempt: zero while a better endpoint is available, but only for one
   * round of endpoints.
   *
   * @param retryAfterNanos the minimum delay that the node requested; 0 if none
   */
  public long delayNanos(long retryAfterNanos, long nowNanos) {
    EndpointConnection failed = failedAt;
    if (rules.othersAtOnce()
        && retryAfterNanos == 0
        && failed != null
        && othersTried < endpoints.size()
        && endpoints.hasBetterThan(failed, rules.route(), nowNanos)) {
      othersTried++;
      return 0;
    }
    othersTried = 0;
    return retryAfterNanos + backoffNanos(nowNanos);
  }

  /** The next back-off. Each is longer than the one before, up to a limit. */
  public long backoffNanos(long nowNanos) {
    double random = scheduler.random();
    long delayNanos = Backoff.delayNanos(backoffs, random);
    backoffs++;
    if (rules.maxOutageWaitNanos() == 0 || !outage) {
      return delayNanos;
    }
    long outageNanos = nowNanos - outageSinceNanos;
    long ceilingNanos = Math.min(rules.maxOutageWaitNanos(), outageNanos / PART_OF_OUTAGE);
    return Math.max(delayNanos, (long) (ceilingNanos * random));
  }

  /** Called after an idle period, which does not count toward the duration of an outage. */
  public void wasIdle() {
    outage = false;
  }

  /** The delay that a refusal asks for; 0 if it names none. */
  public static long retryAfterNanos(SteleException refusal) {
    return refusal instanceof LimitExceededException limit
        ? limit.retryAfter().map(Duration::toNanos).orElse(0L)
        : 0;
  }
}
