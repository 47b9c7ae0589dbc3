// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import dev.stele.server.consensus.ratis.patch.RatisInternals;
import dev.stele.server.consensus.ratis.transport.FrameCodec.FrameKind;
import dev.stele.server.consensus.ratis.transport.FrameCodec.Io;
import dev.stele.server.consensus.ratis.transport.SnapshotNotifier.InstallRule;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto.NotificationProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppenderBase;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.LogProtoUtils;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.server.raftlog.RaftLogIOException;
import org.apache.ratis.util.LifeCycle;
import org.apache.ratis.util.ProtoUtils;
import org.apache.ratis.util.Timestamp;
import org.jspecify.annotations.Nullable;

/**
 * Sends a leader's log to one follower. The {@link AppendPipeline} sends requests and handles
 * answers, on the loop of the connection. A thread that appends an entry only wakes it up.
 *
 * <p>Ratis' own thread for each follower does what may block: it looks after heartbeats and the
 * follower's health, reads entries back that are not in memory any more, steps down for a later
 * term, and notifies a follower that needs what was purged.
 */
final class PipelinedLogAppender extends LogAppenderBase implements AppendPipeline.Leading {
  private static final long SHORTEST_TICK_MILLIS = 5;
  private static final long LONGEST_TICK_MILLIS = 50;
  private static final int TICKS_PER_ELECTION = 8;

  private final RaftTransport transport;
  private final TransportSettings settings;
  private final long tickMillis;
  private final long heartbeatMillis;
  private final AtomicLong callIds = new AtomicLong();
  private final AtomicBoolean pumpScheduled = new AtomicBoolean();
  private final Semaphore work = new Semaphore(0);
  private final SnapshotNotifier notifier;
  private final AppendReader reader;
  private volatile @Nullable Conversation conversation;
  private volatile long laterTerm = -1;
  private volatile boolean installing;
  private volatile @Nullable IOException broken;

  PipelinedLogAppender(
      RaftServer.Division division,
      LeaderState leader,
      FollowerInfo follower,
      TransportSettings settings,
      RaftTransport transport) {
    super(division, leader, follower);
    this.settings = settings;
    this.transport = transport;
    this.notifier = new SnapshotNotifier(this, transport, settings);
    this.reader = new AppendReader(division.getRaftLog());
    this.heartbeatMillis = settings.electionTimeoutMin().toMillis() / 2;
    this.tickMillis =
        Math.max(
            SHORTEST_TICK_MILLIS,
            Math.min(
                LONGEST_TICK_MILLIS,
                settings.electionTimeoutMin().toMillis() / TICKS_PER_ELECTION));
  }

  @Override
  public long getCallId() {
    return callIds.get();
  }

  @Override
  public Comparator<Long> getCallIdComparator() {
    return Comparator.naturalOrder();
  }

  /** Wakes the pipeline; any thread. Consecutive calls are coalesced into one check of the log. */
  @Override
  public void notifyLogAppender() {
    Conversation running = conversation;
    if (running != null && !pumpScheduled.getAndSet(true)) {
      running.connection.onLoop(
          () -> {
            pumpScheduled.set(false);
            running.pump();
          });
    }
  }

  /** Not Ratis's rule: {@link InstallRule} says why. */
  @Override
  public boolean shouldInstallSnapshot(boolean hasSnapshot) {
    return notifier.isNeeded();
  }

  /**
   * After a failure a new conversation begins. If this method returned instead, Ratis would replace
   * the appender by one that begins with the first entry and does not step down for a later term.
   */
  @Override
  public void run() throws InterruptedException, IOException {
    while (isRunning()) {
      try {
        converse();
      } catch (InterruptedIOException e) {
        throw e;
      } catch (IOException | RuntimeException e) {
        if (isRunning()) {
          LOG.warn("{} restarts after an error", this, e);
        }
        broken = null;
        boolean unusedWoken = work.tryAcquire(settings.retryNanos(), TimeUnit.NANOSECONDS);
      }
    }
  }

