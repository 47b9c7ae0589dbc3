// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import dev.stele.proto.etcd.AlarmMember;
import dev.stele.proto.etcd.AlarmRequest;
import dev.stele.proto.etcd.AlarmResponse;
import dev.stele.proto.etcd.AlarmType;
import dev.stele.proto.etcd.DefragmentRequest;
import dev.stele.proto.etcd.DefragmentResponse;
import dev.stele.proto.etcd.HashKVRequest;
import dev.stele.proto.etcd.HashKVResponse;
import dev.stele.proto.etcd.MoveLeaderRequest;
import dev.stele.proto.etcd.MoveLeaderResponse;
import dev.stele.proto.etcd.StatusRequest;
import dev.stele.proto.etcd.StatusResponse;
import dev.stele.server.admission.StoreQuota;
import dev.stele.server.core.command.EtcdRefusal;
import dev.stele.server.core.model.EtcdRevisions;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.peer.ClusterAlarms;
import dev.stele.server.peer.ClusterAlarms.Raised;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.Membership;
import dev.stele.server.port.StateStore;
import dev.stele.server.request.AdminLog;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.Failure;
import dev.stele.server.request.LeaderCall.Repeat;
import dev.stele.server.request.ReadConsistency;
import dev.stele.server.request.RequestLayer;
import dev.stele.server.request.ServerContext;
import io.grpc.Status;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/** Serves etcd's Maintenance service. */
final class EtcdMaintenance {
  private static final ReadConsistency LOCAL = new ReadConsistency.Local();

  private final RequestLayer requests;
  private final ServerContext context;
  private final EtcdHeaders headers;
  private final ClusterAlarms alarms;
  private final StoreQuota quota;
  private final EtcdLeader.Operation<MoveLeaderRequest, MoveLeaderResponse> transfers;

  EtcdMaintenance(
      RequestLayer requests,
      EtcdHeaders headers,
      EtcdLeader leader,
      ClusterAlarms alarms,
      StoreQuota quota) {
    this.quota = quota;
    this.requests = requests;
    this.context = requests.context();
    this.headers = headers;
    this.alarms = alarms;
    transfers =
        leader.operation(
            "MoveLeader",
            MoveLeaderRequest.getDefaultInstance(),
            MoveLeaderResponse.getDefaultInstance(),
            (call, request) ->
                requests.atLeader(call, Repeat.NEVER, () -> transfer(call, request)));
  }

  /** The size that the quota limits. Never 0, which Kubernetes treats as a failure. */
  static long databaseBytes(StoreMeta meta) {
    return Math.max(1, meta.usage().bytes());
  }

  CompletableFuture<CallResult<StatusResponse>> status(Call call, StatusRequest request) {
    return alarms
        .lastKnown(call.remainingNanos() / 2)
        .thenCompose(
            raised -> requests.reads().read(call, LOCAL, snapshot -> status(snapshot, raised)));
  }

  private StatusResponse status(StateStore.Snapshot snapshot, Raised raised) {
    Leadership.Standing standing = context.leadership().standing();
    Optional<String> leader = EtcdGate.leader(standing);
    long size = databaseBytes(snapshot.meta());
    long applied = Math.max(0, snapshot.applied().index());
    StatusResponse.Builder status =
        StatusResponse.newBuilder()
            .setHeader(headers.at(snapshot.meta().revision()))
            .setVersion(EtcdHeaders.VERSION)
            .setDbSize(size)
            .setDbSizeInUse(size)
            .setDbSizeQuota(quota.bytes())
            .setStorageVersion(EtcdHeaders.MINOR_VERSION)
            .setLeader(leader.map(EtcdHeaders::memberId).orElse(0L))
            .setRaftIndex(Math.max(applied, standing.commitIndex()))
            .setRaftTerm(standing.term())
            .setRaftAppliedIndex(applied)
            .setIsLearner(standing.role() == Leadership.Role.LEARNER);
    if (leader.isEmpty()) {
      status.addErrors(EtcdError.NO_LEADER.failure().message());
    }
    // Controllers treat any error as a failed member, so only etcd's own alarms are listed.
    members(raised)
        .forEach(it ->
            status.addErrors("memberID:" + it.getMemberID() + " alarm:" + it.getAlarm() + " "));
    return status.build();
  }

