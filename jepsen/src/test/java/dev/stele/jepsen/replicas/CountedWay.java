// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.replicas;

import dev.stele.server.testing.proxy.TcpProxy;
import dev.stele.server.testing.proxy.TcpProxy.Route;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/**
 * The way to one node, on which the requests of clients are counted: HTTP/2 in plain text, of which
 * each request begins with a HEADERS frame. While the node is down, connections end immediately.
 */
public final class CountedWay implements AutoCloseable {
  private static final int PREFACE_BYTES = 24;
  private static final int FRAME_HEAD_BYTES = 9;
  private static final int HEADERS = 1;

  private final TcpProxy proxy;
  private final Queue<Long> requests = new ConcurrentLinkedQueue<>();
  private final Queue<Long> connections = new ConcurrentLinkedQueue<>();
  private final AtomicLong bytes = new AtomicLong();

  /**
   * Opens one.
   *
   * @param node {@code host:port}
   */
  public CountedWay(String node) throws IOException {
    proxy =
        new TcpProxy(() -> {
          connections.add(System.nanoTime());
          Route route = Route.to(node);
          route.requests().observe(new FrameParser());
          route.responses().observe(sent -> bytes.addAndGet(sent.remaining()));
          return route;
        });
  }

  /** Where clients are to go instead. */
  public String address() {
    return proxy.address();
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

  private final class FrameParser implements Consumer<ByteBuffer> {
    private final ByteBuffer head = ByteBuffer.allocate(FRAME_HEAD_BYTES);
    private int toSkip = PREFACE_BYTES;

    @Override
    public void accept(ByteBuffer sent) {
      while (sent.hasRemaining()) {
        byte next = sent.get();
        if (toSkip > 0) {
          toSkip--;
        } else if (!head.put(next).hasRemaining()) {
          toSkip = head.getInt(0) >>> 8;
          if (head.get(3) == HEADERS) {
            requests.add(System.nanoTime());
          }
          head.clear();
        }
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
    proxy.close();
  }
}
