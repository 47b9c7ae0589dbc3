// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * A query for {@link Cluster#awaitApplied}: have the named watchers applied a revision? Immutable.
 *
 * @param revision the watchers must have applied every change through this revision; at least 1
 * @param expected the names of the watchers to count; empty: all that the cluster knows
 * @param need how many of them must have applied it
 * @param selector counts only watchers with exactly this selector; empty: any selector
 * @param timeout how long to wait; empty: the client's request timeout
 */
public record AppliedQuery(
    long revision,
    List<String> expected,
    Need need,
    Optional<Selector> selector,
    Optional<Duration> timeout) {
  /** The maximum timeout. */
  public static final Duration TIMEOUT_MAX = Duration.ofSeconds(60);

  public AppliedQuery {
    if (revision < 1) {
      throw new IllegalArgumentException("revision must be at least 1, but is " + revision);
    }
    expected = List.copyOf(expected);
    Objects.requireNonNull(need, "need");
    Objects.requireNonNull(selector, "selector");
    timeout.ifPresent(AppliedQuery::checkTimeout);
  }

  private static void checkTimeout(Duration timeout) {
    if (timeout.isNegative() || timeout.isZero() || timeout.compareTo(TIMEOUT_MAX) > 0) {
      throw new IllegalArgumentException(
          "timeout must be positive and at most " + TIMEOUT_MAX + ", but is " + timeout);
    }
  }

  /** Asks whether all known watchers have applied {@code revision}. */
  public static AppliedQuery of(long revision) {
    return new AppliedQuery(revision, List.of(), new All(), Optional.empty(), Optional.empty());
  }

  /**
   * Counts these watchers, at most 10,000. A watcher that the cluster does not know counts as
   * having applied nothing.
   */
  public AppliedQuery expecting(String... names) {
    return new AppliedQuery(revision, Arrays.asList(names), need, selector, timeout);
  }

  /** Requires all watchers. The default. */
  public AppliedQuery all() {
    return needing(new All());
  }

  /** Requires at least this many watchers. */
  public AppliedQuery count(int watchers) {
    return needing(new Count(watchers));
  }

  /** Requires at least this percentage of the watchers. */
  public AppliedQuery percent(int percent) {
    return needing(new Percent(percent));
  }

  private AppliedQuery needing(Need other) {
    return new AppliedQuery(revision, expected, other, selector, timeout);
  }

  /** Counts only watchers with exactly this selector. */
  public AppliedQuery selector(Selector of) {
    return new AppliedQuery(revision, expected, need, Optional.of(of), timeout);
  }

  /** Sets the timeout, at most {@link #TIMEOUT_MAX}. */
  public AppliedQuery timeout(Duration wait) {
    return new AppliedQuery(revision, expected, need, selector, Optional.of(wait));
  }

  /** How many watchers must have applied the revision. */
  public sealed interface Need {}

  /** All watchers. */
  public record All() implements Need {}

  /**
   * @param watchers at least 1
   */
  public record Count(int watchers) implements Need {
    public Count {
      if (watchers < 1) {
        throw new IllegalArgumentException("count must be at least 1, but is " + watchers);
      }
    }
  }

  /**
   * @param percent 1 to 100
   */
  public record Percent(int percent) implements Need {
    public Percent {
      if (percent < 1 || percent > 100) {
        throw new IllegalArgumentException("percent must be between 1 and 100, but is " + percent);
      }
    }
  }
}
