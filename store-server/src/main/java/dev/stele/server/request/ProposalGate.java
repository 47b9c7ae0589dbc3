// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

import java.util.concurrent.CompletableFuture;

/**
 * Decides when a write may be proposed. The leader consults it, and so does the next leader if
 * leadership changes.
 */
@FunctionalInterface
public interface ProposalGate {
  /**
   * Asks whether the write of {@code call} may be proposed; never blocks. The future always
   * completes, on a thread that must not be blocked. It completes exceptionally only by
   * cancellation: when the caller goes away, the gate abandons its request.
   */
  CompletableFuture<Permit> permit(Call call);

  /** The gate's answer. */
  sealed interface Permit {}

  /**
   * The write is proposed now.
   *
   * @param settled runs once the outcome is known, or is known to stay unknown
   */
  record Granted(Runnable settled) implements Permit {}

  /** The write is refused. */
  record Denied(Failure failure) implements Permit {}

  /** This node is no longer the leader, or is not ready yet: retry at another leader. */
  record Elsewhere(String message) implements Permit {}
}
