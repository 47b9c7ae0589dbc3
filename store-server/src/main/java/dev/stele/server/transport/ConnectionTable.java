// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport;

import dev.stele.server.core.auth.Share;
import dev.stele.server.port.Ticker;
import dev.stele.server.transport.Connection.Standing;
import java.time.Duration;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Decides which connections a node keeps. Each is charged to a peer, to a caller with an identity,
 * or else to the unidentified. Their share is whatever the others leave free: they may fill the
 * table, and then give way.
 *
 * <p>In a full table, a new connection is on probation beyond the limit, and replaces an
 * unidentified one once it has shown an identity. It must not do so sooner, because many clients
 * reconnect as soon as they are evicted, and would evict each other without end. The exception is a
 * crowd that overflows the probation, where an admin would have no time to log in. Thread-safe.
 */
final class ConnectionTable {
  /** Connections beyond the limit, of all kinds. {@code OpenFiles} has descriptors for them. */
  static final int BEYOND_MAX = 96;

  /** A further connection replaces an idle one, or else the oldest on probation. */
  static final int PROBATION_MAX = 32;

  static final int ADMIN_RESERVE = 16;

  /** A shorter pause may be one between the steps of connecting and logging in. */
  static final Duration IDLE_MIN = Duration.ofSeconds(1);

  /**
   * The search for idle connections visits all unidentified ones, so it runs at most this often.
   */
  static final Duration SEARCH_INTERVAL = Duration.ofMillis(100);

  /** An encrypted connection needs the memory of two plaintext ones. */
  private static final int VICTIMS_MAX = 2;

  /** What the table needs from a connection. It calls these methods under its lock. */
  interface Member {
    /** Reserves the memory of a connection within the limit. */
    boolean reserveMemory();

    /** Releases that memory at once, and begins to close the connection. */
    void evict(Eviction why);
  }

  enum Eviction {
    IDLE,
    /** An identified caller needs its place, and every unidentified connection is busy. */
    UNIDENTIFIED,
    /** Newer connections need its place on probation. */
    PROBATION
  }

  enum Admission {
    FREE,
    /** It has replaced another connection, or is on probation. */
    CONTESTED,
    REFUSED
  }

  enum Place {
    /** Not yet admitted, or closed. */
    NONE,
    WITHIN_LIMIT,
    PROBATION,
    ADMIN_RESERVE,
    PEER_RESERVE,
    /** Evicted, but it still has a descriptor. */
    LEAVING
  }

  private final int capacity;
  private final Ticker ticker;

  /** Each set is in the order of arrival. */
  private final Map<Place, Set<Entry>> byPlace = new EnumMap<>(Place.class);

  private final Map<String, Integer> byCaller = new HashMap<>();

  /** The unidentified connections within the limit, the oldest first. */
  private final Set<Entry> unidentified = new LinkedHashSet<>();

  /** Those of them that the last search found idle, the longest idle first. */
  private final Set<Entry> idle = new LinkedHashSet<>();

  private long searchedNanos;

  /** One connection. Calls read it without the lock, and only its event loop reports its work. */
  final class Entry {
    private static final long BUSY = Long.MAX_VALUE;

    private final Member member;
    private volatile Place place = Place.NONE;
    private volatile @Nullable String caller;
    private volatile long idleSinceNanos = ticker.nanos();
    private Standing standing = Standing.UNIDENTIFIED;
    private int work;

    /** {@link #idleSinceNanos} at the last search, which does not change during a sort. */
    private long foundIdleSinceNanos;

    private Entry(Member member) {
      this.member = member;
    }

    Place place() {
      return place;
    }

    boolean isOf(String name) {
      return name.equals(caller);
    }

    void workBegan() {
      if (work++ == 0) {
        idleSinceNanos = BUSY;
      }
    }

    void workEnded() {
      if (--work == 0) {
        idleSinceNanos = ticker.nanos();
      }
    }

    boolean isBusy() {
      return idleSinceNanos == BUSY;
    }

