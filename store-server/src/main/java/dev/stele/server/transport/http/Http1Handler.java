// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import dev.stele.server.core.model.Reason;
import dev.stele.server.transport.CallLimits;
import io.grpc.netty.shaded.io.netty.buffer.ByteBuf;
import io.grpc.netty.shaded.io.netty.buffer.Unpooled;
import io.grpc.netty.shaded.io.netty.channel.ChannelDuplexHandler;
import io.grpc.netty.shaded.io.netty.channel.ChannelFuture;
import io.grpc.netty.shaded.io.netty.channel.ChannelHandlerContext;
import io.grpc.netty.shaded.io.netty.channel.ChannelPromise;
import io.grpc.netty.shaded.io.netty.handler.codec.http.DefaultFullHttpResponse;
import io.grpc.netty.shaded.io.netty.handler.codec.http.DefaultHttpContent;
import io.grpc.netty.shaded.io.netty.handler.codec.http.DefaultHttpResponse;
import io.grpc.netty.shaded.io.netty.handler.codec.http.DefaultLastHttpContent;
import io.grpc.netty.shaded.io.netty.handler.codec.http.HttpContent;
import io.grpc.netty.shaded.io.netty.handler.codec.http.HttpDecoderConfig;
import io.grpc.netty.shaded.io.netty.handler.codec.http.HttpObject;
import io.grpc.netty.shaded.io.netty.handler.codec.http.HttpRequest;
import io.grpc.netty.shaded.io.netty.handler.codec.http.HttpRequestDecoder;
import io.grpc.netty.shaded.io.netty.handler.codec.http.HttpResponse;
import io.grpc.netty.shaded.io.netty.handler.codec.http.HttpResponseEncoder;
import io.grpc.netty.shaded.io.netty.handler.codec.http.HttpResponseStatus;
import io.grpc.netty.shaded.io.netty.handler.codec.http.HttpUtil;
import io.grpc.netty.shaded.io.netty.handler.codec.http.HttpVersion;
import io.grpc.netty.shaded.io.netty.handler.codec.http.LastHttpContent;
import io.grpc.netty.shaded.io.netty.handler.codec.http.TooLongHttpHeaderException;
import io.grpc.netty.shaded.io.netty.handler.codec.http.TooLongHttpLineException;
import io.grpc.netty.shaded.io.netty.util.ReferenceCountUtil;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ScheduledFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Serves the requests of one HTTP/1.1 connection, one at a time. */
final class Http1Handler extends ChannelDuplexHandler {
  /** A connection is closed if it takes this long to send the head of its next request. */
  static final Duration IDLE = Duration.ofSeconds(60);

  /** The connection is not read while its call has not asked for this much of the body. */
  private static final int UNCONSUMED_MAX_BYTES = 64 << 10;

  private static final Logger log = LoggerFactory.getLogger(Http1Handler.class);

  private final Link link;
  private final Dispatcher dispatcher;

  /** Pipelined requests. The connection is not read while there are any. */
  private final Queue<HttpObject> queued = new ArrayDeque<>();

  private @Nullable Turn current;
  private boolean closing;

  /** How long the connection may go without an exchange, from {@link #idleSinceNanos} on. */
  private Duration patience = CallLimits.REQUEST_TIME;

  private long idleSinceNanos;

  private Http1Handler(Link link, Dispatcher dispatcher) {
    this.link = link;
    this.dispatcher = dispatcher;
    this.idleSinceNanos = link.nanos();
  }

  static void install(Link link, Dispatcher dispatcher) {
    int maxBytes = link.runtime.settings.maxMetadataBytes();
    HttpDecoderConfig limits =
        new HttpDecoderConfig().setMaxInitialLineLength(maxBytes).setMaxHeaderSize(maxBytes);
    Http1Handler handler = new Http1Handler(link, dispatcher);
    link.channel
        .pipeline()
        .addLast(new HttpRequestDecoder(limits), new HttpResponseEncoder(), handler);
    ScheduledFuture<?> unused = link.every(handler::tick);
  }

  @Override
  public void channelRead(ChannelHandlerContext context, Object message) {
    if (message instanceof HttpObject part) {
      queued.add(part);
      advance();
    } else {
      ReferenceCountUtil.release(message);
    }
  }

  private void advance() {
    while (!queued.isEmpty() && (current == null || !current.requestEnded)) {
      HttpObject part = queued.remove();
      try {
        handle(part);
      } finally {
        ReferenceCountUtil.release(part);
      }
    }
    readOrNot();
  }

  private void readOrNot() {
    link.connection.holdReads(
        !queued.isEmpty() || (current != null && current.unconsumed > UNCONSUMED_MAX_BYTES));
  }

  private void handle(HttpObject part) {
    if (!link.channel.isActive() || (closing && current == null)) {
      return;
    }
    if (part.decoderResult().isFailure()) {
      malformed(part.decoderResult().cause());
    } else if (part instanceof HttpRequest request) {
      begin(request);
    } else if (part instanceof HttpContent content && current != null) {
      current.receive(content);
    }
  }

