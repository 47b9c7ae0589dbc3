// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.liveness;

import java.io.Closeable;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/** Clients that keep a connection each to one node, and reconnect when it is closed. */
final class Crowd implements Closeable {
  private static final int CONNECT_MILLIS = 1_000;

  /** Shorter than a node's timeouts for idle connections. */
  private static final long REQUEST_EVERY_SECONDS = 5;

  private static final byte[] REQUEST =
      "GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n".getBytes(StandardCharsets.US_ASCII);

  private final InetSocketAddress address;
  private final Socket[] clients;
  private final CountDownLatch closed = new CountDownLatch(1);
  private final Thread thread = new Thread(this::run, "crowd");

  /** Returns once each client has tried to connect. */
  Crowd(InetSocketAddress address, int size) {
    this.address = address;
    this.clients = new Socket[size];
    request();
    thread.setDaemon(true);
    thread.start();
  }

  private void run() {
    try {
      while (!closed.await(REQUEST_EVERY_SECONDS, TimeUnit.SECONDS)) {
        request();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Stops at the first client that cannot connect, because the others would wait as long. */
  private void request() {
    for (int i = 0; i < clients.length && closed.getCount() > 0; i++) {
      if (clients[i] != null && isServed(clients[i])) {
        continue;
      }
      try {
        if (clients[i] != null) {
          clients[i].close();
        }
        clients[i] = new Socket();
        clients[i].connect(address, CONNECT_MILLIS);
      } catch (IOException unreachable) {
        return;
      }
      boolean unused = isServed(clients[i]);
    }
  }

  private static boolean isServed(Socket client) {
    try {
      client.getInputStream().skipNBytes(client.getInputStream().available());
      client.getOutputStream().write(REQUEST);
      return true;
    } catch (IOException closedByNode) {
      return false;
    }
  }

  @Override
  public void close() throws IOException {
    closed.countDown();
    try {
      thread.join();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("interrupted while the clients disconnect", e);
    }
    for (Socket client : clients) {
      if (client != null) {
        client.close();
      }
    }
  }
}
