// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import dev.stele.server.request.RefusedException;
import io.grpc.Metadata;
import io.grpc.Status;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;

/** How one call's messages and status look in HTTP. Used only on the event loop. */
interface CallFormat {
  /** Free bytes at the start of each response's array, for a format that needs a prefix. */
  int HEADROOM = Framing.LengthPrefixed.PREFIX_BYTES;

  /** Creates the framing of the request body. */
  Framing framing();

  /** Whether the end of the request body is withheld from the handler. */
  boolean outlivesBody();

  /** Turns a framed request into Protobuf. May fail with a {@link RefusedException}. */
  CompletableFuture<byte[]> request(byte[] framed);

  /**
   * Sends a response, or a piece of one.
   *
   * @param bytes {@link #HEADROOM}, and then Protobuf
   * @param pieceOf the length of the whole response, if this is a piece
   * @param taken runs when these bytes are no reason to wait with further ones
   */
  void send(byte[] bytes, OptionalInt pieceOf, Runnable taken);

  /** Ends the call after what was sent. */
  void close(Status status, Metadata trailers);

  /** Ends a call of which nothing has reached the client, and drops what was sent. */
  void refuse(Status status, Metadata trailers);

  /** The exchange is over. */
  void closed();
}
