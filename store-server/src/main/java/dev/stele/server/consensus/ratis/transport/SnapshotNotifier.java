// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.OptionalLong;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells a follower that the entries that it needs were purged or are damaged here. For the thread
 * of an appender.
 */
final class SnapshotNotifier {
  private static final Logger LOG = LoggerFactory.getLogger(SnapshotNotifier.class);

  private static final long PAUSE_NANOS = 250_000_000;

  private final LogAppender appender;
  private final RaftTransport transport;
  private final TransportSettings settings;
  private long dueNanos;
  private long heldFrom = RaftLog.INVALID_LOG_INDEX;

  /** What the follower last reported of its download; empty once it has caught up afterwards. */
  private OptionalLong progress = OptionalLong.empty();

  private volatile long installed = RaftLog.INVALID_LOG_INDEX;

  private volatile long damaged = RaftLog.INVALID_LOG_INDEX;

  SnapshotNotifier(LogAppender appender, RaftTransport transport, TransportSettings settings) {
    this.appender = appender;
    this.transport = transport;
    this.settings = settings;
    this.dueNanos = settings.ticker().nanos();
  }

  /**
   * Whether the follower needs entries that were purged. If a node that joins needs none, it is
   * marked as if it had installed a snapshot: Ratis adds it only after that.
   */
  boolean isNeeded() {
    FollowerInfo follower = appender.getFollower();
    RaftLog log = appender.getRaftLog();
    long next = follower.getNextIndex();
    boolean needed =
        next <= damaged
            || new InstallRule(log.getStartIndex(), log.getNextIndex())
                .isNeeded(next, installed, appender.getPrevious(next) != null);
    if (!needed
        && !follower.hasAttemptedToInstallSnapshot()
        && appender.getLeaderState().isFollowerBootstrapping(follower)) {
      follower.setAttemptedToInstallSnapshot();
    }
    return needed;
  }

  /**
   * Notifies the follower and records its response; blocks for a few seconds at most. Does nothing
   * for a while after the follower has reported a download in progress.
   */
  void send() throws InterruptedException {
    TermIndex first = firstAvailable();
    if (first == null || settings.ticker().nanos() - dueNanos < 0) {
      return;
    }
    InstallSnapshotRequestProto notice = appender.newInstallSnapshotNotificationRequest(first);
    if (!appender.isRunning()) {
      return;
    }
    try {
      FollowerInfo follower = appender.getFollower();
      // A notification does not reset the follower's election timer, so it must not count as the
      // last request sent, which would postpone the heartbeat.
      InstallSnapshotReplyProto reply = transport.installSnapshot(notice);
      follower.updateLastRpcResponseTime();
      answered(follower, reply, first.getIndex());
    } catch (InterruptedIOException e) {
      InterruptedException interrupted = new InterruptedException(e.getMessage());
      interrupted.initCause(e);
      throw interrupted;
    } catch (IOException e) {
      LOG.atDebug()
          .addKeyValue("follower", appender.getFollowerId())
          .setCause(e)
          .log("cannot tell a follower to install a snapshot");
    }
  }

  /** Entry {@code index} cannot be read, so the follower needs a snapshot that includes it. */
  void skip(long index) {
    damaged = index;
  }

  private @Nullable TermIndex firstAvailable() {
    // Followers use only the index.
    return appender.getFollower().getNextIndex() <= damaged
            && appender.getRaftLog().getStartIndex() <= damaged
        ? TermIndex.valueOf(appender.getServer().getInfo().getCurrentTerm(), damaged + 1)
        : appender.shouldNotifyToInstallSnapshot();
  }

  /**
   * Keeps the log for a follower that works through the entries after its snapshot. They may be
   * more than the log keeps otherwise, and it would then need one snapshot after another.
   */
  void keepBacklog() {
    long match = Math.max(installed, appender.getFollower().getMatchIndex());
    if (match >= appender.getRaftLog().getLastCommittedIndex()) {
      progress = OptionalLong.empty();
    } else if (progress.isPresent() && match > heldFrom) {
      heldFrom = match;
      settings
          .installs()
          .copying(appender.getFollowerId().toString(), match, Math.max(1, progress.getAsLong()));
    }
  }

  private void answered(FollowerInfo follower, InstallSnapshotReplyProto reply, long first) {
    switch (reply.getResult()) {
      case IN_PROGRESS -> {
        dueNanos = settings.ticker().nanos() + PAUSE_NANOS;
        progress = OptionalLong.of(reply.getSnapshotIndex());
        settings.installs().copying(follower.getId().toString(), first, reply.getSnapshotIndex());
      }
      case ALREADY_INSTALLED -> installed(follower, reply.getSnapshotIndex());
      case NOT_LEADER -> appender.onFollowerTerm(reply.getTerm());
      default ->
          LOG.atError()
              .addKeyValue("follower", appender.getFollowerId())
              .addKeyValue("result", reply.getResult())
              .log(
                  "follower {} sent the unknown snapshot response {}",
                  appender.getFollowerId(),
                  reply.getResult());
    }
  }

  /**
   * The last entry that the follower reported in response to a snapshot notification; -1 before
   * that. If the log begins right after it, the next append names no previous entry.
   */
  long installed() {
    return installed;
  }

  /**
   * The follower has committed less than it reported, as after a restart. It would fail every
   * append without a previous entry, so it needs another notification. Any thread.
   */
  void forgetInstalled() {
    installed = RaftLog.INVALID_LOG_INDEX;
  }

  /**
   * The index has no term, and may be one of another history. So it only says where to resume, and
   * the follower's check of the next append decides what matches.
   */
  private void installed(FollowerInfo follower, long index) {
    installed = index;
    follower.setAttemptedToInstallSnapshot();
    follower.setNextIndex(Math.min(index + 1, appender.getRaftLog().getNextIndex()));
  }

  /**
   * Decides when a follower must be notified that the leader's log no longer has the entries that
   * it needs.
   *
   * <p>Ratis's own rule also notifies a follower whose state ends right before the log, because the
   * previous entry for the next append's consistency check is gone. That follower reports that it
   * has nothing to install, and is notified again, forever (RATIS-2500). Its response is enough to
   * resume replication. Ratis also notifies every joining node, whatever the log contains.
   *
   * @param start index of the first entry of the leader's log; -1 if there is none
   * @param end index of the leader's next entry
   */
  record InstallRule(long start, long end) {
    /**
     * @param next the first entry that the follower lacks, as far as the leader knows
     * @param installed the last entry that the follower reported after an earlier notification; -1
     *     if it was never notified
     * @param comparable whether the leader knows the term of the entry before {@code next}
     */
    boolean isNeeded(long next, long installed, boolean comparable) {
      if (next >= end) {
        return false;
      }
      if (start < 0 || next < start) {
        return true;
      }
      return next == start && next > 0 && !comparable && next != installed + 1;
    }
  }
}
