// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import dev.stele.server.transport.ConnectionLimiter;
import dev.stele.server.transport.EventLoops;
import dev.stele.server.transport.TransportLimits;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollChannelOption;
import io.netty.channel.group.ChannelGroup;
import io.netty.channel.group.ChannelGroupFuture;
import io.netty.channel.group.DefaultChannelGroup;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.concurrent.TimeUnit;

/** Listens on one port, and serves a {@link Site} on the node's event loops. Thread-safe. */
public final class SiteListener {
  /** HTTP/1.1 has no pings, so TCP probes find the clients that vanished during a watch. */
  private static final int TCP_PROBE_SECONDS = 10;

  private static final int TCP_PROBES = 3;
  private static final long UNBIND_MILLIS = 1_000;

  private final Channel listener;
  private final ChannelGroup connections;

  private SiteListener(Channel listener, ChannelGroup connections) {
    this.listener = listener;
    this.connections = connections;
  }

  /**
   * Starts to listen.
   *
   * @param acceptor admits each new connection: see {@link ConnectionLimiter#acceptor}
   * @throws IOException when the address cannot be bound
   */
  public static SiteListener start(
      InetSocketAddress address,
      Site site,
      ChannelHandler acceptor,
      EventLoops loops,
      HttpRuntime runtime)
      throws IOException {
    Dispatcher dispatcher = new Dispatcher(site);
    ChannelGroup connections = new DefaultChannelGroup(loops.group().next(), true);
    ServerBootstrap bootstrap =
        new ServerBootstrap()
            .group(loops.group())
            .channelFactory(() -> loops.serverChannel(acceptor))
            .childOption(ChannelOption.WRITE_BUFFER_WATER_MARK, TransportLimits.WRITE_BUFFERS)
            .childOption(ChannelOption.SO_KEEPALIVE, true)
            .childHandler(
                new ChannelInitializer<>() {
                  @Override
                  protected void initChannel(Channel channel) {
                    channel.config().setRecvByteBufAllocator(TransportLimits.readBuffers());
                    Link link = new Link(channel, runtime);
                    channel
                        .pipeline()
                        .addLast(link.partialInput, new ProtocolSwitch(link, dispatcher));
                    connections.add(channel);
                  }
                });
    if (Epoll.isAvailable()) {
      bootstrap
          .childOption(EpollChannelOption.TCP_KEEPIDLE, (int) TransportLimits.KEEPALIVE.toSeconds())
          .childOption(EpollChannelOption.TCP_KEEPINTVL, TCP_PROBE_SECONDS)
          .childOption(EpollChannelOption.TCP_KEEPCNT, TCP_PROBES);
    }
    ChannelFuture bound = bootstrap.bind(address).awaitUninterruptibly();
    if (!bound.isSuccess()) {
      throw new IOException(bound.cause().getMessage(), bound.cause());
    }
    return new SiteListener(bound.channel(), connections);
  }

  public int port() {
    return ((InetSocketAddress) listener.localAddress()).getPort();
  }

  /** Stops listening, and closes each connection when its calls have ended. */
  public void shutdown() {
    listener.close().awaitUninterruptibly(UNBIND_MILLIS);
    ChannelGroupFuture unused = connections.close();
  }

  /** Waits until all connections are closed. Returns false on timeout. */
  public boolean awaitTermination(long nanos) throws InterruptedException {
    return connections.isEmpty() || connections.newCloseFuture().await(nanos, TimeUnit.NANOSECONDS);
  }

  /** Closes the remaining connections at once. */
  public void shutdownNow() {
    connections.forEach(channel -> channel.eventLoop().execute(() -> Link.cut(channel)));
  }
}