  private void converse() throws InterruptedException, IOException {
    installing = notifier.isNeeded();
    Conversation begun = new Conversation(connection());
    conversation = begun;
    try {
      begun.connection.onLoop(() -> begun.connection.watch(begun));
      while (isRunning()) {
        doWhatMayBlock();
        notifyLogAppender();
        boolean unusedWoken = work.tryAcquire(tickMillis, TimeUnit.MILLISECONDS);
        work.drainPermits();
      }
    } finally {
      conversation = null;
      begun.connection.onLoop(() -> begun.connection.unwatch(begun));
    }
  }

  private OutboundConnection connection() throws InterruptedException {
    while (true) {
      try {
        return transport.connection(getFollowerId());
      } catch (IOException notYet) {
        LOG.debug("{} is waiting for its connection", this, notYet);
        boolean unusedWoken = work.tryAcquire(tickMillis, TimeUnit.MILLISECONDS);
      }
    }
  }

  /**
   * A leader that steps down waits for this appender's thread while holding Ratis's lock. If the
   * thread also needs that lock, as it does in the overridden method, the node neither votes nor
   * follows for five seconds.
   */
  @Override
  public boolean onFollowerTerm(long followerTerm) {
    return isRunning() && getLeaderState().onFollowerTerm(getFollower(), followerTerm);
  }

  /** Without Ratis's lock as well. The term may be a later leader's, if this one is not running. */
  @Override
  public InstallSnapshotRequestProto newInstallSnapshotNotificationRequest(TermIndex first) {
    RaftConfiguration nodes = getServer().getRaftConf();
    return InstallSnapshotRequestProto.newBuilder()
        .setServerRequest(
            RaftRpcRequestProto.newBuilder()
                .setRequestorId(getServer().getId().toByteString())
                .setReplyId(getFollowerId().toByteString())
                .setRaftGroupId(
                    ProtoUtils.toRaftGroupIdProtoBuilder(getServer().getMemberId().getGroupId())))
        .setLeaderTerm(getServer().getInfo().getCurrentTerm())
        .setLastRaftConfigurationLogEntryProto(
            LogProtoUtils.toLogEntryProto(nodes, null, nodes.getLogEntryIndex()))
        .setNotification(NotificationProto.newBuilder().setFirstAvailableTermIndex(first.toProto()))
        .build();
  }

  @Override
  public CompletableFuture<LifeCycle.State> stopAsync() {
    work.release();
    return super.stopAsync();
  }

  private void doWhatMayBlock() throws IOException, InterruptedException {
    IOException failure = broken;
    if (failure != null) {
      throw failure;
    }
    long term = laterTerm;
    if (term >= 0) {
      laterTerm = -1;
      onFollowerTerm(term);
    }
    installing = notifier.isNeeded();
    if (installing) {
      notifier.send();
    } else {
      notifier.keepBacklog();
      reader.readBack(next());
    }
    getLeaderState().checkHealth(getFollower());
  }

  @Override
  public @Nullable AppendEntriesRequestProto entries(long maxBytes) {
    RaftLog log = getRaftLog();
    long next = next();
    if (next >= log.getNextIndex() || installing) {
      return null;
    }
    TermIndex previous = getPrevious(next);
    boolean unknown = previous == null && next > 0 && next != notifier.installed() + 1;
    if (unknown || next < log.getStartIndex() || !reader.isInMemory(next)) {
      work.release();
      return null;
    }
    try {
      RaftConfiguration nodes = getServer().getRaftConf();
      List<LogEntryProto> entries =
          reader.from(next, end(nodes), maxBytes, nodes.getLogEntryIndex());
      return entries.isEmpty() ? null : request(entries, previous);
    } catch (IOException e) {
      broken = e;
      work.release();
      return null;
    }
  }

