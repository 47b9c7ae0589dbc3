// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import java.util.concurrent.CompletableFuture;

/** What a client repeats; never called before the client's previous operation has completed. */
@FunctionalInterface
public interface LoopOperation {
  /**
   * Starts an operation.
   *
   * @param dueNanos the time from which its latency counts
   */
  CompletableFuture<?> start(long dueNanos);
}
