// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import dev.stele.server.core.model.Reason;
import dev.stele.server.transport.CallLimits;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelOption;
import io.netty.channel.ChannelPromise;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.channel.socket.DuplexChannel;
import io.netty.handler.codec.http.DefaultFullHttpResponse;
import io.netty.handler.codec.http.DefaultHttpContent;
import io.netty.handler.codec.http.DefaultHttpResponse;
import io.netty.handler.codec.http.DefaultLastHttpContent;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpDecoderConfig;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpObject;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpResponseEncoder;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.handler.codec.http.TooLongHttpHeaderException;
import io.netty.handler.codec.http.TooLongHttpLineException;
import io.netty.util.ReferenceCountUtil;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ScheduledFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Serves the requests of one HTTP/1.1 connection, one at a time. */
final class Http1Handler extends ChannelDuplexHandler {
  /** A connection is closed if it sends nothing of its next request for this long. */
  static final Duration IDLE = Duration.ofSeconds(60);

  /** Reads pause while this much of the body is buffered and not yet requested by the call. */
  private static final int UNCONSUMED_MAX_BYTES = 16 << 10;

  /** Decoded requests take many times their size, so no more than this is decoded in advance. */
  private static final int DECODE_AHEAD_BYTES = 1 << 10;

  /**
   * A client that stops sending this soon after its request has half-closed, and still reads (RFC
   * 9112, 9.6). One that does so later has given up, and its call is cancelled. Unlike a clock,
   * ticks do not count the pauses of the event loop.
   */
  private static final int HALF_CLOSE_WITHIN_TICKS = 2;

  /** How long the input after a refused request is discarded before the connection is closed. */
  private static final Duration LINGER = Duration.ofSeconds(2);

  /** How often the stream of a half-closed connection is probed, after its first two probes. */
  private static final int PROBE_EVERY_TICKS = 60;

  private static final Logger log = LoggerFactory.getLogger(Http1Handler.class);

  private final Link link;
  private final Dispatcher dispatcher;

  /** Pipelined requests. The connection is not read while there are any. */
  private final Queue<HttpObject> queued = new ArrayDeque<>();

  private final Input input = new Input();
  private boolean advancing;

  private @Nullable Turn current;
  private boolean closing;
  private boolean refused;
  private boolean inputEnded;

