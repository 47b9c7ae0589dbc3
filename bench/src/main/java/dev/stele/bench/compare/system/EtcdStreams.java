// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare.system;

import com.google.protobuf.ByteString;
import dev.stele.bench.compare.system.LeaderChannels.Connection;
import io.etcd.jetcd.api.Event;
import io.etcd.jetcd.api.KVGrpc.KVStub;
import io.etcd.jetcd.api.LeaseGrpc;
import io.etcd.jetcd.api.LeaseKeepAliveRequest;
import io.etcd.jetcd.api.LeaseKeepAliveResponse;
import io.etcd.jetcd.api.WatchCancelRequest;
import io.etcd.jetcd.api.WatchCreateRequest;
import io.etcd.jetcd.api.WatchGrpc;
import io.etcd.jetcd.api.WatchRequest;
import io.etcd.jetcd.api.WatchResponse;
import io.grpc.stub.StreamObserver;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** etcd's streams: leases and watches. */
final class EtcdStreams {
  private EtcdStreams() {}

  /** Renews leases, over one stream for each connection. */
  static final class EtcdLeases {
    private final LeaderChannels<KVStub> channels;
    private List<RenewalStream> streams = List.of();

    EtcdLeases(LeaderChannels<KVStub> channels) {
      this.channels = channels;
    }

    CompletableFuture<Void> renew(List<String> leases) {
      List<RenewalStream> open = open();
      Batch batch = new Batch(leases.size());
      int turn = 0;
      for (String lease : leases) {
        open.get(turn++ % open.size()).renew(Long.parseLong(lease), batch);
      }
      return batch;
    }

    private synchronized List<RenewalStream> open() {
      if (streams.isEmpty() || streams.stream().anyMatch(RenewalStream::isBroken)) {
        List<RenewalStream> fresh = new ArrayList<>();
        channels.all().forEach(connection -> fresh.add(new RenewalStream(connection)));
        streams = fresh;
      }
      return streams;
    }

    /** Completes with the last of its renewals. */
    private static final class Batch extends CompletableFuture<Void> {
      private int left;

      Batch(int size) {
        left = size;
        if (size == 0) {
          complete(null);
        }
      }

      synchronized void oneDone() {
        left--;
        if (left == 0) {
          complete(null);
        }
      }
    }

    /** A stream of renewals. etcd answers its requests in order. */
    private static final class RenewalStream implements StreamObserver<LeaseKeepAliveResponse> {
      private final Connection<KVStub> connection;
      private final StreamObserver<LeaseKeepAliveRequest> requests;
      private final Queue<Batch> underWay = new ArrayDeque<>();
      private @Nullable Throwable broken;

      RenewalStream(Connection<KVStub> connection) {
        this.connection = connection;
        this.requests = LeaseGrpc.newStub(connection.channel()).leaseKeepAlive(this);
      }

      synchronized boolean isBroken() {
        return broken != null;
      }

      synchronized void renew(long lease, Batch batch) {
        if (broken != null) {
          batch.completeExceptionally(broken);
          return;
        }
        underWay.add(batch);
        requests.onNext(LeaseKeepAliveRequest.newBuilder().setID(lease).build());
      }

      @Override
      public void onNext(LeaseKeepAliveResponse response) {
        Batch batch;
        synchronized (this) {
          batch = underWay.remove();
        }
        if (response.getTTL() <= 0) {
          batch.completeExceptionally(new NoSuchElementException("no lease " + response.getID()));
        }
        batch.oneDone();
      }

      @Override
      public void onError(Throwable failure) {
        List<Batch> lost;
        synchronized (this) {
          broken = failure;
          lost = new ArrayList<>(underWay);
          underWay.clear();
        }
        connection.accept(failure);
        lost.forEach(batch -> batch.completeExceptionally(failure));
      }

      @Override
      public void onCompleted() {
        onError(new IllegalStateException("etcd ended the stream of renewals"));
      }
    }
  }

