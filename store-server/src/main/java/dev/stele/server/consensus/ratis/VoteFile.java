// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.common.DurableFiles;
import dev.stele.server.port.LogPosition;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.ratis.server.storage.RaftStorageMetadata;

/**
 * The file in which Ratis stores this node's term and vote, and a hard link to it.
 *
 * <p>Ratis writes a new file and renames it over the old one. If the disk is full, it renames the
 * new file even though it is empty. The old file would then be lost, and the node could never start
 * again. So the file has a hard link, which needs no disk space.
 */
final class VoteFile {
  /** Ratis's name for it. */
  static final String NAME = "raft-meta";

  private static final String KEPT = "raft-meta.told";
  private static final Pattern TERM = Pattern.compile("^term=(\\d+)$", Pattern.MULTILINE);

  private VoteFile() {}

  /**
   * Creates the hard link to the current file, before its content is sent to another node. The
   * caller syncs {@code current} afterwards. No link is created if the file system does not support
   * hard links.
   */
  static void keep(Path current) throws IOException {
    Path kept = current.resolve(KEPT);
    Path next = current.resolve(KEPT + DurableFiles.UNFINISHED);
    // Left by a crash, or by renaming a file onto its own hard link, which does nothing.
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
   * Replaces {@link #keep} on Windows. There, Ratis could not replace its file while a link to it
   * is open, and only the sync of a file makes Ratis's rename durable.
   */
  static void keepCopy(Path current, RaftStorageMetadata vote) throws IOException {
    Properties entries = new Properties();
    entries.setProperty("term", Long.toString(vote.getTerm()));
    entries.setProperty("votedFor", vote.getVotedFor().toString());
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    entries.store(bytes, "");
    DurableFiles.REAL.replace(current.resolve(KEPT), bytes.toByteArray());
  }

  /**
   * If the file is empty, restores the term and vote last sent to other nodes. Returns whether it
   * did.
   *
   * @param durable the store's last durable entry
   * @throws DamagedLogException if they are unknown. An earlier release may have voted after the
   *     hard link was created, and a vote is never older than the log
   */
  static boolean restore(Path current, LogPosition durable) throws IOException {
    Path file = current.resolve(NAME);
    if (Files.size(file) > 0) {
      return false;
    }
    Path kept = current.resolve(KEPT);
    String votes = DurableFiles.exists(kept) ? Files.readString(kept) : "";
    Matcher term = TERM.matcher(votes);
    if (!term.find() || Long.parseLong(term.group(1)) < durable.term()) {
      throw DamagedLogException.in(current, "the file with this node's term and vote is empty");
    }
    DurableFiles.REAL.replace(file, votes.getBytes(StandardCharsets.UTF_8));
    return true;
  }

  /** Whether the saved term is below that of {@code entry}, which no node writes. */
  static boolean isBefore(Path current, LogPosition entry) throws IOException {
    Matcher term = TERM.matcher(Files.readString(current.resolve(NAME)));
    return !term.find() || Long.parseLong(term.group(1)) < entry.term();
  }
}
