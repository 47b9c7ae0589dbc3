// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

/** A source of watches. Thread-safe. */
public interface WatchFeed extends AutoCloseable {
  /** Opens a new connection. */
  FeedStream open(FeedSink sink);

  @Override
  void close();
}
