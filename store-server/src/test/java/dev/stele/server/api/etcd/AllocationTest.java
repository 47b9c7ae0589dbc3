// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.util.concurrent.Futures;
import com.google.common.util.concurrent.ListenableFuture;
import com.google.protobuf.ByteString;
import com.sun.management.ThreadMXBean;
import dev.stele.proto.etcd.KVGrpc;
import dev.stele.proto.etcd.PutRequest;
import dev.stele.proto.etcd.RangeRequest;
import dev.stele.proto.etcd.WatchRequest;
import dev.stele.proto.etcd.WatchResponse;
import dev.stele.server.testing.LocalCluster;
import dev.stele.server.testing.SteadyLeader;
import io.netty.util.ResourceLeakDetector;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;

/**
 * Fails if a node allocates a quarter more for one operation than the constants say. Allocation
 * decides how often the collector runs, and unlike time it repeats on a busy machine.
 */
@Tag("integration")
final class AllocationTest {
  private static final long PUT_BYTES = 21_000;
  private static final long GET_BYTES = 9_500;
  private static final long EVENT_BYTES = 1_000;

  /** Limits for the sum of three nodes under concurrent calls, without the extra quarter. */
  private static final long BUSY_GET_MAX_BYTES = 9_500;

  private static final long BUSY_FOLLOWER_PUT_MAX_BYTES = 28_000;

  /**
   * These threads allocate per second, not per call, so a busy machine would inflate the result.
   */
  private static final Pattern TIMERS =
      Pattern.compile("JvmPauseMonitor|stele-(lifecycle|health|supervisor)");

  private static final int IN_FLIGHT = 256;
  private static final int WATCHERS = 100;

  /** The first round within the limit is the last. On a busy machine, most rounds are not. */
  private static final int ROUNDS = 64;

  /** A busy machine would make calls slow, and recording those allocates. */
  private static final Map<String, String> SETTINGS =
      Map.of("etcd.listen", LocalCluster.FREE_PORT, "log.slow", "1m");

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
    cluster = LocalCluster.start(1, SETTINGS);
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

  @Test
  void busyCluster() throws Throwable {
    try (LocalCluster three = SteadyLeader.start(3, SETTINGS)) {
      int leader = three.awaitLeader(EtcdCaller.MAX_WAIT);
      try (EtcdCaller atLeader = new EtcdCaller(three, leader);
          EtcdCaller atFollower = new EtcdCaller(three, (leader + 1) % 3)) {
        PutRequest put =
            PutRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8("/load/000000000001"))
                .setValue(ByteString.copyFromUtf8(VALUE))
                .build();
        RangeRequest get = RangeRequest.newBuilder().setKey(put.getKey()).build();

        assertAtMost(
            BUSY_FOLLOWER_PUT_MAX_BYTES, 4, IN_FLIGHT, burst(atFollower, kv -> kv.put(put)));
        assertAtMost(BUSY_GET_MAX_BYTES, 4, IN_FLIGHT, burst(atLeader, kv -> kv.range(get)));
      }
    }
  }

  private static Executable burst(
      EtcdCaller node, Function<KVGrpc.KVFutureStub, ListenableFuture<?>> call) {
    return () -> {
      KVGrpc.KVFutureStub kv = node.kvAsync();
      List<ListenableFuture<?>> calls = new ArrayList<>();
      for (int i = 0; i < IN_FLIGHT; i++) {
        calls.add(call.apply(kv));
      }
      Futures.allAsList(calls).get();
    };
  }

  private static void assertAllocates(
      long expected, int steps, int operationsPerStep, Executable step) throws Throwable {
    assertAtMost(expected + expected / 4, steps, operationsPerStep, step);
  }

  /** The best round counts: warm-up and background work only add to a result. */
  private static void assertAtMost(long limit, int steps, int operationsPerStep, Executable step)
      throws Throwable {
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

    assertThat(least).as("bytes per operation").isBetween(limit * 2 / 5, limit);
  }

  /** Leaves out the threads of this test and its client. */
  private static Map<Long, Long> allocatedByNode() {
    Map<Long, Long> bytes = new HashMap<>();
    for (Thread thread : Thread.getAllStackTraces().keySet()) {
      long allocated = THREADS.getThreadAllocatedBytes(thread.threadId());
      if (allocated >= 0
          && !threadsOfOtherTests.contains(thread)
          && !thread.getName().startsWith("grpc-")
          && !TIMERS.matcher(thread.getName()).lookingAt()) {
        bytes.put(thread.threadId(), allocated);
      }
    }
    return bytes;
  }
}
