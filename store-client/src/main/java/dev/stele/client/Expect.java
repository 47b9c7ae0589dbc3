// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

/** A precondition for a write. If it does not hold, the write is rejected and nothing changes. */
public sealed interface Expect {
  /** No condition: writes whether the fact exists or not. */
  static Expect anything() {
    return Anything.INSTANCE;
  }

  /**
   * Requires that the fact has this mod revision. Otherwise the write fails with {@link
   * dev.stele.client.error.CompareFailedException}.
   */
  static AtRevision revision(long revision) {
    return new AtRevision(revision);
  }

  /**
   * Requires that the fact has not changed since it was read. Otherwise the write fails with {@link
   * dev.stele.client.error.CompareFailedException}.
   */
  static AtRevision unchanged(Fact<?> read) {
    return revision(read.modRevision());
  }

  /** Requires that the fact is unchanged since {@code read}, or still absent if it was absent. */
  static Expect unchanged(Got<?> read) {
    return read.fact().isPresent() ? unchanged(read.fact().get()) : absent();
  }

  /**
   * Requires that the fact does not exist. Otherwise the write fails with {@link
   * dev.stele.client.error.AlreadyExistsException}.
   */
  static Expect absent() {
    return Absent.INSTANCE;
  }

  /** See {@link #anything}. */
  enum Anything implements Expect {
    INSTANCE
  }

  /** See {@link #absent}. */
  enum Absent implements Expect {
    INSTANCE
  }

  /**
   * See {@link Expect#revision}.
   *
   * @param revision at least 1
   */
  record AtRevision(long revision) implements Expect {}
}
