// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.common.DurableFiles;
import dev.stele.server.consensus.ratis.RaftDirectory.Installed;
import dev.stele.server.consensus.ratis.RaftLogChecker.Segment;
import dev.stele.server.port.LogPosition;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.thirdparty.com.google.protobuf.InvalidProtocolBufferException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The file in which Ratis keeps the last configuration that it applied. A write to a full disk
 * leaves it empty, and Ratis then does not start. Without the file, Ratis falls back on the first
 * peers unless the log has a configuration, so a node could elect itself without a quorum.
 */
final class ConfigurationFile {
  private static final Logger LOG = LoggerFactory.getLogger(ConfigurationFile.class);

  private final Path raft;
  private final Path current;
  private final Path file;

  ConfigurationFile(Path raft, String group) {
    this.raft = raft;
    this.current = raft.resolve(group).resolve("current");
    this.file = raft.resolve(group).resolve(RaftLogChecker.CONFIGURATION);
  }

  /**
   * Whether the file is unusable, and purged entries may have changed the first peers. The node
   * must not fall back on those then, even if its log has a configuration: a leader may truncate
   * that entry.
   */
  boolean isLostAfterPurge(LogPosition durable) throws IOException {
    List<Segment> log = RaftLogChecker.segments(current);
    return !log.isEmpty()
        && log.get(0).first() > 0
        && !isIntact()
        && Installed.at(raft, durable).isEmpty();
  }

  /**
   * If the file is missing or unreadable, recovers the configuration before Ratis starts.
   *
   * @param log its segments in order, already verified
   * @param snapshot the marker, if the store's state is a snapshot
   * @throws DamagedLogException if the configuration is unknown
   */
  void recover(String node, List<Segment> log, LogPosition durable, Optional<Installed> snapshot)
      throws IOException {
    if (isIntact()) {
      return;
    }
    List<LogEntryProto> entries = configurations(log);
    Optional<byte[]> applied =
        entries.stream()
            .filter(entry -> entry.getIndex() <= durable.index())
            .reduce((earlier, later) -> later)
            .map(LogEntryProto::toByteArray);
    boolean isComplete = log.isEmpty() ? durable.index() < 0 : log.get(0).first() == 0;
    if (applied.isEmpty() && !isComplete) {
      if (entries.isEmpty() && snapshot.isEmpty()) {
        throw DamagedLogException.in(
            current,
            file.getFileName() + ", which lists the cluster's nodes, is missing or unreadable");
      }
      applied = snapshot.map(it -> it.configuration().unsafeArray()).filter(it -> it.length > 0);
    }
    if (applied.isPresent()) {
      DurableFiles.REAL.replace(file, applied.get());
    } else if (!Files.deleteIfExists(file)) {
      // A node that has applied no configuration has no file.
      return;
    }
    LOG.atWarn()
        .addKeyValue("node", node)
        .log("{} is missing or unreadable; using the configuration in the log or snapshot", file);
  }

  /** Throws if Ratis has failed to write the file. Ratis itself only logs that, and stops. */
  void requireWritten() throws IOException {
    try {
      if (Files.size(file) == 0) {
        throw new IOException("a failed write has left " + file + " empty");
      }
    } catch (NoSuchFileException ignored) {
      // No configuration has been applied yet.
    }
  }

  private boolean isIntact() throws IOException {
    try {
      LogEntryProto entry = LogEntryProto.parseFrom(Files.readAllBytes(file));
      return entry.getConfigurationEntry().getPeersCount() > 0;
    } catch (NoSuchFileException | InvalidProtocolBufferException unusable) {
      return false;
    }
  }

  private static List<LogEntryProto> configurations(List<Segment> log) throws IOException {
    List<LogEntryProto> entries = new ArrayList<>();
    for (Segment segment : log) {
      try (RaftLogSegment records = RaftLogSegment.openReadOnly(segment.path())) {
        long offset = RaftLogSegment.HEADER_BYTES;
        for (long index = segment.first(); index <= segment.last(); index++) {
          LogEntryProto entry = records.entry(offset);
          if (entry.hasConfigurationEntry()) {
            entries.add(entry);
          }
          offset = records.stated(offset).orElseThrow().end();
        }
      }
    }
    return entries;
  }
}
