// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.LeaseHandle;
import java.util.concurrent.CompletableFuture;

/** How a {@link Campaign} gets the lease of each term, and gives it up. No method blocks. */
interface Tenure {
  /** Requests the lease, waiting for any other holder. Cancelling the result withdraws. */
  CompletableFuture<LeaseHandle> acquire();

  /** Whether a request that stays in flight counts as queued, so that its failures are over. */
  boolean isQueued();

  /** The maximum backoff between failed requests. */
  long maxBackoffNanos();

  /** Called when a term is over, even if its lease is lost. Completes with the first response. */
  CompletableFuture<?> release(LeaseHandle held);
}
