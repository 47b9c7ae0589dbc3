// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import dev.stele.server.core.model.Bytes;
import io.grpc.Status;
import io.netty.handler.codec.DateFormatter;
import java.util.Date;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;

/**
 * A complete HTTP response. The transport adds {@code content-length}.
 *
 * @param headers by lower-case name
 */
public record Reply(int status, Map<String, String> headers, Bytes body) {
  static final String CONTENT_TYPE = "content-type";
  static final String CONTENT_LENGTH = "content-length";
  static final String JSON = "application/json";

  public static Reply json(int status, Bytes body) {
    return new Reply(status, Map.of(CONTENT_TYPE, JSON), body);
  }

  /** One line of plain text. */
  public static Reply text(int status, String line) {
    return new Reply(
        status, Map.of(CONTENT_TYPE, "text/plain; charset=utf-8"), Bytes.utf8(line + "\n"));
  }

  /** The response to a readiness probe. {@code obstacle} is empty if the node is ready. */
  public static Reply readiness(Optional<String> obstacle) {
    return obstacle.map(why -> text(503, "not ready: " + why)).orElseGet(() -> text(200, "ok"));
  }

  /** The value of {@code Date} for a response that is sent now. */
  @SuppressWarnings("JavaUtilDate") // Netty's formatter takes nothing else.
  static String date() {
    return DateFormatter.format(new Date());
  }

  /** Returns a copy with one more header. */
  public Reply with(String name, String value) {
    Map<String, String> more = new LinkedHashMap<>(headers);
    more.put(name, value);
    return new Reply(status, more, body);
  }

  /** Whether a response with this status has neither a body nor a length. */
  static boolean lacksBody(int status) {
    return status == 204 || status == 304;
  }

  /** The HTTP status that {@code google.rpc.Code} assigns to a gRPC code. */
  public static int statusOf(Status.Code code) {
    return switch (code) {
      case OK -> 200;
      case INVALID_ARGUMENT, FAILED_PRECONDITION, OUT_OF_RANGE -> 400;
      case UNAUTHENTICATED -> 401;
      case PERMISSION_DENIED -> 403;
      case NOT_FOUND -> 404;
      case ALREADY_EXISTS, ABORTED -> 409;
      case RESOURCE_EXHAUSTED -> 429;
      case CANCELLED -> 499;
      case UNKNOWN, INTERNAL, DATA_LOSS -> 500;
      case UNIMPLEMENTED -> 501;
      case UNAVAILABLE -> 503;
      case DEADLINE_EXCEEDED -> 504;
    };
  }
}
