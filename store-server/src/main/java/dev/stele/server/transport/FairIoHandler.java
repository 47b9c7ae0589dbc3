// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport;

import dev.stele.server.port.Ticker;
import io.netty.channel.Channel;
import io.netty.channel.IoEvent;
import io.netty.channel.IoHandle;
import io.netty.channel.IoHandler;
import io.netty.channel.IoHandlerContext;
import io.netty.channel.IoRegistration;
import io.netty.channel.epoll.EpollIoHandle;
import io.netty.channel.nio.NioIoHandle;
import io.netty.channel.unix.FileDescriptor;
import java.nio.channels.SelectableChannel;
import java.util.IdentityHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Puts a {@link FairScheduler} between the poll of an event loop and its channels. A socket that
 * must wait is not read, so its bytes stay in the kernel.
 */
final class FairIoHandler implements IoHandler {
  private static final ThreadLocal<FairIoHandler> OF_LOOP = new ThreadLocal<>();

  private final IoHandler poller;
  private final FairScheduler scheduler = new FairScheduler(Ticker.SYSTEM);
  private final IdentityHashMap<Object, Socket> sockets = new IdentityHashMap<>();

  FairIoHandler(IoHandler poller) {
    this.poller = poller;
  }

  /**
   * Schedules the I/O of a registered channel from now on. Call on its event loop. Returns null if
   * that is not one of {@link EventLoops}.
   */
  static FairScheduler.@Nullable Share schedule(Channel channel) {
    FairIoHandler handler = OF_LOOP.get();
    Socket socket = handler == null ? null : handler.sockets.get(channel.unsafe());
    if (socket == null) {
      return null;
    }
    socket.share = handler.scheduler.newShare();
    return socket.share;
  }

  @Override
  public void initialize() {
    OF_LOOP.set(this);
    poller.initialize();
  }

  @Override
  public int run(IoHandlerContext context) {
    scheduler.beginTurn();
    int events = poller.run(scheduler.hasWaiting() ? new NonBlocking(context) : context);
    scheduler.serveWaiting();
    return events;
  }

  @Override
  public IoRegistration register(IoHandle handle) throws Exception {
    Socket socket = handle instanceof NioIoHandle ? new NioSocket(handle) : new EpollSocket(handle);
    return poller.register(socket);
  }

  @Override
  public void wakeup() {
    poller.wakeup();
  }

  @Override
  public boolean isCompatible(Class<? extends IoHandle> type) {
    return poller.isCompatible(type);
  }

  @Override
  public void prepareToDestroy() {
    poller.prepareToDestroy();
  }

  @Override
  public void destroy() {
    while (scheduler.hasWaiting()) {
      scheduler.serveWaiting();
    }
    poller.destroy();
  }

  private record NonBlocking(IoHandlerContext context) implements IoHandlerContext {
    @Override
    public boolean canBlock() {
      return false;
    }

    @Override
    public long delayNanos(long nowNanos) {
      return 0;
    }

    @Override
    public long deadlineNanos() {
      return context.deadlineNanos();
    }
  }

  /** Running it passes the latest readiness event to the channel. */
  private abstract class Socket implements IoHandle, Runnable {
    final IoHandle channel;
    private FairScheduler.@Nullable Share share;
    private @Nullable IoRegistration registration;
    private @Nullable IoEvent event;

    Socket(IoHandle channel) {
      this.channel = channel;
    }

    @Override
    public void handle(IoRegistration registration, IoEvent event) {
      this.registration = registration;
      this.event = event;
      if (share == null) {
        channel.handle(registration, event);
      } else {
        share.runIo(this);
      }
    }

    @Override
    public void run() {
      if (registration != null && registration.isValid()) {
        channel.handle(registration, event);
      }
    }

    @Override
    public void registered() {
      sockets.put(channel, this);
      channel.registered();
    }

    @Override
    public void unregistered() {
      sockets.remove(channel);
      channel.unregistered();
    }

    @Override
    public void close() throws Exception {
      channel.close();
    }
  }

  private final class EpollSocket extends Socket implements EpollIoHandle {
    EpollSocket(IoHandle channel) {
      super(channel);
    }

    @Override
    public FileDescriptor fd() {
      return ((EpollIoHandle) channel).fd();
    }
  }

  private final class NioSocket extends Socket implements NioIoHandle {
    NioSocket(IoHandle channel) {
      super(channel);
    }

    @Override
    public SelectableChannel selectableChannel() {
      return ((NioIoHandle) channel).selectableChannel();
    }
  }
}
