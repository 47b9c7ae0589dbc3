// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.peer;

import static java.util.concurrent.CompletableFuture.completedFuture;

import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.Reason;
import dev.stele.server.lifecycle.Event;
import dev.stele.server.lifecycle.Founding;
import dev.stele.server.lifecycle.Lifecycle;
import dev.stele.server.lifecycle.State;
import dev.stele.server.membership.Answer;
import dev.stele.server.membership.Answer.CallBack;
import dev.stele.server.membership.PeerStatus;
import dev.stele.server.membership.PeerStatus.Configuration;
import dev.stele.server.membership.PeerStatus.Log;
import dev.stele.server.membership.PeerStatus.Phase;
import dev.stele.server.membership.PeerStatus.View;
import dev.stele.server.membership.Question;
import dev.stele.server.membership.Request;
import dev.stele.server.port.Membership;
import dev.stele.server.port.Moves;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.PeerQueries;
import dev.stele.server.port.RaftIds;
import dev.stele.server.port.StateStore;
import dev.stele.server.port.Witness;
import dev.stele.server.request.Call;
import dev.stele.server.request.RefusedException;
import dev.stele.server.request.ServerContext;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** Serves one {@code Peer.Belonging} call. */
final class BelongingAnswer {
  private static final long LEADER_SILENCE_MILLIS = 2_000;

  private final ServerContext context;
  private final Call call;
  private final Request request;
  private final Membership membership;
  private final Lifecycle lifecycle;
  private final String caller;
  private final boolean isSameGroup;

  /** From before any question has taken effect. */
  private final PeerStatus status;

  BelongingAnswer(ServerContext context, Call call, Request request) {
    this.context = context;
    this.call = call;
    this.request = request;
    this.membership = context.membership();
    this.lifecycle = context.lifecycle();
    this.caller = call.source().peer().orElseThrow();
    this.isSameGroup = request.groupId().equals(context.peerQueries().groupId());
    this.status = describe();
  }

  CompletableFuture<Answer> answer() {
    Answer plain = Answer.of(status);
    CompletableFuture<Answer> answer = completedFuture(plain);
    for (Question question : request.questions()) {
      if (question instanceof Question.Rejoin rejoin) {
        checkCluster(rejoin.cluster());
      }
      switch (question) {
        case Question.FirstStart it ->
            answer =
                repairs().admitsFounder(caller, it.dataId()).thenApply(plain::withAdmitsFounder);
        case Question.SetAside it -> {
          if (leads()) {
            answer = consent(it).thenApply(plain::withObjection);
          }
        }
        case Question.Claim it ->
            answer = completedFuture(claimed(it).map(plain::withObjection).orElse(plain));
        case Question.Inquire it ->
            answer = callBack(it).map(found -> found.thenApply(plain::withCallBack)).orElse(answer);
        case Question.Repair it -> offeredRepair(it);
        case Question.CheckIn it -> checkedIn(it);
        case Question.Invite it -> invited(it);
        case Question.Move it -> moved(it);
        case Question.Identify _, Question.Status _ -> {}
      }
    }
    // This check is last, because some questions have an effect across groups.
    if (request.needsSameGroup()) {
      PeerService.checkGroup(context, request.groupId());
    }
    return answer;
  }

  private Membership.Repairs repairs() {
    return membership.repairs().orElseThrow();
  }

  private boolean leads() {
    return context.leadership().standing().ready();
  }

  private void checkCluster(String cluster) {
    String own = repairs().clusterName();
    if (!cluster.equals(own)) {
      throw new RefusedException(
          Reason.INVALID_FIELD, "cluster", "cluster.name is " + own + ", not " + cluster);
    }
  }

  /** Returns the objection, which is empty after a successful quorum check. */
  private CompletableFuture<String> consent(Question.SetAside question) {
    String theirs = question.clusterId();
    Optional<String> objection =
        theirs.isEmpty() || theirs.equals(status.clusterId())
            ? repairs().objectionToSetAside(caller, question.requested())
            : Optional.of(
                "the leader has the data of another cluster (docs/operations/disaster-recovery.md)");
    if (objection.isPresent()) {
      return completedFuture(objection.get());
    }
    return context
        .peerQueries()
        .confirmedIndex(call.deadlineNanos())
        .thenApply(answer -> answer instanceof PeerQueries.NotConfirmed no ? no.message() : "");
  }

  private Optional<String> claimed(Question.Claim claim) {
    if (status.configuration().omits(caller) && leads()) {
      return Optional.of(caller + " is not in the cluster");
    }
    if (!status.view().deniesCaller()) {
      NodeAddress node = new NodeAddress(caller, claim.api(), claim.raft());
      return membership.moves().flatMap(moves -> moves.claimed(node));
    }
    return leads()
        ? Optional.of("the cluster denies its certificate. See `stele auth allow`")
        : Optional.empty();
  }

  private void offeredRepair(Question.Repair repair) {
    called(repair.clusterId(), repair.awaitsFounder(), Optional.of(repair.obstacle()));
    if (!repair.listedIncarnation().isEmpty()
        && status.incarnation().isEmpty()
        && isSameHistory(repair)) {
      lifecycle.report(new Event.Superseded(status.phase().hasRun()));
    }
  }

