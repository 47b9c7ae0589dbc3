// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.common.RecoveryAdvice;
import java.io.IOException;
import java.nio.file.Path;

/**
 * The Raft log may lack something that this node has acknowledged. The message says where, and what
 * to do. Nothing was changed. The node does not start, because with such a log it could help to
 * elect a leader that lacks acknowledged writes.
 */
public final class DamagedLogException extends IOException {
  private static final long serialVersionUID = 1L;

  private static final String ADVICE =
      ". The node may have lost acknowledged writes, so it must not start. Put its"
          + " data back as it was at the last shutdown, or "
          + RecoveryAdvice.REPLACE_NODE;

  private DamagedLogException(String message) {
    super(message + ADVICE);
  }

  /** The bytes at {@code offset} of {@code file} are not what was written. */
  static DamagedLogException at(Path file, long offset, String problem) {
    return new DamagedLogException(
        "the Raft log is damaged in " + file + " at offset " + offset + ": " + problem);
  }

  /**
   * Each file in {@code directory} is intact, but the files are inconsistent with each other or
   * with the store.
   */
  static DamagedLogException in(Path directory, String problem) {
    return new DamagedLogException("the Raft log in " + directory + " is incomplete: " + problem);
  }
}
