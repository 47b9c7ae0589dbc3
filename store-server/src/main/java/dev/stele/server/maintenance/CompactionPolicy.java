// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.maintenance;

import java.time.Duration;
import java.util.Locale;

/**
 * How much history a leader keeps. History is compacted when it exceeds any of the limits.
 *
 * @param keepAge the age up to which history stays readable, up to a year; zero for no limit by age
 * @param keepRevisions how many of the latest revisions stay readable; 0 for no limit by their
 *     number
 * @param keepBytes the most disk space for readable history; 0 for no limit by size
 * @param followsEtcd whether history is also compacted as far as etcd clients have compacted it
 * @param interval how often the limits by age and number are applied, and how much recent history
 *     the compactions of etcd clients leave; zero for continuously, and none
 */
public record CompactionPolicy(
    Duration keepAge, long keepRevisions, long keepBytes, boolean followsEtcd, Duration interval) {
  /** The maximum retention period. */
  public static final Duration AGE_MAX = Duration.ofDays(366);

  private static final Duration STANDARD_AGE = Duration.ofHours(1);
  private static final long STANDARD_REVISIONS = 1_000_000;
  private static final long STANDARD_BYTES = 4L << 30;

  /**
   * Checks each part.
   *
   * @throws IllegalArgumentException naming the part, its value, and what is allowed
   */
  public CompactionPolicy {
    if (keepAge.isNegative() || keepAge.compareTo(AGE_MAX) > 0) {
      throw new IllegalArgumentException(
          String.format(
              Locale.ROOT,
              "keepAge is %d ms, but must be between 0 and %d ms",
              keepAge.toMillis(),
              AGE_MAX.toMillis()));
    }
    if (keepRevisions < 0) {
      throw new IllegalArgumentException("keepRevisions: " + keepRevisions + " is negative");
    }
    if (keepBytes < 0) {
      throw new IllegalArgumentException("keepBytes: " + keepBytes + " is negative");
    }
  }

  /** A policy that ignores the compactions of etcd clients. */
  public CompactionPolicy(Duration keepAge, long keepRevisions, long keepBytes) {
    this(keepAge, keepRevisions, keepBytes, false, Duration.ZERO);
  }

  /** Configurations turn automatic compaction off by setting the two other limits to zero. */
  boolean limitsSize() {
    return keepBytes > 0 && (keepRevisions > 0 || !keepAge.isZero());
  }

  /** The default policy. */
  public static CompactionPolicy standard() {
    return new CompactionPolicy(STANDARD_AGE, STANDARD_REVISIONS, STANDARD_BYTES);
  }
}
