// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.shapes;

import com.google.protobuf.ByteString;
import dev.stele.bench.system.Channels;
import dev.stele.bench.system.Streams;
import dev.stele.proto.etcd.CompactionRequest;
import dev.stele.proto.etcd.Compare;
import dev.stele.proto.etcd.DeleteRangeRequest;
import dev.stele.proto.etcd.DeleteRangeResponse;
import dev.stele.proto.etcd.KVGrpc;
import dev.stele.proto.etcd.LeaseGrantRequest;
import dev.stele.proto.etcd.LeaseGrpc;
import dev.stele.proto.etcd.LeaseKeepAliveRequest;
import dev.stele.proto.etcd.LeaseKeepAliveResponse;
import dev.stele.proto.etcd.LeaseRevokeRequest;
import dev.stele.proto.etcd.LockGrpc;
import dev.stele.proto.etcd.LockRequest;
import dev.stele.proto.etcd.RangeRequest;
import dev.stele.proto.etcd.RangeResponse;
import dev.stele.proto.etcd.TxnRequest;
import dev.stele.proto.etcd.UnlockRequest;
import dev.stele.proto.etcd.WatchCancelRequest;
import dev.stele.proto.etcd.WatchGrpc;
import dev.stele.proto.etcd.WatchRequest;
import dev.stele.proto.etcd.WatchResponse;
import io.grpc.MethodDescriptor;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;

/** etcd's protocol, for etcd and for Stele's etcd listener. */
final class EtcdProtocol implements Protocol {
  private final Channels channels;
  private final Duration timeout;
  private final Streams<LeaseKeepAliveRequest, LeaseKeepAliveResponse> renewals;
  private final Streams<WatchRequest, WatchResponse> watches;
  private final Map<Long, Long> eventRevisions = new ConcurrentHashMap<>();
  private final AtomicLong lastId = new AtomicLong();

  EtcdProtocol(Channels channels, Duration timeout) {
    this.timeout = timeout;
    this.channels = channels;
    this.renewals = new Streams<>(channels, LeaseGrpc.getLeaseKeepAliveMethod(), this::renewed);
    this.watches = new Streams<>(channels, WatchGrpc.getWatchMethod(), this::watched);
  }

  private <Q, A> CompletableFuture<A> call(MethodDescriptor<Q, A> method, Q request) {
    return channels.call(method, request, Protocol.deadline(timeout));
  }

  private static ByteString bytes(String text) {
    return ByteString.copyFromUtf8(text);
  }

  private static List<Entry> entries(RangeResponse response) {
    return response.getKvsList().stream()
        .map(
            each -> new Entry(each.getKey().toStringUtf8(), each.getValue(), each.getModRevision()))
        .toList();
  }

  @Override
  public CompletableFuture<List<Entry>> get(String key, long revision) {
    return call(
            KVGrpc.getRangeMethod(),
            RangeRequest.newBuilder().setKey(bytes(key)).setRevision(revision).build())
        .thenApply(EtcdProtocol::entries);
  }

  @Override
  public CompletableFuture<Page> range(
      String from, String to, int limit, long revision, Content content) {
    RangeRequest request =
        RangeRequest.newBuilder()
            .setKey(bytes(from))
            .setRangeEnd(bytes(to))
            .setLimit(limit)
            .setRevision(revision)
            .setKeysOnly(content == Content.KEYS)
            .setCountOnly(content == Content.COUNT)
            .build();
    return call(KVGrpc.getRangeMethod(), request)
        .thenApply(response -> {
          List<Entry> entries = entries(response);
          long at = revision == 0 ? response.getHeader().getRevision() : revision;
          Supplier<CompletableFuture<Page>> next =
              () -> range(entries.get(entries.size() - 1).key() + "\0", to, limit, at, content);
          return new Page(entries, response.getCount(), response.getMore() ? next : null);
        });
  }

  @Override
  public CompletableFuture<Long> put(
      List<String> keys, Function<String, ByteString> value, Lease lease) {
    TxnRequest.Builder txn = TxnRequest.newBuilder();
    for (String key : keys) {
      txn.addSuccessBuilder()
          .getRequestPutBuilder()
          .setKey(bytes(key))
          .setValue(value.apply(key))
          .setLease(lease.id());
    }
    return call(KVGrpc.getTxnMethod(), txn.build())
        .thenApply(done -> done.getHeader().getRevision());
  }

