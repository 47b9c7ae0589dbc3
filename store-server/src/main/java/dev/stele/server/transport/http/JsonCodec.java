// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import com.google.protobuf.Message;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.request.RefusedException;
import io.grpc.Metadata;
import io.grpc.Status;
import java.io.IOException;
import java.io.OutputStream;

/**
 * Converts the messages of a call. Implementations are thread-safe and never block. Small messages
 * are converted on an event loop, and larger ones on a reader thread.
 */
public interface JsonCodec {
  /**
   * Decodes one request.
   *
   * @param prototype the empty request
   * @param json UTF-8; empty if the request has no body
   * @throws RefusedException which ends the call as if its handler had thrown it
   */
  default Message decode(Message prototype, RequestHead head, byte[] json) {
    throw noCalls();
  }

  /** The status and headers for the response of a unary method. Its body is not used. */
  default Reply describe(Message response) {
    return Reply.json(200, Bytes.EMPTY);
  }

  /** Writes the body for the response of a unary method. Must not close {@code out}. */
  default void encode(Message response, OutputStream out) throws IOException {
    throw noCalls();
  }

  /** Writes one response of a stream, including the newline. Must not close {@code out}. */
  default void encodeLine(Message response, OutputStream out) throws IOException {
    encode(response, out);
  }

  /** The content type of streamed responses. */
  default String streamContentType() {
    return "application/x-ndjson";
  }

  /** The response for a call that failed before it sent a message. */
  Reply error(Status status, Metadata trailers);

  /** The last line of a stream that failed after it sent a message, including the newline. */
  default byte[] errorLine(Status status, Metadata trailers) {
    throw noCalls();
  }

  /** Only a site without {@link Route.Rpc} routes may keep the defaults for messages. */
  private static IllegalStateException noCalls() {
    return new IllegalStateException("this listener serves no calls in JSON");
  }
}
