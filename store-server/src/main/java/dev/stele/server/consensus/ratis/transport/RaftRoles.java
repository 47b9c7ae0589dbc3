// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import dev.stele.server.consensus.ratis.patch.RatisInternals;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.ServerImplUtils;
import org.apache.ratis.server.protocol.RaftServerAsynchronousProtocol;
import org.apache.ratis.server.raftlog.LogProtoUtils;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.util.LifeCycle;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a node's role in line with the latest configuration in its log: a voter of that
 * configuration is a follower, which may campaign, and any other node is a learner, which does not.
 * Both vote; see {@link VoteRule}.
 *
 * <p>Ratis 3.3.0 promotes a learner only with the last entry of the change, never demotes a
 * follower, and shuts down a follower that campaigns outside its configuration.
 */
public final class RaftRoles {
  private final RaftServer server;

  RaftRoles(RaftServer server) {
    this.server = server;
  }

  /**
   * Starts a node that Ratis has left without a role, because the configuration does not list it,
   * or lists it only in one half of a change.
   */
  public static void begin(RaftServer.Division division) throws IOException {
    synchronized (division) {
      if (division.getInfo().getLifeCycleState() == LifeCycle.State.STARTING) {
        RatisInternals.get().start(division, role(division));
      }
    }
  }

  /**
   * Ensures that {@code division}, a candidate, can lead if it wins. During a promotion, the
   * promoted node is a learner in the old configuration and a voter in the new one. Ratis would
   * create two senders for that node and fail silently, at each winner in turn. The promoted node
   * itself would send to itself and step down. So the candidate forgets the learner. Its log and
   * the set of voters are unchanged.
   */
  static void beforeStanding(RaftServer.Division division) throws IOException {
    if (division.getRaftConf().getPreviousPeers(RaftPeerRole.LISTENER).isEmpty()) {
      return;
    }
    RatisInternals.get().updateConfiguration(division, RaftRoles::withoutPromotedLearners);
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

  /** Hands an append to Ratis, and changes the role if the configuration has changed. */
  CompletableFuture<AppendEntriesReplyProto> append(
      RaftServer.Division division, AppendEntriesRequestProto request) throws IOException {
    RaftConfiguration before = division.getRaftConf();
    long committed = division.getRaftLog().getLastCommittedIndex();
    boolean configures = hasConfiguration(request);
    AtomicInteger held = configures ? follow(division) : null;
    try {
      // The server would look the division up again.
      return (division instanceof RaftServerAsynchronousProtocol direct ? direct : server)
          .appendEntriesAsync(request);
    } finally {
      // An append without a configuration can still truncate one.
      if (configures || division.getRaftConf() != before) {
        settle(division, held, committed);
      }
    }
  }

  private static boolean hasConfiguration(AppendEntriesRequestProto request) {
    for (int i = 0; i < request.getEntriesCount(); i++) {
      if (request.getEntries(i).hasConfigurationEntry()) {
        return true;
      }
    }
    return false;
  }

  /**
   * Makes a learner a follower for one append. Ratis would promote a learner under its lock, and
   * wait there for a thread of the learner that may be waiting for that lock.
   *
   * @return the incremented count that keeps it from campaigning; null if it is no learner
   */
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
      held.incrementAndGet();
      RatisInternals.get().setRole(division, RaftPeerRole.FOLLOWER);
      return held;
    }
  }

  private static void settle(
      RaftServer.Division division, @Nullable AtomicInteger held, long committed)
      throws IOException {
    synchronized (division) {
      if (held != null) {
        held.decrementAndGet();
      }
      DivisionInfo info = division.getInfo();
      if (info.isFollower() || info.isListener()) {
        restoreConfigurations(division, committed);
        RatisInternals.get().setRole(division, role(division));
      }
    }
  }

  /**
   * Puts back the configurations that are in the log after {@code committed}, but that Ratis has
   * forgotten. It forgets those of an append that truncates the log, and those that follow the
   * entries of a repeated append. The node would count votes in an outdated configuration.
   */
  private static void restoreConfigurations(RaftServer.Division division, long committed)
      throws IOException {
    RaftLog log = division.getRaftLog();
    long known = Math.max(committed, division.getRaftConf().getLogEntryIndex());
    for (long index = Math.max(known + 1, log.getStartIndex());
        index < log.getNextIndex();
        index++) {
      LogEntryProto entry = log.get(index);
      if (entry != null && entry.hasConfigurationEntry()) {
        RaftConfiguration lost = LogProtoUtils.toRaftConfiguration(entry);
        RatisInternals.get().updateConfiguration(division, current -> Optional.of(lost));
      }
    }
  }

  private static RaftPeerRole role(RaftServer.Division division) {
    return isVoter(division.getRaftConf(), division.getId())
        ? RaftPeerRole.FOLLOWER
        : RaftPeerRole.LISTENER;
  }

  /** During a change, only the new half of the configuration counts. */
  static boolean isVoter(RaftConfiguration nodes, RaftPeerId id) {
    for (RaftPeer voter : nodes.getCurrentPeers()) {
      if (voter.getId().equals(id)) {
        return true;
      }
    }
    return false;
  }
}
