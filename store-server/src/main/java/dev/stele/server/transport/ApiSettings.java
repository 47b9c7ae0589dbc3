// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport;

import java.time.Duration;
import java.util.Optional;

/**
 * Settings of the API listener, and of the listeners that share its threads and limits.
 *
 * @param host the address to listen on
 * @param port 0 lets the system choose
 * @param eventLoops threads that read and write the connections, at least 1. More are not faster on
 *     few CPUs
 * @param readers threads that read the store, at least 1
 * @param maxCallsPerConnection maximum calls in flight per connection, at least 1
 * @param maxMetadataBytes maximum size of one call's headers
 * @param maxConnections maximum client connections. Peers have an additional reserve
 * @param closeGrace grace period for calls in flight when the listener closes
 * @param etcd empty if the etcd listener is off
 * @param web empty if the JSON listener is off
 */
public record ApiSettings(
    String host,
    int port,
    int eventLoops,
    int readers,
    int maxCallsPerConnection,
    int maxMetadataBytes,
    int maxConnections,
    Duration closeGrace,
    Optional<EtcdSettings> etcd,
    Optional<WebSettings> web) {
  /** The maximum request size, in bytes. */
  public static final int REQUEST_MAX_BYTES = 4 << 20;

  /** The maximum value of {@code api.max-connections}. */
  public static final int CONNECTIONS_MAX = 65_536;

  private static final int CONNECTIONS_MIN = 1_024;

  /**
   * Connections with a stream each fill the memory budget a little earlier. This also bounds the
   * read buffers in direct memory, which is as large as the heap.
   */
  private static final long BYTES_PER_CONNECTION = 24 << 10;

  public ApiSettings {
    atLeastOne("maxConnections", maxConnections);
    atLeastOne("eventLoops", eventLoops);
    atLeastOne("readers", readers);
    atLeastOne("maxCallsPerConnection", maxCallsPerConnection);
    atLeastOne("maxMetadataBytes", maxMetadataBytes);
    if (port < 0 || port > 65_535) {
      throw new IllegalArgumentException("port: " + port + ", 0 to 65535 are allowed");
    }
    if (closeGrace.isNegative()) {
      throw new IllegalArgumentException("closeGrace: " + closeGrace + ", negative");
    }
  }

  /** The defaults, at {@code host} and {@code port}. */
  public static ApiSettings at(String host, int port) {
    int cores = Runtime.getRuntime().availableProcessors();
    return new ApiSettings(
        host,
        port,
        Math.max(1, cores / 4),
        Math.min(4, Math.max(2, cores)),
        8_192,
        16 * 1024,
        defaultConnections(Runtime.getRuntime().maxMemory()),
        Duration.ofSeconds(2),
        Optional.empty(),
        Optional.empty());
  }

  /** The default of {@code api.max-connections}. */
  public static int defaultConnections(long heapBytes) {
    return (int)
        Math.max(CONNECTIONS_MIN, Math.min(CONNECTIONS_MAX, heapBytes / BYTES_PER_CONNECTION));
  }

  private static void atLeastOne(String name, int value) {
    if (value < 1) {
      throw new IllegalArgumentException(name + ": " + value + ", at least 1 is needed");
    }
  }
}