  /**
   * The first entry that the follower may not have yet. A learner, or a voter that is being
   * removed, votes but does not campaign. If its log were longer than that of every available
   * voter, it would refuse them all. So it gets an entry only after a majority of the (new) voters
   * has it.
   */
  private long end(RaftConfiguration nodes) throws IOException {
    if (RaftRoles.isVoter(nodes, getFollowerId())) {
      return getRaftLog().getNextIndex();
    }
    if (nodes.getPreviousPeers().isEmpty()) {
      return committed() + 1;
    }
    // The commit of a removal may need the voter that leaves.
    List<Long> matches = new ArrayList<>(List.of(getRaftLog().getFlushIndex()));
    for (FollowerInfo other : RatisInternals.get().followers(getServer())) {
      if (RaftRoles.isVoter(nodes, other.getId())) {
        matches.add(other.getMatchIndex());
      }
    }
    matches.sort(Comparator.naturalOrder());
    return Math.max(committed(), matches.get((matches.size() - 1) / 2)) + 1;
  }

  @Override
  public AppendEntriesRequestProto heartbeat() {
    resetHeartbeatTrigger();
    return request(List.of(), getPrevious(next()));
  }

  private AppendEntriesRequestProto request(
      List<LogEntryProto> entries, @Nullable TermIndex previous) {
    return getLeaderState()
        .newAppendEntriesRequestProto(getFollower(), entries, previous, callIds.getAndIncrement());
  }

  @Override
  public boolean isLeading() {
    return isRunning();
  }

  @Override
  public boolean heartbeatDue() {
    // Ratis counts from the last response, which would add the round trip to the interval.
    return getHeartbeatWaitTimeMs() <= 0
        || getFollower().getLastRpcSendTime().elapsedTimeMs() >= heartbeatMillis;
  }

  @Override
  public void sending(AppendEntriesRequestProto request) {
    getFollower().updateLastRpcSendTime(request.getEntriesCount() == 0);
  }

  @Override
  public void answered(long sentNanos) {
    long agoMillis = (settings.ticker().nanos() - sentNanos) / 1_000_000;
    getFollower()
        .updateLastRespondedAppendEntriesSendTime(
            Timestamp.currentTime().addTimeMs(-agoMillis - 1));
    getFollower().updateLastRpcResponseTime();
  }

  @Override
  public void taken(AppendEntriesReplyProto reply, boolean heartbeat) {
    getLeaderState().onFollowerCommitIndex(getFollower(), reply.getFollowerCommit());
    // A node that is added at the second attempt may need no entry. What it has committed matches.
    boolean joining = getLeaderState().isFollowerBootstrapping(getFollower());
    long match = heartbeat ? reply.getFollowerCommit() : reply.getMatchIndex();
    if ((!heartbeat || joining) && getFollower().updateMatchIndex(match)) {
      getFollower().updateNextIndex(match + 1);
      getLeaderState().onFollowerSuccessAppendEntries(getFollower());
    }
  }

  @Override
  public void dealtWith(AppendEntriesReplyProto reply) {
    getLeaderState().onAppendEntriesReply(this, reply);
    notifyLogAppender();
  }

  @Override
  public void laterTerm(long term) {
    laterTerm = term;
    work.release();
  }

  @Override
  public long next() {
    return getFollower().getNextIndex();
  }

  @Override
  public void next(long index) {
    if (index > next()) {
      getFollower().updateNextIndex(index);
    } else {
      getFollower().setNextIndex(index);
    }
  }

  @Override
  public long match() {
    return getFollower().getMatchIndex();
  }

  @Override
  public long committed() {
    return getRaftLog().getLastCommittedIndex();
  }

  /** The pipeline and its connection. */
  private final class Conversation implements AppendPipeline.Wire, OutboundConnection.Watcher {
    private final OutboundConnection connection;
    private final AppendPipeline pipeline;

    Conversation(OutboundConnection connection) {
      this.connection = connection;
      this.pipeline =
          new AppendPipeline(
              PipelinedLogAppender.this, this, settings.retryNanos(), settings.silenceNanos());
    }

    private void pump() {
      doing(pipeline::pump);
    }

