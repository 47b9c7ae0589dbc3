// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.memory;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.TextFormat;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;

/** One request, and what has arrived of its response. Only the event loop changes it. */
final class Call {
  static final String OK = "OK";
  private static final int KEPT_BYTES = 1_024;
  private static final int GRPC_PREFIX_BYTES = 5;
  private static final Set<String> RETRYABLE =
      Set.of("RESOURCE_EXHAUSTED", "UNAVAILABLE", "HTTP 429", "HTTP 503", "REFUSED_STREAM");

  final Request request;

  /** {@link #OK}, a gRPC status, an HTTP status, an HTTP/2 error code, or DISCONNECTED. */
  final CompletableFuture<String> outcome = new CompletableFuture<>();

  final AtomicLong receivedBytes = new AtomicLong();
  private final ByteArrayOutputStream firstBytes = new ByteArrayOutputStream();
  private volatile String message = "";
  private volatile int httpStatus;

  /**
   * A request as it is sent.
   *
   * @param target the path and the query
   */
  record Request(Endpoint endpoint, String target, Map<String, String> headers, ByteBuf body) {
    long bytes() {
      return target.length()
          + body.readableBytes()
          + headers.values().stream().mapToLong(String::length).sum();
    }
  }

  Call(Request request) {
    this.request = request;
  }

  void head(int status) {
    httpStatus = status;
  }

  void data(ByteBuf bytes) {
    receivedBytes.addAndGet(bytes.readableBytes());
    int kept = Math.min(bytes.readableBytes(), KEPT_BYTES - firstBytes.size());
    firstBytes.writeBytes(ByteBufUtil.getBytes(bytes, bytes.readerIndex(), kept));
  }

  void endWithGrpcStatus(int code, String text) {
    message = text;
    end(Status.fromCodeValue(code).getCode().name());
  }

  void end() {
    end(httpStatus < 400 ? OK : "HTTP " + httpStatus);
  }

  /** etcd's clients recognize overload by its text, because its code is UNKNOWN. */
  private void end(String status) {
    boolean isOverload = !status.equals(OK) && detail().contains("etcdserver: too many requests");
    outcome.complete(isOverload ? "RESOURCE_EXHAUSTED" : status);
  }

  /** Whether the response has begun. */
  boolean isAnswered() {
    return httpStatus != 0 || outcome.isDone();
  }

  String state() {
    return outcome.getNow("in flight");
  }

  boolean isRetryable() {
    return RETRYABLE.contains(state());
  }

  /** Whether the node reset the stream or closed the connection. */
  boolean wasCut() {
    return Set.of("CANCEL", "INTERNAL_ERROR", Clients.Protocol.DISCONNECTED).contains(state());
  }

  /** The error message, or else the start of the response as text. */
  String detail() {
    byte[] bytes = firstBytes.toByteArray();
    if (!request.endpoint().grpc()) {
      return new String(bytes, UTF_8).strip();
    }
    if (!message.isEmpty() || bytes.length < GRPC_PREFIX_BYTES) {
      return message;
    }
    int length = Math.min(ByteBuffer.wrap(bytes).getInt(1), bytes.length - GRPC_PREFIX_BYTES);
    try {
      return TextFormat.printer()
          .printToString(
              request
                  .endpoint()
                  .response()
                  .getParserForType()
                  .parseFrom(bytes, GRPC_PREFIX_BYTES, length));
    } catch (InvalidProtocolBufferException truncated) {
      return "a long response";
    }
  }
}
