// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc;

import dev.stele.proto.v1.AcquireLeaseRequest;
import dev.stele.proto.v1.AcquireLeaseResponse;
import dev.stele.server.api.grpc.LeasesService.LeaseWaits;
import dev.stele.server.api.grpc.parse.LeaseParser;
import dev.stele.server.core.model.Reason;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.transport.call.ServedCall;
import dev.stele.server.transport.call.UnaryCall.Handler;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Queues an acquisition again if its turn came, but the lease was held: a caller that did not wait
 * was faster, or the release failed. The node that the client called does this, because that node
 * may learn of the rejection from its own log, before the leader responds.
 *
 * <p>A session records the rejection as the final response, so its client asks again itself.
 */
public record WholeWaits(Handler<AcquireLeaseRequest, AcquireLeaseResponse> attempts)
    implements Handler<AcquireLeaseRequest, AcquireLeaseResponse> {
  /** A rejection this close to the call's deadline is the leader's end of the wait. */
  private static final long LAST_NANOS = 2 * LeaseWaits.DECISION_TIME_MAX.toNanos();

  @Override
  public CompletableFuture<CallResult<AcquireLeaseResponse>> handle(
      Call call, AcquireLeaseRequest request) {
    return request.getWaitMillis() == 0
            || request.getHeader().hasSession()
            || call.source().forwarded()
        ? attempts.handle(call, request)
        : attempt(call, call, request);
  }

  private CompletableFuture<CallResult<AcquireLeaseResponse>> attempt(
      Call call, Call step, AcquireLeaseRequest request) {
    long remainingBefore = call.remainingNanos();
    return attempts
        .handle(step, request)
        .thenCompose(result -> {
          long remaining = call.remainingNanos();
          // Rounded up, so that every attempt shortens the wait.
          long spentMillis = TimeUnit.NANOSECONDS.toMillis(remainingBefore - remaining) + 1;
          if (!result.failedWith(Reason.LEASE_HELD)
              || spentMillis >= request.getWaitMillis()
              || remaining <= LAST_NANOS) {
            return CompletableFuture.completedFuture(result);
          }
          AcquireLeaseRequest rest =
              request.toBuilder()
                  .setWaitMillis(request.getWaitMillis() - spentMillis)
                  .setWaitedMillis(
                      Math.min(
                          request.getWaitedMillis() + spentMillis, LeaseParser.WAIT_MAX.toMillis()))
                  .build();
          return attempt(call, ((ServedCall) call.request()).step(rest), rest);
        });
  }
}
