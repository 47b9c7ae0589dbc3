// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;

/** Finds ranges of free ports on loopback, a new one for each cluster. */
public final class Ports {
  /** Ports of a range. */
  static final int RANGE = 100;

  private static final int LAST = 32_000;

  private final int first;
  private int next;

  /**
   * Searches upwards from a port.
   *
   * @param first 1,024 to 30,000: below the ephemeral ports
   */
  public Ports(int first) {
    if (first < 1_024 || first > 30_000) {
      throw new IllegalArgumentException("port must be between 1024 and 30000, but is " + first);
    }
    this.first = first;
    this.next = first;
  }

  /**
   * The first of the next {@link #RANGE} ports that are free.
   *
   * @throws IOException when there is no such range left
   */
  public int next() throws IOException {
    for (int looked = 0; looked <= (LAST - first) / RANGE; looked++) {
      int candidate = next;
      next = next + 2 * RANGE > LAST ? first : next + RANGE;
      if (isFree(candidate)) {
        return candidate;
      }
    }
    throw new IOException("no " + RANGE + " consecutive ports are free from " + first);
  }

  private static boolean isFree(int from) {
    for (int port = from; port < from + RANGE; port++) {
      try (ServerSocket probe = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
        probe.setReuseAddress(true);
      } catch (IOException taken) {
        return false;
      }
    }
    return true;
  }
}
