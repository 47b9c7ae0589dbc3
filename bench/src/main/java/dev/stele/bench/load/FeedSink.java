// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import java.nio.ByteBuffer;

/** Receives the events of a stream. Called by one thread at a time, which must not block. */
public interface FeedSink {
  /** The watch {@code id} has begun. */
  void created(int id);

  /**
   * A key that the watch {@code id} sees was written.
   *
   * @param value as it was put
   */
  void written(int id, long revision, ByteBuffer value);

  /** The watch {@code id} has ended, or the whole stream if it is negative. */
  void ended(int id, String why);
}
