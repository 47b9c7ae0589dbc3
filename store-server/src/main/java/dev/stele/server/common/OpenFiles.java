// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import com.sun.management.UnixOperatingSystemMXBean;
import java.lang.management.ManagementFactory;

/**
 * Divides a process's file descriptors, so that clients cannot take those that the store needs.
 *
 * @param limit {@link Long#MAX_VALUE} if there is none
 */
public record OpenFiles(long limit) {
  /** The jars, event loops, peers, probes, snapshot transfers and the Raft log. */
  private static final int FIXED = 384;

  private static final int MAX_TABLES = 512;

  /** Under a limit that is too low for all reserves, an idle node still fits beside these. */
  private static final int LEAST = 24;

  public static OpenFiles ofThisProcess() {
    // "Unlimited" is reported as a negative number.
    return new OpenFiles(
        ManagementFactory.getOperatingSystemMXBean() instanceof UnixOperatingSystemMXBean unix
                && unix.getMaxFileDescriptorCount() > 0
            ? unix.getMaxFileDescriptorCount()
            : Long.MAX_VALUE);
  }

  /** The lowest limit under which {@code connections} fit beside all table files. */
  public static long neededFor(int connections) {
    return (long) connections + FIXED + MAX_TABLES;
  }

  /** How many table files RocksDB keeps open. It reopens the others on demand. */
  public int tables() {
    return (int) Math.max(LEAST, Math.min(MAX_TABLES, limit / 8));
  }

  /** As many of the {@code wanted} client connections as fit. */
  public int connections(int wanted) {
    return (int) Math.min(wanted, Math.max(LEAST, limit - FIXED - tables()));
  }
}
