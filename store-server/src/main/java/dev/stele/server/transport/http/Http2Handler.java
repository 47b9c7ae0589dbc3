// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import dev.stele.server.core.model.Reason;
import dev.stele.server.transport.ApiSettings;
import dev.stele.server.transport.TransportLimits;
import dev.stele.server.transport.call.ResponseBytes;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPromise;
import io.netty.handler.codec.http2.AbstractHttp2ConnectionHandlerBuilder;
import io.netty.handler.codec.http2.DefaultHttp2Connection;
import io.netty.handler.codec.http2.DefaultHttp2Headers;
import io.netty.handler.codec.http2.DefaultHttp2LocalFlowController;
import io.netty.handler.codec.http2.DefaultHttp2RemoteFlowController;
import io.netty.handler.codec.http2.Http2CodecUtil;
import io.netty.handler.codec.http2.Http2Connection;
import io.netty.handler.codec.http2.Http2ConnectionAdapter;
import io.netty.handler.codec.http2.Http2ConnectionDecoder;
import io.netty.handler.codec.http2.Http2ConnectionEncoder;
import io.netty.handler.codec.http2.Http2ConnectionHandler;
import io.netty.handler.codec.http2.Http2Error;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2Flags;
import io.netty.handler.codec.http2.Http2FrameAdapter;
import io.netty.handler.codec.http2.Http2FrameTypes;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.handler.codec.http2.Http2HeadersEncoder;
import io.netty.handler.codec.http2.Http2RemoteFlowController;
import io.netty.handler.codec.http2.Http2Settings;
import io.netty.handler.codec.http2.Http2Stream;
import io.netty.handler.codec.http2.ReadOnlyHttp2Headers;
import io.netty.handler.codec.http2.UniformStreamByteDistributor;
import io.netty.util.AsciiString;
import io.netty.util.concurrent.Promise;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ScheduledFuture;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Serves the streams of one HTTP/2 connection. */
final class Http2Handler extends Http2ConnectionHandler {
  private static final int FRAME_HEADER_BYTES = 9;

  /** Three frame headers, and the two header blocks before the client has them in its table. */
  private static final int UNARY_OVERHEAD_BYTES = 96;

  /** The payload of the ping that follows the first GOAWAY. */
  private static final long CLOSING_PING = 1;

  private static final long CLOSING_PING_MILLIS = 1_000;

  /** Nearly every response has these, and Netty encodes them faster in this form. */
  private static final Http2Headers GRPC_HEAD = constant(AsciiString.of("200"), GrpcFormat.HEADERS);

  private static final Http2Headers GRPC_OK = constant(null, GrpcFormat.OK);

  private static final Logger log = LoggerFactory.getLogger(Http2Handler.class);

  private final Link link;
  private final Dispatcher dispatcher;
  private final KeepAlives keepAlives;
  private final Http2HeadersEncoder headersEncoder;
  private final Http2Connection.PropertyKey exchangeKey;
  private final Set<StreamExchange> open = new HashSet<>();

  /** Completes when the client has seen the first GOAWAY. Null until the connection closes. */
  private @Nullable Promise<Void> warned;

  /** The sum of the client's updates of the connection's window. */
  private long grantedToAll;

  private long lastSentMarker;
  private int resets;
  private long resetsSinceNanos;

  private Http2Handler(
      Http2ConnectionDecoder decoder,
      Http2ConnectionEncoder encoder,
      Http2Settings settings,
      Link link,
      Dispatcher dispatcher) {
    super(decoder, encoder, settings);
    this.link = link;
    this.dispatcher = dispatcher;
    keepAlives = new KeepAlives(link.nanos());
    // Netty's own encoder, whose table the client mirrors, is also its configuration.
    headersEncoder = (Http2HeadersEncoder) encoder.configuration().headersConfiguration();
    resetsSinceNanos = link.nanos();
    exchangeKey = decoder.connection().newKey();
  }

  private static Http2Headers constant(@Nullable AsciiString status, Map<String, String> headers) {
    AsciiString[] all =
        headers.entrySet().stream()
            .flatMap(header -> Stream.of(header.getKey(), header.getValue()))
            .map(AsciiString::of)
            .toArray(AsciiString[]::new);
    return status == null
        ? ReadOnlyHttp2Headers.trailers(false, all)
        : ReadOnlyHttp2Headers.serverHeaders(false, status, all);
  }