  /** As in etcd, listing the alarms needs a leader. */
  CompletableFuture<CallResult<AlarmResponse>> alarm(Call call, AlarmRequest request) {
    if (request.getAction() == AlarmRequest.AlarmAction.DEACTIVATE) {
      // An alarm clears with its cause. The response lists those that this call cleared: none.
      return CallResult.now(AlarmResponse.newBuilder().setHeader(headers.current()).build());
    }
    if (request.getAction() != AlarmRequest.AlarmAction.GET) {
      return CallResult.now(
          EtcdErrors.verbatim(
              Reason.INVALID_FIELD,
              Status.Code.UNIMPLEMENTED,
              "stele: alarms cannot be raised by hand"));
    }
    return alarms
        .await(call.deadlineNanos())
        .thenApply(raised ->
            raised.isPresent()
                ? new CallResult.Given<>(list(raised.get(), request.getAlarm()))
                : new CallResult.Failed<>(EtcdError.NO_LEADER.failure()));
  }

  private AlarmResponse list(Raised raised, AlarmType wanted) {
    AlarmResponse.Builder response = AlarmResponse.newBuilder().setHeader(headers.current());
    members(raised)
        .filter(alarm -> wanted == AlarmType.NONE || alarm.getAlarm() == wanted)
        .forEach(response::addAlarms);
    return response.build();
  }

  private static Stream<AlarmMember> members(Raised raised) {
    return Stream.concat(
        raised.noSpace().stream().map(node -> member(node, AlarmType.NOSPACE)),
        raised.corrupt().stream().map(node -> member(node, AlarmType.CORRUPT)));
  }

  private static AlarmMember member(String node, AlarmType type) {
    return AlarmMember.newBuilder().setMemberID(EtcdHeaders.memberId(node)).setAlarm(type).build();
  }

  /** There is nothing to do: RocksDB reclaims space continuously. */
  CompletableFuture<CallResult<DefragmentResponse>> defragment(
      Call call, DefragmentRequest request) {
    return CallResult.now(DefragmentResponse.newBuilder().setHeader(headers.current()).build());
  }

  /** Hashes this node's etcd keys at one revision. Unlike etcd's, the hash omits their history. */
  CompletableFuture<CallResult<HashKVResponse>> hash(Call call, HashKVRequest request) {
    return requests
        .reads()
        .beginPage(call, LOCAL, snapshot -> CallResult.now(hash(snapshot, request.getRevision())));
  }

  private HashKVResponse hash(StateStore.Snapshot snapshot, long wanted) {
    StoreMeta meta = snapshot.meta();
    EtcdRequests.require(EtcdRefusal.ofRead(meta, wanted));
    long revision = wanted > 0 ? wanted : meta.revision();
    long sum = KeyChunk.reader(snapshot, Position.behind(revision)).hashSum();
    long compacted = EtcdRevisions.compacted(meta);
    return HashKVResponse.newBuilder()
        .setHeader(headers.at(meta.revision()))
        .setHash(Long.hashCode(sum))
        .setCompactRevision(compacted == 0 ? -1 : compacted)
        .setHashRevision(revision)
        .build();
  }

  /** Unlike etcd's, a follower accepts this too. */
  CompletableFuture<CallResult<MoveLeaderResponse>> moveLeader(
      Call call, MoveLeaderRequest request) {
    return EtcdLeader.then(
        transfers.call(call, request),
        moved -> CallResult.now(moved.toBuilder().setHeader(headers.current()).build()));
  }

  private CompletableFuture<CallResult<MoveLeaderResponse>> transfer(
      Call call, MoveLeaderRequest request) {
    Membership.Change change =
        context.membership().members().voters().stream()
            .filter(node -> EtcdHeaders.memberId(node.id()) == request.getTargetID())
            .map(node -> new Membership.Transfer(node.id()))
            .findFirst()
            .orElseThrow(EtcdError.BAD_TRANSFEREE::exception);
    return context
        .membership()
        .change(change, call.deadlineNanos())
        .thenApply(outcome ->
            switch (outcome) {
              case Membership.Refused refused ->
                  new CallResult.Failed<>(Failure.of(refused.reason(), refused.message()));
              case Membership.Waiting _ -> new CallResult.Failed<>(EtcdError.TIMEOUT.failure());
              case Membership.Done _ -> {
                AdminLog.changed(call.caller().principal(), change);
                yield new CallResult.Given<>(MoveLeaderResponse.getDefaultInstance());
              }
            });
  }
}
