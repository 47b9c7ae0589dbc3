// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.application;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.server.ServerCnxnFactory;
import org.apache.zookeeper.server.ZooKeeperServer;

/** The application on Curator and ZooKeeper. */
public final class CuratorApplication extends Application {
  private static final int MAX_CONNECTIONS = 60;

  public static void main(String[] arguments) {
    new CuratorApplication().run(arguments);
  }

  @Override
  void embed(Path data, int port) throws IOException, InterruptedException {
    InetSocketAddress address = new InetSocketAddress(InetAddress.getLoopbackAddress(), port);
    ServerCnxnFactory.createFactory(address, MAX_CONNECTIONS)
        .startup(
            new ZooKeeperServer(data.toFile(), data.toFile(), ZooKeeperServer.DEFAULT_TICK_TIME));
  }

  @Override
  Session connect(String endpoints) {
    CuratorFramework store = CuratorFrameworkFactory.newClient(endpoints, new RetryNTimes(20, 100));
    store.start();
    return new Session() {
      @Override
      public void put() throws Exception {
        store.create().forPath("/bench", new byte[1]);
      }

      @Override
      public AutoCloseable lock() throws Exception {
        InterProcessMutex mutex = new InterProcessMutex(store, "/bench-lock");
        mutex.acquire();
        return mutex::release;
      }
    };
  }
}
