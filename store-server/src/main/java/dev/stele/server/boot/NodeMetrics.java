// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import dev.stele.server.admission.DiskSpaceMonitor;
import dev.stele.server.port.Alarm;
import dev.stele.server.port.Alarms;
import dev.stele.server.storage.RocksStateStore;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.Timer;
import io.micrometer.core.instrument.binder.jvm.JvmGcMetrics;
import io.micrometer.core.instrument.binder.jvm.JvmMemoryMetrics;
import io.micrometer.core.instrument.binder.jvm.JvmThreadMetrics;
import io.micrometer.core.instrument.binder.system.FileDescriptorMetrics;
import io.micrometer.core.instrument.binder.system.ProcessorMetrics;
import io.micrometer.core.instrument.binder.system.UptimeMetrics;
import io.micrometer.core.instrument.config.MeterFilter;
import io.micrometer.core.instrument.config.MeterFilterReply;
import io.micrometer.core.instrument.distribution.DistributionStatisticConfig;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * The metrics of one node and of its JVM. Stele's own have the node's id as a tag. Histograms have
 * few, fixed buckets, so that those of several nodes can be added up.
 */
record NodeMetrics(
    PrometheusMeterRegistry registry, Runnable bindJvmMeters, JvmGcMetrics collections)
    implements AutoCloseable {
  private static final double MILLI = 1e6;

  private static final Set<String> LATENCIES =
      Set.of(
          "stele.api.requests",
          "stele.commit",
          "stele.apply",
          "stele.confirm.rounds",
          "stele.fsync",
          "etcd.disk.wal.fsync.duration",
          "etcd.disk.backend.commit.duration",
          "etcd.network.peer.round.trip.time",
          "grpc.server.handling");

  private static final double[] LATENCY_BUCKETS_NANOS = {
    0.1 * MILLI,
    0.25 * MILLI,
    0.5 * MILLI,
    MILLI,
    2.5 * MILLI,
    5 * MILLI,
    10 * MILLI,
    25 * MILLI,
    50 * MILLI,
    100 * MILLI,
    250 * MILLI,
    500 * MILLI,
    1_000 * MILLI,
    2_500 * MILLI,
    5_000 * MILLI
  };

  private static final String BATCH = "stele.proposer.batch";

  /** The last bucket is the maximum number of commands in an entry. */
  private static final double[] BATCH_BUCKETS = {1, 2, 4, 8, 16, 32, 64, 128, 256, 512};

  /** Adds the values that the JVM keeps by itself at the first scrape. */
  private static final class Registry extends PrometheusMeterRegistry {
    private boolean hasJvmMeters;

    private Registry() {
      super(PrometheusConfig.DEFAULT);
    }

    synchronized void bindJvmMeters() {
      if (!hasJvmMeters) {
        new JvmMemoryMetrics().bindTo(this);
        new JvmThreadMetrics().bindTo(this);
        new ProcessorMetrics().bindTo(this);
        new FileDescriptorMetrics().bindTo(this);
        new UptimeMetrics().bindTo(this);
        hasJvmMeters = true;
      }
    }

    @Override
    public String scrape() {
      bindJvmMeters();
      return super.scrape();
    }
  }

  static NodeMetrics open(String nodeId, boolean servesEtcd) {
    Registry registry = new Registry();
    registry.config().meterFilter(labels(nodeId, servesEtcd)).meterFilter(buckets());
    JvmGcMetrics collections = new JvmGcMetrics();
    collections.bindTo(registry);
    return new NodeMetrics(registry, registry::bindJvmMeters, collections);
  }

  /** Adds the metrics of the store. */
  void watch(RocksStateStore store) {
    Timer commits =
        Timer.builder("etcd.disk.backend.commit.duration")
            .description("Time to write a batch of applied changes to RocksDB")
            .register(registry);
    store.timeWriteBacks(nanos -> commits.record(nanos, TimeUnit.NANOSECONDS));
    Gauge.builder("stele.store.unsettled.bytes", store, RocksStateStore::unwrittenBytes)
        .description("Estimated heap used by applied writes that are not yet in RocksDB")
        .register(registry);
    Gauge.builder("stele.store.files", store, RocksStateStore::files)
        .description("Number of RocksDB data files")
        .register(registry);
    Gauge.builder("stele.store.history.bytes", store, all -> all.historyBytesAfter(0))
        .description("Disk space of history, above and below the compaction revision")
        .register(registry);
    FunctionCounter.builder("stele.store.rows.read", store, RocksStateStore::rowsRead)
        .description("Rows read from RocksDB, including the deleted keys that scans passed over")
        .register(registry);
    FunctionCounter.builder("stele.store.waits", store, RocksStateStore::waits)
        .description("Log entries that waited for RocksDB: the disk is too slow")
        .register(registry);
  }

  void watch(DiskSpaceMonitor disk) {
    Gauge.builder("stele.disk.free.bytes", disk, DiskSpaceMonitor::freeBytes)
        .description("Free disk space under the data directory; the minimum over its disks")
        .register(registry);
  }

  /** Adds a row for each alarm, raised or not, because alerts need both values. */
  void watch(Alarms alarms) {
    for (Alarm alarm : Alarm.values()) {
      Gauge.builder("stele.alarm", alarms, all -> all.isRaised(alarm) ? 1 : 0)
          .description("1 while the alarm is raised on this node")
          .tag("alarm", alarm.name())
          .register(registry);
    }
  }

  /**
   * etcd's alerts add up the members by dropping {@code instance}, which a node label would undo.
   */
  private static MeterFilter labels(String nodeId, boolean servesEtcd) {
    MeterFilter node = MeterFilter.commonTags(Tags.of("node", nodeId));
    return new MeterFilter() {
      @Override
      public Meter.Id map(Meter.Id id) {
        return isEtcds(id) ? id : node.map(id);
      }

      @Override
      public MeterFilterReply accept(Meter.Id id) {
        return isEtcds(id) && !servesEtcd ? MeterFilterReply.DENY : MeterFilterReply.NEUTRAL;
      }
    };
  }

  private static boolean isEtcds(Meter.Id id) {
    return Stream.of("etcd.", "grpc.server.", "process.resident.")
        .anyMatch(id.getName()::startsWith);
  }

  private static MeterFilter buckets() {
    return new MeterFilter() {
      @Override
      public DistributionStatisticConfig configure(
          Meter.Id id, DistributionStatisticConfig config) {
        if (LATENCIES.contains(id.getName())) {
          return withBuckets(config, LATENCY_BUCKETS_NANOS);
        }
        return id.getName().equals(BATCH) ? withBuckets(config, BATCH_BUCKETS) : config;
      }
    };
  }

  private static DistributionStatisticConfig withBuckets(
      DistributionStatisticConfig config, double[] buckets) {
    return DistributionStatisticConfig.builder()
        .serviceLevelObjectives(buckets)
        .build()
        .merge(config);
  }

  /** Stops listening to the garbage collector, which outlives the node. */
  @Override
  public void close() {
    collections.close();
    registry.close();
  }
}