    private boolean isIdentified() {
      return standing != Standing.UNIDENTIFIED;
    }
  }

  ConnectionTable(int capacity, Ticker ticker) {
    this.capacity = capacity;
    this.ticker = ticker;
    searchedNanos = ticker.nanos() - SEARCH_INTERVAL.toNanos();
  }

  Entry newEntry(Member member) {
    return new Entry(member);
  }

  /**
   * Finds a place for a connection that has just been accepted.
   *
   * @param servesPeers whether it could be from a peer
   * @param triesClients whether a client gets the chance to show an identity
   */
  synchronized Admission admit(Entry entry, boolean servesPeers, boolean triesClients) {
    if (takeFreePlace(entry)) {
      return Admission.FREE;
    }
    if (!servesPeers && !triesClients) {
      return Admission.REFUSED;
    }
    boolean isExhausted = open() - count(Place.WITHIN_LIMIT) + VICTIMS_MAX >= BEYOND_MAX;
    boolean isCrowded = count(Place.PROBATION) >= PROBATION_MAX;
    if (triesClients && isCrowded && !isExhausted && replaceUnidentified(entry)) {
      return Admission.CONTESTED;
    }
    if (isExhausted || isCrowded) {
      in(Place.PROBATION).stream().findFirst().ifPresent(it -> evict(it, Eviction.PROBATION));
    }
    if (open() - count(Place.WITHIN_LIMIT) >= BEYOND_MAX) {
      return Admission.REFUSED;
    }
    move(entry, Place.PROBATION);
    return Admission.CONTESTED;
  }

  /** Tries to end the probation of a connection. Returns whether it may stay. */
  boolean keep(Entry entry) {
    Place place = entry.place;
    return (place != Place.PROBATION && place != Place.LEAVING) || findPlace(entry);
  }

  private synchronized boolean findPlace(Entry entry) {
    if (entry.place == Place.PROBATION
        && !takeFreePlace(entry)
        && entry.isIdentified()
        && !replaceUnidentified(entry)
        && entry.standing == Standing.ADMIN) {
      takeAdminReserve(entry);
    }
    return entry.place != Place.PROBATION && entry.place != Place.LEAVING;
  }

  private boolean takeFreePlace(Entry entry) {
    boolean fits = count(Place.WITHIN_LIMIT) < capacity && entry.member.reserveMemory();
    if (fits) {
      move(entry, Place.WITHIN_LIMIT);
    }
    return fits;
  }

  private boolean replaceUnidentified(Entry entry) {
    for (int i = 0; i < VICTIMS_MAX && open() - count(Place.WITHIN_LIMIT) < BEYOND_MAX; i++) {
      if (!evictFor(entry)) {
        return false;
      }
      if (takeFreePlace(entry)) {
        return true;
      }
    }
    return false;
  }

  private boolean evictFor(Entry entry) {
    Entry victim = pollIdle();
    Eviction why = Eviction.IDLE;
    if (victim == null && entry.isIdentified()) {
      victim = unidentified.stream().filter(it -> !it.isBusy()).findFirst().orElse(null);
    }
    if (victim == null && entry.isIdentified()) {
      victim = unidentified.stream().findFirst().orElse(null);
      why = Eviction.UNIDENTIFIED;
    }
    if (victim != null) {
      evict(victim, why);
    }
    return victim != null;
  }

  /** Admins can leak connections too, so the idle ones give way here as well. */
  private void takeAdminReserve(Entry entry) {
    if (count(Place.ADMIN_RESERVE) == ADMIN_RESERVE) {
      longestIdleFirst(in(Place.ADMIN_RESERVE), Duration.ZERO)
          .findFirst()
          .ifPresent(it -> evict(it, Eviction.IDLE));
    }
    if (count(Place.ADMIN_RESERVE) < ADMIN_RESERVE) {
      move(entry, Place.ADMIN_RESERVE);
    }
  }