  static Http2Handler create(Link link, Dispatcher dispatcher) {
    return new Builder(link, dispatcher).create();
  }

  private static final class Builder
      extends AbstractHttp2ConnectionHandlerBuilder<Http2Handler, Builder> {
    private final Link link;
    private final Dispatcher dispatcher;

    Builder(Link link, Dispatcher dispatcher) {
      this.link = link;
      this.dispatcher = dispatcher;
    }

    Http2Handler create() {
      ApiSettings limits = link.runtime.settings;
      Http2Connection streams = new DefaultHttp2Connection(true);
      // Also for a client that never acknowledges the settings.
      streams.remote().maxActiveStreams(limits.maxCallsPerConnection());
      // The connection's window refills by itself, so that one stalled stream blocks no other.
      streams.local().flowController(new DefaultHttp2LocalFlowController(streams, 0.5f, true));
      streams
          .remote()
          .flowController(
              new DefaultHttp2RemoteFlowController(
                  streams, new UniformStreamByteDistributor(streams)));
      connection(streams);
      initialSettings(
          new Http2Settings()
              .initialWindowSize(TransportLimits.FIRST_WINDOW_BYTES)
              .maxConcurrentStreams(limits.maxCallsPerConnection())
              .maxHeaderListSize(limits.maxMetadataBytes()));
      // Netty's limits would also apply to other nodes: see countReset.
      decoderEnforceMaxRstFramesPerWindow(0, 0);
      encoderEnforceMaxRstFramesPerWindow(0, 0);
      // The caller that closes the connection also aborts it after a grace period.
      gracefulShutdownTimeoutMillis(-1);
      return build();
    }

    @Override
    protected Http2Handler build(
        Http2ConnectionDecoder decoder, Http2ConnectionEncoder encoder, Http2Settings settings) {
      Http2Handler handler = new Http2Handler(decoder, encoder, settings, link, dispatcher);
      decoder.frameListener(handler.new Frames());
      return handler;
    }
  }

  @Override
  public void handlerAdded(ChannelHandlerContext context) throws Exception {
    super.handlerAdded(context);
    decoder()
        .flowController()
        .incrementWindowSize(
            connection().connectionStream(),
            TransportLimits.WINDOW_BYTES - Http2CodecUtil.DEFAULT_WINDOW_SIZE);
    connection()
        .addListener(
            new Http2ConnectionAdapter() {
              @Override
              public void onStreamClosed(Http2Stream stream) {
                StreamExchange exchange = stream.getProperty(exchangeKey);
                // For a finished exchange, its last write reports the outcome.
                if (exchange != null && !exchange.isFinished()) {
                  exchange.reset();
                }
              }
            });
    ScheduledFuture<?> unused = link.every(() -> tick(context));
  }

  private void tick(ChannelHandlerContext context) {
    List.copyOf(open).forEach(Exchange::tick);
    if (!dispatcher.servesHttp2()) {
      link.connection.close();
    }
    if (!link.channel.isWritable() && link.sentMarker() != lastSentMarker) {
      // A full connection is not read, and a ping would wait behind its data.
      lastSentMarker = link.sentMarker();
      keepAlives.heard(link.nanos());
    }
    KeepAlives.Action action = keepAlives.check(link.nanos());
    if (action == KeepAlives.Action.PING) {
      ChannelFuture unused = encoder().writePing(context, false, 0, context.newPromise());
      link.flushSoon();
    } else if (action == KeepAlives.Action.CLOSE) {
      Link.cut(link.channel);
    }
  }

  /** Closes in the two steps of RFC 9113, 6.8, so that calls already in flight are served. */
  @Override
  public void close(ChannelHandlerContext context, ChannelPromise promise) {
    if (warned == null) {
      Promise<Void> seen = context.executor().newPromise();
      warned = seen;
      link.closing = true;
      if (connection().goAwaySent()
          || !context.channel().isActive()
          || link.connection.isEvicted()) {
        seen.trySuccess(null);
      } else {
        ChannelFuture unused =
            goAway(
                context,
                Integer.MAX_VALUE,
                Http2Error.NO_ERROR.code(),
                Unpooled.EMPTY_BUFFER,
                context.newPromise());
        unused = encoder().writePing(context, false, CLOSING_PING, context.newPromise());
        link.flushSoon();
        unused = context.channel().closeFuture().addListener(closed -> seen.trySuccess(null));
        ScheduledFuture<?> unusedTimer =
            link.connection.schedule(() -> seen.trySuccess(null), CLOSING_PING_MILLIS);
      }
    }
    Promise<Void> unused = warned.addListener(seen -> closeNow(context, promise));
  }

