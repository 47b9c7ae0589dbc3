// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import dev.stele.server.common.NodeTls;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.port.Network;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.port.Ticker;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.function.Predicate;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;

/**
 * What the transport of a node needs to know.
 *
 * @param identity this node's id, and the secret that its peers prove to know
 * @param tls how connections are encrypted
 * @param denied whether a node may take no part any more; never blocks
 * @param group id of the Raft group
 * @param listen {@code host:port}
 * @param network the real one, or a test's
 * @param votes checked before anything is sent that other nodes rely on
 * @param commits told what a leader says to be committed
 * @param installs for nodes whose next entries were purged
 * @param electionTimeoutMin of Raft
 * @param electionTimeoutMax of Raft
 * @param ownAddresses by id, where this node's own settings say that a node listens: so a cluster
 *     can move to other addresses by a restart
 */
public record TransportSettings(
    PeerIdentity identity,
    NodeTls tls,
    Predicate<Principal> denied,
    String group,
    String listen,
    Network network,
    TransportSettings.VoteGuard votes,
    CommitListener commits,
    TransportSettings.SnapshotInstalls installs,
    Ticker ticker,
    Duration electionTimeoutMin,
    Duration electionTimeoutMax,
    Map<String, String> ownAddresses) {
  /** Between attempts to reach a node that is away, after the first few. */
  private static final long LONGEST_PAUSE_MILLIS = 100;

  /** A peer that answers nothing for this long gets a new connection. */
  private static final long SHORTEST_SILENCE_MILLIS = 1_000;

  private static final long ASK_MILLIS = 3_000;

  /** This node. */
  String selfId() {
    return identity.memberId();
  }

  /** Pause between two attempts to reach a node that is away, or does not follow. */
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

  /** How long to wait for the answer to a request for a vote or a handover. */
  long askNanos() {
    return Math.max(ASK_MILLIS * 1_000_000, 2 * electionTimeoutMax.toNanos());
  }

  /** How often a node reports that a large request is still arriving. */
  long progressNanos() {
    return electionTimeoutMin.toNanos() / 4;
  }

  /** How long a peer may leave everything unanswered before its connection is taken for dead. */
  long silenceNanos() {
    return Math.max(SHORTEST_SILENCE_MILLIS * 1_000_000, 2 * electionTimeoutMax.toNanos());
  }

  /**
   * What is done for a node whose next entries were purged, at that node and at its leader. Any
   * thread; nothing waits.
   */
  public interface SnapshotInstalls {
    /** A leader says that it no longer has what this node needs. */
    InstallSnapshotReplyProto told(InstallSnapshotRequestProto request) throws IOException;

    /**
     * This node leads, and {@code follower} copies a state that includes everything before entry
     * {@code first}. Afterwards it will need the entries from there on.
     *
     * @param progress changes while the copy advances; 0 if the follower does not report it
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
     * Returns when this node's term and vote are durable, and its term is {@code term} at least;
     * blocks on the disk when they are not yet. Throws when they can't be: then nothing is to be
     * told.
     */
    void beforeTelling(long term);

    /** Whether {@link #beforeTelling} has nothing to do. Does not wait for the disk. */
    default boolean isDurable(long term) {
      return false;
    }

    /** Whether this node may stand for election. */
    default boolean mayStand() {
      return true;
    }
  }

  /** Is told what leaders say to be committed, whether this node has it or not. Must not block. */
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
