// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.lock;

import dev.stele.client.Fact;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The stored form of a ShedLock lock. Instances of different releases share it, so a reader ignores
 * appended properties.
 *
 * @param holder unique to one acquisition
 * @param sinceMillis the start on the cluster's wall clock, or {@link #THIS_WRITE}
 * @param forMillis how long the lock lasts from then
 */
record JobLock(String holder, long sinceMillis, long forMillis) {
  /** The lock starts at the time that the store gives to its fact. */
  static final long THIS_WRITE = 0;

  /** Longer durations are cut to this, which is 30,000 years. */
  static final long MAX_MILLIS = 999_999_999_999_999L;

  // The application may have no JSON library.
  private static final Pattern JSON =
      Pattern.compile(
          "\\{\"holder\":\"([^\"]+)\",\"sinceMillis\":(\\d{1,15}),\"forMillis\":(\\d{1,15})[,}]");

  /** Reads a lock and resolves its start; empty if the fact is not a lock. */
  static Optional<JobLock> of(Fact<String> fact) {
    Matcher json = JSON.matcher(fact.body());
    if (!json.lookingAt()) {
      return Optional.empty();
    }
    long since = Long.parseLong(json.group(2));
    return Optional.of(
        new JobLock(
            json.group(1),
            since == THIS_WRITE ? fact.timeMillis() : since,
            Long.parseLong(json.group(3))));
  }

  /** A lock without a time, from before feature level 6, does not expire by this clock. */
  boolean isExpiredAt(long nowMillis) {
    return sinceMillis != THIS_WRITE && nowMillis - sinceMillis >= forMillis;
  }

  String json() {
    return "{\"holder\":\"%s\",\"sinceMillis\":%s,\"forMillis\":%s}"
        .formatted(holder, sinceMillis, forMillis);
  }
}
