// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import com.google.common.net.HostAndPort;
import com.google.common.net.InetAddresses;
import dev.stele.server.consensus.ratis.ClusterConfiguration;
import dev.stele.server.consensus.ratis.OwnEvidence;
import dev.stele.server.consensus.ratis.RatisNode;
import dev.stele.server.consensus.readindex.RaftView;
import dev.stele.server.lifecycle.Damage;
import dev.stele.server.lifecycle.Event;
import dev.stele.server.lifecycle.Evidence;
import dev.stele.server.lifecycle.Evidence.Own;
import dev.stele.server.lifecycle.Testimony;
import dev.stele.server.lifecycle.Testimony.Found;
import dev.stele.server.membership.Answer;
import dev.stele.server.membership.Answer.CallBack;
import dev.stele.server.membership.PeerStatus;
import dev.stele.server.membership.Question;
import dev.stele.server.port.Alarm;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.RaftIds;
import dev.stele.server.port.Witness;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.security.SecureRandom;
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
 * Asks the peers what they know about this node, and acts on the {@link Evidence}. As a {@link
 * Witness}, answers their inquiries, and remembers a copy that has asked. Any thread.
 *
 * <p>Its lock is never held while the disk is written, because answers can arrive on event loops.
 */
final class Inquiry implements Witness {
  private static final Logger LOG = LoggerFactory.getLogger(Inquiry.class);

  /** For this long after the start, an election may be waiting, so the node asks without pause. */
  private static final Duration EAGER_FOR = Duration.ofSeconds(10);

  private static final Duration EVERY = Duration.ofSeconds(2);

  /** A copy asks again within this time, unless it was stopped. */
  private static final Duration COPY_FOR = Duration.ofSeconds(10);

  /** A leader that gave way, and had to be elected again, stays for this long. */
  private static final Duration STAY_FOR = Duration.ofMinutes(1);

  private static final int MAX_PLACE_CHARS = 200;

  private record GaveWay(long term, long atNanos) {}

  private record Copy(String description, long seenNanos) {}

  private final MembershipParts parts;
  private final RatisNode raft;
  private final OwnEvidence evidence;
  private final CopyQuestions questions;
  private final long process = new SecureRandom().nextLong() | 1;
  private final String self;
  private final Set<String> inFlight = new HashSet<>();
  private final Map<String, Long> endedNanos = new HashMap<>();
  private @Nullable Long firstNanos;
  private long lastNanos;
  private @Nullable GaveWay gaveWay;
  private boolean wasReached;
  private boolean hasExplained;
  private volatile @Nullable Copy copy;

  Inquiry(MembershipParts parts) {
    this.parts = parts;
    this.raft = parts.raft();
    this.evidence = raft.evidence();
    this.self = parts.settings().selfId();
    this.lastNanos = parts.ticker().nanos();
    this.questions = new CopyQuestions(parts, this);
    raft.inquiries().answerWith(questions::answer);
  }

