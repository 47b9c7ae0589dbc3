// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import dev.stele.server.consensus.ratis.ClusterConfiguration;
import dev.stele.server.consensus.ratis.RatisNode;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.lifecycle.MembershipPlan.Situation;
import dev.stele.server.lifecycle.MoveRules;
import dev.stele.server.lifecycle.MoveRules.Instance;
import dev.stele.server.membership.Answer;
import dev.stele.server.membership.PeerStatus;
import dev.stele.server.membership.Question;
import dev.stele.server.port.Membership;
import dev.stele.server.port.Moves;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.Witness;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * At the leader: checks the new addresses that a member announces, and writes them to the log. The
 * member repeats its announcement until then, so the next leader continues.
 */
final class MoveRecorder implements Moves {
  private static final Logger LOG = LoggerFactory.getLogger(MoveRecorder.class);

  private final MembershipParts parts;
  private final ClusterConfiguration cluster;
  private final MembershipChanges changes;
  private final Replacements replacements;
  private final Witness witness;
  private final Set<String> checking = ConcurrentHashMap.newKeySet();

  /** The last objection to each member, so that it is logged once. Belongs to the thread. */
  private final Map<String, String> objections = new HashMap<>();

  MoveRecorder(
      MembershipParts parts, MembershipChanges changes, Repairer repairer, Witness witness) {
    this.witness = witness;
    this.parts = parts;
    this.cluster = parts.raft().cluster();
    this.changes = changes;
    this.replacements = new Replacements(parts, repairer, this);
  }

  @Override
  public NodeAddress configured() {
    return parts.settings().self();
  }

  @Override
  public String clusterId() {
    return parts.raft().clusterId();
  }

  @Override
  public Witness witness() {
    return witness;
  }

  @Override
  public void announced(NodeAddress node, boolean edited) {
    Optional<NodeAddress> old = cluster.address(node.id());
    if (old.isEmpty() || !isWanted(node) || !checking.add(node.id())) {
      return;
    }
    // Read first, because a member that the leader already reaches keeps committing.
    long committed = parts.raft().peerCommits().getOrDefault(node.id(), -1L);
    CompletableFuture<Void> unused =
        ask(node, this::mayTakePart)
            .thenAcceptBothAsync(
                ask(old.get(), peer -> takesPart(parts.raft(), peer)),
                (atNew, atOld) -> {
                  if (isWanted(node) && cluster.address(node.id()).equals(old)) {
                    decide(node, edited, objection(node, atNew, atOld, committed));
                  }
                },
                parts.thread())
            .whenComplete((done, closed) -> checking.remove(node.id()));
  }

  @Override
  public Optional<String> claimed(NodeAddress node) {
    return replacements.claimed(node);
  }

  private boolean isWanted(NodeAddress node) {
    return parts.raft().view().leaderReady()
        && parts.raft().meta().featureLevel() >= FeatureLevels.MEMBER_UPDATES
        && !cluster.logged(node.id()).equals(Optional.of(node));
  }

  private Optional<String> objection(
      NodeAddress node, Optional<Instance> atNew, Optional<Instance> atOld, long committed) {
    if (cluster.nodes().equals(List.of(node))) {
      // The only member may have no address that it can call.
      return Optional.empty();
    }
    if (atNew.filter(it -> it.address().equals(node)).isEmpty()) {
      return Optional.of("it does not respond there. Check its cluster.nodes and the firewall");
    }
    Situation now = parts.view().situation();
    return MoveRules.objection(atNew.get(), atOld, committed, now)
        .or(() -> JoinCheck.raftListens(node).map(Membership.Refused::message));
  }

  private void decide(NodeAddress node, boolean edited, Optional<String> objection) {
    objections.keySet().removeIf(id -> !cluster.members().lists(id));
    if (objection.isEmpty()) {
      objections.remove(node.id());
      changes.readdress(node, edited);
    } else if (!objection.get().equals(objections.put(node.id(), objection.get()))) {
      LOG.atWarn()
          .addKeyValue("node", parts.settings().selfId())
          .log("cannot move {} to {}: {}", node.id(), node.api(), objection.get());
    }
  }

  private CompletableFuture<Optional<Instance>> ask(
      NodeAddress node, Predicate<PeerStatus> counts) {
    return parts
        .peers()
        .ask(node, Question.CheckIn.ANONYMOUS)
        .handle((answer, failure) ->
            Optional.ofNullable(answer)
                .map(Answer::status)
                .filter(counts)
                .map(PeerStatus::instance));
  }

  /** A process without a log has no cluster id yet. */
  boolean mayTakePart(PeerStatus peer) {
    return takesPart(parts.raft(), peer)
        || (!peer.view().avoidsRaft() && peer.log().last().index() < 0);
  }

  /** Whether the process that has answered would vote in this node's cluster. */
  static boolean takesPart(RatisNode raft, PeerStatus peer) {
    String clusterId = peer.clusterId().isEmpty() ? peer.log().clusterId() : peer.clusterId();
    return !peer.view().avoidsRaft() && OwnPlace.isSameHistory(raft, clusterId, peer.epoch());
  }
}
