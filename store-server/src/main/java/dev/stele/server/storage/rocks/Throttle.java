// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage.rocks;

/** Slows down background work. */
@FunctionalInterface
public interface Throttle {
  /**
   * Called between two steps. Returns when the next one may begin.
   *
   * @return false if the work must stop
   */
  boolean next() throws InterruptedException;
}
