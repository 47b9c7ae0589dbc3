// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.system;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnknownFieldSet;
import com.google.protobuf.UnsafeByteOperations;
import dev.stele.bench.load.Driver;
import dev.stele.bench.load.Found;
import io.etcd.jetcd.api.Compare;
import io.etcd.jetcd.api.DeleteRangeRequest;
import io.etcd.jetcd.api.Event;
import io.etcd.jetcd.api.KVGrpc;
import io.etcd.jetcd.api.KeyValue;
import io.etcd.jetcd.api.LeaseGrantRequest;
import io.etcd.jetcd.api.LeaseGrpc;
import io.etcd.jetcd.api.LeaseKeepAliveRequest;
import io.etcd.jetcd.api.LeaseKeepAliveResponse;
import io.etcd.jetcd.api.LeaseRevokeRequest;
import io.etcd.jetcd.api.PutRequest;
import io.etcd.jetcd.api.RangeRequest;
import io.etcd.jetcd.api.RangeResponse;
import io.etcd.jetcd.api.RequestOp;
import io.etcd.jetcd.api.TxnRequest;
import io.etcd.jetcd.api.TxnResponse;
import io.etcd.jetcd.api.WatchCancelRequest;
import io.etcd.jetcd.api.WatchCreateRequest;
import io.etcd.jetcd.api.WatchGrpc;
import io.etcd.jetcd.api.WatchRequest;
import io.etcd.jetcd.api.WatchResponse;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/** A client of etcd's gRPC API. */
final class EtcdDriver implements Driver {
  /** The default limit of operations per transaction. */
  private static final int TXN_MAX_OPERATIONS = 128;

  private static final int WATCH_ID_FIELD = 7;

  private final Channels channels;
  private final Streams<LeaseKeepAliveRequest, LeaseKeepAliveResponse> renewals;
  private final Streams<WatchRequest, WatchResponse> watches;
  private final Map<Long, Consumer<byte[]>> watchers = new ConcurrentHashMap<>();
  private final AtomicLong lastWatchId = new AtomicLong();

  EtcdDriver(Channels channels) {
    this.channels = channels;
    this.renewals = new Streams<>(channels, LeaseGrpc.getLeaseKeepAliveMethod(), this::renewed);
    this.watches = new Streams<>(channels, WatchGrpc.getWatchMethod(), this::watched);
  }

  private static ByteString bytes(String text) {
    return ByteString.copyFromUtf8(text);
  }

  /** The end of the range of a prefix that ends in a slash. */
  private static ByteString endOf(String prefix) {
    return bytes(prefix.substring(0, prefix.length() - 1) + (char) ('/' + 1));
  }

  private static PutRequest putOf(String key, byte[] value) {
    return PutRequest.newBuilder()
        .setKey(bytes(key))
        .setValue(UnsafeByteOperations.unsafeWrap(value))
        .build();
  }

  private static RequestOp operation(PutRequest put) {
    return RequestOp.newBuilder().setRequestPut(put).build();
  }

  private static TxnRequest.Builder ifModRevision(ByteString key, long revision) {
    return TxnRequest.newBuilder()
        .addCompare(
            Compare.newBuilder()
                .setKey(key)
                .setTarget(Compare.CompareTarget.MOD)
                .setResult(Compare.CompareResult.EQUAL)
                .setModRevision(revision));
  }

  private CompletableFuture<Boolean> txn(TxnRequest.Builder request) {
    return channels
        .call(KVGrpc.getTxnMethod(), request.build())
        .thenApply(TxnResponse::getSucceeded);
  }

  private CompletableFuture<RangeResponse> range(RangeRequest.Builder request) {
    return channels.call(KVGrpc.getRangeMethod(), request.build());
  }

  private static RangeRequest.Builder ofPrefix(String prefix, int limit) {
    return RangeRequest.newBuilder()
        .setKey(bytes(prefix))
        .setRangeEnd(endOf(prefix))
        .setLimit(limit);
  }

  @Override
  public CompletableFuture<Long> put(String key, byte[] value) {
    return channels
        .call(KVGrpc.getPutMethod(), putOf(key, value))
        .thenApply(put -> put.getHeader().getRevision());
  }

