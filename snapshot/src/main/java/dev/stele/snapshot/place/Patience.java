// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot.place;

import java.time.Duration;

/** The timeout for a transfer to or from a place, which grows with its size. */
public final class Patience {
  /** The base timeout of every transfer. */
  public static final Duration START = Duration.ofSeconds(30);

  /** The minimum average throughput. */
  public static final long MIN_BYTES_A_SECOND = 256 << 10;

  private Patience() {}

  /** The timeout for this many bytes. */
  public static Duration of(long bytes) {
    return START.plusMillis(bytes * 1_000 / MIN_BYTES_A_SECOND);
  }
}
