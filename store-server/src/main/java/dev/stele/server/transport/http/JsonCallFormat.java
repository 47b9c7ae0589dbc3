// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import com.google.common.primitives.Longs;
import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Message;
import com.google.protobuf.UnsafeByteOperations;
import dev.stele.server.core.model.Reason;
import dev.stele.server.memory.Reservation;
import dev.stele.server.request.Failure;
import dev.stele.server.request.RefusedException;
import dev.stele.server.transport.call.FieldCount;
import dev.stele.server.transport.call.ResponseBytes;
import dev.stele.server.transport.call.Rpc;
import dev.stele.server.transport.call.StatusMapping;
import io.grpc.Metadata;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufOutputStream;
import io.netty.buffer.Unpooled;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.util.ArrayDeque;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;

/** JSON in a {@link JsonDialect}. Only a whole message can be converted. */
final class JsonCallFormat implements CallFormat {
  /** The largest response, in bytes of Protobuf. */
  static final int RESPONSE_MAX_BYTES = 16 << 20;

  /** A response exists as Protobuf, parsed, and as text that is longer than either. */
  static final int COPIES = 4;

  private static final int TEXT_OVERHEAD_BYTES = 768;

  private final Exchange exchange;
  private final HttpRuntime runtime;
  private final JsonDialect dialect;
  private final JsonCodec codec;
  private final RequestHead head;
  private final Route.Rpc route;

  /** Responses and the close, in order. */
  private final Queue<Runnable> steps = new ArrayDeque<>(2);

  private boolean busy;

  /** The only response, which waits for the call's status. */
  private @Nullable ByteBuf body;

  /** The status and headers of {@link #body}. Set by the thread that encodes it. */
  private volatile @Nullable Reply described;

  JsonCallFormat(Exchange exchange, JsonDialect dialect, RequestHead head, Route.Rpc route) {
    this.exchange = exchange;
    this.runtime = exchange.link.runtime;
    this.dialect = dialect;
    this.codec = Objects.requireNonNullElse(route.codec(), dialect);
    this.head = head;
    this.route = route;
  }

  @Override
  public Framing framing() {
    return route.method().getType().clientSendsOneMessage()
        ? new Framing.WholeBody(head.header(Reply.CONTENT_LENGTH).map(Longs::tryParse).orElse(0L))
        : new Framing.JsonObjects();
  }

  @Override
  public boolean isText() {
    return true;
  }

  @Override
  public boolean outlivesBody() {
    return route.outlivesBody();
  }

  @Override
  public CompletableFuture<byte[]> request(byte[] json) {
    Message prototype = Rpc.prototype(route.method().getRequestMarshaller());
    return runtime.convert(json.length, () -> codec.decode(prototype, head, json).toByteArray());
  }

  @Override
  public void send(ResponseBytes bytes, Reservation held, Runnable taken) {
    steps.add(() -> convert(bytes, held, taken));
    advance();
  }

  @Override
  public void close(Status status, Metadata trailers) {
    steps.add(() -> finish(status, trailers));
    advance();
  }

  private void advance() {
    while (!busy && !steps.isEmpty() && !exchange.isFinished() && !exchange.isOver()) {
      steps.remove().run();
    }
  }

  private static Failure tooLarge(String what) {
    return Failure.of(
        Reason.LIMIT_REACHED,
        "the response has " + what + " JSON allows: request less at a time, or use gRPC");
  }

  private void convert(ResponseBytes message, Reservation held, Runnable taken) {
    CompletableFuture<ByteBuf> json = runtime.convert(message.sizeBytes(), () -> encode(message));
    if (json.isDone()) {
      converted(json, held, taken);
      return;
    }
    busy = true;
    exchange.memory.retain();
    CompletableFuture<ByteBuf> unused =
        json.whenComplete((text, thrown) ->
            exchange.link.execute(() -> {
              converted(json, held, taken);
              exchange.memory.close();
              busy = false;
              advance();
            }));
  }

  /** Any thread. */
  private ByteBuf encode(ResponseBytes message) {
    Message prototype = Rpc.prototype(route.method().getResponseMarshaller());
    ByteString bytes = UnsafeByteOperations.unsafeWrap(message.join(0));
    if (FieldCount.of(bytes.newCodedInput(), prototype.getDescriptorForType()) > FieldCount.MAX) {
      throw new RefusedException(tooLarge("more fields than"));
    }
    // It grows without copying.
    ByteBuf json = Unpooled.compositeBuffer(Integer.MAX_VALUE).ensureWritable(bytes.size() + 256);
    try (OutputStream out = new ByteBufOutputStream(json)) {
      CodedInputStream input = bytes.newCodedInput();
      input.enableAliasing(true);
      Message response = prototype.getParserForType().parseFrom(input);
      if (isStream()) {
        codec.encodeLine(response, out);
      } else {
        described = codec.describe(response);
        codec.encode(response, out);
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

  private void converted(CompletableFuture<ByteBuf> json, Reservation held, Runnable taken) {
    ByteBuf text;
    try {
      text = json.join();
    } catch (CompletionException e) {
      fail(runtime.failure(e));
      return;
    }
    held.adjust(text.unwrap().capacity() + TEXT_OVERHEAD_BYTES);
    if (isStream()) {
      beginStream();
      exchange.write(
          text,
          () -> {
            held.close();
            taken.run();
          });
      exchange.link.flushSoon();
    } else {
      body = text;
      taken.run();
    }
  }

  private void beginStream() {
    if (exchange.hasBegun()) {
      return;
    }
    Map<String, String> headers = new LinkedHashMap<>(dialect.responseHeaders(head));
    headers.put(Reply.CONTENT_TYPE, codec.streamContentType());
    // Otherwise nginx keeps the lines until its buffer is full.
    headers.put("x-accel-buffering", "no");
    if (isHead()) {
      exchange.respond(200, headers);
    } else {
      exchange.begin(200, headers);
    }
  }

  private boolean isHead() {
    return head.method().equals("HEAD");
  }

  private void respond(Reply reply, ByteBuf text) {
    Map<String, String> headers = new LinkedHashMap<>(dialect.responseHeaders(head));
    headers.putAll(reply.headers());
    if (!Reply.lacksBody(reply.status())) {
      headers.put(Reply.CONTENT_LENGTH, Integer.toString(text.readableBytes()));
    }
    if (isHead() || Reply.lacksBody(reply.status())) {
      exchange.respond(reply.status(), headers);
    } else {
      exchange.begin(reply.status(), headers);
      exchange.finish(text);
    }
  }

  private void fail(Failure failure) {
    finish(StatusMapping.status(failure), StatusMapping.trailers(failure));
  }

  private void finish(Status status, Metadata trailers) {
    if (!status.isOk() && exchange.hasBegun()) {
      exchange.finish(Unpooled.wrappedBuffer(codec.errorLine(status, trailers)));
    } else if (!status.isOk()) {
      refuse(status, trailers);
    } else if (isStream()) {
      beginStream();
      exchange.finish(Unpooled.EMPTY_BUFFER);
    } else if (body == null) {
      fail(Failure.of(Reason.OUTCOME_UNKNOWN, "the call ended without a response"));
    } else {
      // HTTP/1.1 copies the text to a network buffer.
      ByteBuf text = body;
      body = null;
      respond(Objects.requireNonNull(described), text);
    }
  }

  @Override
  public void refuse(Status status, Metadata trailers) {
    exchange.respond(codec.error(status, trailers), dialect.responseHeaders(head), isHead());
  }

  @Override
  public void closed() {

    steps.clear();
  }
}
