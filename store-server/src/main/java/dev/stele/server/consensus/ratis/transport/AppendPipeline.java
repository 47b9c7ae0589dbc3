// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import java.util.ArrayDeque;
import java.util.Deque;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.jspecify.annotations.Nullable;

/**
 * Pipelines a leader's appends to one follower. For one thread.
 *
 * <p>Each entry is sent once, normally as soon as it is in the leader's log. After a failure a new
 * run begins: everything in flight is considered lost, sending resumes at the first entry that is
 * not known to have arrived, and only one append is sent until the follower accepts it. A late
 * success from an earlier run still counts, because a leader's log only grows. Late rejections are
 * ignored.
 *
 * <p>The {@link SendWindow} keeps queues short on a slow link. Timeouts count from the last
 * progress, so an append of any size gets through a link of any speed.
 *
 * <p>Heartbeats don't wait for appends. A heartbeat carries a new commit index to the follower if
 * appends have paused for {@link #NOTICE_NANOS}, or at once if the follower's clients wait for it.
 * Always sending it at once would double the messages of a single writer. In a stream of appends
 * the timer would rarely find a pause, so that is left to the owner's periodic {@link #pump}.
 *
 * <p>A follower whose clients wait gets announcements in place of those commit notices, unless it
 * runs release 1.2.0. They bypass Ratis and have no response. If the follower forms a quorum with
 * the leader, they also cover the leader's syncs; see {@link Announcements}.
 *
 * <p>In such a stream, small entries for a follower that the quorum does not need wait for up to
 * {@link #NOTICE_NANOS}. They then share one append and one sync.
 */
final class AppendPipeline {
  /** The maximum number of non-empty appends in flight to one follower. */
  static final int MAX_IN_FLIGHT = 16;

  /** Appends are sent again after this time without progress on any of them. */
  static final long RESEND_NANOS = 3_000_000_000L;

  /** How long after an append a new commit index waits for the next one, to be sent with it. */
  static final long NOTICE_NANOS = 10_000_000;

  /** Appends are a stream once they have gone on for this long, and until they pause that long. */
  static final long STREAM_NANOS = 50_000_000;

  /** Larger appends have batched their commands already. */
  static final int SMALL_APPEND_BYTES = 2 << 10;

  /**
   * No sync is announced while more is in flight. Reads wait for announced entries, and only this
   * much, TCP's initial window, is expected to arrive within a round trip on any link.
   */
  static final int MAX_ANNOUNCED_BYTES = 14_000;

  /** How long a follower's request for commits without delay lasts. */
  static final long EAGER_NANOS = 2_000_000_000L;

  /** This many rejections without progress are retried immediately. Further retries are delayed. */
  static final int QUICK_RETRIES = 5;

  private final Leading leading;
  private final Wire wire;
  private final long retryNanos;
  private final long silenceNanos;
  private final Deque<Sent> inFlight = new ArrayDeque<>();
  private final SendWindow window = new SendWindow();
  private long bytesInFlight;
  private long progressNanos;
  private long run;
  private boolean probing = true;
  private int refusals;
  private long lowestRefused = Long.MAX_VALUE;
  private long holdUntilNanos;
  private boolean holding;
  private long sentCommit = -1;
  private long announced = Announcements.NONE;
  private long noticed = -1;
  private long lastAppendNanos;
  private long firstAppendNanos;
  private long lastAppendBytes;

  /** The moving average of the time from an append to its acknowledgement. */
  private long latencyNanos;

  private volatile boolean streaming;
  private boolean noticeScheduled;
  private volatile boolean eager;
  private volatile boolean takesAnnouncements;
  private long eagerUntilNanos;
  private long heartbeatsOpen;
  private long openSinceNanos;

  /**
   * @param retryNanos the delay before a rejected append is retried
   * @param silenceNanos how long a peer may be unresponsive before it is reconnected
   */
  AppendPipeline(Leading leading, Wire wire, long retryNanos, long silenceNanos) {
    this.leading = leading;
    this.wire = wire;
    this.retryNanos = retryNanos;
    this.silenceNanos = silenceNanos;
    this.lastAppendNanos = wire.nowNanos() - STREAM_NANOS;
  }

