// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import com.sun.management.HotSpotDiagnosticMXBean;
import com.sun.management.OperatingSystemMXBean;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.common.OpenFiles;
import dev.stele.server.memory.HeapShares;
import dev.stele.server.storage.StorageSettings;
import java.lang.management.ManagementFactory;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * The limits of this process outside the heap, and what fits into them. A limit that the platform
 * does not report is {@link Long#MAX_VALUE}.
 *
 * @param directBytes the JVM's limit on direct buffers
 * @param memoryBytes the memory of the container, or else of the machine
 */
record ProcessLimits(OpenFiles openFiles, long heapBytes, long directBytes, long memoryBytes) {
  /** The direct buffers of the Raft log and of the connections between nodes. */
  private static final long RAFT_DIRECT_BYTES = 32L << 20;

  /** The leader's copies of 100,000 lease names of the greatest length. */
  private static final long LEASE_NAMES_BYTES = 49L << 20;

  /** Code, classes, stacks and the garbage collector's tables. */
  private static final long JVM_BYTES = 128L << 20;

  /** No cache is lowered below its default. */
  private static final StorageSettings DEFAULTS = StorageSettings.defaults();

  static ProcessLimits ofThisProcess() {
    long heap = Runtime.getRuntime().maxMemory();
    return new ProcessLimits(
        OpenFiles.ofThisProcess(),
        heap,
        maxDirectBytes(heap),
        ManagementFactory.getOperatingSystemMXBean() instanceof OperatingSystemMXBean system
            ? system.getTotalMemorySize()
            : Long.MAX_VALUE);
  }

  private static long maxDirectBytes(long heapBytes) {
    HotSpotDiagnosticMXBean jvm =
        ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class);
    long set = jvm == null ? 0 : Long.parseLong(jvm.getVMOption("MaxDirectMemorySize").getValue());
    return set == 0 ? heapBytes : set;
  }

  /**
   * Why no setting helps. A heap that merely exceeds the memory works under a light load, but the
   * garbage collector cycles through more than half of it under any load.
   */
  Optional<String> refusal() {
    return heapBytes / 2 > memoryBytes ? Optional.of(memoryShortage(heapBytes)) : Optional.empty();
  }

  /**
   * Lowers the caches to what fits.
   *
   * @param warnings receives each change, and each shortage that remains
   */
  StoreConfig fit(StoreConfig config, Consumer<String> warnings) {
    int wanted = PartSettings.wantedConnections(config);
    if (openFiles.connections(wanted) < wanted) {
      warnings.accept(
          ("the limit of %s open files allows only %s of %s client connections. Raise it to %s with"
                  + " `ulimit -n` or LimitNOFILE, or lower api.max-connections")
              .formatted(
                  openFiles.limit(),
                  openFiles.connections(wanted),
                  wanted,
                  OpenFiles.neededFor(wanted)));
    }
    StoreConfig.Storage storage = config.storage();
    Cache rows = new Cache("storage.row-cache", storage.rowCacheBytes(), DEFAULTS.rowCacheBytes());
    Cache blocks =
        new Cache("storage.block-cache", storage.blockCacheBytes(), DEFAULTS.blockCacheBytes());
    Cache writes =
        new Cache("storage.write-buffer", storage.writeBufferBytes(), DEFAULTS.writeBufferBytes());
    rows.lower(
        freeDirectBytes(),
        "the JVM's direct memory. Raise STELE_SERVER_HEAP, or -XX:MaxDirectMemorySize in"
            + " STELE_JAVA_OPTS",
        warnings);
    fitIntoMemory(List.of(rows, blocks, writes), warnings);
    return config.withCaches(blocks.bytes, rows.bytes, writes.bytes);
  }

  private long freeDirectBytes() {
    HeapShares shares = new HeapShares(heapBytes);
    long clients = shares.clients() + shares.moreConnections();
    return directBytes - clients - RAFT_DIRECT_BYTES - LEASE_NAMES_BYTES;
  }

  /** Each cache keeps the same part of what it has beyond its default. */
  private void fitIntoMemory(List<Cache> caches, Consumer<String> warnings) {
    long least = heapBytes + JVM_BYTES + caches.stream().mapToLong(Cache::leastBytes).sum();
    long extra = caches.stream().mapToLong(Cache::extraBytes).sum();
    double part = Math.min(1, (double) (memoryBytes - least) / Math.max(1, extra));
    for (Cache cache : caches) {
      cache.lower(
          cache.leastBytes() + (long) (part * cache.extraBytes()),
          "the %s MiB of its container or machine".formatted(memoryBytes >> 20),
          warnings);
    }
    if (least > memoryBytes) {
      warnings.accept(memoryShortage(least));
    }
  }

  private String memoryShortage(long neededBytes) {
    return ("the node may use %s MiB of memory, but its container or machine has %s MiB."
            + " Lower STELE_SERVER_HEAP (%s MiB), or add memory")
        .formatted(neededBytes >> 20, memoryBytes >> 20, heapBytes >> 20);
  }

  private static final class Cache {
    private final String setting;
    private final long defaultBytes;
    private long bytes;

    Cache(String setting, long bytes, long defaultBytes) {
      this.setting = setting;
      this.bytes = bytes;
      this.defaultBytes = defaultBytes;
    }

    long leastBytes() {
      return Math.min(bytes, defaultBytes);
    }

    long extraBytes() {
      return bytes - leastBytes();
    }

    void lower(long maxBytes, String limit, Consumer<String> warnings) {
      long lowered = Math.max(leastBytes(), maxBytes);
      if (lowered < bytes) {
        warnings.accept(
            "lowered %s from %s MiB to %s MiB, to fit into %s"
                .formatted(setting, bytes >> 20, lowered >> 20, limit));
        bytes = lowered;
      }
    }
  }
}
