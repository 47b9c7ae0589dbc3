// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The result of a load run. It counts what completed in the measured time; with a rate, all that
 * was due in it.
 *
 * @param seconds measured time
 * @param operations operations that succeeded
 * @param opsPerSecond of those that succeeded in the measured time
 * @param errors failures by reason
 * @param unknown failures whose outcome is unknown; they are in {@code errors} too
 * @param longestGapMillis the longest time without any success, all clients together
 * @param verification the check of the writes; null if it was not requested
 */
public record LoadReport(
    LoadOptions options,
    int connections,
    double seconds,
    long operations,
    double opsPerSecond,
    Latency latency,
    Map<String, Long> errors,
    long unknown,
    long longestGapMillis,
    @Nullable Verification verification) {

  /**
   * Latencies of successful operations in microseconds, measured from the call or, with a rate,
   * from when they were due; all 0 if none succeeded.
   */
  public record Latency(
      long p50Micros,
      long p90Micros,
      long p99Micros,
      long p999Micros,
      long maxMicros,
      double meanMicros) {}

  /**
   * Whether every acknowledged write took effect exactly once, by the history of each key. Writes
   * of the warm-up are included.
   *
   * @param keys keys that were read back
   * @param acknowledged writes that were acknowledged
   * @param unknownDone writes of unknown outcome that took effect, once
   * @param unknownNotDone writes of unknown outcome that did not
   * @param lost keys that lack an acknowledged write
   * @param twice keys of which a write took effect twice
   * @param phantoms keys that hold a write which was reported as not done
   * @param wentBack keys of which a later write got a lower or equal revision
   * @param foreign keys that another program wrote meanwhile
   * @param unread keys that could not be read back
   * @param examples some of the faulty keys
   */
  public record Verification(
      int keys,
      long acknowledged,
      long unknownDone,
      long unknownNotDone,
      int lost,
      int twice,
      int phantoms,
      int wentBack,
      int foreign,
      int unread,
      List<String> examples) {
    /** Whether no key is faulty. */
    public boolean holds() {
      return lost + twice + phantoms + wentBack + foreign + unread == 0;
    }
  }
}
