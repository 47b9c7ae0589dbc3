// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import dev.stele.proto.peer.v1.BelongingRequest;
import dev.stele.proto.peer.v1.BelongingResponse;
import dev.stele.proto.peer.v1.Sighting;
import dev.stele.server.consensus.ratis.ClusterConfiguration;
import dev.stele.server.consensus.ratis.OwnEvidence;
import dev.stele.server.consensus.ratis.RatisNode;
import dev.stele.server.lifecycle.Damage;
import dev.stele.server.lifecycle.Event;
import dev.stele.server.lifecycle.Evidence;
import dev.stele.server.lifecycle.Evidence.Own;
import dev.stele.server.lifecycle.Testimony;
import dev.stele.server.lifecycle.Testimony.Found;
import dev.stele.server.port.Alarm;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.NodeAddress;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Asks the peers what they know about this node, and acts on the {@link Evidence}. Any thread.
 *
 * <p>Its lock is never held while the disk is written, because answers arrive on event loops.
 */
final class Inquiry {
  private static final Logger LOG = LoggerFactory.getLogger(Inquiry.class);

  /** A silent peer delays the first election after a start by this long. */
  private static final Duration TIMEOUT = PeerWitness.CALL_BACK_TIMEOUT.plusSeconds(1);

  /** For this long after the start, an election may be waiting, so the node asks without pause. */
  private static final Duration EAGER_FOR = Duration.ofSeconds(10);

  private static final Duration EVERY = Duration.ofSeconds(2);

  private final MembershipParts parts;
  private final RatisNode raft;
  private final OwnEvidence evidence;
  private final PeerWitness witness;
  private final String self;
  private final Set<String> inFlight = new HashSet<>();
  private final Map<String, Long> endedNanos = new HashMap<>();
  private @Nullable Long firstNanos;
  private long lastNanos;
  private boolean wasReached;
  private boolean isGivingWay;
  private boolean hasExplained;

  Inquiry(MembershipParts parts, PeerWitness witness) {
    this.parts = parts;
    this.raft = parts.raft();
    this.evidence = raft.evidence();
    this.witness = witness;
    this.self = parts.settings().selfId();
    this.lastNanos = parts.ticker().nanos();
  }

  /** One thread calls this periodically. May block on the disk. */
  void maintain() {
    if (!parts.lifecycle().mayBeCopy()) {
      return;
    }
    unlessClosed(() -> {
      askIfDue();
      evidence.refresh();
      evidence.save();
      witness
          .copy()
          .or(this::ownDoubt)
          .ifPresentOrElse(
              why -> parts.alarms().raise(Alarm.COPIED_NODE, why),
              () -> parts.alarms().clear(Alarm.COPIED_NODE));
    });
  }

  private static void unlessClosed(Runnable step) {
    try {
      step.run();
    } catch (IllegalStateException closed) {
      LOG.atDebug().setCause(closed).log("Ratis has closed its log");
    }
  }

  private Optional<String> ownDoubt() {
    Evidence known = evidence.get();
    return parts.lifecycle().state().usesRaft() && known.isReverted(evidence.own())
        ? Optional.of(
            "this node has acknowledged entry "
                + known.acknowledged().index()
                + ", but runs on an earlier copy of its data. Until it has caught up, it votes only"
                + " if all voters are running")
        : Optional.empty();
  }

  private synchronized void askIfDue() {
    // A copy that has stopped keeps asking, so that its peers can name it.
    boolean isObsolete =
        parts
            .lifecycle()
            .state()
            .damage()
            .filter(it -> it.kind() == Damage.Kind.OBSOLETE)
            .isPresent();
    if (!isObsolete && !parts.lifecycle().state().usesRaft()) {
      return;
    }
    long now = parts.ticker().nanos();
    Set<String> peers = peers();
    endedNanos.keySet().retainAll(peers);
    evidence.update(known -> known.among(peers));
    if (endedNanos.keySet().containsAll(peers)) {
      evidence.update(Evidence::asked);
    }
    Evidence known = evidence.get();
    Own own = evidence.own();
    if (!isObsolete) {
      known.damage(own).map(Event.DamageFound::new).ifPresent(parts.lifecycle()::report);
    }
    wasReached |= known.isReached();
    firstNanos = firstNanos == null ? now : firstNanos;
    boolean isInDoubt = known.isInDoubt(own) || !endedNanos.keySet().containsAll(peers);
    boolean isEager = isInDoubt && now - firstNanos < EAGER_FOR.toNanos();
    boolean isDue = now - lastNanos >= EVERY.toNanos() && (isObsolete || isInDoubt || !follows());
    if (isEager || isDue) {
      lastNanos = now;
      boolean isSuspect =
          isObsolete || known.twinWitness().isPresent() || (!wasReached && known.isMissed());
      String suspectAt = isSuspect ? place() : "";
      peers.stream().filter(inFlight::add).forEach(peer -> ask(peer, suspectAt));
      giveWay(known, own);
      explain(!isEager && !known.isReached() && own.voters().size() > 2);
    }
  }

  private Set<String> peers() {
    return raft.cluster().nodes().stream()
        .map(NodeAddress::id)
        .filter(id -> !id.equals(self))
        .collect(Collectors.toSet());
  }

