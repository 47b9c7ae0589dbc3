// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import dev.stele.server.core.model.Reason;
import dev.stele.server.transport.Connection;
import io.netty.channel.Channel;
import io.netty.channel.ChannelException;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.epoll.EpollSocketChannel;
import io.netty.channel.epoll.EpollTcpInfo;
import java.time.Duration;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;

/** One accepted connection, in either version of HTTP. Used on its event loop unless noted. */
final class Link {
  private static final long TICK_MILLIS = 500;

  final Channel channel;
  final Connection connection;
  final HttpRuntime runtime;
  final PartialInput partialInput;

  /** Whether HTTP/2 has told the client to start no more calls. */
  boolean closing;

  private boolean flushIsDue;
  private long millisSinceSent;
  private long kernelSends;

  Link(Channel channel, HttpRuntime runtime) {
    this.channel = channel;
    this.connection = Connection.of(channel);
    this.runtime = runtime;
    partialInput = new PartialInput(connection);
  }

  long largestReservation() {
    return connection.budget().largestReservation();
  }

  long nanos() {
    return runtime.ticker.nanos();
  }

  boolean hasPassed(Duration time, long sinceNanos) {
    return nanos() - sinceNanos >= time.toNanos();
  }

  /**
   * Runs {@code task} on the event loop, after all earlier ones. Any thread. A loop that has
   * stopped drops it: its connections are closed, and their calls cancelled.
   */
  void execute(Runnable task) {
    try {
      connection.executeInTurn(task);
    } catch (RejectedExecutionException stopped) {
      // See above.
    }
  }

  /** As {@link #execute}, but ahead of the waiting tasks: for one that holds unreserved memory. */
  void executeOutOfTurn(Runnable task) {
    try {
      channel.eventLoop().execute(task);
    } catch (RejectedExecutionException stopped) {
      // See above.
    }
  }

  /**
   * Runs {@code check} regularly while the connection is open, unless it waits for its turn: then
   * the node is slow, not the client.
   */
  ScheduledFuture<?> every(Runnable check) {
    Runnable unlessWaiting =
        () -> {
          if (!connection.isWaiting()) {
            checkSocket();
            check.run();
          }
        };
    ScheduledFuture<?> timer =
        channel
            .eventLoop()
            .scheduleWithFixedDelay(unlessWaiting, TICK_MILLIS, TICK_MILLIS, TimeUnit.MILLISECONDS);
    ChannelFuture unused = channel.closeFuture().addListener(closed -> timer.cancel(false));
    return timer;
  }

  /**
   * The kernel accepts more output only after a third of its buffer, which may be megabytes, has
   * left. Until then, only its own statistics show that a slow client is reading.
   */
  private void checkSocket() {
    if (channel.isWritable()
        || !channel.isActive()
        || !(channel instanceof EpollSocketChannel tcp)) {
      return;
    }
    try {
      EpollTcpInfo info = tcp.tcpInfo();
      if (info.lastDataSent() < millisSinceSent + TICK_MILLIS / 2
          && info.lastDataSent() != millisSinceSent
          && info.retransmits() == 0) {
        kernelSends++;
      }
      millisSinceSent = info.lastDataSent();
    } catch (ChannelException unsupported) {
      // Progress then shows in larger steps.
    }
  }

  /** A number that changes when the client reads from a full socket. */
  long sentMarker() {
    ChannelOutboundBuffer unsent = channel.unsafe().outboundBuffer();
    return (kernelSends << Integer.SIZE) + (unsent == null ? 0 : unsent.currentProgress());
  }

  /** Flushes after the tasks that are queued now, so that their writes share a system call. */
  void flushSoon() {
    if (!flushIsDue) {
      flushIsDue = true;
      execute(() -> {
        flushIsDue = false;
        channel.flush();
      });
    }
  }

  /** Counts a rejected request. */
  void rejected(Reason reason) {
    runtime.rejected(reason);
    connection.stats().rejected();
  }

  /** Closes the connection at once, and drops what is not written yet. */
  static void cut(Channel channel) {
    channel.unsafe().close(channel.voidPromise());
  }
}
