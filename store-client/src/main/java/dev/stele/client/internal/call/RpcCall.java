// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.call;

import dev.stele.client.internal.transport.Route;
import dev.stele.proto.v1.RequestHeader;
import dev.stele.proto.v1.ResponseHeader;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.function.Function;

/**
 * One RPC: how to build the request and convert the response.
 *
 * @param method the protocol method
 * @param route which endpoint is preferred
 * @param monotonic whether the response must not be older than what this client has already seen
 * @param message builds the request for a header; called for each attempt
 * @param answer builds the result from the header and the response. The header may have been sent
 *     separately. Throws IllegalArgumentException if the response cannot be decoded
 * @param ready polled before the first attempt, which waits for it for part of the timeout
 */
public record RpcCall<Q, A, R>(
    RpcMethod<Q, A> method,
    Route route,
    boolean monotonic,
    Function<RequestHeader, Q> message,
    BiFunction<ResponseHeader, A, R> answer,
    BooleanSupplier ready) {

  /** A call that is sent at once. */
  public RpcCall(
      RpcMethod<Q, A> method,
      Route route,
      boolean monotonic,
      Function<RequestHeader, Q> message,
      BiFunction<ResponseHeader, A, R> answer) {
    this(method, route, monotonic, message, answer, () -> true);
  }
}
