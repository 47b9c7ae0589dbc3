// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.json;

import com.google.common.collect.ImmutableMap;
import com.google.protobuf.Any;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.rpc.ErrorInfo;
import com.google.rpc.RetryInfo;
import dev.stele.proto.v1.JsonError;
import dev.stele.server.api.json.Scalars.BadValue;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Reason;
import dev.stele.server.request.Failure;
import dev.stele.server.transport.call.StatusMapping;
import dev.stele.server.transport.http.Reply;
import io.grpc.Metadata;
import io.grpc.Status;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.regex.Pattern;

/** Builds the JSON API's errors from the status and trailers that a gRPC caller would get. */
public final class JsonErrors {
  private static final MessageWriter WRITER = new MessageWriter(kind -> false);

  /** The commands that the services suggest, and the requests that do the same. */
  private static final ImmutableMap<Pattern, String> REQUESTS =
      ImmutableMap.of(
          Pattern.compile("`stele kind set (\\S+) --type json`"),
              "`PUT /v1/kv/kind/$1` with {\"bodyType\":\"JSON\"}",
          Pattern.compile("`stele cluster status`"), "`GET /v1/cluster/status`",
          Pattern.compile("(run )?`stele compact REVISION`"),
              "`POST /v1/maintenance/compact` with {\"revision\":REVISION}");

  private JsonErrors() {}

  /** A service's message with the JSON name of {@code field}, and requests instead of commands. */
  static String translate(String message, String field) {
    String text = field.isEmpty() ? message : message.replace(field, FieldPaths.inJson(field));
    for (Map.Entry<Pattern, String> hint : REQUESTS.entrySet()) {
      text = hint.getKey().matcher(text).replaceAll(hint.getValue());
    }
    return text;
  }

  /** The response to a call that failed before it sent anything. */
  public static Reply reply(Status status, Metadata trailers) {
    return reply(httpStatus(status.getCode()), of(status, trailers));
  }

  /** The response to a request that never became a call. */
  public static Reply reply(int httpStatus, Failure failure) {
    return reply(httpStatus, of(StatusMapping.status(failure), StatusMapping.trailers(failure)));
  }

  private static Reply reply(int httpStatus, JsonError error) {
    Reply reply = Reply.json(httpStatus, Bytes.utf8(WRITER.text(error) + "\n"));
    if (error.hasRetryAfterMillis()) {
      return reply.with("retry-after", Long.toString((error.getRetryAfterMillis() + 999) / 1_000));
    }
    return httpStatus == 401 ? reply.with("www-authenticate", "Bearer") : reply;
  }

  /** The error as one line of JSON, without a line feed. */
  static String text(Status status, Metadata trailers) {
    return WRITER.text(of(status, trailers));
  }

  /** The last line of a stream that failed. */
  static byte[] line(Status status, Metadata trailers) {
    String line = "{\"error\":" + text(status, trailers) + "}\n";
    return line.getBytes(StandardCharsets.UTF_8);
  }

  /** A failed condition is a conflict, so that callers can tell it from a malformed request. */
  private static int httpStatus(Status.Code code) {
    return switch (code) {
      case OK -> 200;
      case INVALID_ARGUMENT, OUT_OF_RANGE -> 400;
      case UNAUTHENTICATED -> 401;
      case PERMISSION_DENIED -> 403;
      case NOT_FOUND -> 404;
      case ALREADY_EXISTS, FAILED_PRECONDITION, ABORTED -> 409;
      case RESOURCE_EXHAUSTED -> 429;
      case UNKNOWN, INTERNAL, DATA_LOSS, UNIMPLEMENTED -> 500;
      case UNAVAILABLE, CANCELLED -> 503;
      case DEADLINE_EXCEEDED -> 504;
    };
  }

  private static JsonError of(Status status, Metadata trailers) {
    com.google.rpc.Status details = trailers.get(StatusMapping.DETAILS);
    String message = status.getDescription() == null ? "" : status.getDescription();
    // No reason means that the transport ended the call, and its outcome is unknown.
    JsonError.Builder error =
        JsonError.newBuilder()
            .setReason(Reason.OUTCOME_UNKNOWN.name())
            .setMessage(message.isEmpty() ? "the call ended with " + status.getCode() : message)
            .setMayHaveHappened(true);
    if (details != null) {
      details.getDetailsList().forEach(detail -> add(detail, error));
    }
    error.setMessage(translate(error.getMessage(), error.getField()));
    if (error.hasField()) {
      error.setField(FieldPaths.inJson(error.getField()));
    }
    return error.build();
  }

  private static void add(Any detail, JsonError.Builder error) {
    try {
      if (detail.is(ErrorInfo.class)) {
        ErrorInfo info = detail.unpack(ErrorInfo.class);
        error.setReason(info.getReason());
        addMetadata(info.getMetadataMap(), error);
      } else if (detail.is(RetryInfo.class)) {
        com.google.protobuf.Duration delay = detail.unpack(RetryInfo.class).getRetryDelay();
        error.setRetryAfterMillis(
            Math.max(1, Duration.ofSeconds(delay.getSeconds(), delay.getNanos()).toMillis()));
      }
    } catch (InvalidProtocolBufferException | BadValue e) {
      throw new IllegalStateException("a node sent malformed error details", e);
    }
  }

  /** The keys of the metadata are the JSON names of the error's fields. */
  private static void addMetadata(Map<String, String> metadata, JsonError.Builder error)
      throws BadValue {
    for (FieldDescriptor field : JsonError.getDescriptor().getFields()) {
      String value = metadata.get(field.getJsonName());
      if (value != null) {
        error.setField(field, Scalars.parse(field, value));
      }
    }
  }
}
