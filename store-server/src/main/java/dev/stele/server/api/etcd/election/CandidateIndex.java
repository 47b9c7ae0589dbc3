// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd.election;

import com.google.protobuf.ByteString;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.view.EtcdReader;
import dev.stele.server.core.view.History;
import dev.stele.server.port.StateStore;
import java.util.Arrays;
import java.util.Comparator;
import java.util.Iterator;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;

/**
 * The {@link Candidates} of one name in the order of their creation, shared by the calls that wait
 * on this node. It spares each of them a scan of all candidates.
 *
 * <p>It learns of new candidates from history. Deleted ones are removed when they are met. Its
 * memory is charged to the calls. If that does not suffice, because most candidates wait elsewhere,
 * each call scans. Thread-safe.
 */
final class CandidateIndex {
  /** What each call pays for: its own entry, and those of calls on other nodes. */
  static final int BYTES_PER_CALL = 1 << 10;

  private static final int ENTRY_BYTES = 96;

  /** Starting a scan of the candidates costs about as much as passing this many changes. */
  private static final int SCAN_START_CHANGES = 16;

  private static final long NONE = -1;

  private final Candidates candidates;
  private final KeyRange range;
  private final AtomicInteger calls = new AtomicInteger();
  private final Lock lock = new ReentrantLock();
  private final NavigableSet<Entry> entries =
      new TreeSet<>(Comparator.comparingLong(Entry::createRevision).thenComparing(Entry::suffix));
  private final AtomicLong bytes = new AtomicLong();

  /** No candidate that was created through this revision is missing, unless it was deleted. */
  private long revision = NONE;

  /** The revision of the newest snapshot in which candidates may have been found deleted. */
  private long prunedAt;

  /** The last answer of {@link #first}. All observers ask for the same revisions. */
  private long firstRevision = NONE;

  private Optional<Key> first = Optional.empty();

  /**
   * @param suffix the key without the name
   */
  private record Entry(long createRevision, Bytes suffix) {
    long sizeBytes() {
      return ENTRY_BYTES + (long) suffix.length();
    }
  }

  CandidateIndex(Candidates candidates) {
    this.candidates = candidates;
    range = candidates.range();
  }

  ByteString key(long lease) {
    return candidates.key(lease);
  }

  KeyRange range() {
    return range;
  }

  /** Counts a call that has paid {@link #BYTES_PER_CALL}. Never blocks. */
  void enter() {
    calls.incrementAndGet();
  }

  /** Returns whether calls remain. Never blocks. */
  boolean leave() {
    boolean remain = calls.decrementAndGet() > 0;
    trim();
    return remain;
  }

  /** Frees memory that no call pays for. If a reader holds the lock, that one does it. */
  private void trim() {
    if (isTooLarge() && lock.tryLock()) {
      try {
        clear();
      } finally {
        lock.unlock();
      }
    }
  }

  private <T> T locked(Supplier<T> read) {
    lock.lock();
    try {
      return read.get();
    } finally {
      lock.unlock();
      trim();
    }
  }

  /** The memory of the entries. */
  long sizeBytes() {
    return bytes.get();
  }

  /** The last candidate that came before {@code createRevision}. */
  Optional<Key> lastBefore(StateStore.Snapshot snapshot, long createRevision) {
    Entry own = new Entry(createRevision, Bytes.EMPTY);
    return locked(() ->
        update(snapshot, createRevision - 1)
            ? firstAlive(snapshot, entries.headSet(own, false).descendingIterator())
            : candidates.lastBefore(Candidates.latest(snapshot), createRevision));
  }

  /** The candidate that had won at {@code at}, whose history the snapshot must have. */
  Optional<Fact> first(StateStore.Snapshot snapshot, long at) {
    EtcdReader reader = snapshot.etcdBefore(Position.behind(at)).orElseThrow();
    return locked(
            () -> {
              if (firstRevision != at) {
                first =
                    at == snapshot.meta().revision() && update(snapshot, at)
                        ? firstAlive(snapshot, entries.iterator())
                        : candidates.first(reader);
                firstRevision = at;
              }
              return first;
            })
        .flatMap(reader::fact);
  }

  private Optional<Key> firstAlive(StateStore.Snapshot snapshot, Iterator<Entry> order) {
    while (order.hasNext()) {
      Entry entry = order.next();
      Key key = keyOf(entry);
      if (snapshot
          .fact(key)
          .filter(it -> it.createRevision() == entry.createRevision())
          .isPresent()) {
        return Optional.of(key);
      }
      order.remove();
      bytes.addAndGet(-entry.sizeBytes());
    }
    return Optional.empty();
  }

  /**
   * Makes the index usable with {@code snapshot} for the candidates created through {@code needed}.
   * Returns false if that is impossible.
   */
  private boolean update(StateStore.Snapshot snapshot, long needed) {
    long now = snapshot.meta().revision();
    if (now < prunedAt) {
      // Candidates that this snapshot still has may have been removed.
      return false;
    }
    prunedAt = now;
    if (revision != NONE && revision >= needed) {
      return true;
    }
    boolean isComplete = (revision != NONE && follow(snapshot)) || rebuild(snapshot);
    if (isComplete) {
      revision = now;
    } else {
      clear();
    }
    return isComplete;
  }

  /** Adds the new candidates from history. Returns false if a scan of the candidates is cheaper. */
  private boolean follow(StateStore.Snapshot snapshot) {
    Follower follower = new Follower();
    if (revision < snapshot.reclaimed() || snapshot.meta().revision() - revision > follower.left) {
      return false;
    }
    snapshot.scanChanges(Position.behind(revision), follower);
    return follower.left >= 0;
  }

  private final class Follower implements History.ChangeVisitor {
    private long left = (long) entries.size() + SCAN_START_CHANGES;

    @Override
    public History.Step preview(Position at, Key key) {
      if (--left < 0) {
        return History.Step.STOP;
      }
      return range.contains(key) ? History.Step.VISIT : History.Step.SKIP;
    }

    @Override
    public boolean visit(Change change) {
      if (change instanceof Change.Put put && !add(put.key(), put.fact().createRevision())) {
        left = -1;
      }
      return left >= 0;
    }
  }

  private boolean rebuild(StateStore.Snapshot snapshot) {
    clear();
    boolean[] fits = {true};
    Candidates.latest(snapshot)
        .heads(
            range,
            head -> {
              fits[0] = add(head.key(), head.createRevision());
              return fits[0];
            });
    return fits[0];
  }

  /** Returns whether the index still fits its memory. */
  private boolean add(Key key, long createRevision) {
    byte[] whole = key.bytes().unsafeArray();
    Bytes suffix = Bytes.wrap(Arrays.copyOfRange(whole, range.from().length(), whole.length));
    Entry entry = new Entry(createRevision, suffix);
    if (entries.add(entry)) {
      bytes.addAndGet(entry.sizeBytes());
    }
    return !isTooLarge();
  }

  private Key keyOf(Entry entry) {
    int start = range.from().length();
    byte[] whole = Arrays.copyOf(range.from().unsafeArray(), start + entry.suffix().length());
    System.arraycopy(entry.suffix().unsafeArray(), 0, whole, start, entry.suffix().length());
    return Key.trusted(Bytes.wrap(whole));
  }

  private boolean isTooLarge() {
    return bytes.get() > (long) BYTES_PER_CALL * calls.get();
  }

  private void clear() {
    entries.clear();
    bytes.set(0);
    revision = NONE;
  }
}
