// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.memory;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpMessage;
import io.netty.handler.codec.http.HttpObject;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpResponseDecoder;
import io.netty.handler.codec.http.LastHttpContent;
import java.util.ArrayDeque;
import java.util.Queue;

/** An HTTP/1.1 connection. It pipelines its calls. */
final class Http1Client extends SimpleChannelInboundHandler<HttpObject>
    implements Clients.Protocol {
  private final Behavior behavior;
  private final Queue<Call> calls = new ArrayDeque<>();

  Http1Client(Behavior behavior) {
    this.behavior = behavior;
  }

  /** Stops a connection from reading its socket. */
  static final class Unread extends ChannelOutboundHandlerAdapter {
    @Override
    public void read(ChannelHandlerContext context) {}
  }

  @Override
  public ChannelHandler handler() {
    return new ChannelInitializer<>() {
      @Override
      protected void initChannel(Channel channel) {
        if (behavior == Behavior.SLOW_RESPONSE) {
          channel.pipeline().addLast(new Unread());
        }
        channel.pipeline().addLast(new Decoder(), Http1Client.this);
      }
    };
  }

  private final class Decoder extends HttpResponseDecoder {
    @Override
    protected boolean isContentAlwaysEmpty(HttpMessage response) {
      return calls.element().request.endpoint().verb().equals("HEAD");
    }
  }

  @Override
  public void write(Channel channel, Call call) {
    calls.add(call);
    Call.Request request = call.request;
    StringBuilder head = new StringBuilder(request.endpoint().verb() + " " + request.target());
    head.append(
        " HTTP/1.1\r\nhost: 127.0.0.1\r\ncontent-length: " + request.body().readableBytes());
    request.headers().forEach((name, value) -> head.append("\r\n" + name + ": " + value));
    ByteBuf first = Unpooled.copiedBuffer(head.append("\r\n\r\n"), UTF_8);
    ByteBuf body = request.body().retainedSlice();
    if (behavior == Behavior.SLOW_REQUEST) {
      ByteBuf last = body.isReadable() ? body : first;
      last.writerIndex(last.writerIndex() - 1);
    }
    ChannelFuture unused = channel.write(first);
    unused = channel.write(body);
  }

  @Override
  protected void channelRead0(ChannelHandlerContext context, HttpObject part) {
    if (part instanceof HttpResponse response) {
      calls.element().head(response.status().code());
    }
    if (part instanceof HttpContent content) {
      calls.element().data(content.content());
    }
    if (part instanceof LastHttpContent) {
      calls.remove().end();
    }
  }

  @Override
  public void channelInactive(ChannelHandlerContext context) {
    calls.forEach(call -> call.outcome.complete(DISCONNECTED));
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
    ChannelFuture unused = context.close();
  }
}
