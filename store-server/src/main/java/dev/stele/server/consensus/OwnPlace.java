// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import dev.stele.server.consensus.ratis.ConsensusSettings;
import dev.stele.server.consensus.ratis.RatisNode;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.lifecycle.Event;
import dev.stele.server.lifecycle.Event.Contact;
import dev.stele.server.lifecycle.Lifecycle;
import dev.stele.server.membership.Answer;
import dev.stele.server.membership.PeerStatus;
import dev.stele.server.membership.Peers;
import dev.stele.server.membership.Question;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.Moves;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.port.Ticker;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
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

  private final ConsensusSettings settings;
  private final PeerIdentity identity;
  private final Lifecycle lifecycle;
  private final RatisNode raft;
  private final Peers peers;
  private final Ticker ticker;
  private final Moves moves;
  private final Map<NodeAddress, CompletableFuture<Void>> asked = new ConcurrentHashMap<>();

  /** The newest configuration from a peer. It may have members and moves that this node missed. */
  private final AtomicReference<Heard> heard = new AtomicReference<>(new Heard(0, List.of()));

  private CompletableFuture<Void> claims = CompletableFuture.completedFuture(null);

  /** From the answers to the last claim, because this node's settings may lack the leader. */
  private volatile List<NodeAddress> claimTargets = List.of();

  private @Nullable Long stoppedNanos;

  private record Heard(long index, List<NodeAddress> nodes) {}

  OwnPlace(MembershipParts parts, Moves moves) {
    this.settings = parts.settings();
    this.identity = parts.identity();
    this.lifecycle = parts.lifecycle();
    this.raft = parts.raft();
    this.peers = parts.peers();
    this.ticker = parts.ticker();
    this.moves = moves;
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
        .filter(it -> it.index() >= raft.cluster().members().index())
        .flatMap(it -> it.nodes().stream());
  }

  private boolean isEdited() {
    return raft.cluster().addresses().isEdited(identity.memberId());
  }

  private CompletableFuture<Void> ask(NodeAddress node) {
    long ownIndex = raft.cluster().members().index();
    Question checkIn =
        new Question.CheckIn(
            raft.clusterId(), identity.raftId(), lifecycle.awaitsFounder(node.id()));
    NodeAddress own = moves.configured();
    CompletableFuture<Answer> answer =
        announces()
            ? peers.ask(node, checkIn, new Question.Move(own.api(), own.raft(), isEdited()))
            : peers.ask(node, checkIn);
    return answer
        .thenApply(Answer::status)
        .thenAccept(peer -> {
          if (isSameHistory(raft, peer.clusterId(), peer.epoch())) {
            peerAnswered(ownIndex, peer);
          }
        });
  }

  private void peerAnswered(long ownIndex, PeerStatus peer) {
    PeerStatus.Configuration listed = peer.configuration();
    lifecycle.report(
        new Event.Listed(
            identity.raftId(), ownIndex, listed.index(), listed.nodes(), listed.raftIds()));
    Heard before =
        heard.getAndUpdate(known ->
            listed.index() > known.index()
                ? new Heard(listed.index(), peer.view().addresses())
                : known);
    Optional<NodeAddress> elsewhere =
        heardNodes()
            .filter(
                node -> node.id().equals(identity.memberId()) && !node.equals(moves.configured()))
            .findAny();
    if (elsewhere.isPresent() && listed.index() > before.index()) {
      LOG.atInfo()
          .addKeyValue("node", identity.memberId())
          .log(
              "the cluster calls this node at {}, and its own settings have {}",
              elsewhere.get().raft(),
              moves.configured().raft());
    }
  }

  static boolean isSameHistory(RatisNode raft, String clusterId, OptionalLong epoch) {
    String own = raft.clusterId();
    // A node of an earlier release that stopped before its first flush knows only its group.
    return (own.isEmpty() || own.equals(clusterId))
        && epoch.stream().noneMatch(raft::hasOtherEpoch);
  }

  /**
   * At a node without data that no leader has reached: tells the peers where it runs, because the
   * cluster may have other addresses for it. {@link Replacements} is the leader's side. Never
   * blocks. For one thread.
   */
  public void claim() {
    if (!claims.isDone()) {
      return;
    }
    NodeAddress own = settings.self();
    Question claim = new Question.Claim(settings.clusterName(), own.api(), own.raft());
    // The leader may be another process with this node's id.
    List<CompletableFuture<Optional<Answer>>> calls =
        Stream.concat(settings.nodes().stream(), claimTargets.stream())
            .filter(node -> !node.equals(own) && !node.api().isEmpty())
            .distinct()
            .map(node ->
                peers.ask(node, claim).handle((answer, failure) -> Optional.ofNullable(answer)))
            .toList();
    claims =
        CompletableFuture.allOf(calls.toArray(CompletableFuture[]::new))
            .thenRun(
                () -> claimAnswered(calls.stream().flatMap(it -> it.join().stream()).toList()));
  }

  private void claimAnswered(List<Answer> answers) {
    Optional<PeerStatus> newest = PeerStatus.newest(answers.stream().map(Answer::status));
    newest.ifPresent(it -> claimTargets = it.view().addresses());
    Optional<Answer> fromLeader =
        answers.stream().filter(it -> it.objection().isPresent()).findAny();
    if (fromLeader.isPresent()) {
      PeerStatus leader = fromLeader.get().status();
      if (!leader.configuration().omits(settings.selfId())) {
        report(leader, fromLeader.get().objection().orElseThrow());
      } else if (lifecycle.state().awaitsRepair()) {
        lifecycle.report(new Event.NotMember());
      }
    } else if (answers.stream()
        .noneMatch(it -> it.status().view().addresses().contains(settings.self()))) {
      newest.filter(it -> it.view().hasLeader()).ifPresent(this::reportUnanswered);
    }
  }

  private void reportUnanswered(PeerStatus peer) {
    peer.addressOf(settings.selfId())
        .ifPresent(old ->
            report(
                peer,
                ("the cluster has another address for it, %s, and the leader has not answered"
                        + " its request to change that. Check that this node can reach the"
                        + " leader")
                    .formatted(old.api())));
  }

  private void report(PeerStatus from, String obstacle) {
    if (lifecycle.state().awaitsRepair()) {
      lifecycle.report(new Event.Called(from.member(), Optional.of(obstacle), Optional.empty()));
    }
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
