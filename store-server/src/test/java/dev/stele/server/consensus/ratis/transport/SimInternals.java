// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import dev.stele.server.consensus.ratis.patch.RatisInternals.EntryLocation;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer.Division;
import org.apache.ratis.server.raftlog.RaftLog;
import org.jspecify.annotations.Nullable;

/** Replaces {@code RatisInternals} in the simulation. */
final class SimInternals {
  static SimInternals get() {
    return new SimInternals();
  }

  @Nullable LogEntryProto cachedEntry(RaftLog log, long index) {
    return ((SimLog) log).get(index);
  }

  /** Every entry is cached, so one that was missed has been purged. */
  @Nullable EntryLocation locate(RaftLog log, long index) {
    return null;
  }

  Optional<RaftPeerId> votedFor(Division division) {
    return Optional.ofNullable(((SimNode) division).votedFor);
  }

  boolean enterTerm(Division division, long term) {
    return ((SimNode) division).follow(term);
  }

  void saveVote(Division division, @Nullable RaftPeerId vote) {
    SimNode node = (SimNode) division;
    if (vote != null) {
      node.time.trace(node + " votes for " + vote + " in term " + node.term);
      node.votedFor = vote;
      node.leader = null;
    }
    node.saveVote();
  }

  void resetElectionTimer(Division division) {
    SimNode node = (SimNode) division;
    if (node.isFollower()) {
      node.heardMillis = node.time.millis();
    }
  }

  /** A simulated node always has its election timer. */
  Optional<AtomicInteger> followerOperations(Division division) {
    return Optional.of(new AtomicInteger());
  }

  boolean isLeaderAlive(Division division) {
    SimNode node = (SimNode) division;
    return node.leading != null
        ? node.leading.checkQuorum()
        : node.time.millis() - node.heardMillis < SimNode.TIMEOUT_MILLIS;
  }

  void updateConfiguration(
      Division division, Function<RaftConfiguration, Optional<RaftConfiguration>> update) {
    update.apply(division.getRaftConf()).ifPresent(((SimNode) division).log::restore);
  }

  /** A simulated learner is a follower that does not campaign. */
  void setRole(Division division, RaftPeerRole role) {}
}
