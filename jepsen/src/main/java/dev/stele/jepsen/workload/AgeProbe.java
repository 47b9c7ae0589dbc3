// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.workload;

import dev.stele.client.FactKey;
import dev.stele.client.PutOptions;
import dev.stele.client.ReadMode;
import dev.stele.client.ResponseInfo;
import dev.stele.client.StoreClient;
import dev.stele.client.StoreClientBuilder;
import dev.stele.jepsen.sandbox.SandboxCluster;
import dev.stele.jepsen.sandbox.ServerNode;
import dev.stele.jepsen.workload.Workload.KeySpace;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;

/**
 * Checks that no relay understates its age: a local read that lacks a write must be at least as old
 * as that write's acknowledgement.
 */
public final class AgeProbe implements AutoCloseable {
  private static final Duration EVERY = Duration.ofMillis(100);

  private final FactKey<byte[]> key;
  private final StoreClient writer;
  private final HistoryRecorder recorder;
  private final List<StoreClient> readers = new ArrayList<>();
  private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();

  /** When each revision was acknowledged. */
  private final ConcurrentSkipListMap<Long, Long> acknowledged = new ConcurrentSkipListMap<>();

  /**
   * @param writer calls the nodes
   */
  public AgeProbe(
      SandboxCluster cluster, StoreClient writer, KeySpace space, HistoryRecorder recorder) {
    this.key = space.key("age");
    this.writer = writer;
    this.recorder = recorder;
    for (ServerNode relay : cluster.relays()) {
      StoreClientBuilder reader =
          StoreClient.builder()
              .endpoints(List.of(relay.endpoint()))
              .requestTimeout(Duration.ofSeconds(2));
      cluster.identify(reader, Workers.Clients.EVERYBODY);
      readers.add(reader.build());
    }
    ScheduledFuture<?> unused =
        timer.scheduleWithFixedDelay(this::probe, 0, EVERY.toMillis(), TimeUnit.MILLISECONDS);
  }

  /** Failed calls prove nothing, and are ignored. */
  private void probe() {
    CompletableFuture<?> unusedWrite =
        writer
            .facts()
            .raw()
            .put(key, new byte[0], PutOptions.none())
            .thenAccept(written -> acknowledged.put(written.revision(), recorder.now()));
    for (StoreClient reader : readers) {
      long called = recorder.now();
      CompletableFuture<?> unusedRead =
          reader
              .facts()
              .raw()
              .get(key, ReadMode.local())
              .thenAccept(got -> check(got.info(), called));
    }
  }

  private void check(ResponseInfo read, long called) {
    Map.Entry<Long, Long> missed = acknowledged.higherEntry(read.revision());
    if (missed != null
        && read.leaderContactAge().compareTo(Duration.ofNanos(called - missed.getValue())) < 0) {
      recorder.violated(
          "%s understates its age: it lacks revision %s, which was acknowledged earlier"
              .formatted(read.member(), missed.getKey()));
    }
  }

  @Override
  public void close() {
    timer.shutdownNow();
    readers.forEach(StoreClient::close);
  }
}
