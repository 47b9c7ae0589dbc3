// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd.election;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.stele.proto.etcd.KeyValue;
import dev.stele.proto.etcd.LeaseGrantRequest;
import dev.stele.proto.etcd.ResponseHeader;
import dev.stele.proto.etcd.TxnRequest;
import dev.stele.server.api.etcd.OneRequestCall;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.port.StateStore;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.Failure;
import dev.stele.server.request.ReadConsistency;
import dev.stele.server.request.RefusedException;
import dev.stele.server.transport.call.ResponseStream;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One call of Lock or Campaign: puts the caller's key among the {@link Candidates}, and waits until
 * the earlier ones are gone. If the call ends first, the key is deleted.
 *
 * <p>A client that lost its connection repeats the call with the same key, maybe before this node
 * notices. So every call puts the key, and deletes it only if no later call has.
 *
 * @param <Q> the request
 */
abstract class Candidacy<Q extends Message> extends OneRequestCall<Q> {
  private static final Logger log = LoggerFactory.getLogger(Candidacy.class);

  /** TTL of the lease that is granted if the request names none, as in etcd. */
  private static final long DEFAULT_TTL_SECONDS = 60;

  /** Each attempt waits for a leader for a few seconds. */
  private static final int WITHDRAW_ATTEMPTS = 6;

  private final EtcdElections.Setup setup;
  private @Nullable CompletableFuture<CallResult<Long>> change;

  /** The key to delete if the call ends now. Null unless the call created it or has had to wait. */
  private @Nullable KeyValue toWithdraw;

  private boolean putting;

  Candidacy(EtcdElections.Setup setup, ResponseStream responses) {
    super(responses, setup.runtime());
    this.setup = setup;
  }

  /** The response once {@code own} has won. */
  abstract Message won(ResponseHeader header, KeyValue own);

  /** The failure if the key was deleted first, usually with its lease. */
  abstract Failure lost();

  final void compete(ByteString name, long lease, ByteString value) {
    CandidateIndex candidates = setup.waiting().enter(this, Candidates.named(name));
    if (lease != EtcdKeys.NO_LEASE) {
      put(candidates, lease, value);
      return;
    }
    LeaseGrantRequest grant = LeaseGrantRequest.newBuilder().setTTL(DEFAULT_TTL_SECONDS).build();
    run(
        () -> setup.leases().grant(step(), grant),
        granted -> put(candidates, granted.getID(), value),
        this::fail);
  }

  private void put(CandidateIndex candidates, long lease, ByteString value) {
    if (isOver()) {
      return;
    }
    ByteString key = candidates.key(lease);
    TxnRequest.Builder txn = TxnRequest.newBuilder();
    txn.addSuccessBuilder().getRequestPutBuilder().setKey(key).setValue(value).setLease(lease);
    txn.addSuccessBuilder().getRequestRangeBuilder().setKey(key).setKeysOnly(true);
    putting = true;
    run(
        () -> setup.kv().txnWhole(step(), txn.build()),
        done -> entered(candidates, done.getResponses(1).getResponseRange().getKvs(0)),
        failure -> {
          putting = false;
          if (isOver()) {
            ended();
          } else {
            setup.waiting().retryOrFail(this, failure, () -> put(candidates, lease, value));
          }
        });
  }

  private void entered(CandidateIndex candidates, KeyValue own) {
    putting = false;
    toWithdraw = own.getVersion() == 1 ? own : null;
    responses.takeRequest().close();
    if (isOver()) {
      ended();
    } else {
      check(candidates, own);
    }
  }

  /**
   * @param ahead the key immediately ahead of the caller's
   */
  private record Place(long revision, Optional<Key> ahead) {}

  private void check(CandidateIndex candidates, KeyValue own) {
    if (isOver()) {
      return;
    }
    Call call = step();
    run(
        () ->
            setup
                .reads()
                .readPage(
                    call,
                    new ReadConsistency.Linearizable(),
                    snapshot -> place(snapshot, call, candidates, own)),
        place -> checked(candidates, own, place),
        failure -> setup.waiting().retryOrFail(this, failure, () -> check(candidates, own)));
  }

  private Place place(
      StateStore.Snapshot snapshot, Call call, CandidateIndex candidates, KeyValue own) {
    setup.reads().rights().requireRead(snapshot, call, candidates.range());
    if (snapshot.fact(Candidates.encode(own.getKey())).map(Fact::createRevision).orElse(0L)
        != own.getCreateRevision()) {
      throw new RefusedException(lost());
    }
    return new Place(
        snapshot.meta().revision(), candidates.lastBefore(snapshot, own.getCreateRevision()));
  }

  private void checked(CandidateIndex candidates, KeyValue own, Place place) {
    if (isOver()) {
      return;
    }
    if (place.ahead().isEmpty()) {
      toWithdraw = null;
      respond(won(setup.headers().at(place.revision()), own));
      return;
    }
    toWithdraw = own;
    List<KeyRange> watched =
        List.of(
            KeyRange.single(place.ahead().get()), KeyRange.single(Candidates.encode(own.getKey())));
    CompletableFuture<CallResult<Long>> next =
        NextChange.after(place.revision(), watched, setup.watches(), this);
    change = next;
    run(() -> next, revision -> check(candidates, own), this::fail);
  }

  @Override
  protected final void ended() {
    if (change != null) {
      change.complete(new CallResult.Given<>(NextChange.COMPACTED));
    }
    if (toWithdraw != null) {
      withdraw(toWithdraw, 1);
    } else if (!putting) {
      setup.waiting().leave(this);
    }
  }

  private void withdraw(KeyValue own, int attempt) {
    TxnRequest txn =
        TxnRequest.newBuilder()
            .addCompare(Candidates.modified(own.getKey(), own.getModRevision()))
            .addSuccess(Candidates.delete(own.getKey()))
            .build();
    run(
        () -> setup.kv().txnWhole(step(), txn),
        done -> setup.waiting().leave(this),
        failure -> {
          if (attempt == WITHDRAW_ATTEMPTS
              || !setup.waiting().retry(this, failure, () -> withdraw(own, attempt + 1))) {
            setup.waiting().leave(this);
            log.atWarn()
                .log(
                    "could not delete {}, whose lock or election call has ended; it stays until its lease ends: {}",
                    Candidates.encode(own.getKey()),
                    failure.message());
          }
        });
  }
}
