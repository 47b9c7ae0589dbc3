// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.testing;

import com.google.common.util.concurrent.ListenableFuture;
import dev.stele.proto.v1.AcquireLeaseRequest;
import dev.stele.proto.v1.AcquireLeaseResponse;
import dev.stele.proto.v1.GetLeaseRequest;
import dev.stele.proto.v1.GetLeaseResponse;
import dev.stele.proto.v1.HandOverLeaseRequest;
import dev.stele.proto.v1.HandOverLeaseResponse;
import dev.stele.proto.v1.LeaseRef;
import dev.stele.proto.v1.LeasesGrpc;
import dev.stele.proto.v1.ReleaseLeaseRequest;
import dev.stele.proto.v1.ReleaseLeaseResponse;
import dev.stele.proto.v1.RenewLeaseRequest;
import dev.stele.proto.v1.RenewLeaseResponse;
import io.grpc.Channel;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.util.concurrent.TimeUnit;

/** The generated stub for the leases of one node, without retries or failover. */
final class RawLeases implements AutoCloseable {
  private static final long SECONDS = 30;
  private static final long PATIENT_SECONDS = 60;

  private final ManagedChannel channel;

  RawLeases(String endpoint) {
    channel =
        NettyChannelBuilder.forTarget("dns:///" + endpoint).usePlaintext().directExecutor().build();
  }

  static AcquireLeaseRequest.Builder request(String name, String holder, long ttlMillis) {
    return AcquireLeaseRequest.newBuilder().setName(name).setHolder(holder).setTtlMillis(ttlMillis);
  }

  static LeaseRef ref(String name, long token) {
    return LeaseRef.newBuilder().setName(name).setToken(token).build();
  }

  private LeasesGrpc.LeasesBlockingStub stub() {
    return LeasesGrpc.newBlockingStub(channel).withDeadlineAfter(SECONDS, TimeUnit.SECONDS);
  }

  Channel channel() {
    return channel;
  }

  /** Acquires a lease and returns its token. */
  long acquire(String name, String holder, long ttlMillis) {
    return acquire(request(name, holder, ttlMillis)).getToken();
  }

  AcquireLeaseResponse acquire(AcquireLeaseRequest.Builder request) {
    return stub().acquire(request.build());
  }

  /** Waits for the lease up to the deadline of the call. */
  ListenableFuture<AcquireLeaseResponse> await(AcquireLeaseRequest.Builder request) {
    return await(request, PATIENT_SECONDS);
  }

  ListenableFuture<AcquireLeaseResponse> await(AcquireLeaseRequest.Builder request, long seconds) {
    return LeasesGrpc.newFutureStub(channel)
        .withDeadlineAfter(seconds, TimeUnit.SECONDS)
        .acquire(request.setWaitMillis(TimeUnit.SECONDS.toMillis(seconds)).build());
  }

  ReleaseLeaseResponse release(String name, long token) {
    return stub().release(ReleaseLeaseRequest.newBuilder().setLease(ref(name, token)).build());
  }

  HandOverLeaseResponse handOver(String name, long token, String to) {
    return stub()
        .handOver(HandOverLeaseRequest.newBuilder().setLease(ref(name, token)).setTo(to).build());
  }

  RenewLeaseResponse renew(String name, long token) {
    return stub().renew(RenewLeaseRequest.newBuilder().setLease(ref(name, token)).build());
  }

  GetLeaseResponse get(String name) {
    return get(name, SECONDS);
  }

  GetLeaseResponse get(String name, long seconds) {
    return stub()
        .withDeadlineAfter(seconds, TimeUnit.SECONDS)
        .getLease(GetLeaseRequest.newBuilder().setName(name).build());
  }

  int waiters(String name) {
    return get(name).getLease().getWaiters();
  }

  @Override
  public void close() {
    channel.shutdownNow();
  }
}