  private void closeNow(ChannelHandlerContext context, ChannelPromise promise) throws Exception {
    if (context.channel().isActive()
        && connection().remote().lastStreamKnownByPeer() == Integer.MAX_VALUE) {
      int last = connection().remote().lastStreamCreated();
      ChannelFuture unused =
          goAway(
              context,
              last,
              Http2Error.NO_ERROR.code(),
              Unpooled.EMPTY_BUFFER,
              context.newPromise());
      context.flush();
    }
    super.close(context, promise);
  }

  @Override
  public void channelInactive(ChannelHandlerContext context) throws Exception {
    super.channelInactive(context);
    List.copyOf(open).forEach(Exchange::reset);
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext context, Throwable cause) throws Exception {
    if (Http2CodecUtil.getEmbeddedHttp2Exception(cause) != null) {
      super.exceptionCaught(context, cause);
    } else {
      log.atDebug().setCause(cause).log("closing an HTTP/2 connection after an error");
      Link.cut(link.channel);
    }
  }

  @Override
  protected void onConnectionError(
      ChannelHandlerContext context,
      boolean outbound,
      Throwable cause,
      @Nullable Http2Exception error) {
    if (!outbound) {
      link.runtime.rejected(Reason.INVALID_FIELD);
    }
    log.atDebug().setCause(cause).log("closing an HTTP/2 connection after a protocol error");
    super.onConnectionError(context, outbound, cause, error);
  }

  /** Data that was in flight when its stream ended needs no reset of its own. */
  @Override
  protected void onStreamError(
      ChannelHandlerContext context,
      boolean outbound,
      Throwable cause,
      Http2Exception.StreamException error) {
    if (error.error() != Http2Error.STREAM_CLOSED
        || connection().stream(error.streamId()) != null) {
      super.onStreamError(context, outbound, cause, error);
      countReset(context);
    }
  }

  /**
   * Closes the connection of a client that keeps abandoning or breaking its streams. Another node
   * passes on the cancellations of all its clients, so it has no limit.
   */
  private void countReset(ChannelHandlerContext context) {
    if (link.hasPassed(TransportLimits.RESETS_WINDOW, resetsSinceNanos)) {
      resets = 0;
      resetsSinceNanos = link.nanos();
    }
    if (++resets == TransportLimits.RESETS_MAX + 1 && !link.connection.isOfNode()) {
      onError(
          context,
          false,
          Http2Exception.connectionError(Http2Error.ENHANCE_YOUR_CALM, "too many stream resets"));
    }
  }

  private void resetStream(ChannelHandlerContext context, Http2Stream stream, Http2Error error) {
    ChannelFuture unused = resetStream(context, stream.id(), error.code(), context.newPromise());
    // Drops its unsent data now, even if the socket is not writable.
    stream.close();
    link.flushSoon();
  }

  private void begin(ChannelHandlerContext context, Http2Stream stream, Http2Headers headers) {

    StreamExchange exchange = new StreamExchange(context, stream);
    stream.setProperty(exchangeKey, exchange);
    open.add(exchange);

    dispatcher.dispatch(
        exchange, String.valueOf(headers.method()), String.valueOf(headers.path()), headers);
  }

  private @Nullable StreamExchange exchange(int streamId) {
    Http2Stream stream = connection().stream(streamId);
    return stream == null ? null : stream.getProperty(exchangeKey);
  }

  private final class Frames extends Http2FrameAdapter {
    private void heard() {
      keepAlives.heard(link.nanos());
      link.partialInput.remaining(actualReadableBytes());
    }

    @Override
    public void onHeadersRead(
        ChannelHandlerContext context,
        int streamId,
        Http2Headers headers,
        int dependency,
        short weight,
        boolean exclusive,
        int padding,
        boolean last) {
      heard();
      if (exchange(streamId) == null) {
        begin(context, connection().stream(streamId), headers);
      }
      StreamExchange exchange = exchange(streamId);
      if (last && exchange != null) {
        exchange.onRequestEnd();
      }
    }

    @Override
    public int onDataRead(
        ChannelHandlerContext context, int streamId, ByteBuf data, int padding, boolean last) {
      heard();
      StreamExchange exchange = exchange(streamId);
      if (exchange == null) {
        return data.readableBytes() + padding;
      }
      exchange.onData(data.slice());
      if (last) {
        exchange.onRequestEnd();
      }
      return padding;
    }

