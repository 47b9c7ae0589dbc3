// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.memory;

import io.netty.bootstrap.Bootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioSocketChannel;
import java.net.InetAddress;
import java.util.concurrent.TimeUnit;

/**
 * Opens raw HTTP connections on loopback, all on one thread. They share request bodies and discard
 * responses, so thousands of large calls cost little CPU and memory.
 */
final class Clients implements AutoCloseable {
  private final EventLoopGroup loop = new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());

  /** One connection. */
  record Connection(Channel channel, Protocol protocol, Greeting greeting)
      implements AutoCloseable {
    Call send(Call.Request request) {
      Call call = new Call(request);
      channel
          .eventLoop()
          .execute(() -> {
            if (channel.isActive()) {
              protocol.write(channel, call);
              channel.flush();
            } else {
              call.outcome.complete(Protocol.DISCONNECTED);
            }
          });
      return call;
    }

    /** Drops the connection without a goodbye. */
    @Override
    public void close() {
      ChannelHandlerContext first = channel.pipeline().firstContext();
      if (first != null) {
        ChannelFuture unused = first.close().awaitUninterruptibly();
      }
    }
  }

  /**
   * Notices a connection that the node closes promptly and without a byte, as it does on accept.
   */
  static final class Greeting extends ChannelInboundHandlerAdapter {
    private static final long PROMPT_NANOS = TimeUnit.SECONDS.toNanos(8);

    private final long startNanos = System.nanoTime();
    private boolean heard;
    private volatile boolean refused;

    @Override
    public void handlerAdded(ChannelHandlerContext context) {
      ChannelFuture unused =
          context
              .channel()
              .closeFuture()
              .addListener(
                  closed -> refused = !heard && System.nanoTime() - startNanos < PROMPT_NANOS);
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object bytes) {
      heard = true;
      context.fireChannelRead(bytes);
    }

    boolean wasRefused() {
      return refused;
    }
  }

  /** The client side of one connection. Used on the event loop. */
  interface Protocol {
    String DISCONNECTED = "DISCONNECTED";

    ChannelHandler handler();

    void write(Channel channel, Call call);
  }

  /**
   * @param firstPort of the node
   */
  Connection connect(int firstPort, Endpoint.Listener listener, boolean http1, Behavior behavior) {
    Protocol protocol =
        http1 || listener == Endpoint.Listener.METRICS
            ? new Http1Client(behavior)
            : new Http2Client(behavior);
    Greeting greeting = new Greeting();
    Bootstrap bootstrap =
        new Bootstrap()
            .group(loop)
            .channel(NioSocketChannel.class)
            // No port stays in TIME_WAIT, and the node sees the end even if it does not read.
            .option(ChannelOption.SO_LINGER, 0)
            .handler(
                new ChannelInitializer<>() {
                  @Override
                  protected void initChannel(Channel channel) {
                    channel.pipeline().addLast(greeting, protocol.handler());
                  }
                });
    if (behavior.isSlow()) {
      bootstrap.option(ChannelOption.SO_RCVBUF, 16 << 10);
    }
    Channel channel =
        bootstrap
            .connect(InetAddress.getLoopbackAddress(), firstPort + listener.offset)
            .awaitUninterruptibly()
            .channel();
    return new Connection(channel, protocol, greeting);
  }

  /** Waits until the calls that were sent so far have been handed to their connections. */
  void drain() {
    var unused = loop.submit(() -> {}).syncUninterruptibly();
  }

  @Override
  public void close() {
    var unused = loop.shutdownGracefully(0, 5, TimeUnit.SECONDS).syncUninterruptibly();
  }
}
