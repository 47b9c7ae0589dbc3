// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.call;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import dev.stele.client.internal.transport.EpochTracker;
import dev.stele.proto.v1.RequestHeader;
import dev.stele.proto.v1.SessionTag;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The sessions of a client. A write gets a slot in the first session that has a free one, so a
 * client opens only as many sessions as it needs. All sessions belong to one cluster epoch.
 * Thread-safe; it takes a lock only to open or drop a session.
 */
public final class SessionPool {
  /** How many writes one session can have in progress. */
  public static final int WINDOW = Session.WINDOW;

  /**
   * How many sessions a client uses: together they allow 4,096 writes in progress. A slow write
   * blocks its session once 255 later ones have begun, so it takes 16 slow writes to block them
   * all.
   */
  public static final int MAX_SESSIONS = 16;

  /**
   * The same for writes that wait for a lease. Each may block a session for as long as it waits, so
   * a client needs at most one session per waiter, and at most one per 256 acquisitions in a
   * minute.
   */
  static final int MAX_WAITING_SESSIONS = 4_096;

  private final int maxSessions;
  private final Supplier<ByteString> ids;
  private volatile @Nullable Generation current;

  /** The sessions for one epoch. The list never changes. */
  private record Generation(EpochTracker.Known known, List<Session> sessions) {}

  /**
   * A pool whose sessions get their ids from {@code ids}, which never returns the same one twice.
   */
  public SessionPool(Supplier<ByteString> ids, int maxSessions) {
    this.maxSessions = maxSessions;
    this.ids = ids;
  }

  /**
   * Returns a slot for a write; null if all sessions are full.
   *
   * @param known an epoch whose store time is fresh
   */
  public @Nullable SessionSequence take(EpochTracker.Known known, long nowNanos) {
    Generation generation = current;
    if (generation != null && generation.known == known) {
      SessionSequence place = take(generation, nowNanos);
      if (place != null) {
        return place;
      }
    }
    return takeOfNew(known, nowNanos);
  }

  private static @Nullable SessionSequence take(Generation generation, long nowNanos) {
    for (Session session : generation.sessions) {
      if (session.isOver(nowNanos)) {
        continue;
      }
      long sequence = session.take(nowNanos);
      if (sequence != 0) {
        return new SessionSequence(session, sequence, generation.known);
      }
    }
    return null;
  }

  private synchronized @Nullable SessionSequence takeOfNew(
      EpochTracker.Known known, long nowNanos) {
    Generation generation = current;
    List<Session> sessions = new ArrayList<>();
    if (generation != null && generation.known == known) {
      SessionSequence place = take(generation, nowNanos);
      if (place != null) {
        return place;
      }
      // Sessions that were dropped meanwhile continue with the writes that they have.
      generation.sessions.stream().filter(it -> !it.isOver(nowNanos)).forEach(sessions::add);
    }
    if (sessions.size() >= maxSessions) {
      return null;
    }
    Session opened = new Session(ids.get(), nowNanos);
    sessions.add(opened);
    Generation next = new Generation(known, List.copyOf(sessions));
    current = next;
    return take(next, nowNanos);
  }

  /** Releases the slot of a write that will not be resent, whatever its outcome. Idempotent. */
  public void leave(SessionSequence place) {
    if (place.leaves()) {
      place.session().leave(place.sequence());
    }
  }

  /**
   * The session of this write has expired in the store, and it is certain that the write had no
   * effect. Neither this session nor the store time that it was opened with is used again.
   */
  public synchronized void expired(SessionSequence place) {
    place.known().outdated(place.storeTimeMillis());
    Generation generation = current;
    if (generation != null) {
      List<Session> others =
          generation.sessions.stream().filter(it -> it != place.session()).toList();
      current = new Generation(generation.known, others);
    }
  }

  /** The number of sessions in use. */
  public int size() {
    Generation generation = current;
    return generation == null ? 0 : generation.sessions.size();
  }

  /**
   * One session. It assigns sequence numbers to writes, of which {@link #WINDOW} may be in flight.
   * Thread-safe and lock-free.
   *
   * <p>The mark (low watermark) is the lowest number whose write is still in flight. When write n
   * ends, it stores n in slot {@code n mod WINDOW}. Only that write does so, and the mark passes n
   * only if it finds n there. So the mark never passes a write in flight or an unassigned number.
   */
  static final class Session {
    /** How many numbers, from the mark on, the store accepts. Fixed by the protocol. */
    static final int WINDOW = 256;

