// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Message;
import com.google.protobuf.UnsafeByteOperations;
import dev.stele.server.core.model.Reason;
import dev.stele.server.request.Failure;
import dev.stele.server.request.RefusedException;
import dev.stele.server.transport.call.MessageBytes;
import dev.stele.server.transport.call.StatusMapping;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.netty.shaded.io.netty.buffer.ByteBuf;
import io.grpc.netty.shaded.io.netty.buffer.ByteBufOutputStream;
import io.grpc.netty.shaded.io.netty.buffer.Unpooled;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalInt;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledFuture;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * JSON in a {@link JsonDialect}. A response that its handler sends in pieces is assembled first,
 * because only a whole message can be converted.
 */
final class JsonCallFormat implements CallFormat {
  /** The largest response, in bytes of Protobuf. */
  static final int RESPONSE_MAX_BYTES = 16 << 20;

  /** How often a full budget is polled, or a full queue of the readers. */
  private static final long RETRY_MILLIS = 10;

  private final Exchange exchange;
  private final HttpRuntime runtime;
  private final JsonDialect dialect;
  private final RequestHead head;
  private final Route.Rpc route;

  /** Responses and the close, in order. Each returns false if it must be tried again later. */
  private final Queue<BooleanSupplier> steps = new ArrayDeque<>();

  private boolean busy;
  private @Nullable ByteBuffer assembly;
  private long reservedBytes;

  /** The only response, which waits for the call's status. */
  private @Nullable ByteBuf body;

  JsonCallFormat(Exchange exchange, JsonDialect dialect, RequestHead head, Route.Rpc route) {
    this.exchange = exchange;
    this.runtime = exchange.link.runtime;
    this.dialect = dialect;
    this.head = head;
    this.route = route;
  }

  @Override
  public Framing framing() {
    return route.method().getType().clientSendsOneMessage()
        ? new Framing.WholeBody()
        : new Framing.JsonObjects();
  }

  @Override
  public boolean outlivesBody() {
    return route.outlivesBody();
  }

  @Override
  public CompletableFuture<byte[]> request(byte[] json) {
    Message prototype = prototype(route.method().getRequestMarshaller());
    try {
      return runtime.convert(
          json.length, () -> dialect.decode(prototype, head, json).toByteArray());
    } catch (RejectedExecutionException full) {
      return CompletableFuture.failedFuture(
          new RefusedException(
              Failure.of(Reason.OVERLOADED, "this node's readers are busy: retry with backoff")));
    }
  }

  private static Message prototype(MethodDescriptor.Marshaller<? extends Message> marshaller) {
    return (Message)
        Objects.requireNonNull(
            ((MethodDescriptor.PrototypeMarshaller<?>) marshaller).getMessagePrototype());
  }

  @Override
  public void send(byte[] bytes, OptionalInt pieceOf, Runnable taken) {
    ByteBuffer message = ByteBuffer.wrap(bytes, HEADROOM, bytes.length - HEADROOM);
    steps.add(
        () ->
            pieceOf.isPresent()
                ? assemble(message, pieceOf.getAsInt(), taken)
                : convert(message, taken));
    advance();
  }

  @Override
  public void close(Status status, Metadata trailers) {
    steps.add(
        () -> {
          finish(status, trailers);
          return true;
        });
    advance();
  }

  private void advance() {
    while (!busy && !steps.isEmpty() && !exchange.isFinished() && !exchange.isOver()) {
      if (steps.element().getAsBoolean()) {
        steps.poll();
      } else {
        busy = true;
        ScheduledFuture<?> unused = exchange.link.connection.schedule(this::resume, RETRY_MILLIS);
      }
    }
  }

  private void resume() {
    busy = false;
    advance();
  }

  /** Can be repeated with the same piece, whose bytes it consumes. */
  private boolean assemble(ByteBuffer piece, int totalBytes, Runnable taken) {
    if (totalBytes > RESPONSE_MAX_BYTES) {
      fail(tooLarge(totalBytes + " bytes, more than the " + RESPONSE_MAX_BYTES + " that"));
      return true;
    }
    if (assembly == null) {
      // The last one may exceed the budget, or a large response would never get its turn.
      if (runtime.assembledBytes.get() >= runtime.settings.limits().replyBytes()) {
        return false;
      }
      reserve(totalBytes);
      assembly = ByteBuffer.allocate(totalBytes);
    }
    ByteBuffer whole = assembly.put(piece);
    if (whole.hasRemaining()) {
      taken.run();
      return true;
    }
    Runnable written =
        () -> {
          // An only response is kept until the exchange is over.
          reserve(isStream() ? -Math.min(reservedBytes, totalBytes) : 0);
          taken.run();
        };
    boolean started = convert(whole.duplicate().flip(), written);
    assembly = started ? null : whole;
    return started;
  }