    @Override
    public void onRstStreamRead(ChannelHandlerContext context, int streamId, long error) {
      heard();
      StreamExchange exchange = exchange(streamId);
      if (exchange != null) {
        exchange.resetByClient = true;
        // Cancelling is ordinary, and costs no more than calling, until memory is short.
        if (!exchange.hasBegun() && exchange.memory.isContended()) {
          countReset(context);
        }
      }
    }

    @Override
    public void onPingRead(ChannelHandlerContext context, long data) throws Http2Exception {
      heard();
      if (!keepAlives.allowsPing(link.nanos())) {
        // gRPC clients know this text, and ping less often after it.
        throw Http2Exception.connectionError(Http2Error.ENHANCE_YOUR_CALM, "too_many_pings");
      }
    }

    /**
     * A client may use the default window until it has seen the settings. Netty then shrinks the
     * windows of its open streams, possibly below zero, without checking whether an update is due.
     */
    @Override
    public void onSettingsAckRead(ChannelHandlerContext context) throws Http2Exception {
      connection()
          .forEachActiveStream(stream -> {
            decoder().flowController().incrementWindowSize(stream, 0);
            return true;
          });
      link.flushSoon();
    }

    @Override
    public void onPingAckRead(ChannelHandlerContext context, long data) {
      heard();
      if (data == CLOSING_PING && warned != null) {
        warned.trySuccess(null);
      }
    }

    @Override
    public void onWindowUpdateRead(ChannelHandlerContext context, int streamId, int increment) {
      heard();
      StreamExchange exchange = exchange(streamId);
      if (exchange != null) {
        exchange.granted += increment;
      } else if (streamId == 0) {
        grantedToAll += increment;
      }
    }
  }

  private final class StreamExchange extends Exchange {
    private final ChannelHandlerContext context;
    private final Http2Stream stream;
    private boolean resetByClient;

    /** The sum of the client's window updates. */
    private long granted;

    private int extraWindow;

    StreamExchange(ChannelHandlerContext context, Http2Stream stream) {
      super(Http2Handler.this.link);
      this.context = context;
      this.stream = stream;
    }

    @Override
    boolean isHttp2() {
      return true;
    }

    @Override
    long sentMarker() {
      Http2RemoteFlowController windows = encoder().flowController();
      int window = windows.windowSize(stream);
      // A stream with an open window only waits for its share of the connection.
      return window <= 0
          ? granted - window
          : grantedToAll - windows.windowSize(connection().connectionStream()) + link.sentMarker();
    }

    @Override
    void expect(int bytes) {
      int change = Math.min(bytes, TransportLimits.WINDOW_BYTES) - extraWindow;
      if (change == 0 || stream.state() == Http2Stream.State.CLOSED) {
        return;
      }
      extraWindow += change;
      try {
        int before = decoder().flowController().windowSize(stream);
        decoder().flowController().incrementWindowSize(stream, change);
        if (decoder().flowController().windowSize(stream) > before) {
          link.flushSoon();
        }
      } catch (Http2Exception e) {
        onError(context, true, e);
      }
    }

    @Override
    void consumed(int bytes) {
      try {
        if (decoder().flowController().consumeBytes(stream, bytes)) {
          link.flushSoon();
        }
      } catch (Http2Exception e) {
        onError(context, true, e);
      }
    }

    @Override
    @SuppressWarnings("ReferenceEquality") // Recognizes the constant.
    void writeHead(int status, Map<String, String> headers, boolean last, ChannelPromise done) {
      if (headers == GrpcFormat.HEADERS) {
        write(GRPC_HEAD, last, done);
        return;
      }
      Http2Headers frame = frame(headers).status(Integer.toString(status));
      // HTTP/2 forbids this header.
      frame.remove("connection");
      write(frame.add("date", Reply.date()), last, done);
    }

    @Override
    @SuppressWarnings("ReferenceEquality") // Recognizes the constant.
    void writeTrailers(Map<String, String> trailers, ChannelPromise done) {
      write(trailers == GrpcFormat.OK ? GRPC_OK : frame(trailers), true, done);
    }

    private static Http2Headers frame(Map<String, String> headers) {
      Http2Headers frame = new DefaultHttp2Headers(false);
      headers.forEach(frame::add);
      return frame;
    }

