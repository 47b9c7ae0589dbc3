// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.error;

import java.time.Duration;

/** A replica's state is older than the allowed staleness. The replica keeps trying to catch up. */
public final class StaleException extends UnavailableException {
  private static final long serialVersionUID = 1;

  private final Duration age;

  public StaleException(Duration age, Duration atMost) {
    super(
        Reason.NO_QUORUM,
        "the replica's state is " + age + " old, but at most " + atMost + " is allowed",
        null,
        null);
    this.age = age;
  }

  /** The age of the state. */
  public Duration age() {
    return age;
  }
}