  private void begin(HttpRequest request) {
    Turn turn = new Turn(request.protocolVersion().equals(HttpVersion.HTTP_1_1));
    current = turn;
    closing |= !turn.canChunk || !HttpUtil.isKeepAlive(request);
    if (HttpUtil.is100ContinueExpected(request)) {
      ChannelFuture unused =
          link.channel.writeAndFlush(
              new DefaultFullHttpResponse(HttpVersion.HTTP_1_1, HttpResponseStatus.CONTINUE));
    }
    dispatcher.dispatch(turn, request.method().name(), request.uri(), request.headers());
  }

  /** The decoder discards everything that follows, so the connection ends. */
  private void malformed(Throwable cause) {
    link.rejected(Reason.INVALID_FIELD);
    if (current != null) {
      Link.cut(link.channel);
      return;
    }
    Turn turn = new Turn(true);
    turn.requestEnded = true;
    current = turn;
    closing = true;
    int max = link.runtime.settings.maxMetadataBytes();
    Reply reply;
    if (cause instanceof TooLongHttpHeaderException) {
      reply = Reply.text(431, "the request's headers have more than " + max + " bytes");
    } else if (cause instanceof TooLongHttpLineException) {
      reply = Reply.text(414, "the request line has more than " + max + " bytes");
    } else {
      reply = Reply.text(400, "not a valid HTTP/1.1 request");
    }
    turn.respond(reply, Map.of(), false);
  }

  private void tick() {
    if (current != null && !current.isOver()) {
      current.tick();
    } else if (link.hasPassed(patience, idleSinceNanos)) {
      Link.cut(link.channel);
    }
  }

  private void idle(Duration time) {
    patience = time;
    idleSinceNanos = link.nanos();
  }

  /** Both the request and the response are complete. */
  private void next() {
    current = null;
    idle(IDLE);
    if (closing) {
      ChannelFuture unused = link.channel.close();
    }
  }

  /** Lets the current exchange end first. */
  @Override
  public void close(ChannelHandlerContext context, ChannelPromise promise) {
    closing = true;
    if (current == null || current.isOver()) {
      ChannelFuture unused = context.close(promise);
    } else {
      ChannelFuture unused = link.channel.closeFuture().addListener(end -> promise.trySuccess());
    }
  }

  @Override
  public void channelInactive(ChannelHandlerContext context) {
    if (current != null) {
      current.reset();
    }
    queued.forEach(ReferenceCountUtil::release);
    queued.clear();
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
    log.atDebug().setCause(cause).log("closing an HTTP/1.1 connection after an error");
    Link.cut(link.channel);
  }

  /** The exchange that has the connection. */
  private final class Turn extends Exchange {
    /** HTTP/1.0 ends a streamed body by closing the connection. */
    private final boolean canChunk;

    private boolean requestEnded;
    private int unconsumed;

    Turn(boolean canChunk) {
      super(Http1Handler.this.link);
      this.canChunk = canChunk;
    }

    void receive(HttpContent content) {
      unconsumed += content.content().readableBytes();
      onData(content.content());
      if (content instanceof LastHttpContent) {
        requestEnded = true;
        if (isOver()) {
          next();
        } else {
          onRequestEnd();
        }
      }
    }

    @Override
    boolean isHttp2() {
      return false;
    }

    @Override
    void consumed(int bytes) {
      unconsumed -= bytes;
      readOrNot();
    }

    @Override
    void writeHead(int status, Map<String, String> headers, boolean last, ChannelPromise done) {
      HttpResponseStatus code = HttpResponseStatus.valueOf(status);
      HttpResponse response =
          last
              ? new DefaultFullHttpResponse(HttpVersion.HTTP_1_1, code, Unpooled.EMPTY_BUFFER)
              : new DefaultHttpResponse(HttpVersion.HTTP_1_1, code);
      headers.forEach(response.headers()::set);
      if (!last && canChunk && !headers.containsKey(Reply.CONTENT_LENGTH)) {
        HttpUtil.setTransferEncodingChunked(response, true);
      }
      HttpUtil.setKeepAlive(response, !closing);
      ChannelFuture unused = link.channel.write(response, done);
    }

    @Override
    void writeData(ByteBuf bytes, boolean last, ChannelPromise done) {
      ChannelFuture unused =
          link.channel.write(
              last ? new DefaultLastHttpContent(bytes) : new DefaultHttpContent(bytes), done);
    }

    @Override
    void writeTrailers(Map<String, String> trailers, ChannelPromise done) {
      throw new UnsupportedOperationException("only gRPC has trailers, and it needs HTTP/2");
    }

    @Override
    void release(boolean sent) {
      if (!sent) {
        Link.cut(link.channel);
        return;
      }
      unconsumed = 0;
      if (requestEnded) {
        next();
      } else {
        // Closing now could reset the connection before the client has read the response.
        idle(CallLimits.REQUEST_TIME);
      }
      link.execute(Http1Handler.this::advance);
    }
  }
}