  @Override
  public CompletableFuture<Found> get(String key, boolean linearizable) {
    return range(RangeRequest.newBuilder().setKey(bytes(key)).setSerializable(!linearizable))
        .thenApply(range -> {
          Driver.requireFound(range.getKvsCount() > 0);
          KeyValue pair = range.getKvs(0);
          return new Found(pair.getModRevision(), ByteBuffer.wrap(pair.getValue().toByteArray()));
        });
  }

  @Override
  public CompletableFuture<Void> transact(String guard, String first, String second, byte[] value) {
    return txn(TxnRequest.newBuilder()
            .addCompare(
                Compare.newBuilder()
                    .setKey(bytes(guard))
                    .setTarget(Compare.CompareTarget.CREATE)
                    .setResult(Compare.CompareResult.GREATER)
                    .setCreateRevision(0))
            .addSuccess(operation(putOf(first, value)))
            .addSuccess(operation(putOf(second, value))))
        .thenAccept(succeeded -> Driver.requireFound(succeeded));
  }

  @Override
  public Cancellable watch(String prefix, Consumer<byte[]> changes) {
    long id = watch(prefix, WatchCreateRequest.newBuilder(), changes).join();
    return () -> cancel(id);
  }

  /** Completes with the watch's id when the server has confirmed it. */
  private CompletableFuture<Long> watch(
      String prefix, WatchCreateRequest.Builder request, Consumer<byte[]> changes) {
    long id = lastWatchId.incrementAndGet();
    watchers.put(id, changes);
    CompletableFuture<Void> created = watches.expect(id);
    // jetcd's messages lack the field watch_id, which etcd has had since 3.4.
    UnknownFieldSet.Field watchId = UnknownFieldSet.Field.newBuilder().addVarint(id).build();
    request.setUnknownFields(
        UnknownFieldSet.newBuilder().addField(WATCH_ID_FIELD, watchId).build());
    request.setKey(bytes(prefix)).setRangeEnd(endOf(prefix));
    watches.send(id, WatchRequest.newBuilder().setCreateRequest(request).build());
    return created.thenApply(confirmed -> id);
  }

  private void cancel(long id) {
    watchers.remove(id);
    watches.send(
        id,
        WatchRequest.newBuilder()
            .setCancelRequest(WatchCancelRequest.newBuilder().setWatchId(id))
            .build());
  }

  private void watched(WatchResponse response) {
    if (response.getCreated() && response.getCanceled()) {
      // A rejection does not name the watch.
      watches.failAll("the watch was rejected: " + response.getCancelReason());
    } else if (response.getCreated()) {
      watches.complete(response.getWatchId(), null);
    }
    Consumer<byte[]> changes = watchers.get(response.getWatchId());
    for (Event event : response.getEventsList()) {
      if (changes != null && event.getType() == Event.EventType.PUT) {
        changes.accept(event.getKv().getValue().toByteArray());
      }
    }
  }

  @Override
  public CompletableFuture<String> grant(String name, long ttlMillis) {
    // etcd counts leases in whole seconds.
    long seconds = Math.max(1, (ttlMillis + 999) / 1_000);
    return channels
        .call(
            LeaseGrpc.getLeaseGrantMethod(), LeaseGrantRequest.newBuilder().setTTL(seconds).build())
        .thenApply(lease -> Long.toString(lease.getID()));
  }

  /** etcd's API has one message for each lease. */
  @Override
  public CompletableFuture<Void> renew(List<String> leases) {
    CompletableFuture<?>[] renewed = new CompletableFuture<?>[leases.size()];
    for (int i = 0; i < renewed.length; i++) {
      long id = Long.parseLong(leases.get(i));
      renewed[i] = renewals.expect(id);
      renewals.send(i, LeaseKeepAliveRequest.newBuilder().setID(id).build());
    }
    return CompletableFuture.allOf(renewed);
  }

  private void renewed(LeaseKeepAliveResponse response) {
    renewals.complete(
        response.getID(), response.getTTL() > 0 ? null : "no lease " + response.getID());
  }

