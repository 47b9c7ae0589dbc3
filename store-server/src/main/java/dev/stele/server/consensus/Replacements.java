// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import dev.stele.server.consensus.ratis.ClusterConfiguration;
import dev.stele.server.lifecycle.MembershipPlan.Situation;
import dev.stele.server.lifecycle.MoveRules.Instance;
import dev.stele.server.lifecycle.RepairRules;
import dev.stele.server.membership.Answer;
import dev.stele.server.membership.PeerStatus;
import dev.stele.server.membership.Question;
import dev.stele.server.port.Membership.Repair;
import dev.stele.server.port.NodeAddress;
import io.grpc.Status;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * At the leader: checks a process without data that claims a member's id at other addresses, and
 * has the member repaired there. The process repeats its claim, so the next leader continues.
 */
final class Replacements {
  private static final Logger LOG = LoggerFactory.getLogger(Replacements.class);

  /** A pause or a fast restart must not cost a member its place while a duplicate waits for it. */
  private static final Duration SILENCE = Duration.ofSeconds(10);

  private record Verdict(NodeAddress node, String obstacle) {}

  private final MembershipParts parts;
  private final ClusterConfiguration cluster;
  private final Repairer repairer;
  private final MoveRecorder moves;
  private final Set<String> checking = ConcurrentHashMap.newKeySet();
  private final Map<String, Verdict> verdicts = new ConcurrentHashMap<>();

  Replacements(MembershipParts parts, Repairer repairer, MoveRecorder moves) {
    this.parts = parts;
    this.cluster = parts.raft().cluster();
    this.repairer = repairer;
    this.moves = moves;
  }

  /** See {@link dev.stele.server.port.Moves#claimed}. */
  Optional<String> claimed(NodeAddress node) {
    Optional<NodeAddress> old = cluster.address(node.id()).filter(it -> !it.equals(node));
    if (old.isEmpty() || !parts.raft().view().leaderReady()) {
      return Optional.empty();
    }
    if (checking.add(node.id())) {
      CompletableFuture<Void> unused =
          ask(node)
              .thenCombine(rival(old.get()), Answers::new)
              .handleAsync(
                  (answers, failure) -> {
                    if (parts.view().leads() && cluster.address(node.id()).equals(old)) {
                      note(
                          node, failure == null ? decide(node, answers) : unreached(node, failure));
                    }
                    return (Void) null;
                  },
                  parts.thread())
              .whenComplete((done, closed) -> checking.remove(node.id()));
    }
    return Optional.of(
        Optional.ofNullable(verdicts.get(node.id()))
            .filter(last -> last.node().equals(node))
            .map(Verdict::obstacle)
            .orElse("the leader is checking its new address, " + node.api()));
  }

  private record Answers(PeerStatus atNew, Optional<Instance> atOld) {}

  private CompletableFuture<PeerStatus> ask(NodeAddress node) {
    return parts
        .peers()
        .ask(node, new Question.Identify(parts.settings().clusterName()))
        .thenApply(Answer::status);
  }

  private CompletableFuture<Optional<Instance>> rival(NodeAddress old) {
    return ask(old)
        .handle((answer, failure) ->
            Optional.ofNullable(answer).filter(moves::mayTakePart).map(PeerStatus::instance));
  }

  private static String unreached(NodeAddress node, Throwable failure) {
    return ("the leader cannot call it at its new address, %s (%s). Check its own entry in"
            + " cluster.nodes, its certificate and the firewall")
        .formatted(node.api(), Status.fromThrowable(failure).getCode());
  }

  /** Returns the obstacle, which is empty once the leader acts. */
  private String decide(NodeAddress node, Answers answers) {
    Instance claimant = answers.atNew().instance();
    if (!claimant.address().equals(node)) {
      return "its new address, %s, leads to another process. Check its own entry in cluster.nodes"
          .formatted(node.api());
    }
    Situation now = parts.view().situation();
    Optional<String> obstacle =
        RepairRules.objectionElsewhere(claimant, answers.atOld(), now).or(() -> tooEarly(node));
    if (obstacle.isPresent()) {
      return obstacle.get();
    }
    if (now.raftIds().contains(claimant.raftId())) {
      // It has its place but no log yet, like a founder that starts late. So this is only a move.
      moves.announced(node, answers.atOld().isEmpty());
      return "";
    }
    if (!answers.atNew().phase().awaitsRepair()) {
      return "it does not ask for a repair";
    }
    Repair repair = new Repair(node.id(), answers.atNew().incarnation());
    return repairer.requestAt(repair, node, answers.atNew().phase().followsSetAside()).orElse("");
  }

  private Optional<String> tooEarly(NodeAddress node) {
    long silentMillis =
        cluster.progress().silentMillis().getOrDefault(cluster.raftId(node.id()), 0L);
    return silentMillis >= SILENCE.toMillis()
        ? Optional.empty()
        : Optional.of(
            "the leader accepts its new address once the old one has been silent for %s s"
                .formatted(SILENCE.toSeconds()));
  }

  private void note(NodeAddress node, String obstacle) {
    verdicts.keySet().removeIf(id -> !cluster.members().lists(id));
    Verdict verdict = new Verdict(node, obstacle);
    if (!verdict.equals(verdicts.put(node.id(), verdict)) && !obstacle.isEmpty()) {
      LOG.atWarn()
          .addKeyValue("node", parts.settings().selfId())
          .log("cannot repair {} at {} yet: {}", node.id(), node.api(), obstacle);
    }
  }
}
