// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import dev.stele.bench.load.OpenLoop.Schedule;
import java.time.Duration;
import java.util.Locale;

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
  /** The greatest number of clients. */
  public static final int CLIENTS_MAX = 10_000;

  /** The maximum number of keys: a kind's default limit. */
  public static final int KEYS_MAX = 100_000;

  /** The smallest and the greatest number of bytes of a value. */
  public static final int VALUE_BYTES_MIN = ValueHeader.BYTES;

  /** See {@link #VALUE_BYTES_MIN}. */
  public static final int VALUE_BYTES_MAX = 200_000;

  /** Checks the ranges; the exception message is shown to the user. */
  public LoadOptions {
    within("clients", clients, 1, CLIENTS_MAX);
    within("keys", keys, clients, KEYS_MAX);
    within("value bytes", valueBytes, VALUE_BYTES_MIN, VALUE_BYTES_MAX);
    within("rate", rate, 0, Schedule.RATE_MAX);
    if (duration.isZero() || duration.isNegative() || warmup.isNegative()) {
      throw new IllegalArgumentException("the duration must be positive");
    }
    if (verify && operation != LoadOperation.PUT) {
      throw new IllegalArgumentException("only writes can be verified");
    }
  }

  String key(int index) {
    return prefix + String.format(Locale.ROOT, "%06d", index);
  }

  private static void within(String what, int value, int min, int max) {
    if (value < min || value > max) {
      throw new IllegalArgumentException(
          what + " must be between " + min + " and " + max + ", but is " + value);
    }
  }
}
