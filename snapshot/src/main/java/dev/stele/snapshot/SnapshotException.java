// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot;

import java.io.IOException;

/** A file is not a valid, complete snapshot. The message has the problem and its position. */
public final class SnapshotException extends IOException {
  private static final long serialVersionUID = 1;

  private final Problem problem;
  private final long offset;

  public SnapshotException(Problem problem, long offset, String message) {
    super(
        problem == Problem.ENCRYPTED || problem == Problem.COMPRESSED
            ? message
            : message + ", at byte " + offset);
    this.problem = problem;
    this.offset = offset;
  }

  /** The type of problem. */
  public enum Problem {
    /** The file has no bytes. */
    EMPTY,
    /** The file is not a snapshot. */
    FOREIGN,
    /** A newer release wrote the file, in a format that this one does not know. */
    NEWER,
    /** The file is truncated. */
    TRUNCATED,
    /** Some bytes have changed since the file was written. */
    DAMAGED,
    /** A part of the file is missing, out of order, or from another snapshot. */
    MIXED,
    /** The file is encrypted, and no matching {@link Identities identity} was given. */
    ENCRYPTED,
    /** The file is compressed or an archive, and must be unpacked first. */
    COMPRESSED
  }

  public Problem problem() {
    return problem;
  }

  /** The position of the invalid part, in bytes from the start of the file. */
  public long offset() {
    return offset;
  }
}
