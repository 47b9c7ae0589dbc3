// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import dev.stele.server.common.WorkerThread;
import dev.stele.server.net.LoopGroup;
import dev.stele.server.net.RestingLoop;
import dev.stele.tls.HostResolver;
import io.netty.bootstrap.Bootstrap;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFactory;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoop;
import io.netty.channel.ServerChannel;
import io.netty.channel.WriteBufferWaterMark;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollServerSocketChannel;
import io.netty.channel.epoll.EpollSocketChannel;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.util.concurrent.FastThreadLocalThread;
import io.netty.util.concurrent.ThreadPerTaskExecutor;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * The threads of a node's transport: an event loop for its own requests, one for those of other
 * nodes, and a few threads for work that may block. There are two loops because Ratis may let a
 * request wait until an election of this node has ended, and that election waits for answers.
 */
final class TransportThreads {
  /** Threads for requests that may block, and for DNS lookups. */
  private static final int BLOCKING_THREADS = 4;

  /** The queue capacity of those threads; further tasks are rejected. */
  static final int MAX_BLOCKED = 1_024;

  /** Threads for {@link Inquiries}, which must neither delay votes nor wait for them. */
  private static final int MAX_INQUIRY_THREADS = 32;

  private static final int IDLE_SECONDS = 5;

  private static final int BACKLOG = 128;
  private static final int CLOSE_SECONDS = 5;

  /** The unsent bytes on a connection at which a pipeline pauses and resumes. */
  private static final WriteBufferWaterMark UNSENT = new WriteBufferWaterMark(1 << 20, 4 << 20);

  private final EventLoop asking;
  private final EventLoop asked;
  private final ThreadPoolExecutor blocking;
  private final ThreadPoolExecutor inquiring;
  private final int connectMillis;

  /** An event loop that ends after an error leaves its sockets open. */
  private final Set<Channel> open = ConcurrentHashMap.newKeySet();

  private volatile boolean closing;

  TransportThreads(String selfId, long connectNanos) {
    connectMillis = (int) TimeUnit.NANOSECONDS.toMillis(connectNanos);
    asking = loop("stele-raft-out-" + selfId);
    asked = loop("stele-raft-in-" + selfId);
    AtomicInteger count = new AtomicInteger();
    blocking =
        new ThreadPoolExecutor(
            BLOCKING_THREADS,
            BLOCKING_THREADS,
            IDLE_SECONDS,
            TimeUnit.SECONDS,
            new LinkedBlockingQueue<>(MAX_BLOCKED),
            WorkerThread.daemons(() -> "stele-raft-work" + count.incrementAndGet() + "-" + selfId));
    blocking.allowCoreThreadTimeOut(true);
    inquiring =
        new ThreadPoolExecutor(
            0,
            MAX_INQUIRY_THREADS,
            IDLE_SECONDS,
            TimeUnit.SECONDS,
            new SynchronousQueue<>(),
            WorkerThread.daemons(() -> "stele-raft-ask" + count.incrementAndGet() + "-" + selfId));
  }

  /** Netty only logs an error that ends an event loop, so the thread reports its own end. */
  private EventLoop loop(String name) {
    ThreadGroup node = Thread.currentThread().getThreadGroup();
    ThreadFactory threads =
        loop -> {
          // Netty's allocator needs no lock on this type of thread.
          Thread thread = new FastThreadLocalThread(node, () -> runUntilClosed(loop), name);
          thread.setDaemon(true);
          return thread;
        };
    return new RestingLoop(null, new ThreadPerTaskExecutor(threads), LoopGroup.pollers()) {
      @Override
      protected void run() {
        super.run();
        // Netty closes no channel if the shutdown begins while the loop runs its tasks.
        for (Channel channel : open) {
          if (channel.isRegistered() && channel.eventLoop().inEventLoop()) {
            channel.unsafe().close(channel.unsafe().voidPromise());
          }
        }
      }
    };
  }

  private void runUntilClosed(Runnable loop) {
    loop.run();
    if (!closing) {
      throw new IllegalStateException("the event loop ended after an error");
    }
  }

