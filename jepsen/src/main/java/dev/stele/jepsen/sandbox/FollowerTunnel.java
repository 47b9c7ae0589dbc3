// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.sandbox;

import dev.stele.server.testing.proxy.TcpProxy;
import dev.stele.server.testing.proxy.TcpProxy.Route;
import java.io.Closeable;
import java.io.IOException;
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

  private final SandboxCluster cluster;
  private final Supplier<String> leader;
  private final TcpProxy proxy;
  private volatile boolean closed;
  private volatile ServerNode target;

  private FollowerTunnel(SandboxCluster cluster, Supplier<String> leader) throws IOException {
    this.cluster = cluster;
    this.leader = leader;
    this.target = cluster.nodes().stream().filter(this::follows).findFirst().orElseThrow();
    this.proxy =
        new TcpProxy(
            () -> Route.to(cluster.network().host(target.number()) + ":" + Network.API_PORT));
  }

  /**
   * Opens a tunnel.
   *
   * @param leader the id of the latest leader
   */
  public static FollowerTunnel open(SandboxCluster cluster, Supplier<String> leader)
      throws IOException {
    FollowerTunnel tunnel = new FollowerTunnel(cluster, leader);
    Thread mover = new Thread(tunnel::stayAtAFollower, "follower-tunnel");
    mover.setDaemon(true);
    mover.start();
    return tunnel;
  }

  /** {@code host:port}. */
  public String endpoint() {
    return proxy.address();
  }

  private boolean follows(ServerNode node) {
    return !node.id().equals(leader.get());
  }

  private void stayAtAFollower() {
    while (!closed) {
      if (!follows(target) || !target.isReady()) {
        cluster.nodes().stream()
            .filter(node -> node != target && follows(node) && node.isReady())
            .findFirst()
            .ifPresent(next -> {
              target = next;
              proxy.disconnect();
            });
      }
      LockSupport.parkNanos(CHECK_EVERY_NANOS);
    }
  }

  @Override
  public void close() {
    closed = true;
    proxy.close();
  }
}
