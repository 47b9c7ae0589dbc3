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
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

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

  private static final Logger LOG = LoggerFactory.getLogger(VoteFile.class);

  private VoteFile() {}

  /** Whether {@code one} has a later term than {@code other}, or adds a vote to the same term. */
  static boolean isLater(RaftStorageMetadata one, RaftStorageMetadata other) {
    return one.getTerm() == other.getTerm()
        ? hasVote(one) && !hasVote(other)
        : one.getTerm() > other.getTerm();
  }

  private static boolean hasVote(RaftStorageMetadata state) {
    return !state.getVotedFor().toString().isEmpty();
  }

  /**
   * Writes the copy, before {@code vote} is sent to another node. The caller syncs {@code current}
   * afterwards. Needs no disk space if the copy is up to date, as it usually is at startup.
   */
  static void keep(DurableFiles disk, Path current, RaftStorageMetadata vote) throws IOException {
    Path kept = current.resolve(KEPT);
    if (read(kept).filter(it -> it.equals(vote) || isLater(it, vote)).isEmpty()) {
      Path next = current.resolve(KEPT + DurableFiles.UNFINISHED);
      // Up to release 1.1.0, a crash can leave a hard link to Ratis's file under this name.
      disk.delete(next);
      disk.write(next, encode(vote));
      disk.rename(next, kept);
    }
  }

  /**
   * If the file is empty, restores it from the copy.
   *
   * @param durable the store's last durable entry
   * @throws DamagedLogException if the term and vote are unknown. An earlier release may have voted
   *     after the copy was written, and a vote is never older than the log
   */
  static void restoreIfEmpty(String node, Path current, LogPosition durable) throws IOException {
    if (Files.size(current.resolve(NAME)) > 0) {
      return;
    }
    Optional<RaftStorageMetadata> kept = read(current.resolve(KEPT));
    if (kept.isEmpty() || kept.get().getTerm() < durable.term()) {
      throw DamagedLogException.in(current, "the file with this node's term and vote is empty");
    }
    restore(node, current, kept.get(), "it was empty, as after a write to a full disk");
  }

  /** If the file differs from the copy and is no later, restores it. */
  static void restoreIfOverwritten(String node, Path current) throws IOException {
    Optional<RaftStorageMetadata> saved = read(current.resolve(NAME));
    Optional<RaftStorageMetadata> kept = read(current.resolve(KEPT));
    if (saved.isPresent()
        && kept.isPresent()
        && !kept.equals(saved)
        && !isLater(saved.get(), kept.get())) {
      restore(node, current, kept.get(), "an election had overwritten it with " + saved.get());
    }
  }

  private static void restore(String node, Path current, RaftStorageMetadata vote, String why)
      throws IOException {
    DurableFiles.REAL.replace(current.resolve(NAME), encode(vote));
    LOG.atWarn()
        .addKeyValue("node", node)
        .log("restored the previous term and vote, {}, to {}, because {}", vote, NAME, why);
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
