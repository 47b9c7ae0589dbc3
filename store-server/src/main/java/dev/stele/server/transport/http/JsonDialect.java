// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import dev.stele.server.request.RefusedException;
import io.grpc.Metadata;
import io.grpc.Status;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.SortedSet;

/**
 * The HTTP and JSON conventions of one listener. Implementations are thread-safe and never block.
 */
public interface JsonDialect extends JsonCodec {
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
}
