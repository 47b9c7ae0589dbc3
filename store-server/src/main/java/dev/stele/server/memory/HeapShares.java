// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.memory;

/**
 * Divides a heap among the parts of a node. The rest is for the idle node, for applying one large
 * entry, and for the garbage collector.
 *
 * @param relay a relay has no Raft log, and gives that memory to its clients
 */
public record HeapShares(long heapBytes, boolean relay) {
  /** A smaller heap may not hold a full client pool beside the largest entry. */
  public static final long SAFE_HEAP_BYTES = 240L << 20;

  /** A larger cache gains little, and makes each garbage collection copy more. */
  private static final long CACHE_MAX_BYTES = 64L << 20;

  public HeapShares(long heapBytes) {
    this(heapBytes, false);
  }

  public static HeapShares ofThisProcess() {
    return new HeapShares(Runtime.getRuntime().maxMemory());
  }

  /** Connections, calls and watches of clients. */
  public long clients() {
    return heapBytes / (relay ? 2 : 3);
  }

  /**
   * How far connections and watches may extend the clients' pool, so that calls keep a quarter of
   * it. A Java client with a lease and a watch has three connections.
   */
  public long moreConnections() {
    return heapBytes / 2 - clients();
  }

  /** Lease renewals and administration, once the clients' pool is full. */
  public long protectedCalls() {
    return heapBytes / 20;
  }

  /** Applied writes that are not yet in RocksDB. */
  public long unflushedWrites() {
    return heapBytes / 8;
  }

  /** Each of the caches: recent events, compiled schemas, and closed segments of the Raft log. */
  public long cache() {
    return Math.max(1, Math.min(CACHE_MAX_BYTES, heapBytes / 32));
  }
}