  private boolean isSameHistory(Question.Repair repair) {
    // A node that awaits its epoch may belong to a later restore of the same file.
    return isSameGroup
        && !context.store().meta().awaitsEpoch()
        && (status.clusterId().isEmpty() || status.clusterId().equals(repair.clusterId()))
        && (status.epoch().isEmpty()
            || repair.epoch().isEmpty()
            || status.epoch().equals(repair.epoch()));
  }

  /** Also counts from another group, because a restored cluster has a new one. */
  private void checkedIn(Question.CheckIn checkIn) {
    // Up to release 1.1.0, a node that has moved calls its own old address.
    if (!caller.equals(context.selfId())) {
      called(checkIn.clusterId(), checkIn.awaitsFounder(), Optional.empty());
    }
  }

  private void called(String clusterId, boolean awaitsFounder, Optional<String> obstacle) {
    String own = status.clusterId();
    Optional<Event.Stranger> stranger =
        clusterId.isEmpty() || own.isEmpty() || clusterId.equals(own)
            ? Optional.empty()
            : Optional.of(
                lifecycle.stranger(caller, context.node(caller).isPresent(), awaitsFounder));
    Event.Called called = new Event.Called(caller, obstacle, stranger);
    lifecycle.report(called);
    if (context.nodes().size() == 1) {
      Founding.whenAlone(called).map(Event.DamageFound::new).ifPresent(lifecycle::report);
    }
  }

  private void invited(Question.Invite invite) {
    if (!isSameGroup && membership.comesTo(request.groupId(), invite.cluster())) {
      throw new RefusedException(Reason.NO_QUORUM, "", "goes over to that group: ask again");
    }
    if (isSameGroup && !invite.replaces()) {
      lifecycle.report(invite.wasRemoved() ? new Event.InvitedBack() : new Event.Invited());
    }
  }

  private void moved(Question.Move move) {
    if (isSameGroup && !status.view().deniesCaller()) {
      NodeAddress node = new NodeAddress(caller, move.api(), move.raft());
      membership.moves().ifPresent(moves -> moves.announced(node, move.edited()));
    }
  }

  /** Empty if this node does not call the inquirer back. */
  private Optional<CompletableFuture<CallBack>> callBack(Question.Inquire inquiry) {
    Optional<Witness> witness = membership.moves().map(Moves::witness);
    if (!isSameGroup) {
      if (lifecycle.state().usesRaft()) {
        witness.ifPresent(it -> it.refusedOtherGroup(caller));
      }
      return Optional.empty();
    }
    String raftId = inquiry.raftId();
    if (status.view().deniesCaller()
        || !RaftIds.node(raftId).equals(caller)
        || membership.repairs().filter(it -> it.raftIds().contains(raftId)).isEmpty()) {
      return Optional.empty();
    }
    return witness.map(
        it -> it.callBack(raftId, inquiry.process(), inquiry.suspectAt()).thenApply(CallBack::of));
  }

  private PeerStatus describe() {
    String incarnation = context.identity().incarnation();
    Membership.Members members = membership.members();
    Phase phase =
        new Phase(
            membership.isNewcomer(),
            members.index() >= 0
                || context.store().applied().index() >= 0
                || !incarnation.isEmpty(),
            lifecycle.state().awaitsRepair(),
            lifecycle.keepsData());
    Optional<ClusterIdentity> history = context.store().meta().identity();
    return new PeerStatus(
        context.selfId(),
        incarnation,
        history.map(ClusterIdentity::clusterId).orElse(""),
        history.stream().mapToLong(ClusterIdentity::epoch).findAny(),
        phase,
        configuration(members),
        membership.moves().map(this::view).orElse(View.NONE),
        membership.moves().map(this::log).orElse(Log.NONE));
  }

  private Configuration configuration(Membership.Members members) {
    // The configuration of another history would tell the caller that it was removed.
    if (!members.committed()
        || members.index() < 0
        || lifecycle.state() instanceof State.Quarantined) {
      return Configuration.NONE;
    }
    return new Configuration(
        members.index(),
        context.nodes().stream().map(NodeAddress::id).toList(),
        membership.repairs().map(it -> List.copyOf(it.raftIds())).orElse(List.of()));
  }

  private View view(Moves moves) {
    try (StateStore.Snapshot snapshot = context.store().snapshot()) {
      return new View(
          Optional.of(moves.configured()),
          context.nodes(),
          context.leadership().standing().leader().isPresent()
              && context.leadership().standing().contactAgeMillis() < LEADER_SILENCE_MILLIS,
          !lifecycle.state().usesRaft(),
          snapshot.permissions().isDenied(call.caller().principal()));
    }
  }

  /** Raft closes its log before the node stops serving. No index may stand for an unknown one. */
  private Log log(Moves moves) {
    try {
      return Log.of(moves.clusterId(), moves.witness(), request.raftId());
    } catch (IllegalStateException closed) {
      throw new RefusedException(Reason.NO_QUORUM, "", "has closed its log: ask again");
    }
  }
}
