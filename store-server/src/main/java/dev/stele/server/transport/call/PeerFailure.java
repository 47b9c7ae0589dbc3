// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import dev.stele.server.core.model.Reason;
import dev.stele.server.request.CallResult;
import io.grpc.Metadata;
import io.grpc.Status;

/** The status with which another node ended a forwarded call. */
public record PeerFailure<R>(Status status, Metadata trailers)
    implements CallResult.PassedFailure<R> {
  @Override
  public boolean failedWith(Reason reason) {
    return reason.name().equals(trailers.get(StatusMapping.REASON));
  }

  @Override
  public String message() {
    return String.valueOf(status.getDescription());
  }
}
