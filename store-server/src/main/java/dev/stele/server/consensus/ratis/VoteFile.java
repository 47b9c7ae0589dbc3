// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.common.DurableFiles;
import dev.stele.server.port.LogPosition;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Properties;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.storage.RaftStorageMetadata;

/**
 * The file in which Ratis stores this node's term and vote, and a copy of the latest ones that were
 * sent to another node.
 *
 * <p>Ratis can lose them in two ways. On a full disk, it renames an empty file over its old one.
 * And its election thread writes without the server's lock, so it can overwrite a later term.
 *
 * <p>The copy is no hard link, because that thread may still have the linked file open.
 */
final class VoteFile {
  /** Ratis's name for it. */
  static final String NAME = "raft-meta";

  private static final String KEPT = "raft-meta.told";
  private static final String TERM = "term";
  private static final String VOTED_FOR = "votedFor";

  private VoteFile() {}

  /** Orders the states of a node in time: by term, and within a term a vote comes last. */
  static long rank(long term, boolean voted) {
    return 2 * term + (voted ? 1 : 0);
  }

  static long rank(RaftStorageMetadata vote) {
    return rank(vote.getTerm(), !vote.getVotedFor().toString().isEmpty());
  }

  /**
   * Writes the copy, before {@code vote} is sent to another node. The caller syncs {@code current}
   * afterwards. Writes nothing if the copy is up to date, so a node can start on a full disk.
   */
  static void keep(Path current, RaftStorageMetadata vote) throws IOException {
    Path kept = current.resolve(KEPT);
    if (read(kept).filter(it -> rank(it) >= rank(vote)).isEmpty()) {
      Path next = current.resolve(KEPT + DurableFiles.UNFINISHED);
      // Up to release 1.1.0, a crash can leave a hard link to Ratis's file under this name.
      DurableFiles.REAL.delete(next);
      DurableFiles.REAL.write(next, encode(vote));
      DurableFiles.REAL.rename(next, kept);
    }
  }

  /**
   * If the file is empty, restores it from the copy. Returns whether it did.
   *
   * @param durable the store's last durable entry
   * @throws DamagedLogException if the term and vote are unknown. An earlier release may have voted
   *     after the copy was written, and a vote is never older than the log
   */
  static boolean restoreIfEmpty(Path current, LogPosition durable) throws IOException {
    Path file = current.resolve(NAME);
    if (Files.size(file) > 0) {
      return false;
    }
    Optional<RaftStorageMetadata> kept = read(current.resolve(KEPT));
    if (kept.isEmpty() || kept.get().getTerm() < durable.term()) {
      throw DamagedLogException.in(current, "the file with this node's term and vote is empty");
    }
    DurableFiles.REAL.replace(file, encode(kept.get()));
    return true;
  }

  /** If the file differs from the copy and is no later, restores it. Returns whether it did. */
  static boolean restoreIfOverwritten(Path current) throws IOException {
    Path file = current.resolve(NAME);
    Optional<RaftStorageMetadata> saved = read(file);
    Optional<RaftStorageMetadata> kept = read(current.resolve(KEPT));
    if (saved.isEmpty()
        || kept.isEmpty()
        || kept.equals(saved)
        || rank(kept.get()) < rank(saved.get())) {
      return false;
    }
    DurableFiles.REAL.replace(file, encode(kept.get()));
    return true;
  }

  /** Whether the saved term is below that of {@code entry}, which no node writes. */
  static boolean isBefore(Path current, LogPosition entry) throws IOException {
    return read(current.resolve(NAME)).filter(it -> it.getTerm() >= entry.term()).isEmpty();
  }

  /** Empty if the file is missing or malformed. Ratis refuses to start if its own is malformed. */
  private static Optional<RaftStorageMetadata> read(Path file) throws IOException {
    try (InputStream in = Files.newInputStream(file)) {
      Properties entries = new Properties();
      entries.load(in);
      long term = Long.parseLong(entries.getProperty(TERM, ""));
      return Optional.ofNullable(entries.getProperty(VOTED_FOR))
          .map(id -> RaftStorageMetadata.valueOf(term, RaftPeerId.valueOf(id)));
    } catch (NoSuchFileException | IllegalArgumentException unusable) {
      return Optional.empty();
    }
  }

  private static byte[] encode(RaftStorageMetadata vote) throws IOException {
    Properties entries = new Properties();
    entries.setProperty(TERM, Long.toString(vote.getTerm()));
    entries.setProperty(VOTED_FOR, vote.getVotedFor().toString());
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    entries.store(bytes, "");
    return bytes.toByteArray();
  }
}
