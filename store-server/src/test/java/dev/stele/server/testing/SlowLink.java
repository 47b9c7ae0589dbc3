// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.testing;

import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.Arrays;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

/**
 * A TCP proxy on loopback that adds a delay. All its connections share one bandwidth towards the
 * target.
 */
final class SlowLink implements AutoCloseable {
  /** Makes up for a thread that woke late. */
  private static final long BURST_NANOS = 50_000_000;

  private final ServerSocket listener = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final Set<Socket> sockets = ConcurrentHashMap.newKeySet();
  private final AtomicLong carried = new AtomicLong();
  private final AtomicLong freeNanos = new AtomicLong(System.nanoTime());
  private final long bytesPerSecond;
  private final long delayNanos;

  SlowLink(int targetPort, long bytesPerSecond, Duration roundTrip) throws IOException {
    this.delayNanos = roundTrip.toNanos() / 2;
    this.bytesPerSecond = bytesPerSecond;
    threads.execute(() -> accept(targetPort));
  }

  String address() {
    return "127.0.0.1:" + listener.getLocalPort();
  }

  /** Bytes that were sent towards the target. */
  long carried() {
    return carried.get();
  }

  private void accept(int targetPort) {
    while (!listener.isClosed()) {
      try {
        connect(listener.accept(), targetPort);
      } catch (IOException | RejectedExecutionException e) {
        // The target is down, or this link is closed.
      }
    }
  }

  private void connect(Socket near, int targetPort) throws IOException {
    Socket far;
    try {
      far = new Socket(InetAddress.getLoopbackAddress(), targetPort);
    } catch (IOException e) {
      near.close();
      throw e;
    }
    near.setTcpNoDelay(true);
    far.setTcpNoDelay(true);
    sockets.add(near);
    sockets.add(far);
    threads.execute(() -> pump(near, far, true));
    threads.execute(() -> pump(far, near, false));
  }

  private void pump(Socket from, Socket to, boolean slow) {
    // One thread, so that the delayed steps keep their order. Its queue is run after the shutdown.
    ScheduledExecutorService wire = Executors.newSingleThreadScheduledExecutor();
    try (InputStream in = from.getInputStream()) {
      byte[] buffer = new byte[(int) (bytesPerSecond / 100)];
      for (int length = in.read(buffer); length >= 0; length = in.read(buffer)) {
        if (slow) {
          pace(length);
        }
        byte[] bytes = Arrays.copyOf(buffer, length);
        Future<?> unused =
            wire.schedule(
                () -> {
                  to.getOutputStream().write(bytes);
                  return null;
                },
                delayNanos,
                TimeUnit.NANOSECONDS);
      }
    } catch (IOException e) {
      // One end has closed the connection.
    } finally {
      Future<?> unused =
          wire.schedule(
              () -> {
                to.close();
                return null;
              },
              delayNanos,
              TimeUnit.NANOSECONDS);
      wire.shutdown();
    }
  }

  private void pace(int bytes) {
    carried.addAndGet(bytes);
    long nanos = bytes * 1_000_000_000L / bytesPerSecond;
    long due =
        freeNanos.updateAndGet(free -> Math.max(free, System.nanoTime() - BURST_NANOS) + nanos);
    LockSupport.parkNanos(due - System.nanoTime());
  }

  @Override
  public void close() throws IOException {
    listener.close();
    threads.shutdownNow();
    for (Socket socket : sockets) {
      socket.close();
    }
  }
}