  /**
   * The pipeline's interface to the leader: it reads the leader's state and reports the follower's.
   */
  interface Leading {
    boolean isLeading();

    /**
     * The append that follows what was sent; null when there is none that can be sent now. Only a
     * single entry may exceed {@code maxBytes}.
     */
    @Nullable AppendRequest entries(long maxBytes);

    /** Whether entries are unsent, and other followers will commit them as quickly. */
    boolean isSpare();

    /** An append without entries. */
    AppendRequest heartbeat();

    /** Whether a heartbeat must be sent now. */
    boolean heartbeatDue();

    /** The request is about to be sent. */
    void sending(AppendRequest request);

    /** The follower has answered a message that was sent at {@code sentNanos}. */
    void answered(long sentNanos);

    /**
     * The follower has accepted an append.
     *
     * @param match the last entry of the leader that the response proves it to have; -1 if none
     */
    void taken(AppendEntriesReplyProto reply, long match);

    /** The response has been handled. */
    void dealtWith(AppendEntriesReplyProto reply);

    /** The follower knows of a later term. */
    void laterTerm(long term);

    long next();

    void next(long index);

    /** Index of the last entry that is known to be durable on the follower. */
    long match();

    long committed();

    /** What may be announced to this follower now, or {@link Announcements#NONE}. */
    long synced();
  }

  /** The connection to the follower. */
  interface Wire {
    boolean isUp();

    boolean isWritable();

    /**
     * Sends the request. The response, or its absence, is reported to the pipeline together with
     * {@code sent}.
     */
    void send(AppendRequest request, Sent sent);

    /** Tells the follower to commit what it has acknowledged, up to {@code index}. */
    void announce(long index);

    void flush();

    /** Drops the connection and reconnects. */
    void drop(String why);

    /** Schedules a call of {@link #pump} after this delay. */
    void pumpLater(long nanos);

    long nowNanos();
  }

  /** An append in flight. */
  static final class Sent {
    private final long run;
    private final long first;

    /** The previous entry, whose term the follower checks; -1 if the request names none. */
    private final long checked;

    private final boolean heartbeat;
    private final long nanos;
    private final long bytes;

    /** What was in flight when it was sent, including itself. */
    private final long bytesInFlight;

    private boolean answered;

    private Sent(long run, AppendRequest request, long nanos, long bytesAhead) {
      this.run = run;
      this.heartbeat = request.isHeartbeat();
      this.first = heartbeat ? -1 : request.entries().get(0).getIndex();
      this.checked = request.previousTerm() == AppendRequest.NO_TERM ? -1 : request.previousIndex();
      this.nanos = nanos;
      this.bytes = heartbeat ? 0 : request.size();
      this.bytesInFlight = bytesAhead + bytes;
    }
  }

  /** The number of non-empty appends that await a response. */
  int inFlight() {
    return inFlight.size();
  }

  /** Sends what can be sent. */
  void pump() {
    if (!leading.isLeading() || !wire.isUp()) {
      return;
    }
    long now = wire.nowNanos();
    giveUpOnSilence(now);
    if (!wire.isUp()) {
      return;
    }
    boolean wrote = false;
    boolean batching =
        streaming
            && !eager
            && !probing
            && now - lastAppendNanos < NOTICE_NANOS
            && leading.isSpare();
    if (!isHolding(now) && !batching) {
      int most = probing ? 1 : MAX_IN_FLIGHT;
      while (inFlight.size() < most && bytesInFlight < window.bytes() && wire.isWritable()) {
        AppendRequest request = leading.entries(window.bytes() / 4);
        if (request == null) {
          break;
        }
        inFlight.add(send(request, now));
        leading.next(request.entries().get(0).getIndex() + request.entries().size());
        wrote = true;
      }
    }
    if (leading.heartbeatDue()) {
      send(leading.heartbeat(), now);
      wrote = true;
    }
    if (sendNotice(now) || wrote) {
      wire.flush();
    }
    if (!noticeScheduled && (batching || (!streaming && isNew(noticeIndex())))) {
      noticeScheduled = true;
      wire.pumpLater(lastAppendNanos + NOTICE_NANOS - now);
    }
  }

