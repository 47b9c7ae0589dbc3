// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import java.time.Duration;

/**
 * The settings of a watch run.
 *
 * @param watchers watches that are measured, up to {@link #WATCHERS_MAX}
 * @param stalled additional watches, which read nothing in the measured time
 * @param streams connections for the watches, one stream each; the stalled watches get the same
 *     number again
 * @param ownKeys whether each watch has its own key, rather than all keys
 * @param rate writes per second, whether or not earlier ones were acknowledged
 * @param keys keys that are written in turn; the first {@code watchers} of them are watched when
 *     each watch has its own
 * @param warmup time before anything is measured
 * @param duration measured time
 * @param valueBytes bytes of each value, at least {@link #VALUE_BYTES_MIN}
 * @param prefix the key prefix
 * @param fromRevision the start revision of an additional watch, which is opened when the measured
 *     time begins; 0: no such watch
 */
public record WatchOptions(
    int watchers,
    int stalled,
    int streams,
    boolean ownKeys,
    int rate,
    int keys,
    Duration warmup,
    Duration duration,
    int valueBytes,
    String prefix,
    long fromRevision) {
  /** The greatest number of watches of each sort. */
  public static final int WATCHERS_MAX = 100_000;

  /** The greatest number of connections of each sort. */
  public static final int STREAMS_MAX = 1_000;

  /** The greatest number of writes a second. */
  public static final int RATE_MAX = 100_000;

  /** The minimum value size in bytes: a value contains the time at which its write was due. */
  public static final int VALUE_BYTES_MIN = Long.BYTES;

  public static final int VALUE_BYTES_MAX = 16_000;

  private static final int KEYS_MAX = 100_000;

  /** Checks the ranges; the exception message is shown to the user. */
  public WatchOptions {
    Ranges.within("watchers", watchers, 1, WATCHERS_MAX);
    Ranges.within("stalled", stalled, 0, WATCHERS_MAX);
    Ranges.within("connections", streams, 1, STREAMS_MAX);
    Ranges.within("rate", rate, 1, RATE_MAX);
    Ranges.within("keys", keys, ownKeys ? watchers : 1, KEYS_MAX);
    Ranges.within("value bytes", valueBytes, VALUE_BYTES_MIN, VALUE_BYTES_MAX);
    Ranges.durations(warmup, duration);
    if (fromRevision < 0) {
      throw new IllegalArgumentException("from must not be negative, but is " + fromRevision);
    }
  }

  String key(int index) {
    return Driver.key(prefix, index);
  }

  /** The keys of the watch {@code number}. */
  Selection selection(int number) {
    return ownKeys ? Selection.key(key(number % keys)) : Selection.prefix(prefix);
  }
}