  /** One thread calls this periodically. May block on the disk. */
  void maintain() {
    if (!parts.lifecycle().mayBeCopy()) {
      return;
    }
    unlessClosed(() -> {
      askIfDue();
      evidence.refresh();
      boolean isReverted = evidence.save();
      copy()
          .or(() -> ownDoubt(isReverted))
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

  private Optional<String> ownDoubt(boolean isReverted) {
    return isReverted && parts.lifecycle().state().usesRaft()
        ? Optional.of(
            "this node has acknowledged entry "
                + evidence.get().acknowledged().index()
                + ", but runs on an earlier copy of its data. Until it has caught up, it confirms"
                + " no reads, and votes only if all voters are running")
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
    Set<String> peers = raft.cluster().peerIds();
    endedNanos.keySet().retainAll(peers);
    evidence.update(known -> known.among(peers));
    boolean hasAskedAll = endedNanos.keySet().containsAll(peers);
    if (hasAskedAll) {
      evidence.update(Evidence::asked);
    }
    Evidence known = evidence.get();
    Own own = evidence.own();
    if (!isObsolete) {
      known.damage(own).map(Event.DamageFound::new).ifPresent(parts.lifecycle()::report);
    }
    wasReached |= known.isReached();
    firstNanos = firstNanos == null ? now : firstNanos;
    boolean isInDoubt = known.isInDoubt(own) || !hasAskedAll;
    // Until there is a leader, a peer that starts a little later may have a better log.
    boolean isEager =
        now - firstNanos < EAGER_FOR.toNanos()
            ? isInDoubt || raft.view().leader().isEmpty()
            : isInDoubt && known.givesOthersTime(own);
    boolean isDue = now - lastNanos >= EVERY.toNanos() && (isObsolete || isInDoubt || !follows());
    if (isEager || isDue) {
      lastNanos = now;
      boolean isSuspect =
          isObsolete || known.twinWitness().isPresent() || (!wasReached && known.isSuspect());
      String suspectAt = isSuspect ? place() : "";
      peers.stream().filter(inFlight::add).forEach(peer -> ask(peer, suspectAt));
      giveWay(known, own, now);
      boolean isWaiting = !isEager && !known.mayCampaign(own) && own.voters().size() > 2;
      explain(!known.isReached() && (isWaiting || known.isMissed()));
    }
  }

  private boolean follows() {
    Leadership.Standing standing = raft.leadership().standing();
    return standing.role() != Leadership.Role.LEADER
        && standing.contactAgeMillis() < EVERY.toMillis();
  }

  private void giveWay(Evidence known, Own own, long now) {
    if (!raft.view().leaderReady() || !known.givesWay(own)) {
      return;
    }
    long term = raft.view().term();
    if (gaveWay == null || gaveWay.term() != term) {
      // The other voters may be unable to elect one of their own, and each attempt stalls writes.
      boolean isBack = gaveWay != null && now - gaveWay.atNanos() < STAY_FOR.toNanos();
      if (isBack && known.twinWitness().isEmpty()) {
        return;
      }
      LOG.atWarn()
          .addKeyValue("node", self)
          .log(
              "transferring leadership, because the peers do not reach this process at its address");
    }
    gaveWay = new GaveWay(term, now);
    raft.resignation().giveWay();
  }

  private void explain(boolean isUnreached) {
    if (isUnreached && !follows() && !hasExplained) {
      LOG.atWarn()
          .addKeyValue("node", self)
          .log(
              "no peer has reached this process at {}. Start the other nodes, and check that their"
                  + " Raft ports and this one are reachable. If this process is a clone, stop it",
              parts.settings().self().raft());
      hasExplained = true;
    }
    hasExplained &= !follows();
  }

  private void ask(String peer, String suspectAt) {
    Question question = new Question.Inquire(parts.identity().raftId(), process, suspectAt);
    var _ =
        questions
            .ask(peer, question)
            .thenCompose(reply ->
                reachesItself(reply)
                    .thenAccept(isOwn -> unlessClosed(() -> ended(peer, reply, isOwn))));
  }

  /**
   * After a peer has found nobody at this member's address, whether that address leads to this
   * process. A clone's call fails or reaches the original, so only a broken link explains the miss.
   */
  private CompletableFuture<Boolean> reachesItself(CopyQuestions.Reply reply) {
    if (reply.answer().flatMap(Answer::callBack).filter(it -> !it.responded()).isEmpty()
        || !isLiteral(parts.settings().self().raft())) {
      return CompletableFuture.completedFuture(false);
    }
    return CompletableFuture.completedFuture(self)
        .thenCompose(id -> questions.ask(id, new Question.Status()))
        .thenApply(
            own -> own.answer().filter(it -> it.status().log().process() == process).isPresent())
        .exceptionally(_ -> false);
  }

  /** A name proves nothing, because a cloned machine often resolves its host name to itself. */
  static boolean isLiteral(String address) {
    return InetAddresses.isInetAddress(HostAndPort.fromString(address).getHost());
  }

  private synchronized void ended(String peer, CopyQuestions.Reply reply, boolean reachesItself) {
    inFlight.remove(peer);
    long now = parts.ticker().nanos();
    Long before = endedNanos.put(peer, now);
    long millis = before == null ? 0 : Duration.ofNanos(now - before).toMillis();
    Testimony testimony =
        reply
            .answer()
            .filter(it -> it.status().member().equals(peer))
            .map(answer -> testimony(answer, reachesItself))
            .orElse(reply.isWithheld() ? Testimony.WITHHELD : Testimony.SILENCE);
    Own own = evidence.own();
    evidence.update(known -> known.answered(own, peer, testimony, millis));
    if (endedNanos.keySet().containsAll(raft.cluster().peerIds())) {
      evidence.update(Evidence::asked);
    }
    evidence.refresh();
    raft.mayBeReadyToCampaign();
  }

  private Testimony testimony(Answer answer, boolean reachesItself) {
    PeerStatus peer = answer.status();
    // Until it has an epoch, a restored node cannot tell its peers from those of another restore.
    boolean takesPart =
        peer.view().address().isPresent()
            && (raft.knowsEpoch() || !raft.meta().awaitsEpoch())
            && MoveRecorder.takesPart(raft, peer)
            && raft.cluster().raftIds().contains(peer.raftId());
    boolean counts = takesPart && peer.addressOf(self).isPresent();
    return new Testimony(
        takesPart ? Optional.of(peer.log().last()) : Optional.empty(),
        counts ? peer.log().committed() : LogPosition.NONE,
        counts ? peer.log().callerCommitted() : LogPosition.NONE,
        counts ? peer.log().voters() : 0,
        peer.configuration().index(),
        found(answer, takesPart, reachesItself),
        answer.callBack().orElse(CallBack.NOBODY).last());
  }

  private Found found(Answer answer, boolean takesPart, boolean reachesItself) {
    PeerStatus peer = answer.status();
    if (answer.callBack().isEmpty()) {
      // A peer that is starting or stopping reports no process.
      return takesPart || peer.log().process() == 0 ? Found.UNCHECKED : Found.NO_ANSWER;
    }
    CallBack callBack = answer.callBack().get();
    if (callBack.process() == process) {
      return Found.SELF;
    }
    ClusterConfiguration cluster = raft.cluster();
    boolean isElsewhere =
        peer.addressOf(self).filter(at -> !at.equals(parts.settings().self())).isPresent();
    // Only a leader can tell the peer of a move that it has missed, and this node may have to lead.
    if (isElsewhere
        && !cluster.hasMoved()
        && peer.log().last().index() < cluster.members().index()) {
      return Found.UNCHECKED;
    }
    if (callBack.responded()) {
      return Found.TWIN;
    }
    // A process that has moved has called itself at its new address, not at the recorded one.
    boolean hasLeft = isElsewhere && cluster.hasMoved();
    return reachesItself && !hasLeft ? Found.DROPPED : Found.NOBODY;
  }

  /** A clone has its original's settings, and often its host name. */
  private String place() {
    String origin =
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
          .collect(Collectors.joining("", origin, ")"));
    } catch (SocketException e) {
      return origin + ")";
    }
  }

  @Override
  public Participant own() {
    return new Participant(process, raft.positions().last());
  }

  @Override
  public void refusedOtherGroup(String peer) {
    raft.refusedOtherGroup(peer);
  }

  @Override
  public int voters() {
    RaftView.Voters voters = raft.view().voters();
    return voters.previous().isEmpty() ? voters.current().size() : 0;
  }

  @Override
  public LogPosition committed() {
    return raft.positions().committed();
  }

  @Override
  public LogPosition committedBy(String raftId) {
    return raft.cluster().raftIds().contains(raftId)
        ? raft.positions().committedAt(raft.peerCommits().getOrDefault(RaftIds.node(raftId), -1L))
        : LogPosition.NONE;
  }

  @Override
  public CompletableFuture<Optional<Participant>> callBack(
      String raftId, long asker, String suspectAt) {
    String node = RaftIds.node(raftId);
    return questions
        .ask(node, new Question.Status())
        .thenApply(reply -> {
          Optional<Participant> found =
              reply
                  .answer()
                  .map(Answer::status)
                  .filter(it -> it.raftId().equals(raftId))
                  .filter(it -> it.log().process() == asker || MoveRecorder.takesPart(raft, it))
                  .map(it -> new Participant(it.log().process(), it.log().last()));
          if (!suspectAt.isEmpty() && found.filter(it -> it.id() == asker).isEmpty()) {
            copy = new Copy(describe(node, suspectAt, found), parts.ticker().nanos());
          }
          return found;
        });
  }

  private String describe(String node, String place, Optional<Participant> found) {
    String printable = place.replaceAll("[^ -~]", "?");
    return "%s runs as %s, but %s responds at that node's Raft address %s%s"
        .formatted(
            printable.substring(0, Math.min(printable.length(), MAX_PLACE_CHARS)),
            node,
            found.isPresent() ? "another process" : "nothing",
            raft.cluster().address(node).map(NodeAddress::raft).orElse(""),
            found.isPresent() ? "" : ". It is a clone, or that address is blocked");
  }

  /** Describes a copy that has asked lately. */
  private Optional<String> copy() {
    return Optional.ofNullable(copy)
        .filter(last -> parts.ticker().nanos() - last.seenNanos() < COPY_FOR.toNanos())
        .map(Copy::description);
  }
}
