// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.replicas;

import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The way to one node, on which the requests of clients are counted: HTTP/2 in plain text, of which
 * each request begins with a HEADERS frame. While the node is down, connections end immediately.
 */
public final class CountedWay implements AutoCloseable {
  private static final int PREFACE_BYTES = 24;
  private static final int FRAME_HEAD_BYTES = 9;
  private static final int HEADERS = 1;
  private static final int BACKLOG = 1_000;

  private final String host;
  private final int port;
  private final ServerSocket server;
  private final Queue<Long> requests = new ConcurrentLinkedQueue<>();
  private final Queue<Long> connections = new ConcurrentLinkedQueue<>();
  private final AtomicLong bytes = new AtomicLong();

  /**
   * Opens one.
   *
   * @param node {@code host:port}
   */
  public CountedWay(String node) throws IOException {
    host = node.substring(0, node.lastIndexOf(':'));
    port = Integer.parseInt(node.substring(node.lastIndexOf(':') + 1));
    server = new ServerSocket(0, BACKLOG, InetAddress.getLoopbackAddress());
    start("accept", this::accept);
  }

  /** Where clients are to go instead. */
  public String address() {
    return "127.0.0.1:" + server.getLocalPort();
  }

  /** When each request came, by {@link System#nanoTime}. */
  public Queue<Long> requests() {
    return requests;
  }

  /** When each connection was opened, also while the node was away. */
  public Queue<Long> connections() {
    return connections;
  }

  /** That the node sent. */
  public long bytes() {
    return bytes.get();
  }

  private interface Work {
    void run() throws IOException;
  }

  private static void start(String name, Work work) {
    Thread thread =
        new Thread(
            () -> {
              try {
                work.run();
              } catch (IOException closed) {
                // One of the two ends is gone, and so is the way between them.
                return;
              }
            },
            "counted-way-" + name);
    thread.setDaemon(true);
    thread.start();
  }

  private void accept() throws IOException {
    while (true) {
      Socket client = server.accept();
      connections.add(System.nanoTime());
      start("up", () -> serve(client));
    }
  }

  private void serve(Socket client) throws IOException {
    try (client;
        Socket node = new Socket(host, port)) {
      node.setTcpNoDelay(true);
      client.setTcpNoDelay(true);
      start("down", () -> down(node, client));
      up(new DataInputStream(client.getInputStream()), node.getOutputStream());
    }
  }

  private void up(DataInputStream in, OutputStream out) throws IOException {
    out.write(in.readNBytes(PREFACE_BYTES));
    byte[] head = new byte[FRAME_HEAD_BYTES];
    while (true) {
      in.readFully(head);
      int length = (head[0] & 0xFF) << 16 | (head[1] & 0xFF) << 8 | (head[2] & 0xFF);
      if (head[3] == HEADERS) {
        requests.add(System.nanoTime());
      }
      byte[] frame = new byte[FRAME_HEAD_BYTES + length];
      System.arraycopy(head, 0, frame, 0, FRAME_HEAD_BYTES);
      in.readFully(frame, FRAME_HEAD_BYTES, length);
      out.write(frame);
    }
  }

  private void down(Socket node, Socket client) throws IOException {
    byte[] buffer = new byte[1 << 14];
    try (client) {
      InputStream in = node.getInputStream();
      OutputStream out = client.getOutputStream();
      for (int read = in.read(buffer); read >= 0; read = in.read(buffer)) {
        bytes.addAndGet(read);
        out.write(buffer, 0, read);
      }
    }
  }

  /** Requests of each second since {@code startNanos}. */
  public static long[] perSecond(Iterable<Long> requests, long startNanos, Duration length) {
    long[] counts = new long[(int) length.toSeconds() + 1];
    for (long request : requests) {
      long second = Duration.ofNanos(request - startNanos).toSeconds();
      if (request >= startNanos && second < counts.length) {
        counts[(int) second]++;
      }
    }
    return counts;
  }

  @Override
  public void close() throws IOException {
    server.close();
  }
}