  @Override
  public CompletableFuture<?> release(String lease) {
    return channels.call(
        LeaseGrpc.getLeaseRevokeMethod(),
        LeaseRevokeRequest.newBuilder().setID(Long.parseLong(lease)).build());
  }

  /**
   * {@code idle/POOL/ITEM} has the item's epoch until a client claims it. Then {@code
   * owned/POOL/ITEM} has its owner and the next epoch, under the owner's lease.
   */
  @Override
  public CompletableFuture<Void> fillPool(String pool, int items) {
    List<CompletableFuture<?>> parts = new ArrayList<>();
    for (int from = 0; from < items; from += TXN_MAX_OPERATIONS) {
      TxnRequest.Builder part = TxnRequest.newBuilder();
      for (int item = from; item < Math.min(items, from + TXN_MAX_OPERATIONS); item++) {
        part.addSuccess(operation(putOf(Driver.key("idle/" + pool + "/", item), new byte[] {'0'})));
      }
      parts.add(txn(part));
    }
    return CompletableFuture.allOf(parts.toArray(CompletableFuture[]::new));
  }

  /** Reads idle items, chooses one and tries to take it, until it succeeds or none is idle. */
  @Override
  public CompletableFuture<Optional<String>> claim(String pool, String lease, int among) {
    String prefix = "idle/" + pool + "/";
    return range(ofPrefix(prefix, among))
        .thenCompose(idle -> {
          if (idle.getKvsCount() == 0) {
            return CompletableFuture.completedFuture(Optional.empty());
          }
          KeyValue picked = idle.getKvs(ThreadLocalRandom.current().nextInt(idle.getKvsCount()));
          String item = picked.getKey().toStringUtf8().substring(prefix.length());
          return take(picked, "owned/" + pool + "/" + item, Long.parseLong(lease))
              .thenCompose(took ->
                  took
                      ? CompletableFuture.completedFuture(Optional.of(item))
                      : claim(pool, lease, among));
        });
  }

  private CompletableFuture<Boolean> take(KeyValue idle, String ownedKey, long lease) {
    long epoch = Long.parseLong(idle.getValue().toStringUtf8()) + 1;
    PutRequest owned =
        PutRequest.newBuilder()
            .setKey(bytes(ownedKey))
            .setValue(bytes(lease + ":" + epoch))
            .setLease(lease)
            .build();
    return txn(
        ifModRevision(idle.getKey(), idle.getModRevision())
            .addSuccess(
                RequestOp.newBuilder()
                    .setRequestDeleteRange(DeleteRangeRequest.newBuilder().setKey(idle.getKey())))
            .addSuccess(operation(owned)));
  }

  @Override
  public CompletableFuture<?> create(String key, byte[] value) {
    return txn(ifModRevision(bytes(key), 0).addSuccess(operation(putOf(key, value))))
        .thenAccept(created -> {
          if (!created) {
            throw new IllegalStateException(key + " already exists");
          }
        });
  }

  @Override
  public CompletableFuture<Integer> list(String prefix, int pageSize, boolean thenWatch) {
    RangeRequest.Builder request = ofPrefix(prefix, pageSize);
    CompletableFuture<Integer> listed = pages(request, 0);
    if (!thenWatch) {
      return listed;
    }
    WatchCreateRequest.Builder cache =
        WatchCreateRequest.newBuilder().setPrevKv(true).setProgressNotify(true);
    return listed
        .thenCompose(
            count -> watch(prefix, cache.setStartRevision(request.getRevision() + 1), value -> {}))
        .thenAccept(this::cancel)
        .thenCompose(cancelled -> listed);
  }

  /** Reads this page and the following ones. Sets the request's revision to that of the first. */
  private CompletableFuture<Integer> pages(RangeRequest.Builder request, int before) {
    return range(request)
        .thenCompose(page -> {
          int size = page.getKvsCount();
          if (before == 0) {
            request.setRevision(page.getHeader().getRevision());
          }
          // Kubernetes relies on the count field, not on the more field.
          return page.getCount() <= size
              ? CompletableFuture.completedFuture(before + size)
              : pages(
                  request.setKey(page.getKvs(size - 1).getKey().concat(bytes("\0"))),
                  before + size);
        });
  }

  @Override
  public void close() {
    channels.close();
  }
}
