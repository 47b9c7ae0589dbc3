// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import dev.stele.server.consensus.ratis.patch.RatisInternals;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.ServerImplUtils;
import org.apache.ratis.util.LifeCycle;
import org.jspecify.annotations.Nullable;

/**
 * Keeps elections working while a learner is promoted or a voter is removed, and lets a node begin
 * as a learner.
 *
 * <p>Ratis 3.3.0 makes a learner a voter only when the last entry of the change that promotes it
 * has arrived. A leader that is lost before that leaves, of four nodes, three that must all agree,
 * and one of them refuses: there would be no leader until the lost node is back. Raft needs no such
 * refusal: the candidate's configuration says whose votes count, and a vote binds the node that
 * gives it in any case.
 *
 * <p>So the learner is a follower while it votes, and stays one if its own configuration says so.
 */
public final class LearnerVotes {
  private final RaftServer server;

  LearnerVotes(RaftServer server) {
    this.server = server;
  }

  /**
   * Has a node that came to join, or is leaving, begin as a learner. After a start on a copied
   * state, or in the middle of its promotion or removal, the configuration does not name it, or not
   * everywhere: Ratis would leave it without a part until some leader takes it for a follower, and
   * it would then stand for elections that it is not in.
   */
  public static void begin(RaftServer.Division division) throws IOException {
    synchronized (division) {
      if (division.getInfo().getLifeCycleState() != LifeCycle.State.STARTING) {
        return;
      }
      RatisInternals.get().start(division, RaftPeerRole.LISTENER);
    }
  }

  /**
   * Lets {@code division}, a candidate, lead if it wins. In the middle of a promotion its old
   * configuration has the node as a learner and its new one as a voter. Ratis would make two
   * senders for that node and fail without a word, at each winner in turn; and the node itself
   * would send to itself and step down. So the candidate forgets the learner. Its log and who votes
   * stay as they are.
   */
  static void beforeStanding(RaftServer.Division division) throws IOException {
    if (division.getRaftConf().getPreviousPeers(RaftPeerRole.LISTENER).isEmpty()) {
      return;
    }
    RatisInternals.get().updateConfiguration(division, LearnerVotes::withoutPromotedLearners);
  }

  private static Optional<RaftConfiguration> withoutPromotedLearners(RaftConfiguration now) {
    List<RaftPeer> oldLearners = new ArrayList<>(now.getPreviousPeers(RaftPeerRole.LISTENER));
    if (!oldLearners.removeAll(now.getCurrentPeers())) {
      return Optional.empty();
    }
    return Optional.of(
        ServerImplUtils.newRaftConfiguration(
            List.copyOf(now.getCurrentPeers()),
            List.copyOf(now.getCurrentPeers(RaftPeerRole.LISTENER)),
            now.getLogEntryIndex(),
            List.copyOf(now.getPreviousPeers()),
            oldLearners));
  }

  /** Has {@code division} vote. */
  RequestVoteReplyProto vote(RaftServer.Division division, RequestVoteRequestProto request)
      throws IOException {
    return asFollower(division, () -> server.requestVote(request));
  }

  /**
   * Has {@code division} take an append with a configuration, which may change its role.
   *
   * <p>Ratis would promote a learner under its lock, and wait there for a thread of the learner's
   * that may be waiting for that lock: then the node would hang until it is restarted. It does not
   * do so with a follower.
   *
   * <p>A voter that is leaving becomes a learner. As a follower it would stand for election when
   * the leader is lost, and Ratis would close it for that, although the others may need its vote.
   */
  CompletableFuture<AppendEntriesReplyProto> append(
      RaftServer.Division division, AppendEntriesRequestProto request) throws IOException {
    CompletableFuture<AppendEntriesReplyProto> reply =
        asFollower(division, () -> server.appendEntriesAsync(request));
    synchronized (division) {
      DivisionInfo info = division.getInfo();
      if (info.getLifeCycleState() == LifeCycle.State.RUNNING
          && info.isFollower()
          && isLeaving(division)) {
        RatisInternals.get().setRole(division, RaftPeerRole.LISTENER);
      }
    }
    return reply;
  }

  /** Whether {@code division} votes in the old configuration of a change, and not in the new. */
  public static boolean isLeaving(RaftServer.Division division) {
    RaftConfiguration now = division.getRaftConf();
    return isAmong(now.getPreviousPeers(), division) && !isAmong(now.getCurrentPeers(), division);
  }

  private static boolean isAmong(Collection<RaftPeer> peers, RaftServer.Division division) {
    return peers.stream().anyMatch(peer -> peer.getId().equals(division.getId()));
  }

  private interface Step<T> {
    T run() throws IOException;
  }

  /** Runs {@code step} while a learner is a follower, and no election begins there. */
  private static <T> T asFollower(RaftServer.Division division, Step<T> step) throws IOException {
    AtomicInteger held = follow(division);
    if (held == null) {
      return step.run();
    }
    try {
      return step.run();
    } finally {
      end(division, held);
    }
  }

  private static @Nullable AtomicInteger follow(RaftServer.Division division) throws IOException {
    // Ratis changes roles under this lock.
    synchronized (division) {
      if (!division.getInfo().isListener()) {
        return null;
      }
      AtomicInteger held =
          RatisInternals.get()
              .followerOperations(division)
              .orElseThrow(() -> new IOException("this learner is starting or stopping"));
      // With an operation under way, it does not stand for election itself.
      held.incrementAndGet();
      RatisInternals.get().setRole(division, RaftPeerRole.FOLLOWER);
      return held;
    }
  }

  private static void end(RaftServer.Division division, AtomicInteger held) throws IOException {
    synchronized (division) {
      held.decrementAndGet();
      boolean votes = isAmong(division.getRaftConf().getCurrentPeers(), division);
      if (!votes && division.getInfo().isFollower()) {
        RatisInternals.get().setRole(division, RaftPeerRole.LISTENER);
      }
    }
  }
}
