// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.replica;

import dev.stele.client.error.StaleException;
import java.time.Duration;

/**
 * The maximum age of a state that a read accepts.
 *
 * @param atMost not negative
 */
public record Staleness(Duration atMost) {
  public Staleness {
    if (atMost.isNegative()) {
      throw new IllegalArgumentException("atMost must not be negative, but is " + atMost);
    }
  }

  /**
   * Accepts states up to this age.
   *
   * @throws IllegalArgumentException if it is negative
   */
  public static Staleness atMost(Duration age) {
    return new Staleness(age);
  }

  /**
   * Returns {@code view} if it is fresh enough.
   *
   * @throws StaleException if it is older
   */
  public ReplicaView check(ReplicaView view) {
    Duration age = view.age();
    if (age.compareTo(atMost) > 0) {
      throw new StaleException(age, atMost);
    }
    return view;
  }
}
