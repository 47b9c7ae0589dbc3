// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.peer;

import dev.stele.proto.peer.v1.BelongingRequest;
import dev.stele.proto.peer.v1.BelongingResponse;
import dev.stele.proto.peer.v1.PeerAddress;
import dev.stele.proto.peer.v1.RejoinQuery;
import dev.stele.proto.peer.v1.Sighting;
import dev.stele.server.core.model.Reason;
import dev.stele.server.lifecycle.Event;
import dev.stele.server.lifecycle.Founding;
import dev.stele.server.lifecycle.Lifecycle;
import dev.stele.server.lifecycle.State;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.Membership;
import dev.stele.server.port.Moves;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.PeerQueries;
import dev.stele.server.port.RaftIds;
import dev.stele.server.port.StateStore;
import dev.stele.server.port.Witness;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.RefusedException;
import dev.stele.server.request.ServerContext;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** Serves one {@code Peer.Belonging} call. */
final class BelongingAnswer {
  private static final long LEADER_SILENCE_MILLIS = 2_000;

  private final ServerContext context;
  private final Call call;
  private final Membership membership;
  private final Lifecycle lifecycle;
  private final BelongingResponse.Builder response = BelongingResponse.newBuilder();

  BelongingAnswer(ServerContext context, Call call) {
    this.context = context;
    this.call = call;
    this.membership = context.membership();
    this.lifecycle = context.lifecycle();
  }

  CompletableFuture<CallResult<BelongingResponse>> to(BelongingRequest request) {
    Optional<Membership.Repairs> repairs = membership.repairs();
    describe();
    membership.moves().ifPresent(moves -> locate(moves, request));
    if (request.hasRejoin() && repairs.isPresent()) {
      return answer(request, repairs.get())
          .thenApply(complete -> new CallResult.Given<>(complete.build()));
    }
    String caller = call.source().peer().orElseThrow();
    // Up to release 1.1.0, a node that has moved calls its own old address.
    if (request.getCluster().isEmpty()
        && !request.hasProcess()
        && !caller.equals(context.selfId())) {
      // Before the group is checked, because a restored cluster has another one.
      called(request, request.getClusterId(), Optional.empty());
    }
    boolean isOther = !request.getGroupId().equals(context.peerQueries().groupId());
    if (isOther && membership.comesTo(request.getGroupId(), request.getCluster())) {
      throw new RefusedException(Reason.NO_QUORUM, "", "goes over to that group: ask again");
    }
    if (isOther && request.getProcess() != 0 && lifecycle.state().usesRaft()) {
      membership.moves().ifPresent(moves -> moves.witness().refusedOtherGroup(caller));
    }
    PeerService.checkGroup(context, request.getGroupId());
    if (!request.getCluster().isEmpty() && !request.getReplaces()) {
      lifecycle.report(request.getWasRemoved() ? new Event.InvitedBack() : new Event.Invited());
    }
    if (request.hasMovedTo() && !response.getDeniesCaller()) {
      NodeAddress node = movedTo(request, caller);
      membership.moves().ifPresent(moves -> moves.announced(node, request.getEdited()));
    }
    return callBack(request, caller).thenApply(done -> new CallResult.Given<>(response.build()));
  }

  private CompletableFuture<?> callBack(BelongingRequest request, String caller) {
    String raftId = request.getRaftId();
    Optional<Moves> moves = membership.moves();
    if (request.getProcess() == 0
        || moves.isEmpty()
        || response.getDeniesCaller()
        || !RaftIds.node(raftId).equals(caller)
        || membership.repairs().filter(it -> it.raftIds().contains(raftId)).isEmpty()) {
      return CompletableFuture.completedFuture(true);
    }
    return moves
        .get()
        .witness()
        .callBack(raftId, request.getProcess(), request.getSuspectAt())
        .thenAccept(found ->
            response.setCallBack(
                found.map(BelongingAnswer::encode).orElse(Sighting.getDefaultInstance())));
  }

  private static NodeAddress movedTo(BelongingRequest request, String caller) {
    return new NodeAddress(caller, request.getMovedTo().getApi(), request.getMovedTo().getRaft());
  }

  private void claimed(NodeAddress node) {
    boolean isAbsent = response.getNodesCount() > 0 && !response.getNodesList().contains(node.id());
    if (isAbsent && context.leadership().standing().ready()) {
      response.setObjection(node.id() + " is not in the cluster");
    } else if (!response.getDeniesCaller()) {
      membership.moves().flatMap(moves -> moves.claimed(node)).ifPresent(response::setObjection);
    } else if (context.leadership().standing().ready()) {
      response.setObjection("the cluster denies its certificate. See `stele auth allow`");
    }
  }

  private void locate(Moves moves, BelongingRequest request) {
    response
        .setAddress(encode(moves.configured()))
        .addAllAddresses(context.nodes().stream().map(BelongingAnswer::encode).toList())
        .setLogClusterId(moves.clusterId())
        .setHasLeader(
            context.leadership().standing().leader().isPresent()
                && context.leadership().standing().contactAgeMillis() < LEADER_SILENCE_MILLIS)
        .setAvoidsRaft(!lifecycle.state().usesRaft());
    testify(moves.witness(), request.getRaftId());
    try (StateStore.Snapshot snapshot = context.store().snapshot()) {
      response.setDeniesCaller(snapshot.permissions().isDenied(call.caller().principal()));
    }
  }

