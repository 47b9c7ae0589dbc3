// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc;

import dev.stele.proto.v1.DrainClaimRequest;
import dev.stele.proto.v1.DrainClaimResponse;
import dev.stele.proto.v1.NextClaimRequest;
import dev.stele.proto.v1.NextClaimResponse;
import dev.stele.proto.v1.OwnedClaim;
import dev.stele.proto.v1.ReleaseClaimRequest;
import dev.stele.proto.v1.ReleaseClaimResponse;
import dev.stele.proto.v1.TakeoverClaimRequest;
import dev.stele.proto.v1.TakeoverClaimResponse;
import dev.stele.server.api.grpc.parse.ClaimParser;
import dev.stele.server.api.grpc.parse.SessionParser;
import dev.stele.server.core.command.ClaimCommands.ClaimChanged;
import dev.stele.server.core.command.ClaimCommands.ClaimOwned;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.WriteRouter;
import java.util.concurrent.CompletableFuture;

/** Serves the claims of pools. Any node accepts the calls; the leader proposes them. */
public final class ClaimsService {
  private final ResponseHeaders headers;
  private final WriteRouter writes;

  public ClaimsService(ResponseHeaders headers, WriteRouter writes) {
    this.headers = headers;
    this.writes = writes;
  }

  public CompletableFuture<CallResult<NextClaimResponse>> next(
      Call call, NextClaimRequest request) {
    headers.check(request.getHeader());
    return writes.write(
        call,
        SessionParser.once(request.getHeader(), ClaimParser.next(request)),
        ResponseMessages.answer(
            ClaimOwned.class,
            (owned, duplicate) ->
                NextClaimResponse.newBuilder()
                    .setHeader(headers.current())
                    .setClaim(claim(owned))
                    .setDuplicate(duplicate)
                    .build()));
  }

  public CompletableFuture<CallResult<TakeoverClaimResponse>> takeover(
      Call call, TakeoverClaimRequest request) {
    headers.check(request.getHeader());
    return writes.write(
        call,
        SessionParser.once(request.getHeader(), ClaimParser.takeover(request)),
        ResponseMessages.answer(
            ClaimOwned.class,
            (owned, duplicate) ->
                TakeoverClaimResponse.newBuilder()
                    .setHeader(headers.current())
                    .setClaim(claim(owned))
                    .setDuplicate(duplicate)
                    .build()));
  }

  public CompletableFuture<CallResult<DrainClaimResponse>> drain(
      Call call, DrainClaimRequest request) {
    headers.check(request.getHeader());
    return writes.write(
        call,
        SessionParser.once(request.getHeader(), ClaimParser.drain(request)),
        ResponseMessages.answer(
            ClaimChanged.class,
            (changed, duplicate) ->
                DrainClaimResponse.newBuilder()
                    .setHeader(headers.current())
                    .setRevision(changed.revision())
                    .setDuplicate(duplicate)
                    .build()));
  }

  public CompletableFuture<CallResult<ReleaseClaimResponse>> release(
      Call call, ReleaseClaimRequest request) {
    headers.check(request.getHeader());
    return writes.write(
        call,
        SessionParser.once(request.getHeader(), ClaimParser.release(request)),
        ResponseMessages.answer(
            ClaimChanged.class,
            (changed, duplicate) ->
                ReleaseClaimResponse.newBuilder()
                    .setHeader(headers.current())
                    .setRevision(changed.revision())
                    .setDuplicate(duplicate)
                    .build()));
  }

  private static OwnedClaim claim(ClaimOwned owned) {
    return OwnedClaim.newBuilder()
        .setKey(owned.key().toString())
        .setOwner(owned.owner())
        .setEpoch(owned.epoch())
        .setRevision(owned.revision())
        .build();
  }
}
