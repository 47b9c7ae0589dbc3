// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare.system;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import dev.stele.bench.compare.system.LeaderChannels.Connection;
import dev.stele.bench.compare.system.LeaderChannels.UnaryReply;
import dev.stele.bench.compare.system.SteleLeases.LeaseDriver;
import dev.stele.bench.load.Documents;
import dev.stele.bench.load.Found;
import dev.stele.proto.v1.CancelWatch;
import dev.stele.proto.v1.Compare;
import dev.stele.proto.v1.CreateWatch;
import dev.stele.proto.v1.Fact;
import dev.stele.proto.v1.FactsGrpc;
import dev.stele.proto.v1.FactsGrpc.FactsStub;
import dev.stele.proto.v1.GetRequest;
import dev.stele.proto.v1.GetResponse;
import dev.stele.proto.v1.Operation;
import dev.stele.proto.v1.PutRequest;
import dev.stele.proto.v1.PutResponse;
import dev.stele.proto.v1.ReadMode;
import dev.stele.proto.v1.TxnRequest;
import dev.stele.proto.v1.TxnResponse;
import dev.stele.proto.v1.WatchEvent;
import dev.stele.proto.v1.WatchGrpc;
import dev.stele.proto.v1.WatchProblem;
import dev.stele.proto.v1.WatchRequest;
import dev.stele.proto.v1.WatchResponse;
import dev.stele.proto.v1.WatchSelector;
import io.grpc.stub.StreamObserver;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Stele through its protocol: unary calls without the client library. */
final class SteleRpcDriver implements LeaseDriver {

  /** The kind of all keys that a comparison writes. */
  static final String PREFIX = "config/";

  private static final ReadMode LINEARIZABLE =
      ReadMode.newBuilder().setLinearizable(ReadMode.Linearizable.getDefaultInstance()).build();
  private static final ReadMode LOCAL =
      ReadMode.newBuilder().setLocal(ReadMode.Local.getDefaultInstance()).build();

  private final LeaderChannels<FactsStub> channels;
  private final SteleWatches watches;
  private final SteleLeases leases;

  SteleRpcDriver(Endpoints endpoints, int connections, int leader) {
    this.leases = new SteleLeases(endpoints, connections, leader);
    this.channels =
        new LeaderChannels<>(
            endpoints,
            connections,
            leader,
            FactsGrpc::newStub,
            connection -> SteleLeases.askLeader(connection));
    this.watches = new SteleWatches(channels);
  }

  private static ByteString key(String key) {
    return ByteString.copyFromUtf8(PREFIX + key);
  }

  private static ByteString body(byte[] value) {
    return UnsafeByteOperations.unsafeWrap(Documents.body(value));
  }

  @Override
  public CompletableFuture<Long> put(String key, byte[] value) {
    Connection<FactsStub> connection = channels.next();
    UnaryReply<PutResponse, Long> reply =
        new UnaryReply<>(answer -> answer.getHeader().getRevision(), connection);
    connection
        .stub()
        .put(PutRequest.newBuilder().setKey(key(key)).setBody(body(value)).build(), reply);
    return reply;
  }

  @Override
  public CompletableFuture<Found> get(String key, boolean linearizable) {
    Connection<FactsStub> connection = channels.next();
    UnaryReply<GetResponse, Found> reply = new UnaryReply<>(SteleRpcDriver::found, connection);
    GetRequest request =
        GetRequest.newBuilder()
            .setKey(key(key))
            .setRead(linearizable ? LINEARIZABLE : LOCAL)
            .build();
    connection.stub().get(request, reply);
    return reply;
  }

  private static Found found(GetResponse response) {
    if (!response.hasFact()) {
      throw new NoSuchElementException("no such key");
    }
    Fact fact = response.getFact();
    byte[] value = Documents.value(fact.getBody().toByteArray());
    return new Found(fact.getModRevision(), ByteBuffer.wrap(value));
  }

  @Override
  public CompletableFuture<Void> transact(String guard, String first, String second, byte[] value) {
    Connection<FactsStub> connection = channels.next();
    UnaryReply<TxnResponse, Void> reply = new UnaryReply<>(SteleRpcDriver::succeeded, connection);
    ByteString body = body(value);
    TxnRequest request =
        TxnRequest.newBuilder()
            .addCompares(Compare.newBuilder().setKey(key(guard)).setExists(true))
            .addThen(put(first, body))
            .addThen(put(second, body))
            .build();
    connection.stub().txn(request, reply);
    return reply;
  }

