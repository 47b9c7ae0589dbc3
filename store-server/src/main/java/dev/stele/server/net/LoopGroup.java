// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.net;

import dev.stele.server.common.WorkerThread;
import io.netty.channel.Channel;
import io.netty.channel.IoEventLoop;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.epoll.EpollSocketChannel;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.util.concurrent.Executor;
import java.util.concurrent.locks.LockSupport;

/**
 * Event loops that report an error and continue. Netty's would end without telling anybody, and
 * leave their sockets open, so the node could neither stop nor restart on the same ports.
 */
public final class LoopGroup extends MultiThreadIoEventLoopGroup {
  private static final long RETRY_NANOS = 100_000_000;

  /**
   * @param name prefix of the names of the threads
   */
  public LoopGroup(String name, int threads, IoHandlerFactory pollers) {
    super(
        threads,
        new DefaultThreadFactory(
            name, true, Thread.NORM_PRIORITY, Thread.currentThread().getThreadGroup()),
        pollers);
  }

  /** The fastest poller of this platform. */
  public static IoHandlerFactory pollers() {
    return Epoll.isAvailable() ? EpollIoHandler.newFactory() : NioIoHandler.newFactory();
  }

  /** The type of outgoing connection that works with {@link #pollers}. */
  public static Class<? extends Channel> clientChannel() {
    return Epoll.isAvailable() ? EpollSocketChannel.class : NioSocketChannel.class;
  }

  @Override
  protected IoEventLoop newChild(Executor threads, IoHandlerFactory pollers, Object... unused) {
    return new RestingLoop(this, threads, pollers) {
      @Override
      protected void run() {
        while (true) {
          try {
            super.run();
            // Netty closes no channel if the shutdown begins while the loop runs its tasks.
            ioHandler().prepareToDestroy();
            return;
          } catch (RuntimeException | Error e) {
            WorkerThread.report(e);
            if (isShutdown()) {
              return;
            }
            LockSupport.parkNanos(RETRY_NANOS);
          }
        }
      }
    };
  }
}
