// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import dev.stele.proto.etcd.WatchRequest;
import dev.stele.proto.etcd.WatchResponse;
import dev.stele.server.testing.LocalCluster;
import io.grpc.netty.shaded.io.netty.util.ResourceLeakDetector;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;

/**
 * Fails if a node allocates a quarter more for one operation than the constants say. Allocation
 * decides how often the collector runs, and unlike time it repeats on a busy machine.
 */
final class AllocationTest {
  private static final long PUT_BYTES = 27_500;
  private static final long GET_BYTES = 12_300;
  private static final long EVENT_BYTES = 920;

  private static final int WATCHERS = 100;
  private static final int ROUNDS = 8;
  private static final String VALUE = "v".repeat(256);
  private static final ThreadMXBean THREADS = (ThreadMXBean) ManagementFactory.getThreadMXBean();

  private static Set<Thread> threadsOfOtherTests;
  private static ResourceLeakDetector.Level leakDetection;
  private static LocalCluster cluster;
  private static EtcdCaller etcd;

  @BeforeAll
  static void start() throws InterruptedException {
    threadsOfOtherTests = Thread.getAllStackTraces().keySet();
    // As in the launcher. The detector records stack traces.
    leakDetection = ResourceLeakDetector.getLevel();
    ResourceLeakDetector.setLevel(ResourceLeakDetector.Level.DISABLED);
    cluster = LocalCluster.start(1, Map.of("etcd.listen", LocalCluster.FREE_PORT));
    etcd = new EtcdCaller(cluster, 0);
    etcd.put("key", VALUE);
  }

  @AfterAll
  static void stop() {
    etcd.close();
    cluster.close();
    ResourceLeakDetector.setLevel(leakDetection);
  }

  @Test
  void put() throws Throwable {
    assertAllocates(PUT_BYTES, 200, 1, () -> etcd.put("key", VALUE));
  }

  @Test
  void get() throws Throwable {
    assertAllocates(
        GET_BYTES,
        400,
        1,
        () -> assertThat(etcd.kv().range(EtcdStubs.get("key").build()).getCount()).isOne());
  }

  @Test
  void watchEvent() throws Throwable {
    List<EtcdCaller> clients = new ArrayList<>();
    List<OpenCall<WatchRequest, WatchResponse>> watches = new ArrayList<>();
    try {
      for (int i = 0; i < WATCHERS; i++) {
        // On a shared connection, timing would decide how many events share a write.
        clients.add(new EtcdCaller(cluster, 0));
        watches.add(
            clients.get(i).watch().send(EtcdCaller.createWatch(EtcdCaller.prefix("watched"))));
        assertThat(watches.get(i).next().getCreated()).isTrue();
      }
      assertAllocates(
          EVENT_BYTES,
          20,
          WATCHERS,
          () -> {
            etcd.put("watched", VALUE);
            for (OpenCall<WatchRequest, WatchResponse> watch : watches) {
              assertThat(watch.next().getEventsCount()).isOne();
            }
          });
    } finally {
      watches.forEach(OpenCall::close);
      clients.forEach(EtcdCaller::close);
    }
  }

  /** The best round counts: warm-up and background work only add to a result. */
  private static void assertAllocates(
      long expected, int steps, int operationsPerStep, Executable step) throws Throwable {
    long limit = expected + expected / 4;
    long least = Long.MAX_VALUE;
    for (int round = 0; round < ROUNDS && least > limit; round++) {
      Map<Long, Long> before = allocatedByNode();
      for (int i = 0; i < steps; i++) {
        step.execute();
      }
      long bytes = 0;
      for (Map.Entry<Long, Long> thread : allocatedByNode().entrySet()) {
        bytes += thread.getValue() - before.getOrDefault(thread.getKey(), 0L);
      }
      least = Math.min(least, bytes / steps / operationsPerStep);
    }

    assertThat(least).as("bytes per operation").isBetween(expected / 2, limit);
  }

  /** Leaves out the threads of this test and its client. */
  @SuppressWarnings("deprecation") // Java 17 has no Thread.threadId.
  private static Map<Long, Long> allocatedByNode() {
    Map<Long, Long> bytes = new HashMap<>();
    for (Thread thread : Thread.getAllStackTraces().keySet()) {
      long allocated = THREADS.getThreadAllocatedBytes(thread.getId());
      if (allocated >= 0
          && !threadsOfOtherTests.contains(thread)
          && !thread.getName().startsWith("grpc-")) {
        bytes.put(thread.getId(), allocated);
      }
    }
    return bytes;
  }
}
