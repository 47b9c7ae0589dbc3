// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import dev.stele.server.consensus.ratis.transport.FrameCodec.Io;
import dev.stele.server.consensus.ratis.transport.TransportThreads.HostPort;
import dev.stele.server.net.PeerChannels;
import java.io.IOException;
import java.net.ConnectException;
import java.net.Socket;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import org.apache.ratis.proto.RaftProtos.RaftGroupIdProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.TermIndex;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects that the leader's process has exited, so that the cluster need not wait for an election
 * timeout.
 *
 * <p>A leader whose connection is lost may be partitioned, slow, or about to reconnect. But if its
 * host also refuses a new connection, the process has exited. The remaining voters then start
 * elections in turn, to avoid a split vote: the first one immediately, and each of the others a
 * little later if there is still no leader.
 *
 * <p>Such an election skips the pre-vote round (Ongaro, "Consensus: Bridging Theory and Practice",
 * 9.6), because the others would reject pre-votes while the leader's last heartbeat is recent. So
 * this node first checks what that round would show: that a quorum responds, and that no node in it
 * has a more recent log. A node that learns nothing here waits for its election timeout as usual.
 * Raft's own rules keep the election safe in either case.
 */
final class LeaderFailureDetector {
  /**
   * How many times a process that still accepts connections is probed, because it may be about to
   * exit.
   */
  static final int POLLS = 5;

  private static final long RETRY_NANOS = 20_000_000;
  private static final int CONNECT_MILLIS = 200;

  private static final Logger LOG = LoggerFactory.getLogger(LeaderFailureDetector.class);

  private final TransportSettings settings;
  private final RaftTransport transport;
  private final RaftServer server;
  private final RaftGroupId groupId;
  private final InboundConnections inbound;
  private final TransportThreads threads;

  LeaderFailureDetector(
      TransportSettings settings,
      RaftTransport transport,
      RaftServer server,
      RaftGroupId groupId,
      InboundConnections inbound,
      TransportThreads threads) {
    this.settings = settings;
    this.transport = transport;
    this.server = server;
    this.groupId = groupId;
    this.inbound = inbound;
    this.threads = threads;
  }

  /**
   * A leader that this node follows.
   *
   * @param survivors the voters without it, in the order of their turns; this node is one
   */
  private record Followed(RaftPeerId leader, List<RaftPeerId> survivors) {
    int turnOf(RaftPeerId node) {
      return survivors.indexOf(node);
    }

    /** Whether {@code count} voters form a quorum. */
    boolean isMajority(int count) {
      return 2 * count > survivors.size() + 1;
    }
  }

  private interface Step {
    void run() throws IOException, InterruptedException;
  }

  /** The inbound connection from {@code node} has closed. Runs on the loop for inbound requests. */
  void disconnected(String node) {
    poll(node, POLLS);
  }

  private void poll(String node, int polls) {
    if (inbound.isConnected(node)) {
      return;
    }
    block(() -> {
      Followed followed = followed(node);
      if (followed == null) {
        return;
      }
      if (refuses(transport.address(followed.leader()))) {
        int turn = followed.turnOf(server.getId());
        later(turn * settings.turnNanos(), () -> block(() -> call(followed)));
      } else if (polls > 1) {
        later(RETRY_NANOS, () -> poll(node, polls - 1));
      }
    });
  }

  /** Null if this node does not follow {@code node}, or is not eligible to succeed it. */
  private @Nullable Followed followed(String node) throws IOException {
    RaftServer.Division division = server.getDivision(groupId);
    RaftPeerId leader = division.getInfo().getLeaderId();
    RaftConfiguration voters = division.getRaftConf();
    // A joint configuration needs two quorums. That case is left to the election timeouts.
    if (!division.getInfo().isFollower()
        || leader == null
        || !leader.toString().equals(node)
        || !voters.getPreviousPeers().isEmpty()) {
      return null;
    }
    List<RaftPeerId> survivors =
        voters.getCurrentPeers().stream()
            .map(RaftPeer::getId)
            .filter(id -> !id.equals(leader))
            .sorted((a, b) -> a.toString().compareTo(b.toString()))
            .toList();
    return survivors.contains(server.getId()) ? new Followed(leader, survivors) : null;
  }

  /**
   * Whether the host refuses connections to this address. No response does not count as a refusal.
   */
  private static boolean refuses(HostPort address) {
    try (Socket socket = PeerChannels.socket()) {
      socket.connect(address.resolveQuickly(), CONNECT_MILLIS);
      return false;
    } catch (ConnectException refused) {
      return true;
    } catch (IOException unknown) {
      return false;
    }
  }

  private void call(Followed followed) throws IOException, InterruptedException {
    RaftServer.Division division = server.getDivision(groupId);
    DivisionInfo info = division.getInfo();
    RaftPeerId leader = info.getLeaderId();
    if (!settings.votes().mayStand()
        || !info.isFollower()
        || (leader != null && !leader.equals(followed.leader()))) {
      return;
    }
    TermIndex last = division.getRaftLog().getLastEntryTermIndex();
    if (last == null || !wouldWin(followed, info.getCurrentTerm(), last)) {
      return;
    }
    LOG.atInfo()
        .addKeyValue("leader", followed.leader())
        .addKeyValue("term", info.getCurrentTerm())
        .log("leader {} has exited; starting an election", followed.leader());
    var unusedReply =
        server.startLeaderElection(
            StartLeaderElectionRequestProto.newBuilder()
                // As if the leader had handed over to this node, which has every entry named here.
                .setServerRequest(request(followed.leader(), server.getId()))
                .setLeaderLastEntry(last.toProto())
                .build());
  }

  private boolean wouldWin(Followed followed, long term, TermIndex last)
      throws InterruptedException {
    List<RequestVoteRequestProto> queries =
        followed.survivors().stream()
            .filter(id -> !id.equals(server.getId()))
            .map(id ->
                RequestVoteRequestProto.newBuilder()
                    .setServerRequest(request(server.getId(), id))
                    .setCandidateTerm(term)
                    .setCandidateLastEntry(last.toProto())
                    .setPreVote(true)
                    .build())
            .toList();
    List<RequestVoteReplyProto> answers =
        transport.soundOut(queries, settings.electionTimeoutMin().toNanos());
    // A later term means that another node's election is running, and waits for a slow disk.
    return followed.isMajority(1 + answers.size())
        && answers.stream().allMatch(answer -> answer.getTerm() <= term)
        && answers.stream()
            .allMatch(answer -> last.compareTo(TermIndex.valueOf(answer.getLastEntry())) >= 0);
  }

  private RaftRpcRequestProto request(RaftPeerId from, RaftPeerId to) {
    return RaftRpcRequestProto.newBuilder()
        .setRequestorId(from.toByteString())
        .setReplyId(to.toByteString())
        .setRaftGroupId(RaftGroupIdProto.newBuilder().setId(groupId.toByteString()))
        .build();
  }

  private void later(long nanos, Runnable step) {
    Io.later(threads.asked(), nanos, step);
  }

  private void block(Step step) {
    try {
      threads.block(() -> {
        try {
          step.run();
        } catch (IOException | RuntimeException e) {
          LOG.atDebug()
              .addKeyValue("node", settings.selfId())
              .setCause(e)
              .log("cannot probe the leader");
        } catch (InterruptedException closing) {
          Thread.currentThread().interrupt();
        }
      });
    } catch (RejectedExecutionException closing) {
      LOG.atDebug()
          .addKeyValue("node", settings.selfId())
          .log("skipped probing the leader: closed or busy");
    }
  }
}
