// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import com.sun.management.HotSpotDiagnosticMXBean;
import com.sun.management.OperatingSystemMXBean;
import com.sun.management.UnixOperatingSystemMXBean;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.memory.HeapShares;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The limits of this process outside the heap, and what fits into them. A limit that the platform
 * does not report is {@link Long#MAX_VALUE}.
 *
 * @param directBytes the JVM's limit on direct buffers
 * @param memoryBytes the memory of the container, or else of the machine
 */
record ProcessLimits(long openFiles, long heapBytes, long directBytes, long memoryBytes) {
  /** 512 files of RocksDB, and the jars, event loops, peers, probes and the Raft log. */
  static final int RESERVED_FILES = 896;

  static final int MIN_OPEN_FILES = 1_024;

  /** The direct buffers of the Raft log and of the connections between nodes. */
  private static final long RAFT_DIRECT_BYTES = 32L << 20;

  /** The leader's copies of 100,000 lease names of the greatest length. */
  private static final long LEASE_NAMES_BYTES = 49L << 20;

  /** Code, classes, stacks and the garbage collector's tables. */
  private static final long JVM_BYTES = 128L << 20;

  /** A row cache up to this size fits beside any workable heap. */
  private static final long SMALL_CACHE_BYTES = 8L << 20;

  static ProcessLimits ofThisProcess() {
    long heap = Runtime.getRuntime().maxMemory();
    return new ProcessLimits(
        maxOpenFiles(),
        heap,
        maxDirectBytes(heap),
        ManagementFactory.getOperatingSystemMXBean() instanceof OperatingSystemMXBean system
            ? system.getTotalMemorySize()
            : Long.MAX_VALUE);
  }

  static long maxOpenFiles() {
    // "Unlimited" is reported as a negative number.
    return ManagementFactory.getOperatingSystemMXBean() instanceof UnixOperatingSystemMXBean unix
            && unix.getMaxFileDescriptorCount() > 0
        ? unix.getMaxFileDescriptorCount()
        : Long.MAX_VALUE;
  }

  private static long maxDirectBytes(long heapBytes) {
    HotSpotDiagnosticMXBean jvm =
        ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class);
    long set = jvm == null ? 0 : Long.parseLong(jvm.getVMOption("MaxDirectMemorySize").getValue());
    return set == 0 ? heapBytes : set;
  }

  /** As many of the {@code wanted} client connections as leave the store its descriptors. */
  static int connections(int wanted, long openFiles) {
    return (int) Math.min(wanted, Math.max(openFiles, MIN_OPEN_FILES) - RESERVED_FILES);
  }

  /** Why a node with these settings would run out of something, and what to change. */
  Optional<String> refusal(StoreConfig.Storage storage) {
    if (openFiles < MIN_OPEN_FILES) {
      return Optional.of(
          "the limit of open files must be at least %s, but is %s. Raise it with `ulimit -n` or LimitNOFILE"
              .formatted(MIN_OPEN_FILES, openFiles));
    }
    long cacheRoom = cacheRoom(new HeapShares(heapBytes).clients());
    if (storage.rowCacheBytes() > cacheRoom) {
      return Optional.of(
          ("storage.row-cache is %s MiB, but only %s MiB of the JVM's direct memory are free for it."
                  + " Lower it, or raise STELE_SERVER_HEAP or -XX:MaxDirectMemorySize")
              .formatted(storage.rowCacheBytes() >> 20, cacheRoom >> 20));
    }
    return memoryShortage(storage, 0);
  }

  /** What works at first, but not at the configured capacity. */
  List<String> warnings(StoreConfig.Storage storage, int wantedConnections) {
    List<String> warnings = new ArrayList<>();
    int allowed = connections(wantedConnections, openFiles);
    if (allowed < wantedConnections) {
      warnings.add(
          ("the limit of %s open files allows only %s of %s client connections. Raise it to %s with"
                  + " `ulimit -n` or LimitNOFILE, or lower api.max-connections")
              .formatted(
                  openFiles, allowed, wantedConnections, wantedConnections + RESERVED_FILES));
    }
    HeapShares shares = new HeapShares(heapBytes);
    long cacheRoom = cacheRoom(shares.clients() + shares.moreConnections() + LEASE_NAMES_BYTES);
    if (storage.rowCacheBytes() > cacheRoom) {
      warnings.add(
          ("storage.row-cache is %s MiB, but thousands of connections and leases may leave only %s"
                  + " MiB of the JVM's direct memory for it. Lower it, or raise STELE_SERVER_HEAP or"
                  + " -XX:MaxDirectMemorySize")
              .formatted(storage.rowCacheBytes() >> 20, cacheRoom >> 20));
    }
    memoryShortage(storage, JVM_BYTES).ifPresent(warnings::add);
    return warnings;
  }

  /** The direct memory that Raft and {@code otherBytes} leave for the row cache. */
  private long cacheRoom(long otherBytes) {
    return Math.max(SMALL_CACHE_BYTES, directBytes - RAFT_DIRECT_BYTES - otherBytes);
  }

  private Optional<String> memoryShortage(StoreConfig.Storage storage, long extraBytes) {
    List<Map.Entry<String, Long>> parts =
        List.of(
            Map.entry("STELE_SERVER_HEAP", heapBytes),
            Map.entry("storage.block-cache", storage.blockCacheBytes()),
            Map.entry("storage.row-cache", storage.rowCacheBytes()),
            Map.entry("storage.write-buffer", storage.writeBufferBytes()));
    long needed = extraBytes + parts.stream().mapToLong(Map.Entry::getValue).sum();
    if (needed <= memoryBytes) {
      return Optional.empty();
    }
    Map.Entry<String, Long> largest = Collections.max(parts, Map.Entry.comparingByValue());
    return Optional.of(
        ("the node may use %s MiB of memory, but its container or machine has %s MiB."
                + " Lower %s (%s MiB), or add memory")
            .formatted(
                needed >> 20, memoryBytes >> 20, largest.getKey(), largest.getValue() >> 20));
  }
}
