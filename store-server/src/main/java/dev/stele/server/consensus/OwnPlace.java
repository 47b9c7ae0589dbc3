// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import dev.stele.proto.peer.v1.BelongingResponse;
import dev.stele.server.consensus.ratis.RatisNode;
import dev.stele.server.consensus.readindex.ConfirmationChannels;
import dev.stele.server.lifecycle.Event;
import dev.stele.server.lifecycle.Event.Contact;
import dev.stele.server.lifecycle.Lifecycle;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.port.Ticker;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/** Tells the lifecycle what Raft and the peers know about this node's membership. Any thread. */
public final class OwnPlace {
  /** After this long without contact with a leader, a node asks whether it was removed. */
  private static final Duration SILENCE = Duration.ofSeconds(3);

  /**
   * Ratis stops by itself when it learns in an election that the node was removed. The node has
   * then only just started, and may need this long to have a peer confirm it.
   */
  private static final Duration QUERY_PERIOD_AFTER_STOP = Duration.ofSeconds(20);

  /** Each question needs a new connection, which takes several round trips. */
  private static final Duration ASK_TIMEOUT = Duration.ofSeconds(3);

  private final PeerIdentity identity;
  private final Lifecycle lifecycle;
  private final RatisNode raft;
  private final ConfirmationChannels channels;
  private final Ticker ticker;
  private final Set<String> asked = ConcurrentHashMap.newKeySet();

  private @Nullable Long stoppedNanos;

  OwnPlace(
      PeerIdentity identity,
      Lifecycle lifecycle,
      RatisNode raft,
      ConfirmationChannels channels,
      Ticker ticker) {
    this.identity = identity;
    this.lifecycle = lifecycle;
    this.raft = raft;
    this.channels = channels;
    this.ticker = ticker;
  }

  /** Never blocks. */
  public Event.Observed observe(Optional<String> logDamage, long elapsedMillis) {
    return new Event.Observed(
        raft.cluster().seat(), contact(), raft.meta().awaitsEpoch(), logDamage, elapsedMillis);
  }

  private Contact contact() {
    Leadership.Standing standing = raft.leadership().standing();
    if (standing.role() == Leadership.Role.LEADER) {
      return Contact.LEADS;
    }
    if (standing.contactAgeMillis() <= SILENCE.toMillis() && !raft.closedItself()) {
      return Contact.FOLLOWS;
    }
    return raft.cluster().members().index() >= 0 || raft.closedItself()
        ? Contact.LOST
        : Contact.NONE;
  }

  /** Reports each peer's committed configuration. Never blocks. */
  public void askPeers() {
    long ownIndex = raft.cluster().members().index();
    String clusterId = raft.clusterId();
    long deadlineNanos = ticker.nanos() + ASK_TIMEOUT.toNanos();
    for (NodeAddress node : raft.cluster().nodes()) {
      if (node.id().equals(identity.memberId()) || !asked.add(node.id())) {
        continue;
      }
      CompletableFuture<BelongingResponse> unused =
          channels
              .configuration(node, clusterId, lifecycle.awaitsFounder(node.id()), deadlineNanos)
              .whenComplete(
                  (answer, failure) -> {
                    asked.remove(node.id());
                    if (failure == null && isSameHistory(clusterId, answer)) {
                      lifecycle.report(
                          new Event.Listed(
                              identity.raftId(),
                              ownIndex,
                              answer.getConfigurationIndex(),
                              answer.getNodesList(),
                              answer.getRaftIdsList()));
                    }
                  });
    }
  }

  boolean isSameHistory(String clusterId, BelongingResponse answer) {
    // A node of an earlier release that stopped before its first flush knows only its group.
    return (clusterId.isEmpty() || clusterId.equals(answer.getClusterId()))
        && !(answer.hasEpoch() && raft.hasOtherEpoch(answer.getEpoch()));
  }

  /**
   * Whether Ratis has stopped, and no peer will explain that. One thread calls this periodically.
   */
  boolean hasStoppedUnexplained() {
    if (!raft.closedItself()) {
      return false;
    }
    if (stoppedNanos == null) {
      stoppedNanos = ticker.nanos();
    }
    return raft.cluster().nodes().stream().allMatch(node -> node.id().equals(identity.memberId()))
        || ticker.nanos() - stoppedNanos >= QUERY_PERIOD_AFTER_STOP.toNanos();
  }
}