  private boolean follows() {
    Leadership.Standing standing = raft.leadership().standing();
    return standing.role() != Leadership.Role.LEADER
        && standing.contactAgeMillis() < EVERY.toMillis();
  }

  private void giveWay(Evidence known, Own own) {
    boolean was = isGivingWay;
    isGivingWay = raft.view().leaderReady() && known.givesWay(own);
    if (isGivingWay && !was) {
      LOG.atWarn()
          .addKeyValue("node", self)
          .log(
              "transferring leadership, because the peers do not reach this process at its address");
    }
    if (isGivingWay) {
      raft.resignation().giveWay();
    }
  }

  private void explain(boolean isUnreached) {
    if (isUnreached && !follows() && !hasExplained) {
      LOG.atWarn()
          .addKeyValue("node", self)
          .log(
              "not campaigning, because no peer has reached this process at {}. Start the other"
                  + " nodes, and check that their API ports and this one are reachable",
              parts.settings().self().api());
      hasExplained = true;
    }
    hasExplained &= !follows();
  }

  private void ask(String peer, String suspectAt) {
    BelongingRequest.Builder request =
        BelongingRequest.newBuilder()
            .setRaftId(parts.identity().raftId())
            .setProcess(witness.process())
            .setSuspectAt(suspectAt);
    CompletableFuture<BelongingResponse> unused =
        parts
            .channels()
            .inquire(peer, request, parts.ticker().nanos() + TIMEOUT.toNanos())
            .whenComplete((answer, failure) -> unlessClosed(() -> ended(peer, answer)));
  }

  private synchronized void ended(String peer, @Nullable BelongingResponse answer) {
    inFlight.remove(peer);
    long now = parts.ticker().nanos();
    Long before = endedNanos.put(peer, now);
    long millis = before == null ? 0 : Duration.ofNanos(now - before).toMillis();
    Testimony testimony =
        answer == null || !answer.getMember().equals(peer) ? Testimony.SILENCE : testimony(answer);
    Own own = evidence.own();
    evidence.update(known -> known.answered(own, peer, testimony, millis));
    if (endedNanos.keySet().containsAll(peers())) {
      evidence.update(Evidence::asked);
    }
    evidence.refresh();
  }

  private Testimony testimony(BelongingResponse answer) {
    // Until it has an epoch, a restored node cannot tell its peers from those of another restore.
    boolean takesPart =
        answer.hasAddress()
            && (raft.knowsEpoch() || !raft.meta().awaitsEpoch())
            && MoveRecorder.takesPart(raft, answer)
            && raft.cluster().raftIds().contains(MoveRecorder.instance(answer).raftId());
    Optional<NodeAddress> listed =
        answer.getAddressesList().stream()
            .map(MoveRecorder::decode)
            .filter(node -> node.id().equals(self))
            .findAny();
    boolean counts = takesPart && listed.isPresent();
    Sighting found = answer.getCallBack();
    return new Testimony(
        takesPart ? Optional.of(PeerWitness.last(answer)) : Optional.empty(),
        counts && answer.hasCommit()
            ? new LogPosition(answer.getCommitTerm(), answer.getCommit())
            : LogPosition.NONE,
        counts
            ? new LogPosition(answer.getCallerCommitTerm(), answer.getCallerCommit())
            : LogPosition.NONE,
        counts ? answer.getVoters() : 0,
        answer.getConfigurationIndex(),
        found(answer, listed, takesPart),
        new LogPosition(found.getLastTerm(), found.getLastIndex()));
  }

  /**
   * @param listed the address that the peer has for this node
   */
  private Found found(BelongingResponse answer, Optional<NodeAddress> listed, boolean takesPart) {
    ClusterConfiguration cluster = raft.cluster();
    boolean isElsewhere = listed.filter(at -> !at.equals(parts.settings().self())).isPresent();
    if (!answer.hasCallBack()) {
      // A peer that is starting or stopping reports no process.
      return takesPart || answer.getProcess() == 0 ? Found.UNCHECKED : Found.NO_ANSWER;
    }
    if (answer.getCallBack().getProcess() == witness.process()) {
      return Found.SELF;
    }
    // Only a leader can tell the peer of a move that it has missed, and this node may have to lead.
    if (isElsewhere && !cluster.hasMoved() && answer.getLastIndex() < cluster.members().index()) {
      return Found.UNCHECKED;
    }
    return answer.getCallBack().getResponded() ? Found.TWIN : Found.NOBODY;
  }

  /** A clone has its original's settings, and often its host name. */
  private String place() {
    String process =
        "process "
            + ProcessHandle.current().pid()
            + " (Raft listener "
            + parts.settings().raftListen();
    try {
      return NetworkInterface.networkInterfaces()
          .flatMap(NetworkInterface::inetAddresses)
          .filter(address -> !address.isLoopbackAddress() && !address.isLinkLocalAddress())
          .limit(3)
          .map(InetAddress::getHostAddress)
          .map(address -> ", host " + address)
          .collect(Collectors.joining("", process, ")"));
    } catch (SocketException e) {
      return process + ")";
    }
  }
}
