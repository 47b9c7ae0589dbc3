// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.watch;

import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Row;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jspecify.annotations.Nullable;

/**
 * A ring buffer of the latest revisions, shared by all watches. One thread writes and never waits.
 * Any thread reads without waiting, and sees a revision either completely or not at all.
 *
 * <p>The buffer is limited in revisions and in bytes. An encoded event is counted when it is
 * created; old revisions are evicted to make up for it when the next revision arrives. An event
 * with its previous value can be far larger than its change, so a revision is also evicted
 * immediately if its encoding takes the buffer beyond twice its size.
 */
public final class EventBuffer {
  /**
   * Approximate heap of an event without its key and body: change, fact, key, revision, counter.
   */
  private static final int EVENT_BYTES = 300;

  /** Delivered revisions beyond this size are evicted, unless watches lag. */
  static final int DELIVERED_BYTES = 256 << 10;

  private final AtomicReferenceArray<@Nullable RingRevision> slots;
  private final int mask;
  private final long maxBytes;
  private final AtomicLong bytes = new AtomicLong();

  /** The oldest revision that may still be in the buffer. Only the writer uses it. */
  private long oldest = 1;

  private long next = 1;

  /** Delivered revisions stay until this many more bytes were added. Only the writer uses it. */
  private long keepForBytes;

  private volatile boolean missed;

  EventBuffer(int revisions, long maxBytes) {
    this.slots = new AtomicReferenceArray<>(revisions);
    this.mask = revisions - 1;
    this.maxBytes = maxBytes;
  }

  /** Adds the changes of {@code revision}, which must follow the previous one. */
  void add(long revision, List<Change> changes) {
    if (revision != next) {
      dropThrough(next - 1);
      oldest = revision;
    }
    next = revision + 1;
    dropThrough(revision - slots.length());
    long needed = 0;
    for (int i = 0; i < changes.size(); i++) {
      needed += EVENT_BYTES + sizeBytes(changes.get(i).row());
    }
    keepForBytes = Math.max(0, keepForBytes - needed);
    while (oldest < revision && bytes.get() + needed > maxBytes) {
      dropThrough(oldest);
    }
    if (needed <= maxBytes) {
      MemoryUse weight = new MemoryUse(revision, needed);
      slots.set(
          (int) (revision & mask), new RingRevision(revision, events(changes, weight), weight));
    }
  }

  /**
   * Evicts revisions up to {@code delivered} before the garbage collector promotes them. After a
   * watch has had to read the store, the buffer grows to its limit for a while instead.
   */
  void trim(long delivered) {
    if (missed) {
      missed = false;
      keepForBytes = 2 * maxBytes;
    }
    while (keepForBytes == 0
        && oldest <= delivered
        && oldest < next
        && bytes.get() > DELIVERED_BYTES) {
      dropThrough(oldest);
    }
  }

  /** Records that a watch needed a revision that is not in the buffer. Any thread. */
  void missed() {
    missed = true;
  }

  /**
   * The events of a revision. There are many revisions and nearly all have one change, so this
   * takes as little memory as possible.
   */
  private static List<BufferedEvent> events(List<Change> changes, MemoryUse weight) {
    if (changes.size() == 1) {
      return List.of(new BufferedEvent(changes.get(0), weight));
    }
    List<BufferedEvent> events = new ArrayList<>(changes.size());
    for (int i = 0; i < changes.size(); i++) {
      events.add(new BufferedEvent(changes.get(i), weight));
    }
    return events;
  }

  private static long sizeBytes(Row row) {
    return row instanceof Fact fact ? fact.sizeBytes() : row.key().bytes().length();
  }

  private void dropThrough(long revision) {
    for (; oldest <= revision; oldest++) {
      RingRevision dropped = slots.getAndSet((int) (oldest & mask), null);
      if (dropped != null) {
        dropped.weight().release();
      }
    }
  }

  /** The whole revision. Null if it is not in the buffer, or no longer. */
  @Nullable RingRevision get(long revision) {
    RingRevision found = slots.get((int) (revision & mask));
    return found != null && found.revision() == revision ? found : null;
  }

  /** The bytes that the buffer holds now. */
  long bytes() {
    return bytes.get();
  }

  /**
   * A complete revision.
   *
   * @param events in the order of their positions; event i has index i
   */
  record RingRevision(long revision, List<BufferedEvent> events, MemoryUse weight) {}

  /**
   * Counts the bytes that one revision takes in an {@link EventBuffer}. Thread-safe: a reader may
   * encode an event while the writer drops the revision.
   *
   * <p>There is one counter for each revision. It synchronizes on itself, which saves a lock
   * object.
   */
  final class MemoryUse {
    private static final long GONE = -1;

    private final long revision;
    private long own;

    /**
     * @param own the first bytes of this revision
     */
    MemoryUse(long revision, long own) {
      this.revision = revision;
      this.own = own;
      bytes.addAndGet(own);
    }

    /** Adds {@code more} bytes, unless the revision was dropped. */
    synchronized void add(long more) {
      if (own == GONE) {
        return;
      }
      own += more;
      if (bytes.addAndGet(more) > 2 * maxBytes) {
        slots.compareAndSet((int) (revision & mask), get(revision), null);
        release();
      }
    }

    /** Subtracts all bytes of this revision and counts nothing from now on. */
    synchronized void release() {
      if (own != GONE) {
        bytes.addAndGet(-own);
        own = GONE;
      }
    }
  }
}
