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
   * passed on, so a caller can claim to be a node only at the API listener.
   */
  Metadata metadata(RequestHead head);

  /**
   * The timeout that the client asked for.
   *
   * @throws RefusedException if it is malformed
   */
  default Optional<Duration> timeout(RequestHead head) {
    return Optional.empty();
  }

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

  /** Writes the body for the response of a unary method. Must not close {@code out}. */
  default void encode(Message response, OutputStream out) throws IOException {
    throw noCalls();
  }

  /** Writes one response of a stream, including the newline. Must not close {@code out}. */
  default void encodeLine(Message response, OutputStream out) throws IOException {
    throw noCalls();
  }

  /** The content type of streamed responses. */
  default String streamContentType() {
    throw noCalls();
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
