// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.memory;

import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A limit that five lanes share, so that no class of use can exclude another: watches leave room
 * for connections, both leave room for calls, large messages leave room for small ones, and large
 * requests and responses leave room for each other. Guarded by the budget's lock.
 */
final class Pool {
  final long limit;
  private final long extra;
  private final long longLivedLimit;
  final Lane connections;
  final Lane lasting;
  final Lane small;
  final Lane requests;
  final Lane responses;
  final List<Lane> lanes;

  private final Map<Purpose, Usage> usage = new EnumMap<>(Purpose.class);

  long used;

  /** While true, only small reservations are admitted, and connections that need no extension. */
  boolean shedding;

  /** What one purpose holds. */
  static final class Usage {
    long bytes;
    int reservations;
  }

  /**
   * @param extra how far connections and watches may extend the limit, once they hold three
   *     quarters of it
   */
  Pool(long limit, long extra) {
    for (Purpose purpose : Purpose.values()) {
      usage.put(purpose, new Usage());
    }
    this.limit = limit;
    longLivedLimit = limit / 4 * 3 + extra;
    this.extra = extra;
    connections = new Lane(this, limit, this::connectionsCapacity);
    lasting = new Lane(this, limit / 32 * 31, this::lastingCapacity);
    small = new Lane(this, limit / 32 * 31, () -> leftForCalls() / 2);
    requests = new Lane(this, limit / 8 * 7, this::requestsCapacity);
    responses = new Lane(this, limit / 8 * 7, this::responsesCapacity);
    lanes = List.of(connections, lasting, small, requests, responses);
  }

  Usage of(Purpose purpose) {
    return usage.get(purpose);
  }

  private long connectionsCapacity() {
    // The extra memory is the garbage collector's headroom, which a full heap no longer has.
    return longLivedLimit - (shedding ? extra : 0) - lasting.used;
  }

  private long lastingCapacity() {
    return shedding ? 0 : Math.min(limit / 8 * 5, longLivedLimit - limit / 32 - connections.used);
  }

  private long requestsCapacity() {
    return largeCapacity(responses);
  }

  private long responsesCapacity() {
    return largeCapacity(requests);
  }

  private long largeCapacity(Lane other) {
    long room = leftForLarge();
    return shedding ? 0 : Math.min(room / 7 * 6, room - other.used);
  }

  /** The largest reservation that fits once all calls have ended. */
  long largestFitting() {
    return leftForLarge() / 7 * 6 / 5 * 4;
  }

  private long leftForLarge() {
    return leftForCalls() - limit / 8;
  }

  private long leftForCalls() {
    return limit + extension() - longLived();
  }

  private long longLived() {
    return connections.used + lasting.used;
  }

  /** The part of the extra memory that is in use. */
  long extension() {
    return Math.max(0, Math.min(extra, longLived() - limit / 4 * 3));
  }

  /** What counts against {@link #limit}. */
  long counted() {
    return used - extension();
  }

  boolean isOverdrawn() {
    return longLived() > longLivedLimit + limit / 16;
  }

  Lane lane(Purpose purpose, long size) {
    return switch (purpose) {
      case CONNECTION -> connections;
      case STREAM, WATCH -> lasting;
      case CALL, REQUEST, PEER -> size <= MemoryBudget.SMALL_BYTES ? small : requests;
      case RESPONSE, BACKLOG -> size <= MemoryBudget.SMALL_BYTES ? small : responses;
    };
  }

  /** The lane that admits the reservation now, or null. */
  @Nullable Lane admitting(String caller, Purpose purpose, long size) {
    Lane lane = lane(purpose, size);
    return lane.admits(caller, purpose, size) ? lane : null;
  }
}
