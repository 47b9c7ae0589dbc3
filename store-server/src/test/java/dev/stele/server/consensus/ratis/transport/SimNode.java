// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import java.io.IOException;
import java.util.Collection;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftGroupMemberId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.DivisionProperties;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.RaftServerAsynchronousProtocol;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.server.storage.RaftStorageMetadata;
import org.apache.ratis.statemachine.StateMachine;
import org.apache.ratis.util.LifeCycle;
import org.apache.ratis.util.ProtoUtils;
import org.jspecify.annotations.Nullable;

/** Models Ratis's {@code RaftServerImpl}: the term, the vote, and how a follower appends. */
abstract class SimNode
    implements RaftServer.Division, DivisionInfo, RaftServerAsynchronousProtocol {
  static final RaftGroupId GROUP = RaftGroupId.valueOf(new UUID(1, 1));
  static final int TIMEOUT_MILLIS = 300;

  final SimCluster cluster;
  final SimScheduler time;
  final SimLog log;
  final TransportSettings.HistoryCheck history;
  SimTransport transport;
  SimReader reader;
  @Nullable SimLeader leading;
  @Nullable SimElection election;
  @Nullable RaftPeerId leader;
  @Nullable RaftPeerId votedFor;
  long term;
  long heardMillis;
  boolean up;
  private final RaftPeerId id;
  private final StateMachine stateMachine;
  private int crashes;

  /** Ratis renames the vote file, but does not sync its directory. */
  RaftStorageMetadata saved = RaftStorageMetadata.getDefault();

  RaftStorageMetadata synced = saved;

  SimNode(
      SimCluster cluster,
      RaftPeerId id,
      RaftConfiguration initial,
      TransportSettings.HistoryCheck history) {
    this.cluster = cluster;
    this.time = cluster.time;
    this.id = id;
    this.history = history;
    log = SimLoader.create(SimLog.class, this, initial);
    stateMachine = SimLoader.returning(StateMachine.class, () -> log.snapshot);
  }

  /** Schedules a step, which a crash cancels. */
  void after(long millis, SimScheduler.Step step) {
    int before = crashes;
    time.after(
        millis,
        () -> {
          if (up && crashes == before) {
            step.run();
          }
        });
  }

  void listen() {
    up = true;
    transport = new SimTransport(this);
  }

  void start() {
    listen();
    reader = new SimReader(this);
    heardMillis = time.millis();
    awaitElectionTimeout();
  }

  private void awaitElectionTimeout() {
    int timeout = time.random.nextInt(TIMEOUT_MILLIS, 2 * TIMEOUT_MILLIS);
    after(
        timeout,
        () -> {
          if (transport.winner().recover(this)) {
            time.trace(this + " recovers from a stalled election thread");
            time.reached.add(Situation.LEADER_DISTURBED_BY_STALLED_THREAD);
          }
          if (time.millis() - heardMillis >= timeout) {
            SimElection.start(this, true);
          }
          if (time.chance(50)) {
            log.takeSnapshot();
          }
          awaitElectionTimeout();
        });
  }

  void crash(long downMillis) {
    time.trace(this + " stops for " + downMillis + " ms");
    up = false;
    crashes++;
    leading = null;
    election = null;
    leader = null;
    if (!saved.equals(synced)) {
      time.reached.add(Situation.CRASH_LOSES_TERM_OR_VOTE);
    }
    saved = synced;
    term = synced.getTerm();
    votedFor = synced.getVotedFor().toString().isEmpty() ? null : synced.getVotedFor();
    log.crash();
    time.after(downMillis, this::start);
  }

  /** Becomes a follower, and returns whether the term is new. */
  boolean follow(long newTerm) {
    if (leading != null) {
      time.trace(this + " steps down");
      leader = null;
    }
    leading = null;
    election = null;
    if (newTerm <= term) {
      return false;
    }
    term = newTerm;
    votedFor = null;
    leader = null;
    return true;
  }

  void followAndSave(long newTerm) {
    if (follow(newTerm)) {
      saveVote();
    }
  }

  void saveVote() {
    saved = RaftStorageMetadata.valueOf(term, votedFor);
  }

  /** Whether the nodes are a majority of the voters, and of the previous ones during a change. */
  boolean isQuorum(RaftConfiguration voters, Predicate<RaftPeerId> nodes) {
    return isMajority(voters.getCurrentPeers(), nodes)
        && isMajority(voters.getPreviousPeers(), nodes);
  }

  private boolean isMajority(Collection<RaftPeer> voters, Predicate<RaftPeerId> others) {
    int count = 0;
    for (RaftPeer voter : voters) {
      count += voter.getId().equals(id) || others.test(voter.getId()) ? 1 : 0;
    }
    return voters.isEmpty() || 2 * count > voters.size();
  }

  RaftRpcRequestProto addressTo(RaftPeerId peer) {
    return RaftRpcRequestProto.newBuilder()
        .setRequestorId(id.toByteString())
        .setReplyId(peer.toByteString())
        .setRaftGroupId(ProtoUtils.toRaftGroupIdProtoBuilder(GROUP))
        .build();
  }

  @Override
  public CompletableFuture<AppendEntriesReplyProto> appendEntriesAsync(
      AppendEntriesRequestProto request) throws IOException {
    List<LogEntryProto> entries = request.getEntriesList();
    long first = entries.isEmpty() ? -1 : entries.get(0).getIndex();
    long expected = request.hasPreviousLog() ? request.getPreviousLog().getIndex() + 1 : 0;
    if (first >= 0 && first != expected && first != log.getSnapshotIndex() + 1) {
      throw cluster.noResponse;
    }
    AppendEntriesReplyProto.Builder reply =
        AppendEntriesReplyProto.newBuilder()
            .setTerm(term)
            .setIsHearbeat(entries.isEmpty())
            .setMatchIndex(-1)
            .setFollowerCommit(log.getLastCommittedIndex());
    if (request.getLeaderTerm() < term) {
      return refusal(reply, AppendResult.NOT_LEADER, log.getNextIndex());
    }
    followAndSave(request.getLeaderTerm());
    leader = RaftPeerId.valueOf(request.getServerRequest().getRequestorId());
    heardMillis = time.millis();
    if (first >= 0 && first <= log.getLastCommittedIndex()) {
      return refusal(reply, AppendResult.INCONSISTENCY, log.getLastCommittedIndex() + 1);
    }
    // As in Ratis, a missing previous entry has index 0.
    long previous = request.getPreviousLog().getIndex();
    if (request.hasPreviousLog() && !log.hasPrevious(request.getPreviousLog())) {
      return refusal(reply, AppendResult.INCONSISTENCY, Math.min(log.getNextIndex(), previous));
    }
    // Ratis releases its lock before it writes, so a vote can come in between.
    if (time.chance(50)) {
      transport.runBlockingTask();
    }
    long commit = Math.min(request.getLeaderCommit(), previous + entries.size());
    return log.write(entries)
        .thenApply(written ->
            reply
                .setResult(AppendResult.SUCCESS)
                .setFollowerCommit(
                    log.updateCommitIndex(commit, term, false)
                        ? commit
                        : log.getLastCommittedIndex())
                .setMatchIndex(entries.isEmpty() ? -1 : first + entries.size() - 1)
                .setNextIndex(entries.isEmpty() ? log.getNextIndex() : first + entries.size())
                .build());
  }

  private static CompletableFuture<AppendEntriesReplyProto> refusal(
      AppendEntriesReplyProto.Builder reply, AppendResult result, long next) {
    return CompletableFuture.completedFuture(reply.setResult(result).setNextIndex(next).build());
  }

  @Override
  public RaftPeerId getId() {
    return id;
  }

  @Override
  public RaftGroupMemberId getMemberId() {
    return RaftGroupMemberId.valueOf(id, GROUP);
  }

  @Override
  public DivisionInfo getInfo() {
    return this;
  }

  @Override
  public RaftConfiguration getRaftConf() {
    return log.configuration();
  }

  @Override
  public RaftLog getRaftLog() {
    return log;
  }

  @Override
  public StateMachine getStateMachine() {
    return stateMachine;
  }

  /** The election timeout is fixed. */
  @Override
  public @Nullable DivisionProperties properties() {
    return null;
  }

  @Override
  public RaftPeerRole getCurrentRole() {
    if (leading != null) {
      return RaftPeerRole.LEADER;
    }
    return election == null ? RaftPeerRole.FOLLOWER : RaftPeerRole.CANDIDATE;
  }

  @Override
  public boolean isLeaderReady() {
    return leading != null && leading.isReady();
  }

  @Override
  public @Nullable RaftPeerId getLeaderId() {
    return leader;
  }

  @Override
  public long getCurrentTerm() {
    return term;
  }

  @Override
  public LifeCycle.State getLifeCycleState() {
    return LifeCycle.State.RUNNING;
  }

  @Override
  public String toString() {
    return id.toString();
  }
}
