// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.common.DurableFiles;
import dev.stele.server.common.Marker;
import dev.stele.server.consensus.ratis.RaftDirectory.Installed;
import dev.stele.server.consensus.ratis.RaftLogChecker.Segment;
import dev.stele.server.core.model.Bytes;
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

  private static final String LOST =
      "raft-meta.conf, which lists the cluster's nodes, is missing or unreadable, as a full disk"
          + " can leave it";

  private final Path raft;
  private final Path file;

  ConfigurationFile(Path raft, String group) {
    this.raft = raft;
    this.file = raft.resolve(group).resolve(RaftLogChecker.CONFIGURATION);
  }

  /** The content of the file; empty if it is missing. */
  Bytes read() throws IOException {
    try {
      return Bytes.wrap(Files.readAllBytes(file));
    } catch (NoSuchFileException missing) {
      return Bytes.EMPTY;
    }
  }

  /**
   * Whether the file is unusable, although the state at {@code durable} has a configuration. The
   * node must not fall back on the first peers then, even if its log has a later configuration: a
   * leader may truncate that entry.
   */
  boolean isLost(LogPosition durable) throws IOException {
    return lacks(read(), durable);
  }

  /** Refuses a snapshot without its configuration: its receiver would keep an outdated one. */
  void requireKnown(Bytes configuration, LogPosition snapshot) throws IOException {
    if (lacks(configuration, snapshot)) {
      throw new IOException(
          "that node's " + LOST + ". Let the leader change, and then restart that node");
    }
  }

  /** Takes the configuration of the snapshot that replaces the log. */
  void install(Installed snapshot) throws IOException {
    if (lacks(snapshot.configuration(), snapshot.position())) {
      throw DamagedLogException.in(raft, snapshot.file() + " does not list the cluster's nodes");
    }
    if (isIntact(snapshot.configuration())) {
      DurableFiles.REAL.replace(file, snapshot.configuration().unsafeArray());
    }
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
    if (isIntact(read())) {
      return;
    }
    List<LogEntryProto> entries = configurations(log);
    Optional<Bytes> applied =
        entries.stream()
            .filter(entry -> entry.getIndex() <= durable.index())
            .reduce((earlier, later) -> later)
            .map(entry -> Bytes.wrap(entry.toByteArray()))
            .or(() -> snapshot.map(Installed::configuration).filter(ConfigurationFile::isIntact));
    boolean isLost = isLost(durable);
    if (applied.isPresent()) {
      DurableFiles.REAL.replace(file, applied.get().unsafeArray());
    } else if (isLost && entries.isEmpty()) {
      throw DamagedLogException.in(file.getParent(), LOST);
    } else if (!Files.deleteIfExists(file) && !isLost) {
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

  /** Every term begins with a configuration, so only an empty or a restored state has none. */
  private boolean lacks(Bytes configuration, LogPosition state) throws IOException {
    boolean isRestored = state.term() == RestoredLog.STATE_TERM && Marker.GROUP.exists(raft);
    return !isIntact(configuration) && state.index() >= 0 && !isRestored;
  }

  private static boolean isIntact(Bytes configuration) {
    try {
      LogEntryProto entry = LogEntryProto.parseFrom(configuration.unsafeArray());
      return entry.getConfigurationEntry().getPeersCount() > 0;
    } catch (InvalidProtocolBufferException unreadable) {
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
