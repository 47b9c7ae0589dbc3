// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.memory;

import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * The large parts of unsent responses, by their contents, so that all readers of one event or value
 * hold one copy. Guarded by the budget's lock, except for {@link #find}.
 */
final class SharedParts {
  /** A hash of every byte would slow down all large responses. */
  private static final int SAMPLES = 256;

  /** Of two different parts with the same hash, only the later one is shared further. */
  private final Map<Long, Part> byHash = new ConcurrentHashMap<>();

  /** One array, and its charge. */
  static final class Part {
    final byte[] bytes;
    final Reservation charge;
    private final long hash;
    private int holders = 1;

    private Part(byte[] bytes, Reservation charge) {
      this.bytes = bytes;
      this.charge = charge;
      hash = hash(bytes);
    }

    /** Adds a holder. Returns false if the last one has left already. */
    boolean join() {
      return holders > 0 && ++holders > 0;
    }
  }

  private static long hash(byte[] bytes) {
    long hash = bytes.length;
    for (int i = 0; i < bytes.length; i += 1 + bytes.length / SAMPLES) {
      hash = 257 * hash + bytes[i];
    }
    // Keys and revisions are at the start.
    for (int i = 0; i < Math.min(bytes.length, SAMPLES); i++) {
      hash = 257 * hash + bytes[i];
    }
    return hash;
  }

  @Nullable Part find(byte[] bytes) {
    Part part = byHash.get(hash(bytes));
    return part != null && Arrays.equals(part.bytes, bytes) ? part : null;
  }

  /** Adds a part with one holder. */
  Part add(byte[] bytes, Reservation charge) {
    Part part = new Part(bytes, charge);
    byHash.put(part.hash, part);
    return part;
  }

  /** Removes a holder. Returns whether it was the last. */
  boolean leave(Part part) {
    if (--part.holders > 0) {
      return false;
    }
    byHash.remove(part.hash, part);
    return true;
  }
}
