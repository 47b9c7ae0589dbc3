// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import static dev.stele.server.api.etcd.EtcdCaller.MAX_WAIT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.server.boot.StoreServer;
import dev.stele.server.testing.LocalCluster;
import io.grpc.StatusRuntimeException;
import java.util.Map;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A removed node receives no more entries, so its calls must not wait until it applies them. */
@Tag("integration")
final class RemovedNodeTest {
  @Test
  void aWriteThatSucceedsDuringTheRemovalIsAcknowledged() throws Exception {
    try (LocalCluster cluster =
        LocalCluster.start(1, Map.of("etcd.listen", LocalCluster.FREE_PORT))) {
      int second = cluster.add(MAX_WAIT);
      StoreServer removed = cluster.node(second);
      assertThat(removed.awaitReady(MAX_WAIT)).isTrue();
      AtomicLong acknowledged = new AtomicLong();
      try (EtcdStubs there = new EtcdStubs(cluster.etcdEndpoints().get(second));
          EtcdCaller leader = new EtcdCaller(cluster, 0)) {
        FutureTask<StatusRuntimeException> writer =
            new FutureTask<>(() -> putUntilFailure(there, acknowledged));
        new Thread(writer, "writer").start();
        await().atMost(MAX_WAIT).until(() -> acknowledged.get() > 0);

        cluster.remove(second, MAX_WAIT);
        StatusRuntimeException failure = writer.get(MAX_WAIT.toSeconds(), TimeUnit.SECONDS);
        removed.awaitStopped();

        assertThat(leader.list("counter").getKvs(0).getVersion())
            .as("the puts before %s", failure)
            .isEqualTo(acknowledged.get());
      }
    }
  }

  private static StatusRuntimeException putUntilFailure(EtcdStubs node, AtomicLong acknowledged) {
    try {
      while (true) {
        node.kv().put(EtcdStubs.put("counter", "").build());
        acknowledged.incrementAndGet();
      }
    } catch (StatusRuntimeException failure) {
      return failure;
    }
  }
}