  private Sent send(AppendRequest request, long now) {
    Sent sent = new Sent(run, request, now, bytesInFlight);
    bytesInFlight += sent.bytes;
    if (inFlight.isEmpty()) {
      progressNanos = now;
    }
    if (heartbeatsOpen == 0 && inFlight.isEmpty()) {
      openSinceNanos = now;
    }
    if (sent.heartbeat) {
      heartbeatsOpen++;
    } else {
      firstAppendNanos = now - lastAppendNanos >= STREAM_NANOS ? now : firstAppendNanos;
      lastAppendNanos = now;
      lastAppendBytes = sent.bytes;
      streaming = now - firstAppendNanos >= STREAM_NANOS;
    }
    sentCommit = request.commit();
    leading.sending(request);
    wire.send(request, sent);
    return sent;
  }

  private boolean isHolding(long now) {
    if (holding && now - holdUntilNanos >= 0) {
      holding = false;
    }
    return holding;
  }

  /**
   * Whether this follower gets small appends, has all committed entries, and is at most a quarter
   * slower than that of {@code other}. It must not be eager, which is how a follower that may not
   * campaign declines. If it stalls, this ends as soon as the other commits an entry.
   */
  boolean canStandInFor(AppendPipeline other) {
    return wire.isUp()
        && !probing
        && !eager
        && lastAppendBytes <= SMALL_APPEND_BYTES
        && leading.match() >= leading.committed()
        && latencyNanos <= other.latencyNanos + other.latencyNanos / 4;
  }

  /** Sends a commit notice or an announcement, and returns whether either was due. */
  boolean sendNotice(long now) {
    if (eager && now - eagerUntilNanos >= 0) {
      eager = false;
    }
    if (!eager && now - lastAppendNanos < NOTICE_NANOS) {
      return false;
    }
    long index = noticeIndex();
    if (!isNew(index)) {
      return false;
    }
    noticed = index;
    if (announces()) {
      announced = index;
      wire.announce(index);
    } else {
      send(leading.heartbeat(), now);
    }
    return true;
  }

  /** Whether each commit needs a {@link #pump} at once. Any thread. */
  boolean awaitsCommits() {
    return eager || !streaming;
  }

  /** Whether each sync of the leader needs a {@link #pump} at once. Any thread. */
  boolean awaitsSyncs() {
    return eager && takesAnnouncements;
  }

  /**
   * After a failure, the follower may have acknowledged nothing to which an announcement could
   * apply.
   */
  boolean announces() {
    return awaitsSyncs() && !probing;
  }

  /** The delay of {@link Wire#pumpLater} has elapsed. */
  void pumpedLater() {
    noticeScheduled = false;
    pump();
  }

  /** The follower's clients wait for commits. */
  void commitsWanted(boolean announcements) {
    takesAnnouncements = announcements;
    eager = true;
    eagerUntilNanos = wire.nowNanos() + EAGER_NANOS;
    pump();
  }

  /**
   * Whether a new commit index must be sent to the follower. Each is sent only once, so that a
   * follower that can't keep up does not receive more and more messages.
   */
  private boolean isNew(long index) {
    return index > Math.max(sentCommit, announced) && index != noticed;
  }

  /** A commit notice or an announcement may only cover entries that were sent to the follower. */
  private long noticeIndex() {
    long synced =
        announces() && bytesInFlight <= MAX_ANNOUNCED_BYTES ? leading.synced() : Announcements.NONE;
    return Math.min(Math.max(leading.committed(), synced), leading.next() - 1);
  }

  private void giveUpOnSilence(long now) {
    if ((heartbeatsOpen > 0 || !inFlight.isEmpty()) && now - openSinceNanos > silenceNanos) {
      wire.drop("the peer is not responding");
    } else if (!inFlight.isEmpty() && now - progressNanos > RESEND_NANOS) {
      startOver();
    }
  }

