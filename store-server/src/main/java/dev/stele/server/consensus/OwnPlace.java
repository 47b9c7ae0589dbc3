// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import dev.stele.proto.peer.v1.BelongingRequest;
import dev.stele.proto.peer.v1.BelongingResponse;
import dev.stele.server.consensus.ratis.RatisNode;
import dev.stele.server.consensus.readindex.ConfirmationChannels;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.lifecycle.Event;
import dev.stele.server.lifecycle.Event.Contact;
import dev.stele.server.lifecycle.Lifecycle;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.Membership;
import dev.stele.server.port.Moves;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.port.Ticker;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Tells the lifecycle what Raft and the peers know about this node's membership. Any thread. */
public final class OwnPlace {
  private static final Logger LOG = LoggerFactory.getLogger(OwnPlace.class);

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
  private final Moves moves;
  private final Map<NodeAddress, CompletableFuture<Void>> asked = new ConcurrentHashMap<>();

  /** The newest configuration from a peer. It may have members and moves that this node missed. */
  private final AtomicReference<BelongingResponse> heard =
      new AtomicReference<>(BelongingResponse.getDefaultInstance());

  private @Nullable Long stoppedNanos;

  OwnPlace(
      PeerIdentity identity,
      Lifecycle lifecycle,
      RatisNode raft,
      Membership membership,
      ConfirmationChannels channels,
      Ticker ticker) {
    this.identity = identity;
    this.lifecycle = lifecycle;
    this.raft = raft;
    this.moves = membership.moves().orElseThrow();
    this.channels = channels;
    this.ticker = ticker;
  }

  /** Never blocks. */
  public Event.Observed observe(Optional<String> logDamage, long elapsedMillis) {
    return new Event.Observed(
        raft.cluster().seat(),
        contact(),
        raft.meta().awaitsEpoch(),
        announces(),
        logDamage,
        elapsedMillis);
  }

  /** Whether this node leads, and is the only member. Only its own log can change that. */
  public boolean isAlone() {
    return raft.view().leaderReady() && raft.cluster().nodes().size() == 1;
  }

  /** A store that has not been flushed shows no level, until a leader reaches the node. */
  private boolean announces() {
    return raft.cluster().hasMoved()
        && (raft.meta().featureLevel() >= FeatureLevels.MEMBER_UPDATES
            || contact() == Contact.LOST);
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

  /** Reports each peer's committed configuration, and announces a move. Never blocks. */
  public void askPeers() {
    if (contact() == Contact.LEADS && announces()) {
      moves.announced(moves.configured(), isEdited());
      return;
    }
    asked.values().removeIf(CompletableFuture::isDone);
    Stream.concat(raft.cluster().nodes().stream(), heardNodes())
        .filter(node -> !node.id().equals(identity.memberId()) && !node.api().isEmpty())
        .forEach(node -> asked.computeIfAbsent(node, this::ask));
  }

  private Stream<NodeAddress> heardNodes() {
    return Stream.of(heard.get())
        .filter(it -> it.getConfigurationIndex() >= raft.cluster().members().index())
        .flatMap(it -> it.getAddressesList().stream())
        .map(MoveRecorder::decode);
  }

  private boolean isEdited() {
    return raft.cluster().addresses().isEdited(identity.memberId());
  }

  private CompletableFuture<Void> ask(NodeAddress node) {
    long ownIndex = raft.cluster().members().index();
    BelongingRequest.Builder request =
        BelongingRequest.newBuilder()
            .setClusterId(raft.clusterId())
            .setRaftId(identity.raftId())
            .setAwaitsFounder(lifecycle.awaitsFounder(node.id()));
    if (announces()) {
      request
          .setEdited(isEdited())
          .getMovedToBuilder()
          .setApi(moves.configured().api())
          .setRaft(moves.configured().raft());
    }
    return channels
        .configuration(node, request, ticker.nanos() + ASK_TIMEOUT.toNanos())
        .thenAccept(answer -> {
          if (isSameHistory(raft, answer)) {
            peerAnswered(ownIndex, answer);
          }
        });
  }

  private void peerAnswered(long ownIndex, BelongingResponse answer) {
    lifecycle.report(
        new Event.Listed(
            identity.raftId(),
            ownIndex,
            answer.getConfigurationIndex(),
            answer.getNodesList(),
            answer.getRaftIdsList()));
    BelongingResponse before =
        heard.getAndUpdate(known ->
            answer.getConfigurationIndex() > known.getConfigurationIndex() ? answer : known);
    Optional<NodeAddress> elsewhere =
        heardNodes()
            .filter(
                node -> node.id().equals(identity.memberId()) && !node.equals(moves.configured()))
            .findAny();
    if (elsewhere.isPresent() && answer.getConfigurationIndex() > before.getConfigurationIndex()) {
      LOG.atInfo()
          .addKeyValue("node", identity.memberId())
          .log(
              "the cluster calls this node at {}, and its own settings have {}",
              elsewhere.get().raft(),
              moves.configured().raft());
    }
  }

  static boolean isSameHistory(RatisNode raft, BelongingResponse answer) {
    String clusterId = raft.clusterId();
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
