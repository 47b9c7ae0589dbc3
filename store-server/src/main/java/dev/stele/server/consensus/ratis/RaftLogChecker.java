// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.common.DurableFiles;
import dev.stele.server.consensus.ratis.RaftDirectory.Installed;
import dev.stele.server.consensus.ratis.RaftLogSegment.LogTail;
import dev.stele.server.consensus.ratis.RaftLogSegment.Whole;
import dev.stele.server.port.LogPosition;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks the log before Ratis opens it. It repairs what a crash can leave behind: a torn last
 * record and an incomplete purge. It also deletes {@link StaleSegments}. Any other corruption is
 * rejected. Ratis would silently accept some of it, such as a closed segment that is too short, or
 * a length so wrong that the file seems to end within the record.
 *
 * <p>The open segment is also rewritten and synced. Its content may be only in the page cache,
 * because the process exited before a sync or after a failed one, but Ratis assumes that everything
 * it finds was synced.
 *
 * <p>Removing a torn last record loses nothing that this node acknowledged: the node neither
 * acknowledges nor applies an entry before syncing it. For the same reason, a log that ends before
 * the store's applied position is corrupt. {@link LogTail} determines whether a record was never
 * complete.
 *
 * <p>If the store's state is a snapshot from a peer, as marked by {@link Installed}, the log need
 * not contain the entries that led to it. In that case the whole old log is removed. It lacks a
 * committed entry or has a conflicting one, and nothing after such an entry was ever promised to
 * anyone.
 *
 * <p>Ratis writes records in order over zeros, and syncs before it acknowledges. A torn write
 * therefore leaves zeros, whereas a later bit flip leaves a complete record with a bad checksum.
 */
public final class RaftLogChecker {
  /** Where Ratis keeps the last configuration that it applied. */
  static final String CONFIGURATION = "current/raft-meta.conf";

  private static final Logger LOG = LoggerFactory.getLogger(RaftLogChecker.class);
  private static final Pattern CLOSED = Pattern.compile("log_(\\d+)-(\\d+)");
  private static final Pattern OPEN = Pattern.compile("log_inprogress_(\\d+)");

  private final String node;
  private final Path raft;
  private final String group;
  private final Path current;
  private final LogPosition durable;

  /**
   * @param raft the directory with all of Ratis's files; may be empty
   * @param group id of the Raft group
   * @param durable the store's durable position
   */
  RaftLogChecker(String node, Path raft, String group, LogPosition durable) {
    this.node = node;
    this.raft = raft;
    this.group = group;
    this.current = raft.resolve(group).resolve("current");
    this.durable = durable;
  }

  /**
   * Blocks on the disk while it reads the whole log.
   *
   * @throws DamagedLogException when the log may lack something that this node acknowledged
   */
  void run() throws IOException {
    refuseOtherGroups();
    List<Segment> segments = segments(current);
    if (!DurableFiles.exists(current.resolve(VoteFile.NAME))) {
      if (durable.index() >= 0 || !segments.isEmpty()) {
        throw DamagedLogException.in(current, "the file with this node's term and vote is missing");
      }
      return;
    }
    VoteFile.restoreIfEmpty(node, current, durable);
    List<Segment> stale = stale(segments);
    segments = segments.stream().filter(it -> !stale.contains(it)).toList();
    Optional<Installed> copy = Installed.at(raft, durable);
    if (copy.isPresent()) {
      segments = fitToCopy(segments, copy.get());
    }
    List<Segment> read = new ArrayList<>();
    for (Segment segment : segments) {
      read(segment).ifPresent(read::add);
    }
    read = finishPurge(read);
    if (read.stream().filter(Segment::open).count() > 1) {
      throw DamagedLogException.in(current, "it has more than one open segment");
    }
    fitsStore(read, copy.isPresent());
    new ConfigurationFile(raft, group).recover(node, read, durable, copy);
    delete(stale, "an earlier copy of the directory");
    Installed.forgetBefore(raft, durable);
    // Comes last, because an old term is also how an incomplete copy of the directory is detected.
    VoteFile.restoreIfOverwritten(node, current);
  }

