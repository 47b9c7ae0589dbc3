// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import java.util.concurrent.CompletableFuture;

/** What a client repeats; never called before the previous operation has completed. */
@FunctionalInterface
public interface LoopOperation {
  /** Starts an operation. */
  CompletableFuture<?> start();
}
