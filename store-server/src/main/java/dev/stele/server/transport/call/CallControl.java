// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import dev.stele.server.memory.Account;
import dev.stele.server.memory.Purpose;
import dev.stele.server.memory.Reservation;
import dev.stele.server.transport.Connection;
import io.grpc.Context;
import java.util.List;

/** What the transport offers for one call beyond gRPC's interface. Thread-safe unless noted. */
public interface CallControl {
  /** Set for every call before any interceptor runs. */
  Context.Key<CallControl> KEY = Context.key("stele-call-control");

  Connection connection();

  /** The call's account, which the transport closes when the call ends. */
  Account memory();

  /**
   * Reserves the memory of the call itself, with its headers. Only on the event loop.
   *
   * @param purpose {@link Purpose#CALL} or {@link Purpose#STREAM}; replaces an earlier one
   * @return false if there is no capacity
   */
  boolean admit(Purpose purpose);

  /**
   * Takes over the reservations of the request that is being delivered. Otherwise they last as long
   * as the account. Only on the event loop.
   */
  HeldRequest takeRequest();

  /** {@link Purpose#RESPONSE}, or {@link Purpose#BACKLOG} for a watch. */
  Purpose responsePurpose();

  /** The memory that a Protobuf response of {@code bytes} occupies until the client has read it. */
  long responseCost(long bytes);

  /** The largest response if responses cannot be sent in pieces, as in JSON; otherwise 0. */
  int wholeResponseMaxBytes();

  /**
   * Aborts the call at {@code nanos} on the node's ticker, unless that time is changed again, or
   * later if the client is still reading the response.
   */
  void expireAt(long nanos);

  void expireNever();

  /** The memory of one request, for its bytes, its parsed form and its copies. */
  record HeldRequest(List<Reservation> parts, long bytes) implements AutoCloseable {
    public static final HeldRequest NONE = new HeldRequest(List.of(), 0);

    @Override
    public void close() {
      parts.forEach(Reservation::close);
    }
  }
}