  private static Operation put(String key, ByteString body) {
    return Operation.newBuilder()
        .setPut(Operation.Put.newBuilder().setKey(key(key)).setBody(body))
        .build();
  }

  private static @Nullable Void succeeded(TxnResponse response) {
    if (!response.getSucceeded()) {
      throw new NoSuchElementException("the guard does not exist");
    }
    return null;
  }

  @Override
  public AutoCloseable watch(String prefix, Consumer<byte[]> changes) {
    return watches.watch(prefix, changes);
  }

  @Override
  public SteleLeases leases() {
    return leases;
  }

  @Override
  public void close() {
    leases.close();
    channels.close();
  }

  /**
   * Watches through the protocol, over one stream for each connection. They end with their stream;
   * new ones are opened at the leader.
   */
  static final class SteleWatches {
    private final LeaderChannels<FactsStub> channels;
    private final List<Stream> streams = new ArrayList<>();
    private long watches;

    SteleWatches(LeaderChannels<FactsStub> channels) {
      this.channels = channels;
    }

    AutoCloseable watch(String prefix, Consumer<byte[]> changes) {
      Stream stream;
      long id;
      synchronized (this) {
        if (streams.isEmpty() || streams.stream().anyMatch(each -> each.ended)) {
          streams.clear();
          channels.all().forEach(connection -> streams.add(new Stream(connection)));
        }
        id = ++watches;
        stream = streams.get((int) (id % streams.size()));
      }
      stream.create(id, prefix, changes).join();
      return () -> stream.cancel(id);
    }

    private record Watcher(Consumer<byte[]> changes, CompletableFuture<Void> created) {}

    private static final class Stream implements StreamObserver<WatchResponse> {
      private final Map<Long, Watcher> watchers = new ConcurrentHashMap<>();
      private final StreamObserver<WatchRequest> requests;
      private volatile boolean ended;

      Stream(Connection<FactsStub> connection) {
        this.requests = WatchGrpc.newStub(connection.channel()).watch(this);
      }

      CompletableFuture<Void> create(long id, String prefix, Consumer<byte[]> changes) {
        Watcher watcher = new Watcher(changes, new CompletableFuture<>());
        watchers.put(id, watcher);
        ByteString keys = ByteString.copyFromUtf8(PREFIX + prefix);
        send(
            WatchRequest.newBuilder()
                .setCreate(
                    CreateWatch.newBuilder()
                        .setWatchId(id)
                        .setSelector(WatchSelector.newBuilder().setPrefix(keys))
                        .setNow(true)
                        .setWithoutDeletes(true))
                .build());
        return watcher.created;
      }

      void cancel(long id) {
        if (watchers.remove(id) != null && !ended) {
          send(
              WatchRequest.newBuilder().setCancel(CancelWatch.newBuilder().setWatchId(id)).build());
        }
      }

      private synchronized void send(WatchRequest request) {
        requests.onNext(request);
      }

      @Override
      public void onNext(WatchResponse response) {
        Watcher watcher = watchers.get(response.getWatchId());
        if (watcher == null) {
          return;
        }
        switch (response.getResponseCase()) {
          case CREATED -> watcher.created.complete(null);
          case EVENTS -> {
            for (WatchEvent event : response.getEvents().getEventsList()) {
              watcher.changes.accept(Documents.value(event.getFact().getBody().toByteArray()));
            }
          }
          case REFUSED -> refuse(watcher, response.getRefused().getProblem());
          case ENDED -> refuse(watcher, response.getEnded().getProblem());
          default -> {
            // Progress notifications.
          }
        }
      }

      private static void refuse(Watcher watcher, WatchProblem problem) {
        watcher.created.completeExceptionally(
            new IllegalStateException(problem.getReason() + ": " + problem.getMessage()));
      }

      @Override
      public void onError(Throwable failure) {
        ended = true;
        watchers.values().forEach(watcher -> watcher.created.completeExceptionally(failure));
      }

      @Override
      public void onCompleted() {
        onError(new IllegalStateException("the server ended the stream of watches"));
      }
    }
  }
}