  /** Raft closes its log before the node stops serving. No index may stand for an unknown one. */
  private void testify(Witness witness, String raftId) {
    try {
      LogPosition committed = witness.committed();
      LogPosition acknowledged = witness.committedBy(raftId);
      Witness.Participant own = witness.own();
      response
          .setProcess(own.id())
          .setLastIndex(own.last().index())
          .setLastTerm(own.last().term())
          .setVoters(witness.voters())
          .setCommit(committed.index())
          .setCommitTerm(committed.term())
          .setCallerCommit(acknowledged.index())
          .setCallerCommitTerm(acknowledged.term());
    } catch (IllegalStateException closed) {
      throw new RefusedException(Reason.NO_QUORUM, "", "has closed its log: ask again");
    }
  }

  private static Sighting encode(Witness.Participant found) {
    return Sighting.newBuilder()
        .setResponded(true)
        .setProcess(found.id())
        .setLastTerm(found.last().term())
        .setLastIndex(found.last().index())
        .build();
  }

  private static PeerAddress encode(NodeAddress node) {
    return PeerAddress.newBuilder()
        .setId(node.id())
        .setApi(node.api())
        .setRaft(node.raft())
        .build();
  }

  private void called(BelongingRequest request, String clusterId, Optional<String> obstacle) {
    String caller = call.source().peer().orElseThrow();
    String own = response.getClusterId();
    Optional<Event.Stranger> stranger =
        clusterId.isEmpty() || own.isEmpty() || clusterId.equals(own)
            ? Optional.empty()
            : Optional.of(
                lifecycle.stranger(
                    caller, context.node(caller).isPresent(), request.getAwaitsFounder()));
    Event.Called called = new Event.Called(caller, obstacle, stranger);
    lifecycle.report(called);
    if (context.nodes().size() == 1) {
      Founding.whenAlone(called).map(Event.DamageFound::new).ifPresent(lifecycle::report);
    }
  }

  private boolean isSameHistory(BelongingRequest request) {
    String own = response.getClusterId();
    RejoinQuery query = request.getRejoin();
    // A node that awaits its epoch may belong to a later restore of the same file.
    return request.getGroupId().equals(context.peerQueries().groupId())
        && !context.store().meta().awaitsEpoch()
        && (own.isEmpty() || own.equals(query.getClusterId()))
        && (!response.hasEpoch() || !query.hasEpoch() || response.getEpoch() == query.getEpoch());
  }

  private void describe() {
    String incarnation = context.identity().incarnation();
    Membership.Members members = membership.members();
    response
        .setMember(context.selfId())
        .setJoins(membership.isNewcomer())
        .setIncarnation(incarnation)
        .setHasRun(
            members.index() >= 0
                || context.store().applied().index() >= 0
                || !incarnation.isEmpty())
        .setAwaitsRepair(lifecycle.state().awaitsRepair())
        .setFollowsSetAside(lifecycle.keepsData());
    context
        .store()
        .meta()
        .identity()
        .ifPresent(own -> response.setClusterId(own.clusterId()).setEpoch(own.epoch()));
    // The configuration of another history would tell the caller that it was removed.
    if (members.committed()
        && members.index() >= 0
        && !(lifecycle.state() instanceof State.Quarantined)) {
      response.setConfigurationIndex(members.index());
      context.nodes().forEach(node -> response.addNodes(node.id()));
      membership.repairs().ifPresent(repairs -> response.addAllRaftIds(repairs.raftIds()));
    }
  }

  private CompletableFuture<BelongingResponse.Builder> answer(
      BelongingRequest request, Membership.Repairs repairs) {
    RejoinQuery query = request.getRejoin();
    if (!query.getCluster().equals(repairs.clusterName())) {
      throw new RefusedException(
          Reason.INVALID_FIELD,
          "cluster",
          "cluster.name is " + repairs.clusterName() + ", not " + query.getCluster());
    }
    String caller = call.source().peer().orElseThrow();
    if (query.hasFirstStart()) {
      return repairs
          .admitsFounder(caller, query.getFirstStart())
          .thenApply(response::setAdmitsFounder);
    }
    if (query.hasSetAside() && context.leadership().standing().ready()) {
      return consent(query, repairs, caller);
    }
    if (request.hasMovedTo()) {
      claimed(movedTo(request, caller));
    }
    if (query.hasRepair()) {
      called(request, query.getClusterId(), Optional.of(query.getRepair()));
      if (!query.getListedIncarnation().isEmpty()
          && response.getIncarnation().isEmpty()
          && isSameHistory(request)) {
        lifecycle.report(new Event.Superseded(response.getHasRun()));
      }
    }
    return CompletableFuture.completedFuture(response);
  }

  private CompletableFuture<BelongingResponse.Builder> consent(
      RejoinQuery query, Membership.Repairs repairs, String caller) {
    String theirs = query.getClusterId();
    Optional<String> objection =
        theirs.isEmpty() || theirs.equals(response.getClusterId())
            ? repairs.objectionToSetAside(caller, query.getSetAside())
            : Optional.of(
                "the leader has the data of another cluster (docs/operations/disaster-recovery.md)");
    if (objection.isPresent()) {
      return CompletableFuture.completedFuture(response.setObjection(objection.get()));
    }
    return context
        .peerQueries()
        .confirmedIndex(call.deadlineNanos())
        .thenApply(answer ->
            response.setObjection(
                answer instanceof PeerQueries.NotConfirmed no ? no.message() : ""));
  }
}