  private void reserve(long bytes) {
    reservedBytes += bytes;
    runtime.assembledBytes.addAndGet(bytes);
  }

  private static Failure tooLarge(String what) {
    return Failure.of(
        Reason.LIMIT_REACHED,
        "the response has " + what + " JSON allows: request less at a time, or use gRPC");
  }

  /** Waits for a reader instead of failing, because the call may have changed something. */
  private boolean convert(ByteBuffer message, Runnable taken) {
    CompletableFuture<ByteBuf> json;
    try {
      json = runtime.convert(message.remaining(), () -> encode(message));
    } catch (RejectedExecutionException full) {
      return false;
    }
    if (json.isDone()) {
      converted(json, taken);
    } else {
      busy = true;
      CompletableFuture<ByteBuf> unused =
          json.whenComplete(
              (text, thrown) ->
                  exchange.link.execute(
                      () -> {
                        converted(json, taken);
                        resume();
                      }));
    }
    return true;
  }

  /** Any thread. */
  private ByteBuf encode(ByteBuffer message) {
    Message prototype = prototype(route.method().getResponseMarshaller());
    ByteString bytes = UnsafeByteOperations.unsafeWrap(message);
    if (MessageBytes.hasTooManyFields(bytes, prototype.getDescriptorForType())) {
      throw new RefusedException(tooLarge("more fields than"));
    }
    // It grows without copying.
    ByteBuf json = Unpooled.compositeBuffer(Integer.MAX_VALUE).ensureWritable(bytes.size() + 256);
    try (OutputStream out = new ByteBufOutputStream(json)) {
      CodedInputStream input = bytes.newCodedInput();
      input.enableAliasing(true);
      Message response = prototype.getParserForType().parseFrom(input);
      if (isStream()) {
        dialect.encodeLine(response, out);
      } else {
        dialect.encode(response, out);
      }
      // HTTP/2 would append the next line to a composite buffer, behind its unused capacity.
      return json.slice();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private boolean isStream() {
    return !route.method().getType().serverSendsOneMessage();
  }

  private void converted(CompletableFuture<ByteBuf> json, Runnable taken) {
    ByteBuf text;
    try {
      text = json.join();
    } catch (CompletionException e) {
      fail(runtime.failure(e));
      return;
    }
    if (isStream()) {
      beginStream();
      exchange.write(text, taken);
      exchange.link.flushSoon();
    } else {
      body = text;
      taken.run();
    }
  }

  private void beginStream() {
    if (!exchange.hasBegun()) {
      exchange.begin(200, headers(dialect.streamContentType()));
    }
  }

  private Map<String, String> headers(String contentType) {
    Map<String, String> headers = new LinkedHashMap<>(dialect.responseHeaders(head));
    headers.put(Reply.CONTENT_TYPE, contentType);
    return headers;
  }

  private void fail(Failure failure) {
    finish(StatusMapping.status(failure), StatusMapping.trailers(failure));
  }

  private void finish(Status status, Metadata trailers) {
    if (!status.isOk() && exchange.hasBegun()) {
      exchange.finish(Unpooled.wrappedBuffer(dialect.errorLine(status, trailers)));
    } else if (!status.isOk()) {
      refuse(status, trailers);
    } else if (isStream()) {
      beginStream();
      exchange.finish(Unpooled.EMPTY_BUFFER);
    } else if (body == null) {
      fail(Failure.of(Reason.OUTCOME_UNKNOWN, "the call ended without a response"));
    } else {
      Map<String, String> headers = headers(Reply.JSON);
      headers.put(Reply.CONTENT_LENGTH, Integer.toString(body.readableBytes()));
      exchange.begin(200, headers);
      exchange.finish(body);
    }
  }

  @Override
  public void refuse(Status status, Metadata trailers) {
    exchange.respond(dialect.error(status, trailers), dialect.responseHeaders(head), false);
  }

  @Override
  public void closed() {
    reserve(-reservedBytes);
    steps.clear();
  }
}