    /**
     * A session that was idle for this long is replaced. The protocol would allow its further use,
     * since each write carries its own time; a new id is simply easier to reason about. This is
     * half of the time for which the store remembers a session.
     */
    static final long RENEW_NANOS = TimeUnit.MINUTES.toNanos(30);

    private final ByteString id;
    private final AtomicLongArray left = new AtomicLongArray(WINDOW);
    private final AtomicLong next = new AtomicLong(1);
    private final AtomicLong mark = new AtomicLong(1);
    private volatile long usedNanos;

    Session(ByteString id, long nowNanos) {
      this.id = id;
      this.usedNanos = nowNanos;
    }

    ByteString id() {
      return id;
    }

    /** Returns the next number; 0 if the window is full. */
    long take(long nowNanos) {
      long sequence = next.get();
      while (sequence < mark.get() + WINDOW) {
        if (next.compareAndSet(sequence, sequence + 1)) {
          if (nowNanos - usedNanos >= RENEW_NANOS / 2) {
            usedNanos = nowNanos;
          }
          return sequence;
        }
        sequence = next.get();
      }
      return 0;
    }

    /** Write {@code sequence} will not be sent again. */
    void leave(long sequence) {
      left.set(slot(sequence), sequence);
      long lowest = mark.get();
      while (left.get(slot(lowest)) == lowest) {
        mark.compareAndSet(lowest, lowest + 1);
        lowest = mark.get();
      }
    }

    /** The lowest number whose write may still be in progress. */
    long mark() {
      return mark.get();
    }

    /** Whether the session was idle for so long that a new one should replace it. */
    boolean isOver(long nowNanos) {
      return nowNanos - usedNanos >= RENEW_NANOS && mark.get() == next.get();
    }

    private static int slot(long sequence) {
      return (int) (sequence & (WINDOW - 1));
    }
  }

  /** Generates unique session ids: 128 bits from the system's random source. */
  public static final class SessionIds implements Supplier<ByteString> {
    /** The length of an id, fixed by the protocol. */
    static final int BYTES = 16;

    private final SecureRandom random = new SecureRandom();

    @Override
    public ByteString get() {
      byte[] id = new byte[BYTES];
      random.nextBytes(id);
      return UnsafeByteOperations.unsafeWrap(id);
    }
  }

  /**
   * The slot of one write: a session and a sequence number. All attempts of the write use the same
   * slot, which is how the store deduplicates them. They all go to the same cluster epoch, because
   * a restored store would not know the earlier attempts.
   */
  public static final class SessionSequence {
    private final Session session;
    private final long sequence;
    private final EpochTracker.Known known;
    private final long storeTimeMillis;
    private final AtomicBoolean left = new AtomicBoolean();

    SessionSequence(Session session, long sequence, EpochTracker.Known known) {
      this.session = session;
      this.sequence = sequence;
      this.known = known;
      this.storeTimeMillis = known.storeTimeMillis();
    }

    /** The epoch that every attempt is sent to. */
    public EpochTracker.Known known() {
      return known;
    }

    /** The header of the next attempt. */
    public RequestHeader header() {
      return known.header().toBuilder().setSession(tag()).build();
    }

    /**
     * The header without cluster and epoch, for a pipeline, which sends those once for many calls.
     */
    public RequestHeader ownHeader() {
      return RequestHeader.newBuilder().setSession(tag()).build();
    }

    /** Rebuilt for each attempt, because the low watermark may have advanced. */
    private SessionTag tag() {
      return SessionTag.newBuilder()
          .setId(session.id())
          .setSequence(sequence)
          .setAcknowledgedBelow(Math.min(sequence, session.mark()))
          .setStoreTimeMillis(storeTimeMillis)
          .build();
    }

    long storeTimeMillis() {
      return storeTimeMillis;
    }

    /** Whether this is the first call. After that the slot belongs to another write. */
    boolean leaves() {
      return left.compareAndSet(false, true);
    }

    Session session() {
      return session;
    }

    long sequence() {
      return sequence;
    }
  }
}
