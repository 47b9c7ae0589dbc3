// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.port.Checkpoints;
import dev.stele.server.port.Checkpoints.Checkpoint;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.Manifest;
import dev.stele.server.port.Ticker;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.CommitInfoProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Removes files of the log once all of their entries are durable in the store and no node needs
 * them.
 *
 * <p>For a node that is behind, or of which nothing is known, only a limited number of bytes and
 * entries is kept. If it needs more when it returns, it copies another node's state. While it does,
 * the entries that it will need afterwards are kept.
 *
 * <p>Ratis could purge by itself. But in two cases it removes entries that a voter needs, which
 * then has to copy a state for nothing:
 *
 * <ul>
 *   <li>A follower that does not know yet how far some voter is ignores that voter. Here such a
 *       voter counts as one that has nothing.
 *   <li>When the slowest voter has everything up to the end of a file, Ratis removes the file. But
 *       the voter's next append must be compared with the last entry in it. Here that entry stays.
 * </ul>
 *
 * <p>Ratis also does not purge while the last entry is durable already, as it is in an idle store.
 * One thread.
 */
final class LogPurger {
  private static final Logger LOG = LoggerFactory.getLogger(LogPurger.class);

  /** The most that is kept for nodes that install a snapshot, unless raft.keep-log is larger. */
  private static final long HELD_BYTES = 4L << 30;

  private static final Pattern CLOSED_FILE = Pattern.compile("log_(\\d+)-(\\d+)");

  private final RaftServer.Division division;
  private final long laggardBytes;
  private final long laggardEntries;
  private final CopyHolds holds;
  private long considered = -1;

  /**
   * @param laggardBytes bytes of segments retained for lagging nodes
   */
  LogPurger(RaftServer.Division division, long laggardBytes, long heapBytes, CopyHolds holds) {
    this.laggardEntries = new LogMemory(heapBytes).laggardEntries();
    this.division = division;
    this.laggardBytes = laggardBytes;
    this.holds = holds;
  }

  /** Purges what may go now that the store is durable up to {@code durable}. */
  void purge(LogPosition durable) {
    if (durable.index() - 1 <= considered) {
      return;
    }
    // A relay's position is unknown, like that of a node that is down.
    long needed = holds.hasRelays() ? -1 : Math.min(durable.index(), slowestCommit());
    List<ClosedFile> files =
        needed < durable.index() || needed - 1 > considered ? files() : List.of();
    long beyond = lastBeyond(files, laggardBytes, laggardEntries);
    long last = Math.min(durable.index() - 1, Math.max(needed - 1, beyond));
    long beyondHolds = lastBeyond(files, Math.max(laggardBytes, HELD_BYTES), 2 * laggardEntries);
    last = Math.min(last, Math.max(holds.first() - 1, beyondHolds));
    if (last <= considered) {
      return;
    }
    considered = last;
    if (files.isEmpty() || files.get(0).last() > last) {
      return;
    }
    LOG.atInfo()
        .addKeyValue("node", division.getId())
        .addKeyValue("upTo", last)
        .addKeyValue("durable", durable.index())
        .addKeyValue("slowestMember", needed)
        .log("purging the Raft log up to index {}", last);
    // A failed purge is logged by Ratis, and its files stay until the next start.
    CompletableFuture<Long> unused = division.getRaftLog().purge(last);
  }

  /**
   * The last entry of the segments that exceed either limit, counting from the newest segment; -1
   * if none does.
   */
  static long lastBeyond(List<ClosedFile> files, long mostBytes, long mostEntries) {
    long bytes = 0;
    long entries = 0;
    for (int i = files.size() - 1; i >= 0; i--) {
      bytes += files.get(i).bytes();
      entries += files.get(i).last() - files.get(i).first() + 1;
      if (bytes > mostBytes || entries > mostEntries) {
        return files.get(i).last();
      }
    }
    return -1;
  }

  /**
   * The commit index of the slowest member, as known to this node; -1 if any member's index is
   * unknown.
   */
  private long slowestCommit() {
    Map<RaftPeerId, Long> commits = new HashMap<>();
    for (CommitInfoProto info : division.getCommitInfos()) {
      commits.put(RaftPeerId.valueOf(info.getServer().getId()), info.getCommitIndex());
    }
    RaftConfiguration configuration = division.getRaftConf();
    return Stream.concat(
            configuration.getAllPeers().stream(),
            configuration.getAllPeers(RaftPeerRole.LISTENER).stream())
        .map(RaftPeer::getId)
        .mapToLong(id -> commits.getOrDefault(id, -1L))
        .min()
        .orElse(-1);
  }

  record ClosedFile(long first, long last, long bytes) {}

