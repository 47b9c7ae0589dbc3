// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import dev.stele.server.consensus.ratis.patch.CommitSignal;
import java.util.Arrays;
import java.util.List;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.raftlog.RaftLog;
import org.jspecify.annotations.Nullable;

/**
 * Commits on the event loop that has received an acknowledgement, which saves the handoff to
 * Ratis's leader thread. The rule is Ratis's: the entry is of this term, and is synced at the
 * leader and at a quorum.
 *
 * <p>Ratis must commit each configuration itself, because it then continues the change. A follower
 * gets a configuration only once it is in effect (see {@link AppendReader#from}). So if the one in
 * effect is committed, no acknowledged entry after it is a configuration.
 */
final class DirectCommit {
  private final RaftServer.Division division;
  private final LeaderState leadership;
  private final RaftTransport transport;
  private @Nullable RaftConfiguration configuration;

  /** The voters of that configuration, without the leader; empty if the rule does not apply. */
  private List<RaftPeerId> voters = List.of();

  private long[] matches = new long[0];

  DirectCommit(RaftServer.Division division, LeaderState leadership, RaftTransport transport) {
    this.division = division;
    this.leadership = leadership;
    this.transport = transport;
  }

  /**
   * Commits what the recorded acknowledgements allow.
   *
   * @param term of the leadership
   * @return false if Ratis has to decide
   */
  boolean run(long term) {
    // Before the lock, which Ratis can hold for seconds after it has stopped leading.
    if (!division.getInfo().isLeader()) {
      return false;
    }
    // Ratis commits under this lock. The log's own lock is skipped after a timeout.
    synchronized (division) {
      return commit(term);
    }
  }

  private boolean commit(long term) {
    RaftLog log = division.getRaftLog();
    CommitSignal signal = transport.commitSignal();
    RaftConfiguration nodes = division.getRaftConf();
    if (nodes != configuration) {
      configuration = nodes;
      voters = otherVoters(nodes, division.getId());
      matches = new long[voters.size()];
    }
    for (int i = 0; i < matches.length; i++) {
      PipelinedLogAppender appender = transport.appender(voters.get(i));
      if (appender == null || appender.getLeaderState() != leadership) {
        return false;
      }
      matches[i] = appender.match();
    }
    if (signal == null
        || matches.length == 0
        || nodes.getLogEntryIndex() > log.getLastCommittedIndex()) {
      return false;
    }
    long index = quorumIndex(matches);
    if (index <= log.getLastCommittedIndex()) {
      return true;
    }
    // The log checks the entry's term and its own sync.
    if (!log.updateCommitIndex(index, term, true)) {
      return false;
    }
    signal.signal();
    transport.appenders().forEach(PipelinedLogAppender::schedulePump);
    return true;
  }

  /** The last index that enough followers have to form a quorum with the leader. Sorts them. */
  static long quorumIndex(long[] matches) {
    Arrays.sort(matches);
    return matches[matches.length / 2];
  }

  /** Empty during a membership change, and if the leader is no voter. */
  static List<RaftPeerId> otherVoters(RaftConfiguration nodes, RaftPeerId leader) {
    return nodes.getPreviousPeers().isEmpty() && RaftRoles.isVoter(nodes, leader)
        ? nodes.getCurrentPeers().stream()
            .map(RaftPeer::getId)
            .filter(id -> !id.equals(leader))
            .toList()
        : List.of();
  }
}