  private List<Segment> fitToCopy(List<Segment> segments, Installed copy) throws IOException {
    boolean followsIt = !segments.isEmpty() && segments.get(0).first() > durable.index();
    // Files of two moments must be refused, because the later ones may have been acknowledged.
    boolean mayFollowIt =
        segments.stream().filter(Segment::open).count() > 1
            && segments.stream().anyMatch(it -> it.first() == durable.index() + 1);
    if (followsIt || mayFollowIt || StaleSegments.contains(segments, durable)) {
      return segments;
    }
    new ConfigurationFile(raft, group).install(copy);
    // Delete the last file first: what a crash leaves must not look as if it followed the copy.
    for (int i = segments.size() - 1; i >= 0; i--) {
      Files.delete(segments.get(i).path());
    }
    DurableFiles.REAL.sync(current);
    LOG.atInfo()
        .addKeyValue("node", node)
        .addKeyValue("index", durable.index())
        .addKeyValue("files", segments.size())
        .log("restarting the Raft log after the snapshot at index {}", durable.index());
    return List.of();
  }

  /**
   * An interrupted second copy looks the same as a complete one, and so does an older copy over
   * newer files. But they may lack entries or votes.
   */
  private List<Segment> stale(List<Segment> segments) throws IOException {
    List<Segment> stale = StaleSegments.among(segments, durable);
    if (stale.isEmpty()) {
      return stale;
    }
    Segment last = segments.get(segments.size() - 1);
    LogPosition end = StaleSegments.end(last);
    if (VoteFile.isBefore(current, end)) {
      throw DamagedLogException.in(current, "this node's term and vote are older than its log");
    }
    boolean hasItsVote =
        StaleSegments.predate(stale, durable, end.term())
            || StoppedLog.nodes(raft).equals(List.of(node));
    if (!hasItsVote || StaleSegments.isTorn(last)) {
      throw DamagedLogException.in(
          current,
          "it has files of two copies, and the later copy may be incomplete. Copy the stopped"
              + " node's directory again, with 'rsync -a --delete --checksum'");
    }
    return stale;
  }

  private void delete(List<Segment> leftOvers, String origin) throws IOException {
    for (Segment leftOver : leftOvers) {
      LOG.atWarn()
          .addKeyValue("node", node)
          .addKeyValue("file", leftOver.path())
          .log("deleting {}, which {} left behind", leftOver.path(), origin);
      Files.delete(leftOver.path());
    }
  }

  /**
   * Refuses logs of other groups: Ratis would open them all, and apply all of them to the one
   * store.
   */
  private void refuseOtherGroups() throws IOException {
    if (!DurableFiles.exists(raft)) {
      return;
    }
    try (Stream<Path> folders = Files.list(raft)) {
      Optional<Path> other =
          folders
              .filter(Files::isDirectory)
              .filter(
                  folder -> RaftDirectory.FOLDER.matcher(folder.getFileName().toString()).matches())
              .filter(folder -> !folder.getFileName().toString().equals(group))
              .findFirst();
      if (other.isPresent()) {
        throw DamagedLogException.in(raft, other.get() + " is the Raft log of another cluster");
      }
    }
  }

  /**
   * One file of the log.
   *
   * @param last index of its last entry, as far as it is known
   */
  record Segment(Path path, long first, long last, boolean open) {}

  static List<Segment> segments(Path current) throws IOException {
    if (!DurableFiles.exists(current)) {
      return List.of();
    }
    List<Segment> segments = new ArrayList<>();
    try (Stream<Path> files = Files.list(current)) {
      for (Path file : files.toList()) {
        String name = file.getFileName().toString();
        Matcher closed = CLOSED.matcher(name);
        Matcher open = OPEN.matcher(name);
        if (closed.matches()) {
          segments.add(
              new Segment(
                  file, Long.parseLong(closed.group(1)), Long.parseLong(closed.group(2)), false));
        } else if (open.matches()) {
          long first = Long.parseLong(open.group(1));
          segments.add(new Segment(file, first, first - 1, true));
        }
      }
    }
    segments.sort(Comparator.comparingLong(Segment::first).thenComparing(Segment::open));
    return List.copyOf(segments);
  }

