// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import java.time.Duration;

/**
 * The settings of a load run.
 *
 * @param operation what each client repeats
 * @param clients logical clients; each has one operation in flight at a time
 * @param warmup time before anything is measured
 * @param duration measured time
 * @param valueBytes bytes of each value, 16 to 200,000: the first 16 identify the write
 * @param keys number of keys, which the clients divide among themselves; at least one per client
 * @param prefix the key prefix
 * @param verify whether to check every acknowledged write at the end; writes only
 * @param rate total operations per second, up to {@link Schedule#RATE_MAX}; 0: as fast as they
 *     complete
 */
public record LoadOptions(
    LoadOperation operation,
    int clients,
    Duration warmup,
    Duration duration,
    int valueBytes,
    int keys,
    String prefix,
    boolean verify,
    int rate) {
  public static final int CLIENTS_MAX = 10_000;

  /** The maximum number of keys: a kind's default limit. */
  public static final int KEYS_MAX = 100_000;

  /** The smallest and the greatest number of bytes of a value. */
  public static final int VALUE_BYTES_MIN = ValueHeader.BYTES;

  /** See {@link #VALUE_BYTES_MIN}. */
  public static final int VALUE_BYTES_MAX = 200_000;

  /** Checks the ranges; the exception message is shown to the user. */
  public LoadOptions {
    Ranges.within("clients", clients, 1, CLIENTS_MAX);
    Ranges.within("keys", keys, clients, KEYS_MAX);
    Ranges.within("value bytes", valueBytes, VALUE_BYTES_MIN, VALUE_BYTES_MAX);
    Ranges.within("rate", rate, 0, Schedule.RATE_MAX);
    Ranges.durations(warmup, duration);
    if (verify && operation != LoadOperation.PUT) {
      throw new IllegalArgumentException("only writes can be verified");
    }
  }

  String key(int index) {
    return Driver.key(prefix, index);
  }
}
