// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.peer;

import dev.stele.proto.peer.v1.BelongingRequest;
import dev.stele.proto.peer.v1.BelongingResponse;
import dev.stele.proto.peer.v1.ConfirmTermRequest;
import dev.stele.proto.peer.v1.ConfirmTermResponse;
import dev.stele.proto.peer.v1.ConfirmedIndexRequest;
import dev.stele.proto.peer.v1.ConfirmedIndexResponse;
import dev.stele.proto.peer.v1.NodeRequest;
import dev.stele.proto.peer.v1.NodeResponse;
import dev.stele.proto.peer.v1.StateHashRequest;
import dev.stele.proto.peer.v1.StateHashResponse;
import dev.stele.proto.peer.v1.WatchersRequest;
import dev.stele.proto.peer.v1.WatchersResponse;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.Reason;
import dev.stele.server.membership.QuestionCodec;
import dev.stele.server.membership.Request;
import dev.stele.server.port.Alarm;
import dev.stele.server.port.PeerQueries;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.Failure;
import dev.stele.server.request.RefusedException;
import dev.stele.server.request.ServerContext;
import java.util.concurrent.CompletableFuture;

/** Serves queries from peers. Other callers are rejected earlier. */
public final class PeerService {
  static final String DOES_NOT_VOTE = "this node does not vote";

  private final ServerContext context;
  private final NodeStatusReader statuses;
  private final WatcherReports watchers;

  public PeerService(ServerContext context, NodeStatusReader statuses, WatcherReports watchers) {
    this.context = context;
    this.statuses = statuses;
    this.watchers = watchers;
  }

  /** Returns this node's term. A leader calls this to confirm that it is still the leader. */
  public CompletableFuture<CallResult<ConfirmTermResponse>> confirmTerm(
      Call call, ConfirmTermRequest request) {
    checkGroup(context, request.getGroupId());
    // The response counts as the vote of the addressed incarnation.
    String self = context.identity().raftId();
    if (!request.getTo().equals(self)) {
      throw new RefusedException(
          Reason.INVALID_FIELD, "to", "to is " + request.getTo() + ", this is " + self);
    }
    if (!context.lifecycle().state().usesRaft()) {
      throw new RefusedException(Reason.NO_QUORUM, "", DOES_NOT_VOTE);
    }
    ClusterIdentity theirs = new ClusterIdentity(request.getClusterId(), request.getEpoch());
    if (!theirs.clusterId().isEmpty()
        && !context.store().meta().identity().orElse(theirs).equals(theirs)) {
      throw new RefusedException(
          Reason.NO_QUORUM, "", "this node has the data of another cluster or restore");
    }
    return CallResult.now(
        ConfirmTermResponse.newBuilder()
            .setGroupId(context.peerQueries().groupId())
            .setMember(self)
            .setTerm(context.peerQueries().currentTerm())
            .build());
  }

  public CompletableFuture<CallResult<ConfirmedIndexResponse>> confirmedIndex(
      Call call, ConfirmedIndexRequest request) {
    checkGroup(context, request.getGroupId());
    PeerQueries node = context.peerQueries();
    return call.source()
        .vote()
        .map(vote -> node.confirmedIndex(vote, call.deadlineNanos()))
        .orElseGet(() -> node.confirmedIndex(call.deadlineNanos()))
        .thenApply(this::answer);
  }

  private CallResult<ConfirmedIndexResponse> answer(PeerQueries.IndexAnswer answer) {
    return switch (answer) {
      case PeerQueries.NotConfirmed no ->
          new CallResult.Failed<>(Failure.of(no.reason(), no.message()));
      case PeerQueries.ConfirmedIndex confirmed ->
          new CallResult.Given<>(
              ConfirmedIndexResponse.newBuilder()
                  .setMember(context.selfId())
                  .setTerm(confirmed.term())
                  .setIndex(confirmed.index())
                  .build());
    };
  }

  public CompletableFuture<CallResult<NodeResponse>> node(Call call, NodeRequest request) {
    checkGroup(context, request.getGroupId());
    return statuses.readOwn();
  }

  /** Returns the state hash at an index, once this node has applied it. */
  public CompletableFuture<CallResult<StateHashResponse>> stateHash(
      Call call, StateHashRequest request) {
    checkGroup(context, request.getGroupId());
    if (!hasSameHistory(request)) {
      return CallResult.now(
          StateHashResponse.newBuilder()
              .setDetail("this node's state is of another cluster or epoch, or not formed yet")
              .build());
    }
    boolean corrupt = context.alarms().isRaised(Alarm.CORRUPT);
    return context
        .peerQueries()
        .stateHash(request.getIndex(), call.deadlineNanos())
        .thenApply(answer ->
            new CallResult.Given<>(message(answer).toBuilder().setCorrupt(corrupt).build()));
  }

  private boolean hasSameHistory(StateHashRequest request) {
    return context
        .store()
        .meta()
        .identity()
        .filter(own -> own.clusterId().equals(request.getClusterId()))
        .filter(own -> own.epoch() == request.getEpoch())
        .isPresent();
  }

  private static StateHashResponse message(PeerQueries.HashAnswer answer) {
    return switch (answer) {
      case PeerQueries.HashUnknown(String why) ->
          StateHashResponse.newBuilder().setDetail(why).build();
      case PeerQueries.StateHash(long revision, long hash) ->
          StateHashResponse.newBuilder().setHash(hash).setRevision(revision).build();
    };
  }

  /** Answers a peer's questions about membership. */
  public CompletableFuture<CallResult<BelongingResponse>> belonging(
      Call call, BelongingRequest request) {
    Request decoded = QuestionCodec.decode(request, context.membership().repairs().isPresent());
    return new BelongingAnswer(context, call, decoded)
        .answer()
        .thenApply(answer -> new CallResult.Given<>(QuestionCodec.encode(answer)));
  }

  /** Returns the progress of this node's named watchers, once there is an update for the caller. */
  public CompletableFuture<CallResult<WatchersResponse>> watchers(
      Call call, WatchersRequest request) {
    checkGroup(context, request.getGroupId());
    return watchers.watchers(call, request);
  }

  static void checkGroup(ServerContext context, String groupId) {
    String own = context.peerQueries().groupId();
    if (!groupId.equals(own)) {
      throw new RefusedException(
          Reason.INVALID_FIELD, "group_id", "group_id is " + groupId + ", this is " + own);
    }
  }
}