  /** Reads a file of the log. Returns it with its true last entry; empty when it has no entries. */
  private Optional<Segment> read(Segment segment) throws IOException {
    try (RaftLogSegment file = RaftLogSegment.open(segment.path())) {
      if (!file.hasHeader()) {
        return withoutHeader(segment, file);
      }
      long offset = RaftLogSegment.HEADER_BYTES;
      long next = segment.first();
      while (offset < file.size() && (segment.open() || next <= segment.last())) {
        Optional<Whole> whole = file.whole(offset);
        if (whole.isEmpty()) {
          break;
        }
        if (whole.get().index() != next) {
          throw DamagedLogException.at(
              segment.path(),
              offset,
              "expected entry " + next + ", but found entry " + whole.get().index());
        }
        offset = whole.get().end();
        next++;
      }
      if (segment.open()) {
        repair(file, offset, next);
        file.writeAgain(offset);
      } else if (next <= segment.last()) {
        throw DamagedLogException.at(
            segment.path(), offset, "entry " + next + " is incomplete in a closed segment");
      }
      return next == segment.first()
          ? Optional.empty()
          : Optional.of(new Segment(segment.path(), segment.first(), next - 1, segment.open()));
    }
  }

  /**
   * Checks a file without a header. The header is synced before the first record is written, so an
   * open file without one has no entries. Ratis removes it.
   */
  private static Optional<Segment> withoutHeader(Segment segment, RaftLogSegment file)
      throws IOException {
    if (!segment.open() || file.contentEnd(0) >= RaftLogSegment.HEADER_BYTES) {
      throw DamagedLogException.at(segment.path(), 0, "the file has no valid segment header");
    }
    return Optional.empty();
  }

  private void repair(RaftLogSegment file, long offset, long index) throws IOException {
    LogTail tail = new LogTail(file, offset, index);
    if (tail.isEmpty()) {
      return;
    }
    if (index <= durable.index()) {
      throw DamagedLogException.at(
          file.path(), offset, "entry " + index + " is incomplete, but the store has applied it");
    }
    Optional<String> damage = tail.damage();
    if (damage.isPresent()) {
      throw DamagedLogException.at(
          file.path(), offset, "entry " + index + " is invalid: " + damage.get());
    }
    LOG.atWarn()
        .addKeyValue("node", node)
        .addKeyValue("file", file.path())
        .addKeyValue("offset", offset)
        .addKeyValue("bytes", tail.length())
        .addKeyValue("index", index)
        .log("truncating an incomplete record at the end of the Raft log");
    file.cut(offset);
  }

  /**
   * Completes a purge. Ratis deletes purged files one by one, oldest first. Files that it failed to
   * delete remain, a power loss may bring others back, and the next purge leaves a gap after them.
   * The entries before a gap are not needed. If the store has applied the entries in the gap, a
   * purge caused it; otherwise the log is corrupt.
   */
  private List<Segment> finishPurge(List<Segment> segments) throws IOException {
    List<Segment> kept = segments;
    for (int i = 1; i < segments.size(); i++) {
      Segment before = segments.get(i - 1);
      Segment after = segments.get(i);
      if (after.first() == before.last() + 1) {
        continue;
      }
      if (after.first() <= before.last() || after.first() - 1 > durable.index()) {
        throw DamagedLogException.in(
            current,
            "entry "
                + before.last()
                + " is followed by entry "
                + after.first()
                + " in "
                + after.path().getFileName());
      }
      kept = segments.subList(i, segments.size());
    }
    delete(segments.subList(0, segments.size() - kept.size()), "an interrupted log purge");
    return kept;
  }

  private void fitsStore(List<Segment> segments, boolean copied) throws DamagedLogException {
    if (segments.isEmpty()) {
      if (durable.index() >= 0 && !copied) {
        throw DamagedLogException.in(
            current, "it is empty, but the store has applied entry " + durable.index());
      }
      return;
    }
    long first = segments.get(0).first();
    long last = segments.get(segments.size() - 1).last();
    if (first > durable.index() + 1) {
      throw DamagedLogException.in(
          current,
          "it starts at entry " + first + ", but the store has not applied all earlier entries");
    }
    if (last < durable.index()) {
      throw DamagedLogException.in(
          current,
          "it ends at entry " + last + ", but the store has applied entry " + durable.index());
    }
  }
}