  /**
   * Watches, over one stream per connection. They end with their stream; new ones are opened at the
   * leader.
   */
  static final class EtcdWatches {
    private final LeaderChannels<KVStub> channels;
    private final List<WatchStream> streams = new ArrayList<>();
    private int turn;

    EtcdWatches(LeaderChannels<KVStub> channels) {
      this.channels = channels;
    }

    AutoCloseable watch(String prefix, Consumer<byte[]> changes) {
      WatchStream stream = next();
      long id = stream.create(ofPrefix(prefix), changes).join();
      return () -> stream.cancel(id);
    }

    /** Completes when the server has confirmed the watch, and cancels it. */
    CompletableFuture<Void> establish(WatchCreateRequest.Builder request) {
      WatchStream stream = next();
      return stream.create(request, value -> {}).thenAccept(stream::cancel);
    }

    /** A watch of all keys that begin with {@code prefix}, which ends in a slash. */
    static WatchCreateRequest.Builder ofPrefix(String prefix) {
      ByteString key = ByteString.copyFromUtf8(prefix);
      byte[] end = key.toByteArray();
      end[end.length - 1]++;
      return WatchCreateRequest.newBuilder().setKey(key).setRangeEnd(ByteString.copyFrom(end));
    }

    private synchronized WatchStream next() {
      if (streams.isEmpty() || streams.stream().anyMatch(WatchStream::hasEnded)) {
        streams.clear();
        channels.all().forEach(connection -> streams.add(new WatchStream(connection)));
      }
      return streams.get(turn++ % streams.size());
    }

    private record Asked(Consumer<byte[]> changes, CompletableFuture<Long> id) {}

    /**
     * A stream of watches. etcd creates them in the order of the requests, and assigns their ids.
     */
    private static final class WatchStream implements StreamObserver<WatchResponse> {
      private final StreamObserver<WatchRequest> requests;
      private final Queue<Asked> asked = new ArrayDeque<>();
      private final Map<Long, Consumer<byte[]>> watchers = new HashMap<>();
      private boolean ended;

      WatchStream(Connection<KVStub> connection) {
        this.requests = WatchGrpc.newStub(connection.channel()).watch(this);
      }

      synchronized boolean hasEnded() {
        return ended;
      }

      synchronized CompletableFuture<Long> create(
          WatchCreateRequest.Builder request, Consumer<byte[]> changes) {
        Asked watch = new Asked(changes, new CompletableFuture<>());
        asked.add(watch);
        requests.onNext(WatchRequest.newBuilder().setCreateRequest(request).build());
        return watch.id();
      }

      synchronized void cancel(long id) {
        if (watchers.remove(id) != null && !ended) {
          requests.onNext(
              WatchRequest.newBuilder()
                  .setCancelRequest(WatchCancelRequest.newBuilder().setWatchId(id))
                  .build());
        }
      }

      @Override
      public void onNext(WatchResponse response) {
        Consumer<byte[]> changes;
        synchronized (this) {
          if (response.getCreated()) {
            created(asked.remove(), response);
          }
          changes = watchers.get(response.getWatchId());
        }
        if (changes == null) {
          return;
        }
        for (Event event : response.getEventsList()) {
          if (event.getType() == Event.EventType.PUT) {
            changes.accept(event.getKv().getValue().toByteArray());
          }
        }
      }

      private void created(Asked watch, WatchResponse response) {
        if (response.getCanceled()) {
          watch.id.completeExceptionally(
              new IllegalStateException("etcd refused a watch: " + response.getCancelReason()));
        } else {
          watchers.put(response.getWatchId(), watch.changes);
          watch.id.complete(response.getWatchId());
        }
      }

      @Override
      public void onError(Throwable failure) {
        List<Asked> left;
        synchronized (this) {
          ended = true;
          left = new ArrayList<>(asked);
          asked.clear();
        }
        left.forEach(watch -> watch.id.completeExceptionally(failure));
      }

      @Override
      public void onCompleted() {
        onError(new IllegalStateException("etcd ended the stream of watches"));
      }
    }
  }
}