  @Override
  public CompletableFuture<ByteString> swap(String key, ByteString value) {
    TxnRequest.Builder txn = TxnRequest.newBuilder();
    txn.addCompareBuilder()
        .setKey(bytes(key))
        .setResult(Compare.CompareResult.GREATER)
        .setVersion(0);
    txn.addSuccessBuilder()
        .getRequestPutBuilder()
        .setKey(bytes(key))
        .setValue(value)
        .setPrevKv(true);
    return call(KVGrpc.getTxnMethod(), txn.build())
        .thenApply(done -> done.getResponses(0).getResponsePut().getPrevKv().getValue());
  }

  @Override
  public CompletableFuture<Long> delete(String from, String to) {
    return call(
            KVGrpc.getDeleteRangeMethod(),
            DeleteRangeRequest.newBuilder().setKey(bytes(from)).setRangeEnd(bytes(to)).build())
        .thenApply(DeleteRangeResponse::getDeleted);
  }

  @Override
  public CompletableFuture<?> compact(long revision) {
    // A physical compaction returns when the old versions are gone, which takes longer than a call
    // may.
    return channels.call(
        KVGrpc.getCompactMethod(),
        CompactionRequest.newBuilder().setRevision(revision).setPhysical(true).build(),
        Protocol.deadline(Duration.ofMinutes(2)));
  }

  @Override
  public CompletableFuture<Lease> grant(String name, Duration ttl) {
    return call(
            LeaseGrpc.getLeaseGrantMethod(),
            LeaseGrantRequest.newBuilder().setTTL(ttl.toSeconds()).build())
        .thenApply(granted -> new Lease(name, granted.getID()));
  }

  @Override
  public CompletableFuture<?> renew(Lease lease) {
    return Protocol.ask(
        renewals,
        lease.id(),
        LeaseKeepAliveRequest.newBuilder().setID(lease.id()).build(),
        timeout);
  }

  private void renewed(LeaseKeepAliveResponse response) {
    renewals.complete(response.getID(), response.getTTL() > 0 ? null : "the lease was not renewed");
  }

  @Override
  public CompletableFuture<?> revoke(Lease lease) {
    return call(
        LeaseGrpc.getLeaseRevokeMethod(),
        LeaseRevokeRequest.newBuilder().setID(lease.id()).build());
  }

  @Override
  public CompletableFuture<?> lock(String name, Lease owner, Consumer<Long> holding) {
    return channels
        .call(
            LockGrpc.getLockMethod(),
            LockRequest.newBuilder().setName(bytes(name)).setLease(owner.id()).build(),
            Protocol.deadline(LOCK_WAIT))
        .thenCompose(locked -> {
          Protocol.verify(locked.getKey().startsWith(bytes(name + "/")), "a key of the lock");
          holding.accept(locked.getHeader().getRevision());
          return call(
              LockGrpc.getUnlockMethod(),
              UnlockRequest.newBuilder().setKey(locked.getKey()).build());
        });
  }

  @Override
  public CompletableFuture<?> watch(String key, long fromRevision, long eventRevision) {
    long id = lastId.incrementAndGet();
    if (fromRevision != 0) {
      eventRevisions.put(id, eventRevision);
    }
    WatchRequest.Builder create = WatchRequest.newBuilder();
    create
        .getCreateRequestBuilder()
        .setWatchId(id)
        .setKey(bytes(key))
        .setStartRevision(fromRevision);
    return Protocol.ask(watches, id, create.build(), timeout)
        .whenComplete((done, failure) -> {
          eventRevisions.remove(id);
          watches.send(
              id,
              WatchRequest.newBuilder()
                  .setCancelRequest(WatchCancelRequest.newBuilder().setWatchId(id))
                  .build());
        });
  }

  private void watched(WatchResponse response) {
    long id = response.getWatchId();
    Long expected = eventRevisions.get(id);
    if (response.getCanceled()) {
      watches.complete(id, "watch canceled: " + response.getCancelReason());
    } else if (expected == null) {
      watches.complete(id, null);
    } else if (response.getEventsCount() > 0) {
      watches.complete(
          id,
          response.getEvents(0).getKv().getModRevision() == expected ? null : "wrong first event");
    }
  }
}
