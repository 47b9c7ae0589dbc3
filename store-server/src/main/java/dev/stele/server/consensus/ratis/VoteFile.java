// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.common.DurableFiles;
import dev.stele.server.port.LogPosition;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The file in which Ratis keeps this node's term and vote, and a second name for it.
 *
 * <p>Ratis writes a new file and renames it to the old one's name. If the disk is full, it renames
 * the new file although that is empty. The old one would be gone then, and the node could never
 * start again. So the file has a second name, which needs no room on the disk.
 */
final class VoteFile {
  /** Ratis's name for it. */
  static final String NAME = "raft-meta";

  private static final String KEPT = "raft-meta.told";
  private static final Pattern TERM = Pattern.compile("^term=(\\d+)$", Pattern.MULTILINE);

  private VoteFile() {}

  /**
   * Gives the present file its second name, before another node is told of what is in it. The
   * caller syncs {@code current} afterwards. Some file systems have no second names: then there is
   * none.
   */
  static void keep(Path current) throws IOException {
    Path kept = current.resolve(KEPT);
    Path next = current.resolve(KEPT + DurableFiles.UNFINISHED);
    // Left by a crash, or by a rename of a file to its own second name, which does nothing.
    Files.deleteIfExists(next);
    try {
      Files.createLink(next, current.resolve(NAME));
    } catch (IOException | UnsupportedOperationException noLinks) {
      // An older vote must not come back in place of this one.
      Files.deleteIfExists(kept);
      return;
    }
    if (Files.size(next) == 0) {
      throw new IOException(NAME + " is empty");
    }
    DurableFiles.REAL.rename(next, kept);
  }

  /**
   * If the file is empty, puts back what other nodes were told last. Returns whether it did.
   *
   * @param durable the last entry that the store has on the disk
   * @throws DamagedLogException if that is not known. An earlier release may have voted after the
   *     second name was given, and a vote is never older than the log
   */
  static boolean restore(Path current, LogPosition durable) throws IOException {
    Path file = current.resolve(NAME);
    if (Files.size(file) > 0) {
      return false;
    }
    Path kept = current.resolve(KEPT);
    String votes = Files.exists(kept) ? Files.readString(kept) : "";
    Matcher term = TERM.matcher(votes);
    if (!term.find() || Long.parseLong(term.group(1)) < durable.term()) {
      throw DamagedLogException.in(current, "the file with this node's term and vote is empty");
    }
    DurableFiles.REAL.replace(file, votes.getBytes(StandardCharsets.UTF_8));
    return true;
  }
}