  /** In order. */
  private List<ClosedFile> files() {
    Path current = division.getRaftStorage().getStorageDir().getCurrentDir().toPath();
    try (Stream<Path> found = Files.list(current)) {
      List<ClosedFile> files = new ArrayList<>();
      for (Path path : found.toList()) {
        Matcher closed = CLOSED_FILE.matcher(path.getFileName().toString());
        if (closed.matches()) {
          files.add(
              new ClosedFile(
                  Long.parseLong(closed.group(1)), Long.parseLong(closed.group(2)), bytes(path)));
        }
      }
      files.sort(Comparator.comparingLong(ClosedFile::last));
      return files;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static long bytes(Path file) throws IOException {
    try {
      return Files.size(file);
    } catch (NoSuchFileException purgedMeanwhile) {
      return 0;
    }
  }

  /**
   * Retains the entries that a node will need after it installs a snapshot, in the logs of both the
   * leader and the snapshot's source. The hold ends when the downloading node is silent or makes no
   * progress. One thread reports for each follower; any thread may call the rest.
   */
  static final class CopyHolds {
    /** How long entries are retained for a download that makes no progress. */
    static final Duration LONGEST = Duration.ofMinutes(15);

    /** Longer than a node takes to reopen. */
    static final Duration SILENCE_MAX = Duration.ofMinutes(1);

    private static final Logger LOG = LoggerFactory.getLogger(CopyHolds.class);

    /** How long after the last sign of a relay the log is retained for it. */
    static final Duration RELAY_ABSENCE_MAX = Duration.ofHours(1);

    private final Ticker ticker;
    private volatile @Nullable Long relaySeenNanos;
    private final Map<String, Hold> holds = new ConcurrentHashMap<>();
    private final Map<Object, Hold> given = new ConcurrentHashMap<>();

    CopyHolds(Ticker ticker) {
      this.ticker = ticker;
    }

    /**
     * @param sinceNanos the time of the last progress
     */
    private record Hold(long first, long progress, long sinceNanos, long contactNanos) {}

    /**
     * {@code follower} reports that it is downloading a snapshot, and will need entry {@code
     * first}.
     */
    void copying(String follower, long first, long progress) {
      long now = ticker.nanos();
      Hold before = holds.get(follower);
      boolean same = before != null && before.first() == first && before.progress() == progress;
      holds.put(follower, new Hold(first, progress, same ? before.sinceNanos() : now, now));
      if (before == null) {
        LOG.atInfo()
            .addKeyValue("follower", follower)
            .addKeyValue("from", first)
            .log(
                "keeping the Raft log from index {} while {} installs a snapshot", first, follower);
      }
    }

    /**
     * Changes while the download of {@code follower} makes progress. An older release is assumed to
     * make progress.
     */
    long progress(String follower) {
      Hold hold = holds.get(follower);
      if (hold == null) {
        return 0;
      }
      return hold.progress() == 0 ? hold.contactNanos() : hold.progress();
    }

    /**
     * Takes a checkpoint for a peer, and retains the entries from {@code first} on while it is
     * being read and for {@link #SILENCE_MAX} afterwards. The peer will need those entries, and
     * this node may be the leader by then. Without them, the peer would need another snapshot.
     */
    Checkpoint take(Checkpoints store, long first, Runnable progress) throws IOException {
      Object copy = new Object();
      long now = ticker.nanos();
      given.put(copy, new Hold(first, 0, now, now));
      try {
        Checkpoint taken =
            store.take(() -> {
              renew(copy);
              progress.run();
            });
        return new HeldCheckpoint(taken, () -> renew(copy), () -> given.remove(copy));
      } catch (IOException | RuntimeException e) {
        given.remove(copy);
        throw e;
      }
    }

    private void renew(Object copy) {
      long now = ticker.nanos();
      given.computeIfPresent(copy, (same, hold) -> new Hold(hold.first(), 0, now, now));
    }

    private record HeldCheckpoint(Checkpoint copy, Runnable used, Runnable closed)
        implements Checkpoint {
      @Override
      public Manifest manifest() {
        return copy.manifest();
      }

      @Override
      public byte[] read(String name, long offset, int length) throws IOException {
        used.run();
        return copy.read(name, offset, length);
      }

      @Override
      public void close() {
        closed.run();
        copy.close();
      }
    }

    void retainForRelays() {
      relaySeenNanos = ticker.nanos();
    }

    boolean hasRelays() {
      Long seen = relaySeenNanos;
      return seen != null && ticker.nanos() - seen < RELAY_ABSENCE_MAX.toNanos();
    }

    /** The first entry to retain; {@code Long.MAX_VALUE} if there is none. */
    long first() {
      long now = ticker.nanos();
      holds.values().removeIf(hold -> now - hold.contactNanos() > SILENCE_MAX.toNanos());
      given.values().removeIf(hold -> now - hold.contactNanos() > SILENCE_MAX.toNanos());
      return Stream.concat(holds.values().stream(), given.values().stream())
          .filter(hold -> now - hold.sinceNanos() <= LONGEST.toNanos())
          .mapToLong(Hold::first)
          .min()
          .orElse(Long.MAX_VALUE);
    }
  }
}
