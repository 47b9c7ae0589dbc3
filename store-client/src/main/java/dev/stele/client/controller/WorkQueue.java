// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.controller;

import dev.stele.client.internal.controller.BlockingWorkQueue;
import java.time.Duration;

/**
 * A deduplicating queue of keys. It holds each key once, however often it is added, and gives it to
 * one thread at a time. A key that is added while it is being processed is queued again afterwards.
 *
 * <pre>{@code
 * try (WorkQueue<String> queue = WorkQueue.create()) {
 *   queue.add("web", WorkQueue.Lane.CHANGE, Duration.ZERO);
 *   try (WorkQueue.Work<String> work = queue.take()) {
 *     if (!reconcile(work.key())) {
 *       work.retry(); // requeue with exponential backoff
 *     }
 *   }
 * }
 * }</pre>
 *
 * <p>Thread-safe. A {@link Controller} has its own queue.
 *
 * @param <K> the type of the keys, which must implement {@code equals} and {@code hashCode}
 */
public interface WorkQueue<K> extends AutoCloseable {
  /** The maximum number of keys in the queue. */
  int MAX_KEYS = 1_000_000;

  /** Creates an empty queue. */
  static <K> WorkQueue<K> create() {
    return BlockingWorkQueue.create();
  }

  /**
   * Adds a key. If it is already queued, it keeps the earlier time and the higher-priority lane.
   *
   * @param in the delay before the key is due; zero or less: immediately
   * @throws dev.stele.client.error.LimitExceededException if the queue already has {@link
   *     #MAX_KEYS} other keys
   * @throws IllegalStateException if the queue is closed
   */
  void add(K key, Lane lane, Duration in);

  /**
   * Waits for a key, and reserves it until the work is closed.
   *
   * @throws InterruptedException if this thread is interrupted
   * @throws IllegalStateException if the queue is closed, before or during the wait
   */
  Work<K> take() throws InterruptedException;

  /** Wakes all waiting threads, and drops the queued keys. */
  @Override
  void close();

  /** The priority of a key. */
  enum Lane {
    /** High priority, for keys that have changed. */
    CHANGE,
    /**
     * Low priority, for the initial sync, periodic requeues and retries. Every eighth key is taken
     * from this lane, so that changes cannot starve it.
     */
    BULK
  }

  /**
   * A key that is being processed.
   *
   * @param <K> the type of the keys
   */
  interface Work<K> extends AutoCloseable {
    /** The key to process. */
    K key();

    /**
     * Marks the work as failed. Once it is closed, the key is requeued with exponential backoff
     * from 50 ms to 5 min, less random jitter of up to 20%.
     */
    void retry();

    /** Releases the key. Unless {@link #retry} was called, this resets its backoff. */
    @Override
    void close();
  }
}
