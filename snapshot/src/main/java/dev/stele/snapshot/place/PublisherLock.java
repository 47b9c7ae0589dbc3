// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot.place;

import java.io.IOException;
import java.time.Duration;

/** Ensures that only one publisher is active at a time. */
public interface PublisherLock {
  /**
   * Takes the lock.
   *
   * @param wait how long to wait if another publisher has it; zero: not at all
   * @return whether this publisher has the lock now
   */
  boolean acquire(Duration wait) throws IOException, InterruptedException;

  /** Whether this publisher still has the lock. Does not block. */
  boolean isHeld();
}
