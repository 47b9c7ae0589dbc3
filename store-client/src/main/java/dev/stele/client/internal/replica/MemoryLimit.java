// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.replica;

import dev.stele.client.error.LimitExceededException;
import dev.stele.client.error.Reason;
import java.util.Locale;

/**
 * How much memory the facts of one state may take.
 *
 * @param maxBytes as {@link FactTable#bytes()} counts them
 */
record MemoryLimit(long maxBytes) {
  /**
   * Checks a size.
   *
   * @throws LimitExceededException if it is too large
   */
  void check(long bytes) {
    if (bytes > maxBytes) {
      throw new LimitExceededException(
          Reason.LIMIT_REACHED,
          String.format(
              Locale.ROOT,
              "the selected facts need more memory than the %d bytes that maxBytes allows:"
                  + " select fewer facts, or raise maxBytes, which defaults to a quarter of the"
                  + " heap",
              maxBytes),
          null,
          null);
    }
  }
}