  /** How long the connection may go without an exchange, from {@link #idleSinceNanos} on. */
  private Duration idleTimeout = CallLimits.REQUEST_TIME;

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
    link.channel.config().setOption(ChannelOption.ALLOW_HALF_CLOSURE, true);
    link.channel
        .pipeline()
        .addLast(handler.input, new Http1Decoder(limits), new HttpResponseEncoder(), handler);
    ScheduledFuture<?> unused = link.every(handler::tick);
  }

  @Override
  public void channelRead(ChannelHandlerContext context, Object message) {
    if (message instanceof HttpObject part) {
      queued.add(part);
    } else {
      ReferenceCountUtil.release(message);
    }
  }

  /** Decodes and serves the input, up to the end of a request that awaits its response. */
  private void advance() {
    if (advancing) {
      return;
    }
    advancing = true;
    try {
      while ((current == null || !current.requestEnded)
          && (!queued.isEmpty() || input.decodeMore())) {
        HttpObject part = queued.remove();
        try {
          handle(part);
        } finally {
          ReferenceCountUtil.release(part);
        }
      }
    } finally {
      advancing = false;
    }
    readOrNot();
    if (inputEnded && current == null) {
      ChannelFuture unused = link.channel.close();
    } else if (inputEnded && !current.requestEnded && (!current.isFinished() || current.isOver())) {
      Link.cut(link.channel);
    }
  }

  /** Netty closes a channel that resumes reading after the end of its input. */
  private void readOrNot() {
    link.connection.holdReads(
        inputEnded
            || !queued.isEmpty()
            || !input.undecoded.isEmpty()
            || (current != null && current.unconsumed > UNCONSUMED_MAX_BYTES));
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
    boolean isHead = request.method().equals(HttpMethod.HEAD);
    Optional<Reply> refusal = Http1Requests.refusal(request);
    if (refusal.isPresent()) {
      refuse(refusal.get(), isHead);
      return;
    }
    Turn turn = new Turn(Http1Requests.isHttp11(request));
    current = turn;
    closing |= !turn.canChunk || !HttpUtil.isKeepAlive(request);
    turn.awaitsContinue = HttpUtil.is100ContinueExpected(request);
    String target = Http1Requests.toOriginForm(request);
    dispatcher.dispatch(turn, request.method().name(), target, request.headers());
    if (turn.awaitsContinue) {
      // After the refusals of the checks, which are queued by now.
      link.execute(turn::sendContinue);
    }
  }

  /** The decoder discards everything that follows, so the connection ends. */
  private void malformed(Throwable cause) {
    int max = link.runtime.settings.maxMetadataBytes();
    Reply reply;
    if (cause instanceof TooLongHttpHeaderException) {
      reply =
          Reply.text(
              431,
              "the request's headers have more than "
                  + max
                  + " bytes or "
                  + Http1Decoder.HEADER_LINES_MAX
                  + " lines");
    } else if (cause instanceof TooLongHttpLineException) {
      reply = Reply.text(414, "the request line has more than " + max + " bytes");
    } else {
      reply =
          Reply.text(
              400, "not a valid HTTP/1.1 request: check its first line, headers and framing");
    }
    refuse(reply, false);
  }

  /** Responds, if that is still possible, and serves no further request. */
  private void refuse(Reply reply, boolean isHead) {
    link.rejected(Reason.INVALID_FIELD);
    if (current != null && current.hasBegun()) {
      Link.cut(link.channel);
      return;
    }
    Turn turn = current == null ? new Turn(true) : current;
    turn.requestEnded = true;
    current = turn;
    closing = true;
    refused = true;
    turn.respond(reply, Map.of(), isHead);
  }

  private void tick() {
    if (current != null && !current.isOver()) {
      current.quietTicks++;
      current.probe();
      current.tick();
    } else if (link.hasPassed(idleTimeout, idleSinceNanos)) {
      Link.cut(link.channel);
    }
  }

  private void idle(Duration time) {
    idleTimeout = time;
    idleSinceNanos = link.nanos();
  }

  /** Both the request and the response are complete. */
  private void next() {
    current = null;
    idle(IDLE);
    if (refused && !link.connection.isEncrypted() && link.channel instanceof DuplexChannel socket) {
      // Closing with unread input would reset the connection, and could destroy the response.
      idle(LINGER);
      ChannelFuture unused = socket.shutdownOutput();
    } else if (closing) {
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
    input.undecoded.forEach(ByteBuf::release);
    input.undecoded.clear();
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
    log.atDebug().setCause(cause).log("closing an HTTP/1.1 connection after an error");
    Link.cut(link.channel);
  }

  /** Keeps the bytes from the decoder until {@link #advance} needs them. */
  private final class Input extends ChannelInboundHandlerAdapter {
    private final Queue<ByteBuf> undecoded = new ArrayDeque<>();

    @Override
    public void channelRead(ChannelHandlerContext context, Object bytes) {
      if (!link.channel.isActive() || (refused && current == null)) {
        ReferenceCountUtil.release(bytes);
        return;
      }
      if (!link.connection.budget().isContended()) {
        // A slow head, or the rest of a body that is discarded, is still progress.
        idleSinceNanos = link.nanos();
      }
      undecoded.add((ByteBuf) bytes);
      advance();
    }

    /** Returns whether that has queued a part of a request. */
    boolean decodeMore() {
      while (queued.isEmpty() && !undecoded.isEmpty()) {
        ByteBuf next = undecoded.element();
        link.channel
            .pipeline()
            .context(this)
            .fireChannelRead(
                next.readableBytes() > DECODE_AHEAD_BYTES
                    ? next.readRetainedSlice(DECODE_AHEAD_BYTES)
                    : undecoded.remove());
      }
      return !queued.isEmpty();
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext context, Object event) {
      if (!(event instanceof ChannelInputShutdownEvent)) {
        context.fireUserEventTriggered(event);
      } else if (current != null
          && !current.isFinished()
          && current.quietTicks > HALF_CLOSE_WITHIN_TICKS) {
        Link.cut(link.channel);
      } else {
        inputEnded = true;
        advance();
      }
    }
  }

  /** The exchange that currently owns the connection. */
  private final class Turn extends Exchange {
    /** HTTP/1.0 ends a streamed body by closing the connection. */
    private final boolean canChunk;

    private boolean requestEnded;
    private boolean awaitsContinue;
    private boolean isStreaming;
    private int probeTicks;

    /** Since the last part of the request was read. */
    private long quietTicks;

    private int unconsumed;

    Turn(boolean canChunk) {
      super(Http1Handler.this.link);
      this.canChunk = canChunk;
    }

    void sendContinue() {
      if (awaitsContinue && !hasBegun() && !isOver()) {
        awaitsContinue = false;
        ChannelFuture unused =
            link.channel.writeAndFlush(
                new DefaultFullHttpResponse(HttpVersion.HTTP_1_1, HttpResponseStatus.CONTINUE));
      }
    }

    /**
     * Only a write distinguishes a closed connection from a half-closed one: the first write causes
     * a reset, and the second fails. Readers of streams skip the empty line.
     */
    void probe() {
      if (inputEnded
          && isStreaming
          && !isFinished()
          && link.channel.isWritable()
          && (++probeTicks <= 2 || probeTicks % PROBE_EVERY_TICKS == 0)) {
        ChannelFuture unused =
            link.channel.writeAndFlush(
                new DefaultHttpContent(Unpooled.wrappedBuffer(new byte[] {'\n'})));
      }
    }

    void receive(HttpContent content) {
      quietTicks = 0;
      awaitsContinue = false;
      unconsumed += content.content().readableBytes();
      link.partialInput.parsed(content.content().readableBytes());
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
      // Each change is a system call, and advance() decides when it ends.
      if (!advancing) {
        readOrNot();
      }
    }

    @Override
    void writeHead(int status, Map<String, String> headers, boolean last, ChannelPromise done) {
      HttpResponseStatus code = HttpResponseStatus.valueOf(status);
      HttpResponse response =
          last
              ? new DefaultFullHttpResponse(HttpVersion.HTTP_1_1, code, Unpooled.EMPTY_BUFFER)
              : new DefaultHttpResponse(HttpVersion.HTTP_1_1, code);
      headers.forEach(response.headers()::set);
      response.headers().set(HttpHeaderNames.DATE, Reply.date());
      isStreaming = !last && !headers.containsKey(Reply.CONTENT_LENGTH);
      if (isStreaming && canChunk) {
        HttpUtil.setTransferEncodingChunked(response, true);
      }
      // A client that got no 100 Continue may or may not send its body.
      closing |= awaitsContinue || !HttpUtil.isKeepAlive(response);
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
        if (isRefused()) {
          link.connection.shed();
        } else {
          Link.cut(link.channel);
        }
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
