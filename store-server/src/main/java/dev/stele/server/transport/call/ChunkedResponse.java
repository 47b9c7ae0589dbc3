// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import dev.stele.server.core.model.Bytes;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.RefusedException;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * One response message that is produced as the client reads it, so it is never whole in memory. The
 * concatenated pieces are the message's Protobuf encoding.
 *
 * <p>The methods run on an event loop, one at a time, and must not block.
 */
public interface ChunkedResponse {
  /** The recommended size of a piece. */
  int USUAL_BYTES = 256 << 10;

  /** The exact length of the whole message. */
  int totalBytes();

  /** The capacity to reserve in the memory budget before {@link #next}. */
  default int nextBytes() {
    return Math.min(totalBytes(), USUAL_BYTES);
  }

  /**
   * Produces the next piece, which consists of the returned parts. Called once the client has taken
   * the previous piece, until {@link #totalBytes} were produced.
   *
   * <p>If the future fails, so does the call: with the failure of a {@link RefusedException} if
   * nothing of the message was sent yet, and otherwise by a reset of the stream.
   */
  CompletableFuture<List<Bytes>> next();

  /**
   * Called exactly once, after the last piece or when the call has ended, and never while a future
   * of {@link #next} is incomplete.
   */
  void close();

  /** The answer of a unary handler whose response is sent in pieces. */
  record Answer<R>(ChunkedResponse pieces) implements CallResult.Streamed<R> {}
}
