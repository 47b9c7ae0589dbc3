// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.consensus.entry.DecodedEntry;
import dev.stele.server.consensus.entry.UnsupportedLevelException;
import dev.stele.server.consensus.ratis.RaftDirectory.Installed;
import dev.stele.server.consensus.ratis.RaftLogChecker.Segment;
import dev.stele.server.consensus.ratis.RaftLogSegment.LogTail;
import dev.stele.server.consensus.ratis.RaftLogSegment.Whole;
import dev.stele.server.core.command.EntryEffects;
import dev.stele.server.core.command.EntryRun;
import dev.stele.server.core.model.Limits;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.RaftIds;
import dev.stele.server.port.StateStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.thirdparty.com.google.protobuf.InvalidProtocolBufferException;

/** Reads the Raft log of a node that is not running. It changes no file of that log. */
public final class StoppedLog {
  private final StateStore store;
  private final LogPosition durable;
  private Optional<String> damage = Optional.empty();

  /** Set at an entry that shows that the store has replaced this log by a peer's snapshot. */
  private boolean isObsolete;

  private StoppedLog(StateStore store) {
    this.store = store;
    this.durable = store.applied();
  }

  /**
   * Applies every entry after the state of {@code store}, committed or not.
   *
   * @param store a copy, which no node will use
   * @return why later entries cannot be read; empty if the log was read to its end
   */
  public static Optional<String> replay(Path raft, StateStore store) throws IOException {
    UnsupportedLevelException.check(store.meta(), Limits.FEATURE_LEVEL_MAX);
    Optional<Path> group = group(raft);
    if (group.isEmpty()) {
      return Optional.of(raft + " does not have exactly one Raft log");
    }
    StoppedLog log = new StoppedLog(store);
    List<Segment> segments = RaftLogChecker.segments(group.get().resolve("current"));
    List<Segment> stale = StaleSegments.among(segments, log.durable);
    long end = -1;
    for (Segment segment : segments) {
      boolean isNeeded = segment.open() || segment.last() >= log.durable.index();
      if (isNeeded && !stale.contains(segment) && log.damage.isEmpty() && !log.isObsolete) {
        end = log.read(segment);
      }
    }
    if (log.damage.isEmpty()
        && end < log.durable.index()
        && Installed.at(raft, log.durable).isEmpty()) {
      return Optional.of(
          "the log in "
              + raft
              + " ends before entry "
              + log.durable.index()
              + ", which the store has applied");
    }
    return log.damage;
  }

  /** The ids in the last configuration that the node applied; empty if none is known. */
  public static List<String> nodes(Path raft) throws IOException {
    Optional<Path> file =
        group(raft).map(group -> group.resolve(RaftLogChecker.CONFIGURATION)).filter(Files::exists);
    if (file.isEmpty()) {
      return List.of();
    }
    RaftConfigurationProto nodes;
    try {
      nodes = LogEntryProto.parseFrom(Files.readAllBytes(file.get())).getConfigurationEntry();
    } catch (InvalidProtocolBufferException damaged) {
      // Recovery must go on. It then does not assume that the node is alone.
      return List.of();
    }
    return Stream.of(nodes.getPeersList(), nodes.getOldPeersList(), nodes.getListenersList())
        .flatMap(List::stream)
        .map(peer -> RaftIds.node(peer.getId().toStringUtf8()))
        .distinct()
        .toList();
  }

  private static Optional<Path> group(Path raft) throws IOException {
    if (!Files.isDirectory(raft)) {
      return Optional.empty();
    }
    try (Stream<Path> inside = Files.list(raft)) {
      List<Path> groups =
          inside
              .filter(each -> RaftDirectory.FOLDER.matcher(each.getFileName().toString()).matches())
              .toList();
      return groups.size() == 1 ? Optional.of(groups.get(0)) : Optional.empty();
    }
  }

  /** Returns the index of the last entry that it read. */
  private long read(Segment segment) throws IOException {
    long next = segment.first();
    if (next > store.applied().index() + 1) {
      damage =
          Optional.of(
              "entries "
                  + (store.applied().index() + 1)
                  + " to "
                  + (next - 1)
                  + " are missing before "
                  + segment.path());
      return next - 1;
    }
    try (RaftLogSegment file = RaftLogSegment.openReadOnly(segment.path())) {
      long offset = RaftLogSegment.HEADER_BYTES;
      while (offset < file.size() && !isObsolete) {
        Optional<Whole> whole = file.whole(offset);
        if (whole.isEmpty() || whole.get().index() != next) {
          break;
        }
        if (next == durable.index()) {
          isObsolete = file.term(offset) != durable.term();
        } else if (next > store.applied().index()) {
          apply(file.entry(offset));
        }
        offset = whole.get().end();
        next++;
      }
      if (!isObsolete) {
        String where = "entry " + next + " in " + segment.path() + " is damaged: ";
        damage = damage(segment, file, offset, next).map(where::concat);
      }
    }
    return next - 1;
  }

  /** A torn last record is no damage: the node never acknowledged it. */
  private static Optional<String> damage(
      Segment segment, RaftLogSegment file, long offset, long next) throws IOException {
    if (!segment.open()) {
      return next > segment.last() ? Optional.empty() : Optional.of("it is incomplete");
    }
    LogTail tail = new LogTail(file, offset, next);
    return tail.isEmpty() ? Optional.empty() : tail.damage();
  }

  private void apply(LogEntryProto entry) {
    LogPosition position = new LogPosition(entry.getTerm(), entry.getIndex());
    if (!entry.hasStateMachineLogEntry()) {
      store.commit(position, EntryEffects.none(store.meta()));
      return;
    }
    DecodedEntry decoded =
        StoreStateMachine.EntryBytes.decode(entry.getStateMachineLogEntry().getLogData());
    while (store.applied().index() < position.index()) {
      EntryRun run = new EntryRun(store.latest(), decoded.stamp(), store.progress());
      boolean isComplete = run.decide(decoded.commands(), result -> {});
      EntryEffects effects = run.effects();
      UnsupportedLevelException.check(effects.meta(), Limits.FEATURE_LEVEL_MAX);
      if (isComplete) {
        store.commit(position, effects);
      } else {
        store.commitPart(run.progress(), effects);
      }
    }
  }
}
