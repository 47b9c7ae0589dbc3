// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.memory;

import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A limit that four lanes share, so that no class of use can exclude another: watches leave room
 * for connections, both leave room for calls, and large messages leave room for small ones. Guarded
 * by the budget's lock.
 */
final class Pool {
  /** The largest small reservation: a call with its first flow-control window. */
  static final int SMALL_BYTES = 20 << 10;

  final long limit;
  final Lane connections;
  final Lane lasting;
  final Lane small;
  final Lane large;
  final List<Lane> lanes;

  private final Map<Purpose, Usage> usage = new EnumMap<>(Purpose.class);

  long used;

  /** While true, only connections and small reservations are admitted. */
  boolean shedding;

  /** What one purpose holds. */
  static final class Usage {
    long bytes;
    int reservations;
  }

  Pool(long limit) {
    for (Purpose purpose : Purpose.values()) {
      usage.put(purpose, new Usage());
    }
    this.limit = limit;
    connections = new Lane(this, limit, this::connectionsCapacity);
    lasting = new Lane(this, limit / 8 * 7, this::lastingCapacity);
    small = new Lane(this, limit / 32 * 31, () -> leftForCalls() / 2);
    large = new Lane(this, limit / 8 * 7, () -> shedding ? 0 : leftForCalls() / 4 * 3);
    lanes = List.of(connections, lasting, small, large);
  }

  Usage of(Purpose purpose) {
    return usage.get(purpose);
  }

  private long connectionsCapacity() {
    return limit / 16 * 11 - lasting.used;
  }

  private long lastingCapacity() {
    return shedding ? 0 : limit / 8 * 5 - connections.used;
  }

  private long leftForCalls() {
    return limit - connections.used - lasting.used;
  }

  Lane lane(Purpose purpose, long size) {
    return switch (purpose) {
      case CONNECTION -> connections;
      case STREAM, WATCH -> lasting;
      case CALL, REQUEST, RESPONSE, BACKLOG, PEER -> size <= SMALL_BYTES ? small : large;
    };
  }

  /** The lane that admits the reservation now, or null. */
  @Nullable Lane admitting(String caller, Purpose purpose, long size) {
    Lane lane = lane(purpose, size);
    return lane.fits(caller, purpose, size) && !(lane == large && lane.hasWaiterBefore(caller))
        ? lane
        : null;
  }
}
