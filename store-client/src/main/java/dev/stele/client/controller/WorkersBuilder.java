// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.controller;

import java.time.Duration;
import java.util.concurrent.Executor;

/** Configures and starts {@link Workers}. Not thread-safe. */
public interface WorkersBuilder {
  /** The default number of {@link #attempts}. */
  int DEFAULT_ATTEMPTS = 3;

  /**
   * An item that has lost this many owners since it was added or revived is abandoned, because it
   * may be crashing them. So is one that is handed out five times as often without being finished,
   * even if its owners released it. Both count until the claim's history is compacted.
   */
  int MAX_OWNERS = 10;

  /** The maximum {@link #concurrency}. */
  int MAX_CONCURRENCY = 1_000;

  /**
   * Sets how many items this process works on concurrently: 1 to {@link #MAX_CONCURRENCY}; 1 by
   * default.
   *
   * @throws IllegalArgumentException if it is out of range
   */
  WorkersBuilder concurrency(int atOnce);

  /**
   * Sets the number of attempts in one process after which an item is abandoned; 3 by default. The
   * item is retired, and the fact {@code control/failed/POOL/ITEM} records the cause.
   *
   * @throws IllegalArgumentException if it is less than 1
   */
  WorkersBuilder attempts(int most);

  /**
   * Sets how long a killed process keeps its items: see {@link ElectorBuilder#ttl}.
   *
   * @throws IllegalArgumentException if it is out of range
   */
  WorkersBuilder ttl(Duration ttl);

  /**
   * Sets the executor for jobs: see {@link ControllerBuilder#executor}. A job that it rejects uses
   * no attempt. It is submitted again with backoff, and no further item is taken until it starts.
   *
   * <p>If the executor runs nothing for the TTL, the items go to other processes.
   */
  WorkersBuilder executor(Executor executor);

  /** Starts the workers and returns immediately. */
  Workers start(Worker worker);
}
