// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

import dev.stele.client.error.LimitExceededException;
import dev.stele.client.error.SteleException;
import dev.stele.client.error.TlsException;
import dev.stele.client.internal.concurrent.Scheduler;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Decides where and when something is tried again: a request, or a stream that has to be opened
 * anew. It remembers which endpoint failed last, how many others were tried since the last
 * back-off, and how long the next back-off takes.
 *
 * <p>Each request and each stream has its own. Not thread-safe: attempts follow one another.
 */
public final class RetryPolicy {
  /**
   * An attempt that lasted this long does not belong to a series of quick failures: the back-off
   * starts at its shortest again.
   */
  static final long LONG_ATTEMPT_NANOS = TimeUnit.SECONDS.toNanos(2);

  /** After a long outage, whoever can wait comes back within this part of its length. */
  private static final int PART_OF_OUTAGE = 8;

  private final Endpoints endpoints;
  private final Scheduler scheduler;
  private final Rules rules;
  private @Nullable EndpointConnection failedAt;
  private int othersTried;
  private int backoffs;
  private long startedNanos;
  private boolean outage;
  private long outageSinceNanos;

  /**
   * How requests, renewals and watches differ.
   *
   * @param route which endpoints are preferred
   * @param only the one endpoint that may be asked; null for any
   * @param othersAtOnce whether each other endpoint is tried once, without a delay, before the
   *     first back-off
   * @param maxOutageWaitNanos the longest back-off after a long outage, so that those who can wait
   *     do not all come back at once; 0 for those who can't
   */
  public record Rules(
      Route route,
      @Nullable EndpointConnection only,
      boolean othersAtOnce,
      long maxOutageWaitNanos) {
    private static final Rules TO_LEADER = new Rules(Route.LEADER, null, true, 0);
    private static final Rules TO_ANY = new Rules(Route.ANY, null, true, 0);

    /** Those of requests and of lease renewals, which are needed again as soon as possible. */
    public static Rules urgent(Route route) {
      return route == Route.LEADER ? TO_LEADER : TO_ANY;
    }

    /** Those of watches, which always back off before they go to the next endpoint. */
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
    return only != null ? only : endpoints.pick(rules.route(), failedAt, nowNanos);
  }

  /** When the last attempt began. */
  public long startedNanos() {
    return startedNanos;
  }

  /** An endpoint does what it was asked for. */
  public void succeeded(EndpointConnection endpoint) {
    endpoint.succeeded();
    failedAt = null;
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
    if (nowNanos - startedNanos >= LONG_ATTEMPT_NANOS) {
      backoffs = 0;
    }
    if (!outage) {
      outage = true;
      outageSinceNanos = nowNanos;
    }
  }

  /**
   * How long to wait before the next attempt: not at all while another endpoint promises better,
   * but only once around.
   *
   * @param retryAfterNanos the least delay that the node asked for; 0 if it named none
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

  /** Nobody needed an endpoint for a while: an outage of that time does not count. */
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
