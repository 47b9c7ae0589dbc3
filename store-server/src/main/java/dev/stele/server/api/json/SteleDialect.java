// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.json;

import com.google.common.primitives.Longs;
import com.google.protobuf.Message;
import dev.stele.server.core.model.Reason;
import dev.stele.server.request.Failure;
import dev.stele.server.transport.CallLimits;
import dev.stele.server.transport.call.RequestBytes;
import dev.stele.server.transport.http.JsonDialect;
import dev.stele.server.transport.http.Reply;
import dev.stele.server.transport.http.RequestHead;
import io.grpc.Metadata;
import io.grpc.Status;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.SortedSet;
import java.util.function.Function;

/**
 * How the JSON API maps HTTP requests to calls, and their results to responses.
 *
 * @param gate may refuse a request that has passed the guard
 */
public record SteleDialect(
    BrowserGuard guard, MessageWriter writer, Function<RequestHead, Optional<Reply>> gate)
    implements JsonDialect {
  private static final Metadata.Key<String> AUTHORIZATION =
      Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER);
  private static final Metadata.Key<String> TRACEPARENT =
      Metadata.Key.of("traceparent", Metadata.ASCII_STRING_MARSHALLER);

  @Override
  public Optional<Reply> check(RequestHead head) {
    return guard.check(head).or(() -> gate.apply(head)).or(() -> announcesTooMuch(head));
  }

  /** Rejects early, so that a client that waits for {@code 100 Continue} skips the upload. */
  private static Optional<Reply> announcesTooMuch(RequestHead head) {
    return head.header("expect")
        .flatMap(any -> head.header("content-length"))
        .map(Longs::tryParse)
        .filter(length -> length > CallLimits.JSON_MAX_BYTES)
        .map(length -> JsonErrors.reply(400, RequestBytes.tooLarge(CallLimits.JSON_MAX_BYTES)));
  }

  @Override
  public Map<String, String> responseHeaders(RequestHead head) {
    return guard.responseHeaders(head);
  }

  @Override
  public Reply noRoute(RequestHead head, SortedSet<String> allowed) {
    String path = FieldPaths.shortened(head.path());
    if (allowed.isEmpty()) {
      String message = path + " is not a route: " + JsonApi.OPENAPI_PATH + " lists all routes";
      return JsonErrors.reply(404, Failure.of(Reason.INVALID_FIELD, "path", message));
    }
    String message =
        "%s takes %s, but the method is %s"
            .formatted(path, String.join(" or ", allowed), FieldPaths.shortened(head.method()));
    return JsonErrors.reply(405, Failure.of(Reason.INVALID_FIELD, "method", message))
        .with("allow", String.join(", ", allowed));
  }

  /** No other header reaches a call, so a caller cannot impersonate a node. */
  @Override
  public Metadata metadata(RequestHead head) {
    Metadata metadata = new Metadata();
    head.authorization().ifPresent(value -> metadata.put(AUTHORIZATION, value));
    head.header("traceparent").ifPresent(value -> metadata.put(TRACEPARENT, value));
    return metadata;
  }

  @Override
  public Optional<Duration> timeout(RequestHead head) {
    return head.header("stele-timeout").map(text -> Scalars.duration("Stele-Timeout", text));
  }

  /** Fields in the wrong place are refused like unknown ones: they might be a condition. */
  @Override
  public Message decode(Message prototype, RequestHead head, byte[] json) {
    if (head.isRead()) {
      if (json.length > 0) {
        throw FieldPaths.invalid("", "is a GET with a body: use POST, or query parameters");
      }
      QueryReader.refuseAmbiguousPlus(head);
      return QueryReader.read(prototype, head.query());
    }
    if (!head.query().isEmpty()) {
      throw FieldPaths.invalid(
          FieldPaths.shortened(head.query().keySet().iterator().next()),
          "is in the query of a POST: move it into the JSON body");
    }
    return MessageReader.read(prototype, json);
  }

  @Override
  public void encode(Message response, OutputStream out) throws IOException {
    writer.writeLine(response, out);
  }

  @Override
  public Reply error(Status status, Metadata trailers) {
    return JsonErrors.reply(status, trailers);
  }

  @Override
  public byte[] errorLine(Status status, Metadata trailers) {
    return JsonErrors.line(status, trailers);
  }
}
