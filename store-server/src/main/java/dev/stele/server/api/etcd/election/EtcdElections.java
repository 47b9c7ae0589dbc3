// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd.election;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.stele.proto.etcd.CampaignRequest;
import dev.stele.proto.etcd.CampaignResponse;
import dev.stele.proto.etcd.KeyValue;
import dev.stele.proto.etcd.LeaderKey;
import dev.stele.proto.etcd.LeaderRequest;
import dev.stele.proto.etcd.LeaderResponse;
import dev.stele.proto.etcd.LockRequest;
import dev.stele.proto.etcd.LockResponse;
import dev.stele.proto.etcd.ProclaimRequest;
import dev.stele.proto.etcd.ProclaimResponse;
import dev.stele.proto.etcd.ResignRequest;
import dev.stele.proto.etcd.ResignResponse;
import dev.stele.proto.etcd.ResponseHeader;
import dev.stele.proto.etcd.TxnRequest;
import dev.stele.proto.etcd.UnlockRequest;
import dev.stele.proto.etcd.UnlockResponse;
import dev.stele.server.api.etcd.EtcdErrors;
import dev.stele.server.api.etcd.EtcdHeaders;
import dev.stele.server.api.etcd.EtcdKv;
import dev.stele.server.api.etcd.EtcdLeader;
import dev.stele.server.api.etcd.EtcdLeaseService;
import dev.stele.server.api.etcd.KeyValues;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Reason;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.Failure;
import dev.stele.server.request.ReadConsistency;
import dev.stele.server.request.ReadExecutor;
import dev.stele.server.request.RefusedException;
import dev.stele.server.transport.call.CallRuntime;
import dev.stele.server.transport.call.ResponseStream;
import dev.stele.server.transport.call.StreamCall.RequestListener;
import dev.stele.server.watch.WatchManager;
import io.grpc.Status.Code;
import java.util.concurrent.CompletableFuture;

/** Serves etcd's Lock and Election. A lock is an election without values. */
public final class EtcdElections {
  private static final Failure SESSION_EXPIRED = error(Reason.FENCED, "mutex: session is expired");
  private static final Failure NOT_LEADER = error(Reason.FENCED, "election: not leader");
  private static final Failure NO_LEADER = error(Reason.NOT_FOUND, "election: no leader");
  private static final Failure MISSING_LEADER =
      error(Reason.INVALID_FIELD, "\"leader\" field must be provided");

  private final Setup setup;

  /** What the calls need from the rest of the node. */
  public record Setup(
      EtcdKv kv,
      EtcdLeaseService leases,
      ReadExecutor reads,
      WatchManager watches,
      EtcdHeaders headers,
      WaitingCalls waiting,
      CallRuntime runtime) {}

  public EtcdElections(Setup setup) {
    this.setup = setup;
  }

  private static Failure error(Reason reason, String text) {
    return EtcdErrors.verbatim(reason, Code.UNKNOWN, text);
  }

  public RequestListener<LockRequest> lock(ResponseStream responses) {
    return new Candidacy<>(setup, responses) {
      @Override
      protected void begin(LockRequest request) {
        compete(request.getName(), request.getLease(), ByteString.EMPTY);
      }

      @Override
      Message won(ResponseHeader header, KeyValue own) {
        return LockResponse.newBuilder().setHeader(header).setKey(own.getKey()).build();
      }

      @Override
      Failure lost() {
        return SESSION_EXPIRED;
      }
    };
  }

  public CompletableFuture<CallResult<UnlockResponse>> unlock(Call call, UnlockRequest request) {
    return EtcdLeader.then(
        setup
            .kv()
            .txnWhole(
                call,
                TxnRequest.newBuilder().addSuccess(Candidates.delete(request.getKey())).build()),
        done -> CallResult.now(UnlockResponse.newBuilder().setHeader(done.getHeader()).build()));
  }

  public RequestListener<CampaignRequest> campaign(ResponseStream responses) {
    return new Candidacy<>(setup, responses) {
      private ByteString name = ByteString.EMPTY;

      @Override
      protected void begin(CampaignRequest request) {
        name = request.getName();
        compete(name, request.getLease(), request.getValue());
      }

      @Override
      Message won(ResponseHeader header, KeyValue own) {
        LeaderKey.Builder leader =
            LeaderKey.newBuilder()
                .setName(name)
                .setKey(own.getKey())
                .setRev(own.getCreateRevision())
                .setLease(own.getLease());
        return CampaignResponse.newBuilder().setHeader(header).setLeader(leader).build();
      }

      @Override
      Failure lost() {
        return NOT_LEADER;
      }
    };
  }

  public CompletableFuture<CallResult<ProclaimResponse>> proclaim(
      Call call, ProclaimRequest request) {
    if (!request.hasLeader()) {
      return CallResult.now(MISSING_LEADER);
    }
    LeaderKey leader = request.getLeader();
    TxnRequest.Builder txn =
        TxnRequest.newBuilder().addCompare(Candidates.created(leader.getKey(), leader.getRev()));
    txn.addSuccessBuilder()
        .getRequestPutBuilder()
        .setKey(leader.getKey())
        .setValue(request.getValue())
        .setLease(leader.getLease())
        .setIgnoreLease(leader.getLease() == EtcdKeys.NO_LEASE);
    return EtcdLeader.then(
        setup.kv().txnWhole(call, txn.build()),
        done ->
            done.getSucceeded()
                ? CallResult.now(ProclaimResponse.newBuilder().setHeader(done.getHeader()).build())
                : CallResult.now(NOT_LEADER));
  }

  public CompletableFuture<CallResult<LeaderResponse>> leader(Call call, LeaderRequest request) {
    Candidates candidates = Candidates.named(request.getName());
    return setup
        .reads()
        .readPage(
            call,
            new ReadConsistency.Linearizable(),
            snapshot -> {
              setup.reads().rights().requireRead(snapshot, call, candidates.range());
              Fact leader =
                  setup
                      .waiting()
                      .index(candidates)
                      .first(snapshot, snapshot.meta().revision())
                      .orElseThrow(() -> new RefusedException(NO_LEADER));
              return LeaderResponse.newBuilder()
                  .setHeader(setup.headers().at(snapshot.meta().revision()))
                  .setKv(KeyValues.of(leader))
                  .build();
            });
  }

  public RequestListener<LeaderRequest> observe(ResponseStream responses) {
    return new ElectionObserver(setup, responses);
  }

  public CompletableFuture<CallResult<ResignResponse>> resign(Call call, ResignRequest request) {
    if (!request.hasLeader()) {
      return CallResult.now(MISSING_LEADER);
    }
    LeaderKey leader = request.getLeader();
    TxnRequest txn =
        TxnRequest.newBuilder()
            .addCompare(Candidates.created(leader.getKey(), leader.getRev()))
            .addSuccess(Candidates.delete(leader.getKey()))
            .build();
    return EtcdLeader.then(
        setup.kv().txnWhole(call, txn),
        done -> CallResult.now(ResignResponse.newBuilder().setHeader(done.getHeader()).build()));
  }
}
