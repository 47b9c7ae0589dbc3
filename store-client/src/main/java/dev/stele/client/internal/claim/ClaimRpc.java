// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.claim;

import dev.stele.client.ClaimGrant;
import dev.stele.client.FactKey;
import dev.stele.client.LeaseRef;
import dev.stele.client.internal.call.PendingReleases;
import dev.stele.client.internal.call.RpcCall;
import dev.stele.client.internal.call.RpcClient;
import dev.stele.client.internal.call.RpcMethod.ClaimMethods;
import dev.stele.client.internal.check.Names;
import dev.stele.client.internal.codec.Requests;
import dev.stele.client.internal.transport.Route;
import dev.stele.client.kind.Claim;
import dev.stele.client.kind.Kinds;
import dev.stele.proto.v1.DrainClaimRequest;
import dev.stele.proto.v1.NextClaimRequest;
import dev.stele.proto.v1.OwnedClaim;
import dev.stele.proto.v1.ReleaseClaimRequest;
import dev.stele.proto.v1.TakeoverClaimRequest;
import java.time.Duration;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;

/** Makes the requests for claims. */
final class ClaimRpc {
  private final RpcClient rpcClient;

  ClaimRpc(RpcClient rpcClient) {
    this.rpcClient = rpcClient;
  }

  PendingReleases releases() {
    return rpcClient.releases();
  }

  CompletableFuture<ClaimGrant> next(String pool, LeaseRef lease) {
    Names.text("the pool name", pool);
    return rpcClient.call(
        new RpcCall<>(
            ClaimMethods.NEXT_CLAIM,
            Route.LEADER,
            false,
            header ->
                NextClaimRequest.newBuilder()
                    .setHeader(header)
                    .setPool(pool)
                    .setLease(Requests.lease(lease))
                    .build(),
            (header, answer) -> grant(answer.getClaim())));
  }

  CompletableFuture<ClaimGrant> takeover(FactKey<Claim> claim, long epoch, LeaseRef lease) {
    return rpcClient.call(
        new RpcCall<>(
            ClaimMethods.TAKEOVER_CLAIM,
            Route.LEADER,
            false,
            header ->
                TakeoverClaimRequest.newBuilder()
                    .setHeader(header)
                    .setClaim(claim.text())
                    .setEpoch(epoch)
                    .setLease(Requests.lease(lease))
                    .build(),
            (header, answer) -> grant(answer.getClaim())));
  }

  private static ClaimGrant grant(OwnedClaim claim) {
    return new ClaimGrant(
        FactKey.parse(Kinds.CLAIM, claim.getKey()),
        claim.getOwner(),
        claim.getEpoch(),
        claim.getRevision());
  }

  CompletableFuture<Long> drain(FactKey<Claim> claim, OptionalLong epoch, Duration deadline) {
    DrainClaimRequest.Builder request =
        DrainClaimRequest.newBuilder().setClaim(claim.text()).setDeadlineMillis(millis(deadline));
    epoch.ifPresent(request::setEpoch);
    DrainClaimRequest asked = request.build();
    return rpcClient.call(
        new RpcCall<>(
            ClaimMethods.DRAIN_CLAIM,
            Route.LEADER,
            false,
            header -> asked.toBuilder().setHeader(header).build(),
            (header, answer) -> answer.getRevision()));
  }

  /**
   * Returns the nearest value that fits into the message, if the given one does not. The server
   * refuses both.
   */
  private static long millis(Duration deadline) {
    if (deadline.isNegative()) {
      return 0;
    }
    return deadline.toSeconds() > Integer.MAX_VALUE ? Long.MAX_VALUE : deadline.toMillis();
  }

  CompletableFuture<Long> release(
      FactKey<Claim> claim, long epoch, LeaseRef lease, boolean retire) {
    return rpcClient.release(
        new RpcCall<>(
            ClaimMethods.RELEASE_CLAIM,
            Route.LEADER,
            false,
            header ->
                ReleaseClaimRequest.newBuilder()
                    .setHeader(header)
                    .setClaim(claim.text())
                    .setEpoch(epoch)
                    .setLease(Requests.lease(lease))
                    .setRetire(retire)
                    .build(),
            (header, answer) -> answer.getRevision()));
  }
}
