// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.net;

import io.netty.channel.epoll.Epoll;
import io.netty.channel.unix.DomainSocketAddress;
import io.netty.channel.unix.Socket;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;

/** Sends to systemd's notification socket. The JDK has no Unix datagram sockets, but Netty does. */
public final class SystemdSocket {
  private SystemdSocket() {}

  /**
   * @param address the value of {@code NOTIFY_SOCKET}: a path, or {@code @} and an abstract name
   */
  public static void send(String address, String message) throws IOException {
    if (!Epoll.isAvailable()) {
      throw new IOException("Netty's native library is not available", Epoll.unavailabilityCause());
    }
    byte[] bytes = message.getBytes(StandardCharsets.UTF_8);
    ByteBuffer buffer = ByteBuffer.allocateDirect(bytes.length).put(bytes);
    Socket socket = Socket.newSocketDomainDgram();
    try {
      socket.connect(new DomainSocketAddress(address.replaceFirst("^@", "\0")));
      if (socket.write(buffer, 0, bytes.length) != bytes.length) {
        throw new IOException("the queue of " + address + " is full");
      }
    } finally {
      socket.close();
    }
  }
}
