// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.memory;

import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.http2.DefaultHttp2Headers;
import io.netty.handler.codec.http2.Http2ConnectionHandler;
import io.netty.handler.codec.http2.Http2ConnectionHandlerBuilder;
import io.netty.handler.codec.http2.Http2Error;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2FrameAdapter;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.handler.codec.http2.Http2Settings;
import java.util.HashMap;
import java.util.Map;

/** An HTTP/2 connection that obeys the node's flow control. */
final class Http2Client extends Http2FrameAdapter implements Clients.Protocol {
  private static final int WINDOW_BYTES = 16 << 20;

  private final Behavior behavior;
  private final Http2ConnectionHandler handler;
  private final Map<Integer, Call> calls = new HashMap<>();
  private int lastStream = 1;

  Http2Client(Behavior behavior) {
    this.behavior = behavior;
    int window =
        behavior == Behavior.SLOW_RESPONSE || behavior == Behavior.FULL_POOL ? 0 : WINDOW_BYTES;
    handler =
        new Http2ConnectionHandlerBuilder()
            .server(false)
            .frameListener(this)
            .encoderEnforceMaxConcurrentStreams(true)
            .encoderIgnoreMaxHeaderListSize(true)
            .initialSettings(new Http2Settings().initialWindowSize(window))
            .build();
  }

  @Override
  public ChannelHandler handler() {
    return handler;
  }

  @Override
  public void write(Channel channel, Call call) {
    ChannelHandlerContext context = channel.pipeline().context(handler);
    if (lastStream == 1) {
      start(context);
    }
    lastStream += 2;
    calls.put(lastStream, call);
    Endpoint endpoint = call.request.endpoint();
    Http2Headers headers =
        new DefaultHttp2Headers()
            .method(endpoint.grpc() ? "POST" : endpoint.verb())
            .scheme("http")
            .authority("127.0.0.1")
            .path(call.request.target());
    call.request.headers().forEach(headers::add);
    ByteBuf body = call.request.body().retainedSlice();
    boolean isSlow = behavior == Behavior.SLOW_REQUEST;
    if (isSlow && body.isReadable()) {
      body.writerIndex(body.writerIndex() - 1);
    }
    boolean ends = !isSlow && !endpoint.streamsRequests();
    var encoder = handler.encoder();
    ChannelFuture unused =
        encoder.writeHeaders(context, lastStream, headers, 0, false, context.newPromise());
    unused = encoder.writeData(context, lastStream, body, 0, ends, context.newPromise());
  }

  private void start(ChannelHandlerContext context) {
    ChannelFuture unused =
        context
            .channel()
            .closeFuture()
            .addListener(closed -> calls.values().forEach(it -> it.outcome.complete(DISCONNECTED)));
    try {
      var connection = handler.connection();
      connection
          .local()
          .flowController()
          .incrementWindowSize(connection.connectionStream(), WINDOW_BYTES);
    } catch (Http2Exception e) {
      throw new IllegalStateException("cannot extend the connection's window", e);
    }
  }

  @Override
  public void onHeadersRead(
      ChannelHandlerContext context,
      int stream,
      Http2Headers headers,
      int dependency,
      short weight,
      boolean exclusive,
      int padding,
      boolean last) {
    if (behavior == Behavior.UNREAD_SOCKET) {
      context.channel().config().setAutoRead(false);
      // Netty's decoders keep asking for input by themselves.
      if (context.pipeline().get(Http1Client.Unread.class) == null) {
        context.pipeline().addFirst(new Http1Client.Unread());
      }
    }
    Call call = last ? calls.remove(stream) : calls.get(stream);
    if (call == null) {
      return;
    }
    if (headers.status() != null) {
      call.head(headers.getInt(":status"));
    }
    if (headers.contains("grpc-status")) {
      call.endWithGrpcStatus(
          headers.getInt("grpc-status"), headers.get("grpc-message", "").toString());
    } else if (last) {
      call.end();
    }
  }

  @Override
  public int onDataRead(
      ChannelHandlerContext context, int stream, ByteBuf data, int padding, boolean last) {
    Call call = last ? calls.remove(stream) : calls.get(stream);
    if (call != null) {
      call.data(data);
      if (last) {
        call.end();
      }
    }
    return data.readableBytes() + padding;
  }

  @Override
  public void onRstStreamRead(ChannelHandlerContext context, int stream, long error) {
    Call call = calls.remove(stream);
    if (call != null) {
      call.outcome.complete(String.valueOf(Http2Error.valueOf(error)));
    }
  }
}
