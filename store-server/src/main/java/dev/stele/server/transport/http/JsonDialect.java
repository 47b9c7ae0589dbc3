// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import com.google.protobuf.Message;
import dev.stele.server.request.RefusedException;
import io.grpc.Metadata;
import io.grpc.Status;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.SortedSet;

/**
 * How one listener speaks JSON. Implementations are thread-safe and never block. Small messages are
 * converted on an event loop, and larger ones on a reader thread.
 */
public interface JsonDialect {
  /**
   * Runs first, for every request that is not gRPC, whether or not it has a route.
   *
   * @return the response that ends the request, such as a refusal or the answer to a preflight
   */
  Optional<Reply> check(RequestHead head);

  /** Headers for every response to {@code head}, by lower-case name. */
  Map<String, String> responseHeaders(RequestHead head);

  /**
   * The response to a request without a route.
   *
   * @param allowed the HTTP methods of its path; empty if the path is unknown
   */
  Reply noRoute(RequestHead head, SortedSet<String> allowed);

  /** The status for a method that the listener lacks, by its full name. Also for gRPC. */
  default Status unimplemented(String method) {
    return Status.UNIMPLEMENTED.withDescription("the method " + method + " is not supported");
  }

  /**
   * The call's metadata, such as {@code authorization}. Also for gRPC. Nothing else of the head is
   * passed on, so no caller can claim to be a node.
   */
  Metadata metadata(RequestHead head);

  /**
   * The timeout that the client asked for.
   *
   * @throws RefusedException if it is malformed
   */
  Optional<Duration> timeout(RequestHead head);

  /**
   * Decodes one request.
   *
   * @param prototype the empty request
   * @param json UTF-8; empty if the request has no body
   * @throws RefusedException which ends the call as if its handler had thrown it
   */
  Message decode(Message prototype, RequestHead head, byte[] json);

  /** Writes the body for the response of a unary method. Must not close {@code out}. */
  void encode(Message response, OutputStream out) throws IOException;

  /** Writes one response of a stream, including the newline. Must not close {@code out}. */
  void encodeLine(Message response, OutputStream out) throws IOException;

  /** The content type of streamed responses. */
  String streamContentType();

  /** The response for a call that failed before it sent a message. */
  Reply error(Status status, Metadata trailers);

  /** The last line of a stream that failed after it sent a message, including the newline. */
  byte[] errorLine(Status status, Metadata trailers);
}