    private void write(Http2Headers frame, boolean last, ChannelPromise done) {
      keepAlives.responded();
      ChannelFuture unused = encoder().writeHeaders(context, stream.id(), frame, 0, last, done);
    }

    @Override
    void writeData(ByteBuf bytes, boolean last, ChannelPromise done) {
      keepAlives.sending(bytes.readableBytes());
      if (last) {
        ChannelFuture unused = done.addListener(written -> keepAlives.responded());
      }
      ChannelFuture unused = encoder().writeData(context, stream.id(), bytes, 0, last, done);
    }

    @Override
    void partWritten() {
      keepAlives.responded();
    }

    /** Netty's queue allocates more than a watch event or a usual response does. */
    @Override
    @Nullable ByteBuf openFrame(int length) {
      return takeWindow(length)
          ? frameHeader(
              context.alloc().directBuffer(FRAME_HEADER_BYTES + length),
              length,
              Http2FrameTypes.DATA,
              0)
          : null;
    }

    /** Netty would take five buffers and as many promises for these three frames. */
    @Override
    boolean respondInOneWrite(ResponseBytes message) {
      int length = Framing.LengthPrefixed.PREFIX_BYTES + message.sizeBytes();
      if (hasBegun() || !takeWindow(length)) {
        return false;
      }
      ByteBuf frames = context.alloc().directBuffer(length + UNARY_OVERHEAD_BYTES);
      try {
        addHeaders(frames, GRPC_HEAD, Http2Flags.END_HEADERS);
        GrpcFormat.copy(message, true, frameHeader(frames, length, Http2FrameTypes.DATA, 0));
        addHeaders(frames, GRPC_OK, Http2Flags.END_HEADERS | Http2Flags.END_STREAM);
      } catch (Http2Exception e) {
        frames.release();
        // The client's table of headers may no longer match this node's.
        onError(context, true, Http2Exception.connectionError(e.error(), e, "cannot send headers"));
        return true;
      }
      keepAlives.responded();
      stream.headersSent(false);
      closeStreamLocal(stream, context.write(frames, finishing()));
      link.flushSoon();
      return true;
    }

    private void addHeaders(ByteBuf frames, Http2Headers headers, int flags) throws Http2Exception {
      int start = frames.writerIndex();
      frameHeader(frames, 0, Http2FrameTypes.HEADERS, flags);
      headersEncoder.encodeHeaders(stream.id(), headers, frames);
      frames.setMedium(start, frames.writerIndex() - start - FRAME_HEADER_BYTES);
    }

    private ByteBuf frameHeader(ByteBuf out, int length, int type, int flags) {
      return out.writeMedium(length).writeByte(type).writeByte(flags).writeInt(stream.id());
    }

    /** Takes {@code length} bytes of the client's windows, if one frame can have them now. */
    private boolean takeWindow(int length) {
      Http2RemoteFlowController windows = encoder().flowController();
      Http2Stream all = connection().connectionStream();
      if (length > FRAME_BYTES
          || isFinished()
          || isOver()
          || !stream.state().localSideOpen()
          || !link.channel.isWritable()
          || windows.hasFlowControlled(stream)
          || length > Math.min(windows.windowSize(stream), windows.windowSize(all))) {
        return false;
      }
      try {
        windows.incrementWindowSize(stream, -length);
        windows.incrementWindowSize(all, -length);
      } catch (Http2Exception e) {
        throw new IllegalStateException("only a growing window can overflow", e);
      }
      keepAlives.sending(length);
      return true;
    }

    @Override
    void writeFrame(ByteBuf frame, Runnable taken) {
      ChannelFuture unused = context.write(frame, pending(taken));
    }

    @Override
    void release(boolean sent) {
      open.remove(this);

      // Netty closes a stream that both sides have ended.
      if (!resetByClient && (!sent || stream.state().remoteSideOpen())) {
        // Later, because this may run while Netty changes the stream's state.
        link.execute(() -> closeStream(sent));
      }
    }

    /** etcd's clients resume a watch after INTERNAL_ERROR, but not after CANCEL. */
    private void closeStream(boolean sent) {
      if (stream.state() != Http2Stream.State.CLOSED && link.channel.isActive()) {
        Http2Error aborted = isRefused() ? Http2Error.REFUSED_STREAM : Http2Error.INTERNAL_ERROR;
        resetStream(context, stream, sent ? Http2Error.NO_ERROR : aborted);
      }
    }
  }
}
