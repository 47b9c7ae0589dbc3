// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.sandbox;

import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;

/**
 * One TCP address that leads to one follower. When that node becomes the leader or is not ready,
 * the tunnel drops its connections and moves to another follower that is ready. Thread-safe.
 */
public final class FollowerTunnel implements Closeable {
  /** Where the tunnel listens. The nodes' certificates name it. */
  static final String HOST = "127.0.0.1";

  private static final long CHECK_EVERY_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
  private static final int CONNECT_MILLIS = 1_000;
  private static final int BACKLOG = 256;

  private final SandboxCluster cluster;
  private final Supplier<String> leader;
  private final ServerSocket listening;
  private final ExecutorService threads =
      Executors.newCachedThreadPool(
          task -> {
            Thread thread = new Thread(task, "follower-tunnel");
            thread.setDaemon(true);
            return thread;
          });
  private final Set<Socket> callers = ConcurrentHashMap.newKeySet();
  private volatile ServerNode target;

  private FollowerTunnel(SandboxCluster cluster, Supplier<String> leader) throws IOException {
    this.cluster = cluster;
    this.leader = leader;
    this.target = cluster.nodes().stream().filter(this::follows).findFirst().orElseThrow();
    this.listening = new ServerSocket(0, BACKLOG, InetAddress.getLoopbackAddress());
  }

  /**
   * Opens a tunnel.
   *
   * @param leader the id of the latest leader
   */
  public static FollowerTunnel open(SandboxCluster cluster, Supplier<String> leader)
      throws IOException {
    FollowerTunnel tunnel = new FollowerTunnel(cluster, leader);
    tunnel.threads.execute(tunnel::accept);
    tunnel.threads.execute(tunnel::stayAtAFollower);
    return tunnel;
  }

  /** {@code host:port}. */
  public String endpoint() {
    return HOST + ":" + listening.getLocalPort();
  }

  private boolean follows(ServerNode node) {
    return !node.id().equals(leader.get());
  }

  private void stayAtAFollower() {
    while (!listening.isClosed()) {
      if (!follows(target) || !target.isReady()) {
        cluster.nodes().stream()
            .filter(node -> node != target && follows(node) && node.isReady())
            .findFirst()
            .ifPresent(
                next -> {
                  target = next;
                  callers.forEach(this::drop);
                });
      }
      LockSupport.parkNanos(CHECK_EVERY_NANOS);
    }
  }

  private void accept() {
    try {
      while (true) {
        Socket caller = listening.accept();
        callers.add(caller);
        threads.execute(() -> serve(caller));
      }
    } catch (IOException closed) {
      callers.forEach(this::drop);
      threads.shutdown();
    }
  }

  private void serve(Socket caller) {
    try (Socket node = new Socket()) {
      String host = cluster.network().host(target.number());
      node.connect(new InetSocketAddress(host, Network.API_PORT), CONNECT_MILLIS);
      node.setTcpNoDelay(true);
      caller.setTcpNoDelay(true);
      threads.execute(() -> copy(node, caller, caller));
      copy(caller, node, caller);
    } catch (IOException | RejectedExecutionException unreachable) {
      drop(caller);
    }
  }

  private void copy(Socket from, Socket to, Socket caller) {
    try {
      from.getInputStream().transferTo(to.getOutputStream());
    } catch (IOException broken) {
      // The other side sees the connection end, as without a tunnel.
    }
    drop(caller);
  }

  private void drop(Socket caller) {
    callers.remove(caller);
    try {
      caller.close();
    } catch (IOException closed) {
      // The connection was already broken.
    }
  }

  @Override
  public void close() throws IOException {
    listening.close();
    callers.forEach(this::drop);
  }
}
