// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.system;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import dev.stele.bench.load.Documents;
import dev.stele.bench.load.Driver;
import dev.stele.bench.load.Found;
import dev.stele.proto.v1.CancelWatch;
import dev.stele.proto.v1.Compare;
import dev.stele.proto.v1.CreateWatch;
import dev.stele.proto.v1.Fact;
import dev.stele.proto.v1.FactsGrpc;
import dev.stele.proto.v1.GetRequest;
import dev.stele.proto.v1.Operation;
import dev.stele.proto.v1.PutRequest;
import dev.stele.proto.v1.ReadMode;
import dev.stele.proto.v1.TxnRequest;
import dev.stele.proto.v1.WatchGrpc;
import dev.stele.proto.v1.WatchRequest;
import dev.stele.proto.v1.WatchResponse;
import dev.stele.proto.v1.WatchSelector;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/** Stele through its protocol: unary calls without the client library. */
final class SteleRpcDriver implements SteleLeases.LeaseDriver {
  /** The kind of all keys that a comparison writes. */
  static final String PREFIX = "config/";

  static final ReadMode LINEARIZABLE =
      ReadMode.newBuilder().setLinearizable(ReadMode.Linearizable.getDefaultInstance()).build();
  private static final ReadMode LOCAL =
      ReadMode.newBuilder().setLocal(ReadMode.Local.getDefaultInstance()).build();

  private final Channels channels;
  private final SteleLeases leases;
  private final Streams<WatchRequest, WatchResponse> watches;
  private final Map<Long, Consumer<byte[]>> watchers = new ConcurrentHashMap<>();
  private final AtomicLong lastWatchId = new AtomicLong();

  SteleRpcDriver(Channels channels) {
    this.channels = channels;
    this.leases = new SteleLeases(channels);
    this.watches = new Streams<>(channels, WatchGrpc.getWatchMethod(), this::watched);
  }

  private static ByteString key(String key) {
    return ByteString.copyFromUtf8(PREFIX + key);
  }

  private static ByteString body(byte[] value) {
    return UnsafeByteOperations.unsafeWrap(Documents.body(value));
  }

  private static byte[] value(Fact fact) {
    return Documents.value(fact.getBody().toByteArray());
  }

  @Override
  public CompletableFuture<Long> put(String key, byte[] value) {
    return channels
        .call(
            FactsGrpc.getPutMethod(),
            PutRequest.newBuilder().setKey(key(key)).setBody(body(value)).build())
        .thenApply(put -> put.getHeader().getRevision());
  }

  @Override
  public CompletableFuture<Found> get(String key, boolean linearizable) {
    GetRequest request =
        GetRequest.newBuilder()
            .setKey(key(key))
            .setRead(linearizable ? LINEARIZABLE : LOCAL)
            .build();
    return channels
        .call(FactsGrpc.getGetMethod(), request)
        .thenApply(got -> {
          Driver.requireFound(got.hasFact());
          return new Found(got.getFact().getModRevision(), ByteBuffer.wrap(value(got.getFact())));
        });
  }

  @Override
  public CompletableFuture<Void> transact(String guard, String first, String second, byte[] value) {
    Operation.Put.Builder put = Operation.Put.newBuilder().setBody(body(value));
    TxnRequest request =
        TxnRequest.newBuilder()
            .addCompares(Compare.newBuilder().setKey(key(guard)).setExists(true))
            .addThen(Operation.newBuilder().setPut(put.setKey(key(first)).build()))
            .addThen(Operation.newBuilder().setPut(put.setKey(key(second)).build()))
            .build();
    return channels
        .call(FactsGrpc.getTxnMethod(), request)
        .thenAccept(txn -> Driver.requireFound(txn.getSucceeded()));
  }

  @Override
  public Cancellable watch(String prefix, Consumer<byte[]> changes) {
    long id = lastWatchId.incrementAndGet();
    watchers.put(id, changes);
    CompletableFuture<Void> created = watches.expect(id);
    CreateWatch.Builder create =
        CreateWatch.newBuilder()
            .setWatchId(id)
            .setSelector(WatchSelector.newBuilder().setPrefix(key(prefix)))
            .setNow(true)
            .setWithoutDeletes(true);
    watches.send(id, WatchRequest.newBuilder().setCreate(create).build());
    created.join();
    return () -> {
      watchers.remove(id);
      watches.send(
          id, WatchRequest.newBuilder().setCancel(CancelWatch.newBuilder().setWatchId(id)).build());
    };
  }

  private void watched(WatchResponse response) {
    long id = response.getWatchId();
    switch (response.getResponseCase()) {
      case CREATED -> watches.complete(id, null);
      case REFUSED -> watches.complete(id, response.getRefused().getProblem().getMessage());
      case ENDED -> watches.complete(id, response.getEnded().getProblem().getMessage());
      default -> {
        Consumer<byte[]> changes = watchers.getOrDefault(id, cancelled -> {});
        response
            .getEvents()
            .getEventsList()
            .forEach(event -> changes.accept(value(event.getFact())));
      }
    }
  }

  @Override
  public SteleLeases leases() {
    return leases;
  }

  @Override
  public void close() {
    channels.close();
  }
}
