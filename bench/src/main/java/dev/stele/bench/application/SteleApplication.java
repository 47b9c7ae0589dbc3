// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.application;

import dev.stele.client.Keys;
import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseOptions;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.DesiredState;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.StoreConfig;
import java.nio.file.Path;
import java.time.Duration;

/** The application on Stele's client. */
public final class SteleApplication extends Application {
  private static final Duration TIMEOUT = Duration.ofMinutes(1);

  public static void main(String[] arguments) {
    new SteleApplication().run(arguments);
  }

  @Override
  void embed(Path data, int port) throws InterruptedException {
    StoreServer node = StoreServer.start(StoreConfig.builder().dataDir(data).ports(port).build());
    if (!node.awaitReady(TIMEOUT)) {
      throw new IllegalStateException("the embedded node did not become ready");
    }
  }

  @Override
  Session connect(String endpoints) {
    StoreClient store = StoreClient.connect(endpoints);
    return new Session() {
      @Override
      public void put() {
        store.facts().put(Keys.desired("bench"), DesiredState.replicas(1)).join();
      }

      @Override
      public AutoCloseable lock() {
        LeaseOptions options = LeaseOptions.ttl(Duration.ofSeconds(10)).waitingUpTo(TIMEOUT);
        LeaseHandle lease = store.leases().acquire("bench-lock", options).join();
        return () -> lease.release().join();
      }
    };
  }
}
