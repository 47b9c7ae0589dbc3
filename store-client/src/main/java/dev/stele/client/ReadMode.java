// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

/** The consistency of a read. */
public sealed interface ReadMode {
  /**
   * The read reflects every write that succeeded before it started. The default. Requires a quorum.
   */
  static ReadMode linearizable() {
    return Linearizable.INSTANCE;
  }

  /**
   * Any node responds once it has applied {@code revision}. With {@link StoreClient#lastRevision},
   * reads are monotonic: they never return older data than this client has seen.
   */
  static ReadMode atLeast(long revision) {
    return new AtLeast(revision);
  }

  /**
   * The node responds immediately from its local state. That may be older than what this client has
   * already seen; {@link ResponseInfo#leaderContactAge} bounds the staleness.
   */
  static ReadMode local() {
    return Local.INSTANCE;
  }

  /**
   * The fact as it was at {@code revision}. Fails with {@link
   * dev.stele.client.error.CompactedException} once that revision is compacted.
   */
  static ReadMode at(long revision) {
    return new At(revision);
  }

  /** See {@link #linearizable}. */
  enum Linearizable implements ReadMode {
    INSTANCE
  }

  /** See {@link #local}. */
  enum Local implements ReadMode {
    INSTANCE
  }

  /** See {@link #atLeast}. */
  record AtLeast(long revision) implements ReadMode {}

  /** See {@link #at}. */
  record At(long revision) implements ReadMode {}
}