  /** The follower is still receiving an append. */
  void progressed() {
    progressNanos = wire.nowNanos();
    openSinceNanos = progressNanos;
  }

  /** The connection is up. */
  void up() {
    pump();
  }

  /** The connection is down. */
  void down() {
    startOver();
    heartbeatsOpen = 0;
    refusals = 0;
    // The next connection may reach another release.
    takesAnnouncements = false;
  }

  /** Treats everything in flight as lost. */
  private void startOver() {
    Sent oldest = inFlight.peek();
    if (oldest != null) {
      leading.next(Math.max(leading.match() + 1, oldest.first));
    }
    run++;
    announced = Announcements.NONE;
    noticed = -1;
    inFlight.clear();
    bytesInFlight = 0;
    probing = true;
  }

  /** The follower has answered. */
  void came(Sent sent, AppendEntriesReplyProto reply) {
    if (!leading.isLeading()) {
      return;
    }
    settle(sent);
    leading.answered(sent.nanos);
    switch (reply.getResult()) {
      case SUCCESS -> {
        // A checked entry may not be on the follower's disk yet, and its commit index has no term.
        long match =
            sent.heartbeat
                ? Math.min(sent.checked, reply.getFollowerCommit())
                : reply.getMatchIndex();
        leading.taken(reply, match);
        succeeded(sent, reply);
      }
      case NOT_LEADER -> leading.laterTerm(reply.getTerm());
      case INCONSISTENCY -> refused(sent, reply.getNextIndex());
      case UNRECOGNIZED -> failed(sent);
    }
    leading.dealtWith(reply);
  }

  private void succeeded(Sent sent, AppendEntriesReplyProto reply) {
    if (!sent.heartbeat) {
      latencyNanos += (wire.nowNanos() - sent.nanos - latencyNanos) / 8;
    }
    if (sent.run == run) {
      window.responded(sent.bytesInFlight, wire.nowNanos() - sent.nanos);
      probing = probing && sent.heartbeat;
      refusals = 0;
      lowestRefused = Long.MAX_VALUE;
    }
    if (!sent.heartbeat && reply.getFollowerCommit() < sentCommit && inFlight.isEmpty()) {
      // The follower received the commit index before the entries were on its disk, so send it
      // again.
      sentCommit = reply.getFollowerCommit();
      noticed = -1;
    }
  }

  private void refused(Sent sent, long followersNext) {
    if (sent.run != run) {
      return;
    }
    // Ratis would not resend entries that the follower once had. But a follower may have lost its
    // last entries (a disk that falsely reported a sync, or an older copy of its data). It would
    // then reject heartbeats until the next write.
    long next =
        followersNext == sent.first && followersNext > 0 ? followersNext - 1 : followersNext;
    startOver();
    leading.next(next);
    if (next < lowestRefused) {
      lowestRefused = next;
      refusals = 0;
    } else {
      pauseAfterSome();
    }
  }

  /** An append failed without an answer. */
  void failed(Sent sent) {
    if (!leading.isLeading()) {
      return;
    }
    boolean current = sent.run == run;
    if (current && !sent.heartbeat) {
      startOver();
    }
    settle(sent);
    if (current) {
      pauseAfterSome();
    }
  }

  private void pauseAfterSome() {
    refusals = Math.min(refusals + 1, QUICK_RETRIES + 1);
    if (refusals > QUICK_RETRIES) {
      holding = true;
      holdUntilNanos = wire.nowNanos() + retryNanos;
      wire.pumpLater(retryNanos);
    }
  }

  private void settle(Sent sent) {
    openSinceNanos = wire.nowNanos();
    if (sent.heartbeat) {
      heartbeatsOpen = Math.max(0, heartbeatsOpen - 1);
    } else {
      progressNanos = openSinceNanos;
    }
    sent.answered = true;
    while (!inFlight.isEmpty() && inFlight.peek().answered) {
      bytesInFlight -= inFlight.remove().bytes;
    }
  }
}
