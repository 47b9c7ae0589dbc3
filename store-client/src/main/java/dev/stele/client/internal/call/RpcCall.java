// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.call;

import dev.stele.client.internal.transport.Route;
import dev.stele.proto.v1.RequestHeader;
import dev.stele.proto.v1.ResponseHeader;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.function.Function;

/**
 * One call of a method: the message, and what the caller gets from the answer.
 *
 * @param method of the protocol
 * @param route which endpoint is preferred
 * @param monotonic whether an answer must not be older than what this client has seen before
 * @param message makes the message for a header; called for each attempt
 * @param answer makes the result from the header and the answer. The header may have been sent
 *     apart from the answer. Throws IllegalArgumentException if the answer cannot be read
 * @param ready polled before the first attempt, which waits for it for a part of the timeout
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
