// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import dev.stele.server.common.NodeTls;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.port.Network;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.port.Ticker;
import java.io.IOException;
import java.net.SocketAddress;
import java.time.Duration;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;

/**
 * The settings of a node's transport.
 *
 * @param identity this node's id, and the secret with which its peers authenticate
 * @param tls how connections are encrypted
 * @param evicted receives the address of each unauthenticated connection that gives way
 * @param denied whether a node is barred from the cluster; never blocks
 * @param group id of the Raft group
 * @param listen {@code host:port}
 * @param network the real one, or a test's
 * @param votes checked before anything is sent that other nodes rely on
 * @param commits receives the commit indexes that leaders report
 * @param history refuses peers of another history
 * @param installs for nodes whose next entries were purged
 * @param electionTimeoutMin of Raft
 * @param electionTimeoutMax of Raft
 * @param addresses where this node calls a peer of the log
 */
public record TransportSettings(
    PeerIdentity identity,
    NodeTls tls,
    Consumer<SocketAddress> evicted,
    Predicate<Principal> denied,
    String group,
    String listen,
    Network network,
    TransportSettings.VoteGuard votes,
    CommitListener commits,
    TransportSettings.HistoryCheck history,
    TransportSettings.SnapshotInstalls installs,
    Ticker ticker,
    Duration electionTimeoutMin,
    Duration electionTimeoutMax,
    Function<RaftPeer, NodeAddress> addresses) {
  /**
   * The maximum delay between attempts to reach an unavailable node, after the first few attempts.
   */
  private static final long LONGEST_PAUSE_MILLIS = 100;

  /** A peer that answers nothing for this long gets a new connection. */
  private static final long SHORTEST_SILENCE_MILLIS = 1_000;

  private static final long ASK_MILLIS = 3_000;

  /** This node. */
  String selfId() {
    return identity.memberId();
  }

  /** The retry delay for a node that is unavailable or is not following. */
  long retryNanos() {
    return Math.min(LONGEST_PAUSE_MILLIS * 1_000_000, electionTimeoutMin.toNanos() / 3);
  }

  /**
   * After the loss of a leader, how long each voter gives the one before it to become the next
   * leader.
   */
  long turnNanos() {
    return electionTimeoutMin.toNanos() / 3;
  }

  /** The timeout for a vote request or a leadership transfer request. */
  long askNanos() {
    return Math.max(ASK_MILLIS * 1_000_000, 2 * electionTimeoutMax.toNanos());
  }

  /** How often a node reports that a large request is still arriving. */
  long progressNanos() {
    return electionTimeoutMin.toNanos() / 4;
  }

  /** How long a peer may be unresponsive before its connection is considered dead. */
  long silenceNanos() {
    return Math.max(SHORTEST_SILENCE_MILLIS * 1_000_000, 2 * electionTimeoutMax.toNanos());
  }

  /** Throws for a request that would mix another history into this node's. Never blocks. */
  public interface HistoryCheck {
    /**
     * Throws unless this node takes part in Raft. Without Raft connections it neither votes nor
     * stores.
     */
    default void requireRaft() throws IOException {}

    /** Whether a leader may begin to send its log. An only voter is elected without asking. */
    default boolean mayAppend(RaftPeerId follower) {
      return true;
    }

    /** Whether this node knows that it lacks entries that it has acknowledged. */
    default boolean isReverted() {
      return false;
    }

    /** An authenticated peer was refused, because it expects another node at this address. */
    default void misaddressed(String peer) {}

    /** Adds what tells this node's history to the addresses of a request. */
    default RaftRpcRequestProto stamp(RaftRpcRequestProto addresses) {
      return addresses;
    }

    /** Checks a request of any type when it arrives. Earlier releases stamp only some, or none. */
    default void admit(RaftRpcRequestProto addresses, MessageLite request) throws IOException {}

    /** Compares an admitted append with this node's log, right before Ratis gets it. */
    default void check(AppendEntriesRequestProto request) throws IOException {}

    /** A peer that knows the cluster secret was refused, because it is of another Raft group. */
    default void refusedOtherGroup(String peer) {}
  }

  /**
   * Handles a node whose next entries were purged, both at that node and at its leader. Any thread;
   * never blocks.
   */
  public interface SnapshotInstalls {
    /** A leader says that it no longer has what this node needs. */
    InstallSnapshotReplyProto installRequested(InstallSnapshotRequestProto request)
        throws IOException;

    /**
     * This node is the leader, and {@code follower} is downloading a snapshot that includes
     * everything before entry {@code first}. It will then need the entries from there on.
     *
     * @param progress changes while the download advances; 0 if the follower does not report it
     */
    void copying(String follower, long first, long progress);
  }

  /**
   * Delays messages to other nodes until this node's vote would survive a power loss, and says
   * whether this node may stand for election.
   */
  @FunctionalInterface
  public interface VoteGuard {
    /**
     * Returns once this node's term and vote are durable and its term is at least {@code term};
     * blocks on the disk if necessary. Throws if that is impossible, and the message must then not
     * be sent.
     */
    void syncBeforeSend(long term);

    /** The same for a vote that this node has saved, for itself or another node. */
    default void syncVoteBeforeSend(long term, RaftPeerId candidate) {
      syncBeforeSend(term);
    }

    /** Whether {@link #syncBeforeSend} has nothing to do. Does not wait for the disk. */
    default boolean isDurable(long term) {
      return false;
    }

    /** Whether this node may stand for election. */
    default boolean mayStand() {
      return true;
    }
  }

  /**
   * Receives the commit indexes that leaders report, whether or not this node has those entries.
   * Must not block.
   */
  @FunctionalInterface
  public interface CommitListener {
    /**
     * The leader of {@code term}, which this node follows, had committed everything through {@code
     * index}.
     *
     * @param atNanos when the message arrived
     */
    void heard(long term, long index, long atNanos);
  }
}
