// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.KindNames;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.port.ChangeListener;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/**
 * Passes the changes of one kind from the apply thread, which never waits, to one consumer thread.
 * It must exist before the first entry is applied, and buffers nothing until it is opened.
 *
 * <p>The queue is bounded. On overflow, it only records that changes were missed. The consumer then
 * resyncs from the state, so nothing is lost.
 */
public final class ChangeQueue implements ChangeListener {
  /** Approximate heap that the objects of a change take, without the bytes of key and body. */
  private static final int OVERHEAD_BYTES = 160;

  private final String kind;
  private final int maxChanges;
  private final long maxBytes;
  private final Queue<Change> waiting = new ConcurrentLinkedQueue<>();
  private final AtomicInteger count = new AtomicInteger();
  private final AtomicLong bytes = new AtomicLong();
  private final AtomicBoolean missed = new AtomicBoolean();
  private volatile boolean open;
  private volatile Runnable onCommit = () -> {};

  /**
   * @param maxBytes approximate size of the changes
   */
  private ChangeQueue(String kind, int maxChanges, long maxBytes) {
    this.kind = kind;
    this.maxChanges = maxChanges;
    this.maxBytes = maxBytes;
  }

  /** The queue for changes of leases. */
  public static ChangeQueue ofLeases() {
    return new ChangeQueue(KindNames.LEASE, 65_536, 16L << 20);
  }

  /** The queue for changes of claims. */
  public static ChangeQueue ofClaims() {
    return new ChangeQueue(KindNames.CLAIM, 16_384, 8L << 20);
  }

  /** The most changes that the queue keeps. */
  public int maxChanges() {
    return maxChanges;
  }

  public boolean isEmpty() {
    return waiting.isEmpty();
  }

  /** The most bytes that the queue keeps. */
  public long maxBytes() {
    return maxBytes;
  }

  @Override
  public void committed(List<Change> changes, StoreMeta meta) {
    if (!open) {
      return;
    }
    boolean some = false;
    for (int i = 0; i < changes.size(); i++) {
      Change change = changes.get(i);
      if (change.key().kind().equals(kind)) {
        add(change);
        some = true;
      }
    }
    if (some) {
      onCommit.run();
    }
  }

  private static long bytes(Change change) {
    long content =
        change.row() instanceof Fact fact ? fact.sizeBytes() : change.key().bytes().length();
    return OVERHEAD_BYTES + content;
  }

  private void add(Change change) {
    boolean hasRoom = bytes.addAndGet(bytes(change)) <= maxBytes;
    if (count.incrementAndGet() <= maxChanges && hasRoom) {
      waiting.add(change);
    } else {
      remove(change);
      missed.set(true);
    }
  }

  private void remove(Change change) {
    count.decrementAndGet();
    bytes.addAndGet(-bytes(change));
  }

  /**
   * Starts buffering changes. A snapshot taken after this call and the queue together cover every
   * change.
   *
   * @param listener runs after each entry with such changes; must not block
   */
  public void open(Runnable listener) {
    onCommit = listener;
    open = true;
  }

  /** Drops all buffered changes and stops buffering. */
  public void close() {
    open = false;
    drainTo(change -> {});
    missed.set(false);
  }

  /**
   * Passes all changes so far to {@code taker}, in order. Returns whether changes were missed. A
   * state that is read after this call includes the missed changes.
   */
  public boolean drainTo(Consumer<Change> taker) {
    boolean some = missed.getAndSet(false);
    // Later changes are left for the next call, so that this one ends.
    int most = count.get();
    for (int i = 0; i < most; i++) {
      Change next = waiting.poll();
      if (next == null) {
        break;
      }
      remove(next);
      taker.accept(next);
    }
    return some;
  }
}
