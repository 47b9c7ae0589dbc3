// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.system;

import dev.stele.bench.load.Driver;
import dev.stele.proto.v1.AcquireLeaseRequest;
import dev.stele.proto.v1.KeepAliveRequest;
import dev.stele.proto.v1.KeepAliveResponse;
import dev.stele.proto.v1.LeaseRef;
import dev.stele.proto.v1.LeasesGrpc;
import dev.stele.proto.v1.ReleaseLeaseRequest;
import dev.stele.proto.v1.Renewal;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;

/** Leases through the protocol, because the client library decides by itself when to renew. */
final class SteleLeases implements AutoCloseable {
  private final Channels channels;
  private final Streams<KeepAliveRequest, KeepAliveResponse> renewals;
  private final AtomicLong lastBatch = new AtomicLong();

  SteleLeases(Channels channels) {
    this.channels = channels;
    this.renewals = new Streams<>(channels, LeasesGrpc.getKeepAliveMethod(), this::renewed);
  }

  /** Parses a lease as {@link LeaseDriver#grant} names it. */
  private static LeaseRef ref(String lease) {
    int colon = lease.indexOf(':');
    return LeaseRef.newBuilder()
        .setToken(Long.parseLong(lease, 0, colon, 10))
        .setName(lease.substring(colon + 1))
        .build();
  }

  private void renewed(KeepAliveResponse response) {
    for (Renewal renewal : response.getRenewalsList()) {
      String name = renewal.getLease().getName();
      boolean renewed = renewal.getOutcomeCase() == Renewal.OutcomeCase.RENEWED_TTL_MILLIS;
      renewals.complete(name, renewed ? null : name + " was not renewed: " + renewal.getLost());
    }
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
      AcquireLeaseRequest request =
          AcquireLeaseRequest.newBuilder()
              .setName(name)
              .setHolder("compare")
              .setTtlMillis(ttlMillis)
              .build();
      return leases()
          .channels
          .call(LeasesGrpc.getAcquireMethod(), request)
          .thenApply(lease -> lease.getToken() + ":" + lease.getName());
    }

    /** Sends one message, which may hold up to 1,000 leases. */
    @Override
    default CompletableFuture<Void> renew(List<String> names) {
      long batch = leases().lastBatch.incrementAndGet();
      KeepAliveRequest.Builder request = KeepAliveRequest.newBuilder().setBatch(batch);
      CompletableFuture<?>[] renewed = new CompletableFuture<?>[names.size()];
      for (int i = 0; i < renewed.length; i++) {
        LeaseRef lease = ref(names.get(i));
        request.addLeases(lease);
        renewed[i] = leases().renewals.expect(lease.getName());
      }
      leases().renewals.send(batch, request.build());
      return CompletableFuture.allOf(renewed);
    }

    @Override
    default CompletableFuture<?> release(String lease) {
      return leases()
          .channels
          .call(
              LeasesGrpc.getReleaseMethod(),
              ReleaseLeaseRequest.newBuilder().setLease(ref(lease)).build());
    }
  }
}
