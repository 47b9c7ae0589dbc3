// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.lease;

import dev.stele.client.FencedReadWriteLock;
import dev.stele.client.FencedSemaphore;
import dev.stele.client.LeaseHandle;
import dev.stele.client.Selector;
import dev.stele.client.WatchBuilder;
import dev.stele.client.internal.watch.Watches;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/** A client's read-write locks and semaphores, whose callers queue with a {@link Ticket}. */
public final class TicketQueues implements AutoCloseable {
  /** A waiter leaves a silent node after three of these intervals and a second. */
  private static final Duration PROGRESS = Duration.ofMillis(300);

  /** Beyond this many waiters, the interval grows, which bounds the rate of notifications. */
  private static final int FEW_WAITERS = 100;

  final Locks locks;

  /**
   * The requests for waiters' tickets. The thread that removes one decides whether its lease is
   * kept.
   */
  final Set<CompletableFuture<LeaseHandle>> waiting = ConcurrentHashMap.newKeySet();

  private final Watches watches;

  /** The queues of one client. Closing them closes {@code watches}. */
  public TicketQueues(Locks locks, Watches watches) {
    this.locks = locks;
    this.watches = watches;
  }

  /** See {@link dev.stele.client.StoreClient#readWriteLock(String, Duration)}. */
  public FencedReadWriteLock readWriteLock(String name, Duration ttl) {
    return new DefaultReadWriteLock(this, name, DefaultFencedLock.options(ttl));
  }

  /** See {@link dev.stele.client.StoreClient#semaphore(String, int, Duration)}. */
  public FencedSemaphore semaphore(String name, int permits, Duration ttl) {
    return new DefaultSemaphore(this, name, permits, DefaultFencedLock.options(ttl));
  }

  WatchBuilder watch(Selector tickets) {
    return watches
        .draft(tickets)
        .progressEvery(PROGRESS.multipliedBy(1L + waiting.size() / FEW_WAITERS));
  }

  /** Releases the tickets of all waiters, so that a closed client does not hold up a queue. */
  @SuppressWarnings("CollectionUndefinedEquality") // by identity
  public void withdrawAll() {
    for (CompletableFuture<LeaseHandle> ticket : List.copyOf(waiting)) {
      if (waiting.remove(ticket)) {
        CompletableFuture<?> unused = ticket.thenAccept(LeaseHandle::close);
      }
    }
  }

  @Override
  public void close() {
    watches.close();
  }
}
