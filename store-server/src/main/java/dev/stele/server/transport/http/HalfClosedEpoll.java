// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import io.netty.channel.Channel;
import io.netty.channel.epoll.AbstractEpollStreamChannel;
import io.netty.channel.epoll.Native;
import java.lang.reflect.Method;

/**
 * Works around a bug in Netty 4.2.17. A half-closed socket awaits no event, so Netty removes it
 * from epoll, and never adds it again: the first write that fills the socket's buffer fails. Delete
 * this class when {@code Http1ConformanceTest} passes without it.
 */
final class HalfClosedEpoll {
  private HalfClosedEpoll() {}

  /**
   * Call on the event loop when the input has ended. The flag for edge triggering keeps the set of
   * events from being empty, and does not make the loop spin after a reset.
   */
  static void keepRegistered(Channel channel) {
    if (channel instanceof AbstractEpollStreamChannel && channel.isActive()) {
      try {
        setFlag().invoke(channel, Native.EPOLLET);
      } catch (ReflectiveOperationException e) {
        throw new IllegalStateException("cannot keep a half-closed connection in epoll", e);
      }
    }
  }

  /** Fails at startup, rather than on a client's connection, if Netty lacks the method. */
  static void verify() {
    Method unused = setFlag();
  }

  private static Method setFlag() {
    try {
      Method method =
          AbstractEpollStreamChannel.class.getSuperclass().getDeclaredMethod("setFlag", int.class);
      method.setAccessible(true);
      return method;
    } catch (NoSuchMethodException e) {
      throw new IllegalStateException(
          "unsupported Netty: use the version that stele-server depends on", e);
    }
  }
}
