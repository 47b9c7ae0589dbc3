// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import dev.stele.server.consensus.ratis.transport.FrameCodec.FrameKind;
import dev.stele.server.consensus.ratis.transport.FrameCodec.Io;
import dev.stele.server.consensus.ratis.transport.SnapshotNotifier.InstallRule;
import dev.stele.server.port.NodeAddress;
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
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto.NotificationProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppenderBase;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.LogProtoUtils;
import org.apache.ratis.server.raftlog.RaftLog;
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
 *
 * <p>Ratis's thread for each follower never takes Ratis's lock, which Ratis holds while it waits
 * for that thread.
 */
final class PipelinedLogAppender extends LogAppenderBase implements AppendPipeline.Leading {
  private static final long SHORTEST_TICK_MILLIS = 5;
  private static final long LONGEST_TICK_MILLIS = 50;
  private static final int TICKS_PER_ELECTION = 8;

  /** A spare follower that lacks more entries is catching up, and gets them at once. */
  private static final int MAX_BATCHED_ENTRIES = 32;

  private static final long LOG_EVERY_NANOS = 60_000_000_000L;

  private final RaftTransport transport;
  private final TransportSettings settings;
  private final long tickMillis;
  private final long heartbeatMillis;
  private final AtomicBoolean pumpScheduled = new AtomicBoolean();
  private final Runnable pump = this::pump;

  /** The log's next index at the last notification. Reading it from the log takes two locks. */
  private final AtomicLong logEnd = new AtomicLong();

  private final Semaphore work = new Semaphore(0);
  private final SnapshotNotifier notifier;
  private final RaftLog log;
  private final AppendReader reader;
  private final AppendRequests requests;
  private final DirectCommit directCommit;
  private volatile @Nullable Conversation conversation;

  /** The last configuration in which the follower was seen to vote. Belongs to the loop. */
  private @Nullable RaftConfiguration votesIn;

  /**
   * The followers that form a quorum without this one, and their configuration. Also the loop's.
   */
  private List<RaftPeerId> standIns = List.of();

  private @Nullable RaftConfiguration standInsOf;

  private volatile long laterTerm = -1;
  private volatile boolean installing;

  /** Whether the thread sleeps until the next heartbeat. */
  private volatile boolean resting;

  private volatile @Nullable IOException broken;

  /** Belongs to the appender's thread, like the next field. */
  private long failures;

