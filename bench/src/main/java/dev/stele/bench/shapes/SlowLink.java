// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.shapes;

import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/** A TCP proxy on loopback that lets each connection receive 1 Mbit/s. */
final class SlowLink {
  private static final long TICK_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
  private static final int BYTES_PER_TICK = 12_500;

  private record Direction(SocketChannel from, SocketChannel to, ByteBuffer buffer) {}

  private final InetSocketAddress server;
  private final ServerSocketChannel listener = ServerSocketChannel.open();
  private final List<Direction> directions = new ArrayList<>();

  /**
   * @param server {@code host:port}
   */
  SlowLink(String server) throws IOException {
    int colon = server.lastIndexOf(':');
    this.server =
        new InetSocketAddress(
            server.substring(0, colon), Integer.parseInt(server.substring(colon + 1)));
    listener
        .bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 1_024)
        .configureBlocking(false);
  }

  InetSocketAddress address() {
    return (InetSocketAddress) listener.socket().getLocalSocketAddress();
  }

  /** Forwards what is due, and waits until more is. */
  void tick() {
    forward();
    LockSupport.parkNanos(TICK_NANOS);
  }

  private synchronized void forward() {
    try {
      for (SocketChannel client = listener.accept(); client != null; client = listener.accept()) {
        SocketChannel upstream = SocketChannel.open(server);
        client.configureBlocking(false);
        upstream.configureBlocking(false);
        directions.add(new Direction(client, upstream, ByteBuffer.allocate(BYTES_PER_TICK)));
        directions.add(new Direction(upstream, client, ByteBuffer.allocate(BYTES_PER_TICK)));
      }
    } catch (IOException unreachable) {
      // The clients see their connections close, and report that.
      close();
    }
    directions.removeIf(direction -> !copy(direction));
  }

  private static boolean copy(Direction direction) {
    try {
      if (direction.from.read(direction.buffer) >= 0) {
        direction.to.write(direction.buffer.flip());
        direction.buffer.compact();
        return true;
      }
    } catch (IOException reset) {
      // Passed on like an orderly close.
    }
    closeQuietly(direction.from);
    closeQuietly(direction.to);
    return false;
  }

  synchronized void close() {
    closeQuietly(listener);
    directions.forEach(direction -> closeQuietly(direction.from));
  }

  private static void closeQuietly(Closeable socket) {
    try {
      socket.close();
    } catch (IOException alreadyBroken) {
      // It is closed anyway.
    }
  }
}
