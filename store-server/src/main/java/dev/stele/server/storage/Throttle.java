// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

/** Slows down background work. */
@FunctionalInterface
interface Throttle {
  /**
   * Is called between two steps. Returns when the next one may begin.
   *
   * @return false if there is to be none
   */
  boolean next() throws InterruptedException;
}