    /** Runs {@code step}, unless this conversation has ended. An exception of Ratis ends it. */
    private void doing(Runnable step) {
      if (conversation != this) {
        return;
      }
      try {
        step.run();
      } catch (RuntimeException e) {
        if (isRunning()) {
          broken = new IOException("appending to " + getFollowerId() + " failed", e);
          work.release();
        }
      }
    }

    @Override
    public boolean isUp() {
      return connection.isUp();
    }

    @Override
    public boolean isWritable() {
      return connection.isWritable();
    }

    @Override
    public void send(AppendEntriesRequestProto request, AppendPipeline.Sent sent) {
      connection.call(
          FrameKind.APPEND, request, AppendEntriesReplyProto.parser(), new AppendAnswer(sent));
    }

    @Override
    public void flush() {
      connection.flush();
    }

    @Override
    public void drop(String why) {
      connection.drop(why);
    }

    @Override
    public void pumpLater(long nanos) {
      Io.later(connection.loop(), nanos, () -> doing(pipeline::pumpedLater));
    }

    @Override
    public long nowNanos() {
      return settings.ticker().nanos();
    }

    @Override
    public void up() {
      doing(pipeline::up);
    }

    @Override
    public void down() {
      doing(pipeline::down);
    }

    @Override
    public void writable() {
      pump();
    }

    @Override
    public void progressed() {
      getFollower().updateLastRpcResponseTime();
      doing(pipeline::progressed);
    }

    private final class AppendAnswer implements OutboundConnection.Answer<AppendEntriesReplyProto> {
      private final AppendPipeline.Sent sent;

      AppendAnswer(AppendPipeline.Sent sent) {
        this.sent = sent;
      }

      @Override
      public void came(AppendEntriesReplyProto reply) {
        doing(() -> pipeline.came(sent, reply));
      }

      @Override
      public void failed(IOException why) {
        doing(() -> pipeline.failed(sent));
      }

      @Override
      public boolean isWanted() {
        return true;
      }
    }
  }

  /**
   * Reads the entries for one append. Entries that may have been evicted from memory are first read
   * by a thread that may block, which loads them into Ratis's cache.
   */
  static final class AppendReader {
    /** This many entries at the end of the log are assumed to be in memory. */
    private static final int RECENT_ENTRIES = 256;

    /** Entries of one append; their bytes are bounded too. */
    private static final int MAX_ENTRIES = 256;

    /** The same as Ratis's own bound on an entry. */
    private static final long MAX_BYTES = 4L << 20;

    private final RaftLog log;
    private volatile long readBackTo = -1;

    AppendReader(RaftLog log) {
      this.log = log;
    }

    /** Whether the entries from {@code next} on can be read without waiting for the disk. */
    boolean isInMemory(long next) {
      return log.getNextIndex() - next <= RECENT_ENTRIES || next < readBackTo;
    }

    /** Loads the next entries into the log's cache; blocks. */
    void readBack(long next) throws RaftLogIOException {
      if (isInMemory(next)) {
        return;
      }
      long to = Math.min(log.getNextIndex(), next + RECENT_ENTRIES);
      for (long index = next; index < to; index++) {
        if (log.get(index) == null) {
          return;
        }
      }
      readBackTo = to;
    }

    /**
     * The entries of one append; none when the first one is not in the log.
     *
     * @param configuration index of the configuration that {@code limit} was derived from. A later
     *     one ends the append, because Ratis logs it a moment before it takes effect
     */
    List<LogEntryProto> from(long next, long limit, long maxBytes, long configuration)
        throws RaftLogIOException {
      List<LogEntryProto> entries = new ArrayList<>();
      long end = Math.min(limit, next + MAX_ENTRIES);
      long bytes = 0;
      for (long index = next; index < end; index++) {
        LogEntryProto entry = log.get(index);
        bytes += entry == null ? 0 : entry.getSerializedSize();
        if (entry == null
            || (index > configuration && entry.hasConfigurationEntry())
            || (bytes > Math.min(maxBytes, MAX_BYTES) && !entries.isEmpty())) {
          break;
        }
        entries.add(entry);
      }
      return entries;
    }
  }
}
