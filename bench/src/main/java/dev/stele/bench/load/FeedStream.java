// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

/** Any number of watches. Thread-safe. */
public interface FeedStream extends AutoCloseable {
  /**
   * Begins a watch.
   *
   * @param id not negative, not used before
   * @param fromRevision 0: from now on
   */
  void watch(int id, Selection selection, long fromRevision);

  void stall();

  void resume();

  @Override
  void close();
}