  private long failureLoggedNanos;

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
    this.log = division.getRaftLog();
    this.reader = new AppendReader(log);
    this.requests = new AppendRequests(this, settings);
    this.directCommit = new DirectCommit(division, leader, transport);
    this.heartbeatMillis = settings.electionTimeoutMin().toMillis() / 2;
    this.tickMillis =
        Math.max(
            SHORTEST_TICK_MILLIS,
            Math.min(
                LONGEST_TICK_MILLIS,
                settings.electionTimeoutMin().toMillis() / TICKS_PER_ELECTION));
  }

  /** Frames have their own numbers. A constant lets the follower reuse the parsed addresses. */
  @Override
  public long getCallId() {
    return 0;
  }

  @Override
  public Comparator<Long> getCallIdComparator() {
    return Comparator.naturalOrder();
  }

  /** Ratis calls this after each entry and each commit of its own. Any thread. */
  @Override
  public void notifyLogAppender() {
    try {
      logEndsAt(log.getNextIndex());
    } catch (IllegalStateException closed) {
      LOG.debug("{} has no log to send any more", this, closed);
    }
  }

  /** Any thread. */
  void logEndsAt(long nextIndex) {
    long end = logEnd.accumulateAndGet(nextIndex, Math::max);
    Conversation running = conversation;
    if (running != null && (next() < end || running.pipeline.awaitsCommits())) {
      schedulePump();
    }
  }

  /** The leader has synced an entry. Any thread. */
  void logSynced() {
    Conversation running = conversation;
    if (running != null && running.pipeline.awaitsSyncs()) {
      schedulePump();
    }
  }

  /** Wakes the pipeline; any thread. Consecutive calls are coalesced. */
  void schedulePump() {
    Conversation running = conversation;
    if (running != null && !pumpScheduled.getAndSet(true)) {
      running.connection.onLoop(pump);
    }
  }

  private void pump() {
    pumpScheduled.set(false);
    Conversation running = conversation;
    if (running != null) {
      running.pump();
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
    try {
      converseUntilStopped();
    } finally {
      transport.remove(this);
    }
  }

  private void converseUntilStopped() throws InterruptedException, IOException {
    while (isRunning()) {
      try {
        if (settings.history().mayAppend(getFollowerId())) {
          converse();
        } else {
          boolean unusedWoken = work.tryAcquire(tickMillis, TimeUnit.MILLISECONDS);
        }
      } catch (InterruptedIOException e) {
        throw e;
      } catch (DamagedEntryException e) {
        transport.damaged(e);
        notifier.skip(e.index());
      } catch (IOException | RuntimeException e) {
        if (isRunning()) {
          logFailure(e);
        }
        broken = null;
        boolean unusedWoken = work.tryAcquire(settings.retryNanos(), TimeUnit.NANOSECONDS);
      }
    }
  }

  /** Logs the first failure with its stack trace, and then a count at most once a minute. */
  private void logFailure(Exception e) {
    long now = settings.ticker().nanos();
    if (++failures == 1) {
      LOG.warn("{} restarts after an error", this, e);
    } else if (now - failureLoggedNanos >= LOG_EVERY_NANOS) {
      LOG.warn("{} has restarted after {} errors; the latest is {}", this, failures, e.toString());
    } else {
      return;
    }
    failureLoggedNanos = now;
  }

  private void converse() throws InterruptedException, IOException {
    installing = notifier.isNeeded();
    Conversation begun = new Conversation(connection());
    conversation = begun;
    try {
      begun.connection.onLoop(() -> begun.connection.watch(begun));
      while (isRunning()) {
        doWhatMayBlock();
        logEnd.accumulateAndGet(log.getNextIndex(), Math::max);
        long millis = restMillis();
        schedulePump();
        boolean unusedWoken = work.tryAcquire(millis, TimeUnit.MILLISECONDS);
        work.drainPermits();
      }
    } finally {
      conversation = null;
      begun.connection.onLoop(() -> begun.connection.unwatch(begun));
    }
  }

  private long restMillis() {
    // Set first, so that either this check or the next response notices new entries.
    resting = true;
    if (!isCaughtUp()) {
      resting = false;
      return tickMillis;
    }
    long left = heartbeatMillis - getFollower().getLastRpcSendTime().elapsedTimeMs();
    return (left > 0 ? left : heartbeatMillis) + tickMillis / 2;
  }

  private boolean isCaughtUp() {
    return !installing && Math.min(match(), getFollower().getCommitIndex()) + 1 >= logEnd.get();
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
    LogEntryProto.Builder entry =
        LogProtoUtils.toLogEntryProto(nodes, null, nodes.getLogEntryIndex()).toBuilder();
    // The follower downloads from these nodes, and the log may still have their old addresses.
    for (RaftPeerProto.Builder peer : entry.getConfigurationEntryBuilder().getPeersBuilderList()) {
      NodeAddress node = settings.addresses().apply(ProtoUtils.toRaftPeer(peer.build()));
      peer.setAddress(node.raft()).setClientAddress(node.api());
    }
    return InstallSnapshotRequestProto.newBuilder()
        .setServerRequest(
            RaftRpcRequestProto.newBuilder()
                .setRequestorId(getServer().getId().toByteString())
                .setReplyId(getFollowerId().toByteString())
                .setRaftGroupId(
                    ProtoUtils.toRaftGroupIdProtoBuilder(getServer().getMemberId().getGroupId())))
        .setLeaderTerm(transport.winner().ledTerm())
        .setLastRaftConfigurationLogEntryProto(entry)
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
      reader.readMissed();
    }
    getLeaderState().checkHealth(getFollower());
  }

  @Override
  public @Nullable AppendRequest entries(long maxBytes) {
    long next = next();
    long logEnd = this.logEnd.get();
    if (next >= logEnd || installing) {
      return null;
    }
    long previousTerm = requests.termBefore(next);
    if (previousTerm == AppendRequest.NO_TERM && next > 0 && next != notifier.installed() + 1) {
      work.release();
      return null;
    }
    try {
      RaftConfiguration nodes = getServer().getRaftConf();
      List<LogEntryProto> entries =
          reader.from(next, end(nodes, logEnd), maxBytes, nodes.getLogEntryIndex());
      if (reader.hasMissed()) {
        work.release();
      }
      return entries.isEmpty() ? null : requests.of(previousTerm, next, entries);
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
  private long end(RaftConfiguration nodes, long logEnd) throws IOException {
    if (nodes == votesIn || RaftRoles.isVoter(nodes, getFollowerId())) {
      votesIn = nodes;
      return logEnd;
    }
    if (nodes.getPreviousPeers().isEmpty()) {
      return committed() + 1;
    }
    // The commit of a removal may need the voter that leaves.
    List<Long> matches = new ArrayList<>(List.of(log.getFlushIndex()));
    for (FollowerInfo other : transport.followers()) {
      if (RaftRoles.isVoter(nodes, other.getId())) {
        matches.add(other.getMatchIndex());
      }
    }
    matches.sort(Comparator.naturalOrder());
    return Math.max(committed(), matches.get((matches.size() - 1) / 2)) + 1;
  }

  @Override
  public boolean isSpare() {
    RaftConfiguration nodes = getServer().getRaftConf();
    if (nodes != standInsOf) {
      standInsOf = nodes;
      standIns = SpareRule.quorumWithout(getFollowerId(), getServer().getId(), nodes);
    }
    Conversation own = conversation;
    if (own == null
        || standIns.isEmpty()
        || next() >= logEnd.get()
        || logEnd.get() - next() > MAX_BATCHED_ENTRIES
        || nodes.getLogEntryIndex() > match()
        || transport.isTransferring()) {
      return false;
    }
    // All pipelines run on this loop.
    for (int i = 0; i < standIns.size(); i++) {
      PipelinedLogAppender other = transport.appender(standIns.get(i));
      Conversation theirs = other == null ? null : other.conversation;
      if (theirs == null || !theirs.pipeline.canStandInFor(own.pipeline)) {
        return false;
      }
    }
    return true;
  }

  @Override
  public AppendRequest heartbeat() {
    resetHeartbeatTrigger();
    long next = next();
    return requests.of(requests.termBefore(next), next, List.of());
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
  public void sending(AppendRequest request) {
    getFollower().updateLastRpcSendTime(request.isHeartbeat());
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
  public void taken(AppendEntriesReplyProto reply, long match) {
    // Ratis's own method would also serve its watch requests, which Stele never makes.
    // An index beyond this log is of another history, and other followers would wait for it.
    if (reply.getFollowerCommit() < getRaftLog().getNextIndex()) {
      getFollower().updateCommitIndex(reply.getFollowerCommit());
      // Ratis fails an append without a previous entry once the follower has a later snapshot.
      if (next() == notifier.installed() + 1 && reply.getFollowerCommit() >= next()) {
        next(reply.getFollowerCommit() + 1);
      }
    }
    if (reply.getFollowerCommit() < notifier.installed()
        && requests.termBefore(next()) == AppendRequest.NO_TERM) {
      notifier.forgetInstalled();
    }
    // Heartbeats count too: after a snapshot or a lost response, a follower may need no entry.
    if (getFollower().updateMatchIndex(match)) {
      if (match >= next()) {
        getFollower().updateNextIndex(match + 1);
      }
      if (getLeaderState().isFollowerBootstrapping(getFollower())
          || transport.isTransferring()
          || (mayCommit(match) && !directCommit.run(requests.term()))) {
        getLeaderState().onFollowerSuccessAppendEntries(getFollower());
      }
    }
  }

  /**
   * Whether a match index that is already recorded can commit something. Nothing is committed
   * before the leader's own sync, and each sync wakes Ratis's leader thread.
   */
  private boolean mayCommit(long match) {
    return Math.min(match, log.getFlushIndex()) > committed();
  }

  @Override
  public void dealtWith(AppendEntriesReplyProto reply) {
    if (reply.hasServerReply()) {
      // Ratis's own reads wait for heartbeats. Tests use them to show why Stele does not.
      getLeaderState().onAppendEntriesReply(this, reply);
    }
    Conversation running = conversation;
    if (resting && running != null && !running.pipeline.awaitsCommits() && !isCaughtUp()) {
      // A stream of appends relies on the ticks for its last commit notice.
      work.release();
    }
    schedulePump();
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
    return log.getLastCommittedIndex();
  }

  @Override
  public long synced() {
    return transport.announcements().synced(getServer(), requests.term(), getFollowerId());
  }

  /** The pipeline and its connection. */
  private final class Conversation implements AppendPipeline.Wire, OutboundConnection.Watcher {
    private final OutboundConnection connection;
    private final AppendPipeline pipeline;
    private final Runnable pumpStep;

    Conversation(OutboundConnection connection) {
      this.connection = connection;
      this.pipeline =
          new AppendPipeline(
              PipelinedLogAppender.this, this, settings.retryNanos(), settings.silenceNanos());
      this.pumpStep = pipeline::pump;
    }

    private void pump() {
      doing(pumpStep);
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
    public void send(AppendRequest request, AppendPipeline.Sent sent) {
      connection.call(
          FrameKind.APPEND, request, AppendEntriesReplyProto.parser(), new AppendAnswer(sent));
    }

    @Override
    public void announce(long index) {
      // After the index was read: a deposed leader's log can have a later leader's commit index.
      if (getServer().getInfo().getCurrentTerm() != requests.term()) {
        return;
      }
      transport.announcements().sending(requests.term(), index);
      connection.tell(
          FrameKind.ANNOUNCE,
          TermIndexProto.newBuilder().setTerm(requests.term()).setIndex(index).build());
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

    @Override
    public void commitsWanted(boolean announcements) {
      doing(() -> pipeline.commitsWanted(announcements));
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
}
