// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare.system;

import dev.stele.bench.compare.system.LeaderChannels.Connection;
import dev.stele.bench.compare.system.LeaderChannels.UnaryReply;
import dev.stele.bench.load.Driver;
import dev.stele.proto.v1.AcquireLeaseRequest;
import dev.stele.proto.v1.AcquireLeaseResponse;
import dev.stele.proto.v1.ClusterGrpc;
import dev.stele.proto.v1.HelloRequest;
import dev.stele.proto.v1.HelloResponse;
import dev.stele.proto.v1.KeepAliveRequest;
import dev.stele.proto.v1.KeepAliveResponse;
import dev.stele.proto.v1.LeaseRef;
import dev.stele.proto.v1.LeasesGrpc;
import dev.stele.proto.v1.LeasesGrpc.LeasesStub;
import dev.stele.proto.v1.ReleaseLeaseRequest;
import dev.stele.proto.v1.ReleaseLeaseResponse;
import dev.stele.proto.v1.Renewal;
import io.grpc.stub.StreamObserver;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Leases through the protocol, because the client library decides by itself when to renew. There is
 * a stream for each connection, and as many leases in a message as the server allows.
 */
final class SteleLeases implements AutoCloseable {
  private static final int LEASES_A_MESSAGE = 1_000;
  private static final long HELLO_MILLIS = 1_000;

  private final LeaderChannels<LeasesStub> channels;
  private List<Stream> streams = List.of();

  SteleLeases(Endpoints endpoints, int connections, int leader) {
    this.channels =
        new LeaderChannels<>(
            endpoints,
            connections,
            leader,
            LeasesGrpc::newStub,
            connection -> SteleLeases.askLeader(connection));
  }

  /**
   * The index of the connection's node if it is the leader, else -1. Other nodes may report a dead
   * leader.
   */
  static CompletableFuture<Integer> askLeader(Connection<?> connection) {
    UnaryReply<HelloResponse, Integer> reply =
        new UnaryReply<>(
            hello ->
                hello.getHeader().getLeader().equals(hello.getHeader().getMember())
                    ? connection.node()
                    : -1,
            failure -> {});
    ClusterGrpc.newStub(connection.channel())
        .withDeadlineAfter(HELLO_MILLIS, TimeUnit.MILLISECONDS)
        .hello(HelloRequest.getDefaultInstance(), reply);
    return reply;
  }

  CompletableFuture<String> grant(String name, long ttlMillis) {
    Connection<LeasesStub> connection = channels.next();
    UnaryReply<AcquireLeaseResponse, String> reply =
        new UnaryReply<>(lease -> lease.getToken() + ":" + lease.getName(), connection);
    AcquireLeaseRequest request =
        AcquireLeaseRequest.newBuilder()
            .setName(name)
            .setHolder("compare")
            .setTtlMillis(ttlMillis)
            .build();
    connection.stub().acquire(request, reply);
    return reply;
  }

  CompletableFuture<Void> release(String lease) {
    Connection<LeasesStub> connection = channels.next();
    UnaryReply<ReleaseLeaseResponse, Void> reply =
        new UnaryReply<>(SteleLeases::nothing, connection);
    connection.stub().release(ReleaseLeaseRequest.newBuilder().setLease(ref(lease)).build(), reply);
    return reply;
  }

  private static @Nullable Void nothing(ReleaseLeaseResponse response) {
    return null;
  }

  /** Parses a lease's name from {@link #grant}. */
  private static LeaseRef ref(String lease) {
    int colon = lease.indexOf(':');
    return LeaseRef.newBuilder()
        .setToken(Long.parseLong(lease, 0, colon, 10))
        .setName(lease.substring(colon + 1))
        .build();
  }

  CompletableFuture<Void> renew(List<String> leases) {
    List<Stream> open = open();
    List<CompletableFuture<Void>> parts = new ArrayList<>();
    int share = (leases.size() + open.size() - 1) / open.size();
    int size = Math.max(1, Math.min(share, LEASES_A_MESSAGE));
    for (int from = 0; from < leases.size(); from += size) {
      List<String> part = leases.subList(from, Math.min(from + size, leases.size()));
      parts.add(open.get(parts.size() % open.size()).renew(part));
    }
    return CompletableFuture.allOf(parts.toArray(CompletableFuture[]::new));
  }

  private synchronized List<Stream> open() {
    if (streams.isEmpty() || streams.stream().anyMatch(Stream::isBroken)) {
      List<Stream> fresh = new ArrayList<>();
      channels.all().forEach(connection -> fresh.add(new Stream(connection)));
      streams = fresh;
    }
    return streams;
  }

  @Override
  public void close() {
    channels.close();
  }

  /** A driver that uses this class for its leases. */
  interface LeaseDriver extends Driver {
    SteleLeases leases();

    @Override
    default CompletableFuture<String> grant(String name, long ttlMillis) {
      return leases().grant(name, ttlMillis);
    }

    @Override
    default CompletableFuture<Void> renew(List<String> names) {
      return leases().renew(names);
    }

    @Override
    default CompletableFuture<Void> release(String lease) {
      return leases().release(lease);
    }
  }

  /** A message with renewals; counts those that are not answered yet. */
  private static final class Batch extends CompletableFuture<Void> {
    private int left;

    Batch(int left) {
      this.left = left;
    }
  }

  private static final class Stream implements StreamObserver<KeepAliveResponse> {
    private final Connection<LeasesStub> connection;
    private final StreamObserver<KeepAliveRequest> requests;
    private final Map<Long, Batch> underWay = new HashMap<>();
    private long batches;
    private @Nullable Throwable broken;

    Stream(Connection<LeasesStub> connection) {
      this.connection = connection;
      this.requests = connection.stub().keepAlive(this);
    }

    synchronized boolean isBroken() {
      return broken != null;
    }

    synchronized CompletableFuture<Void> renew(List<String> leases) {
      if (broken != null) {
        return CompletableFuture.failedFuture(broken);
      }
      KeepAliveRequest.Builder request = KeepAliveRequest.newBuilder().setBatch(++batches);
      for (String lease : leases) {
        request.addLeases(ref(lease));
      }
      Batch batch = new Batch(leases.size());
      underWay.put(batches, batch);
      requests.onNext(request.build());
      return batch;
    }

    @Override
    public void onNext(KeepAliveResponse response) {
      String lost = "";
      for (Renewal renewal : response.getRenewalsList()) {
        if (renewal.getOutcomeCase() != Renewal.OutcomeCase.RENEWED_TTL_MILLIS) {
          lost = renewal.getLease().getName() + " was not renewed: " + renewal.getLost();
        }
      }
      Batch batch;
      boolean done;
      synchronized (this) {
        batch = underWay.get(response.getBatch());
        if (batch == null) {
          return;
        }
        batch.left -= response.getRenewalsCount();
        done = batch.left <= 0;
        if (done) {
          underWay.remove(response.getBatch());
        }
      }
      if (!lost.isEmpty()) {
        batch.completeExceptionally(new IllegalStateException(lost));
      } else if (done) {
        batch.complete(null);
      }
    }

    @Override
    public void onError(Throwable failure) {
      List<Batch> left;
      synchronized (this) {
        broken = failure;
        left = new ArrayList<>(underWay.values());
        underWay.clear();
      }
      connection.accept(failure);
      left.forEach(batch -> batch.completeExceptionally(failure));
    }

    @Override
    public void onCompleted() {
      onError(new IllegalStateException("the server ended the stream of renewals"));
    }
  }
}
