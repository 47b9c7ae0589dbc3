// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

/**
 * A token bucket that limits the retries of all of a client's requests. Each retry takes one token.
 * When the bucket is empty, a failed request is not retried, except for a write with an unknown
 * outcome, which waits for a token within its timeout.
 *
 * @param burst the bucket's capacity, 0 to 1,000,000
 * @param perSecond the tokens added per second, 0 to 1,000,000
 */
public record RetryBudget(int burst, int perSecond) {
  /** The maximum for both values. */
  public static final int MAX = 1_000_000;

  private static final RetryBudget DEFAULT = new RetryBudget(1_024, 512);
  private static final RetryBudget NONE = new RetryBudget(0, 0);

  public RetryBudget {
    check("burst", burst);
    check("perSecond", perSecond);
  }

  /**
   * A burst of 1,024 retries and 512 per second: enough for a thousand callers during an election.
   */
  public static RetryBudget standard() {
    return DEFAULT;
  }

  /** No retries. */
  public static RetryBudget none() {
    return NONE;
  }

  private static void check(String name, int value) {
    if (value < 0 || value > MAX) {
      throw new IllegalArgumentException(
          name + " must be between 0 and " + MAX + ", but is " + value);
    }
  }
}