  private <C extends Channel> C tracked(C channel) {
    open.add(channel);
    ChannelFuture unused = channel.closeFuture().addListener(closed -> open.remove(channel));
    return channel;
  }

  /** The event loop for all requests of this node. */
  EventLoop asking() {
    return asking;
  }

  /** The event loop for all requests of other nodes. */
  EventLoop asked() {
    return asked;
  }

  /**
   * Runs {@code task}, which may block.
   *
   * @throws RejectedExecutionException when too many wait, or this is closed
   */
  void block(Runnable task) {
    blocking.execute(task);
  }

  /** Like {@link #block}, for a step of {@link Inquiries}. */
  void inquire(Runnable task) {
    inquiring.execute(task);
  }

  Bootstrap client() {
    ChannelFactory<Channel> sockets =
        () -> tracked(Epoll.isAvailable() ? new EpollSocketChannel() : new NioSocketChannel());
    return new Bootstrap()
        .group(asking)
        .channelFactory(sockets)
        .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, connectMillis)
        .option(ChannelOption.TCP_NODELAY, true)
        .option(ChannelOption.SO_KEEPALIVE, true)
        .option(ChannelOption.WRITE_BUFFER_WATER_MARK, UNSENT);
  }

  ServerBootstrap server() {
    ChannelFactory<ServerChannel> listeners =
        () ->
            tracked(
                Epoll.isAvailable()
                    ? new EpollServerSocketChannel()
                    : new NioServerSocketChannel());
    return new ServerBootstrap()
        .group(asked)
        .channelFactory(listeners)
        .handler(
            new ChannelInboundHandlerAdapter() {
              @Override
              public void channelRead(ChannelHandlerContext context, Object accepted) {
                context.fireChannelRead(tracked((Channel) accepted));
              }
            })
        .option(ChannelOption.SO_BACKLOG, BACKLOG)
        .option(ChannelOption.SO_REUSEADDR, true)
        .childOption(ChannelOption.TCP_NODELAY, true)
        .childOption(ChannelOption.SO_KEEPALIVE, true);
  }

  /** Stops all threads, and drops tasks that have not started. Blocks for a few seconds at most. */
  void close() {
    closing = true;
    blocking.shutdownNow();
    inquiring.shutdownNow();
    Future<?> unusedAskingEnd = asking.shutdownGracefully(0, CLOSE_SECONDS, TimeUnit.SECONDS);
    Future<?> unusedAskedEnd = asked.shutdownGracefully(0, CLOSE_SECONDS, TimeUnit.SECONDS);
    try {
      boolean unusedAsking = asking.awaitTermination(CLOSE_SECONDS, TimeUnit.SECONDS);
      boolean unusedAsked = asked.awaitTermination(CLOSE_SECONDS, TimeUnit.SECONDS);
      boolean unusedBlocking = blocking.awaitTermination(CLOSE_SECONDS, TimeUnit.SECONDS);
      boolean unusedInquiring = inquiring.awaitTermination(CLOSE_SECONDS, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    if (asking.isTerminated() && asked.isTerminated()) {
      open.stream().filter(Channel::isOpen).forEach(left -> left.unsafe().closeForcibly());
    }
  }

  /** An address as written in the configuration; an IPv6 host is in brackets. */
  record HostPort(String host, int port) {
    static HostPort of(String address) {
      int colon = address.lastIndexOf(':');
      return new HostPort(
          address.substring(0, colon), Integer.parseInt(address.substring(colon + 1)));
    }

    /** Looks the host up; blocks. */
    InetSocketAddress resolve() {
      return HostResolver.SYSTEM.socketAddress(host, port);
    }

    /** The same for the threads that also serve votes, which a lookup must not occupy for long. */
    InetSocketAddress resolveQuickly() {
      return resolve(HostResolver.SHORT_WAIT);
    }

    InetSocketAddress resolve(Duration maxWait) {
      return HostResolver.SYSTEM.socketAddress(host, port, maxWait);
    }
  }
}