  private @Nullable Entry pollIdle() {
    Entry found = pollStillIdle();
    if (found != null || ticker.nanos() - searchedNanos < SEARCH_INTERVAL.toNanos()) {
      return found;
    }
    searchedNanos = ticker.nanos();
    longestIdleFirst(unidentified, IDLE_MIN).forEachOrdered(idle::add);
    return pollStillIdle();
  }

  private @Nullable Entry pollStillIdle() {
    while (!idle.isEmpty()) {
      Entry first = idle.iterator().next();
      idle.remove(first);
      if (first.idleSinceNanos == first.foundIdleSinceNanos) {
        return first;
      }
    }
    return null;
  }

  private Stream<Entry> longestIdleFirst(Set<Entry> entries, Duration least) {
    entries.forEach(it -> it.foundIdleSinceNanos = it.idleSinceNanos);
    long now = ticker.nanos();
    return entries.stream()
        .filter(it -> it.foundIdleSinceNanos != Entry.BUSY)
        .filter(it -> now - it.foundIdleSinceNanos >= least.toNanos())
        .sorted(Comparator.comparingLong(it -> it.foundIdleSinceNanos - now));
  }

  private void evict(Entry victim, Eviction why) {
    move(victim, Place.LEAVING);
    victim.member.evict(why);
  }

  /**
   * Charges a connection to the caller {@code name}, until it closes or another caller uses it.
   *
   * @param objection receives the number of the caller's other connections. If it returns a reason,
   *     nothing changes
   */
  synchronized Optional<String> claim(
      Entry entry, String name, Standing standing, IntFunction<Optional<String>> objection) {
    Optional<String> why = objection.apply(byCaller.getOrDefault(name, 0));
    if (why.isEmpty() && entry.place != Place.NONE && entry.standing != Standing.PEER) {
      charge(entry, name, standing);
    }
    return why;
  }

  /**
   * Whether a caller that has {@code others} connections may also have this one. Unidentified
   * connections count as free, because they give way.
   */
  synchronized boolean admits(Entry entry, Share share, int others) {
    int own = entry.place == Place.WITHIN_LIMIT && entry.isIdentified() ? 1 : 0;
    return share.admits(capacity, count(Place.WITHIN_LIMIT) - unidentified.size() - own, others);
  }

  /** A peer has authenticated on the connection. */
  synchronized void claimForPeer(Entry entry) {
    charge(entry, null, Standing.PEER);
    if (entry.place == Place.PROBATION || entry.place == Place.ADMIN_RESERVE) {
      move(entry, Place.PEER_RESERVE);
    }
  }

  /** The connection has closed. */
  synchronized void remove(Entry entry) {
    move(entry, Place.NONE);
    charge(entry, null, Standing.UNIDENTIFIED);
  }

  private void charge(Entry entry, @Nullable String name, Standing standing) {
    String before = entry.caller;
    if (before != null) {
      byCaller.computeIfPresent(before, (any, has) -> has == 1 ? null : has - 1);
    }
    if (name != null) {
      byCaller.merge(name, 1, Integer::sum);
    }
    entry.caller = name;
    entry.standing = standing;
    index(entry);
  }

  private void move(Entry entry, Place next) {
    in(entry.place).remove(entry);
    entry.place = next;
    if (next != Place.NONE) {
      in(next).add(entry);
    }
    index(entry);
  }

  private void index(Entry entry) {
    if (entry.place == Place.WITHIN_LIMIT && !entry.isIdentified()) {
      unidentified.add(entry);
    } else {
      unidentified.remove(entry);
      idle.remove(entry);
    }
  }

  private Set<Entry> in(Place place) {
    return byPlace.computeIfAbsent(place, any -> new LinkedHashSet<>());
  }

  private int count(Place place) {
    return in(place).size();
  }

  synchronized int open() {
    int open = 0;
    for (Set<Entry> entries : byPlace.values()) {
      open += entries.size();
    }
    return open;
  }
}
