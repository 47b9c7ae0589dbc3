// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.net;

import io.netty.channel.IoEventLoopGroup;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.SingleThreadIoEventLoop;
import java.time.Duration;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/** An event loop that sleeps while it has no timer. Netty's own loop wakes up every second. */
public class RestingLoop extends SingleThreadIoEventLoop {
  /** I/O, a task or a new timer ends the sleep earlier. */
  static final long REST_NANOS = Duration.ofSeconds(10).toNanos();

  public RestingLoop(@Nullable IoEventLoopGroup group, Executor threads, IoHandlerFactory pollers) {
    super(group, threads, pollers);
  }

  @Override
  protected long delayNanos(long nowNanos) {
    return hasTimer() ? super.delayNanos(nowNanos) : REST_NANOS;
  }

  @Override
  protected long deadlineNanos() {
    return hasTimer() ? super.deadlineNanos() : ticker().nanoTime() + REST_NANOS;
  }

  private boolean hasTimer() {
    return nextScheduledTaskDeadlineNanos() != -1;
  }
}
