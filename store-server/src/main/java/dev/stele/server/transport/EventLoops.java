// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport;

import dev.stele.server.net.LoopGroup;
import io.netty.channel.ChannelHandler;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.ServerChannel;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollServerSocketChannel;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.util.concurrent.EventExecutor;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/** The threads that read and write the connections, of clients and to other nodes. */
public final class EventLoops implements AutoCloseable {
  private static final long CLOSE_TIMEOUT_MILLIS = 2_000;

  private final LoopGroup group;

  /**
   * @param name prefix of the names of the threads
   */
  public EventLoops(String name, int threads) {
    IoHandlerFactory pollers = LoopGroup.pollers();
    group = new LoopGroup(name, threads, loop -> new FairIoHandler(pollers.newHandler(loop)));
  }

  public LoopGroup group() {
    return group;
  }

  /** Runs {@code task} after the I/O of the current loop's turn, or else on any loop. */
  public void executeAfterTurn(Runnable task) {
    for (EventExecutor loop : group) {
      if (loop.inEventLoop()) {
        loop.execute(task);
        return;
      }
    }
    group.execute(task);
  }

  /** Runs tasks later. They must not block. */
  public ScheduledExecutorService timer() {
    return group;
  }

  /** Creates a listening channel. */
  public ServerChannel serverChannel() {
    return Epoll.isAvailable() ? new EpollServerSocketChannel() : new NioServerSocketChannel();
  }

  /** Creates a listening channel; {@code acceptor} handles each new connection first. */
  public ServerChannel serverChannel(ChannelHandler acceptor) {
    ServerChannel channel = serverChannel();
    channel.pipeline().addLast(acceptor);
    return channel;
  }

  @Override
  public void close() {
    group
        .shutdownGracefully(0, CLOSE_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS)
        .awaitUninterruptibly(CLOSE_TIMEOUT_MILLIS);
  }
}
