// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

import java.util.concurrent.CompletableFuture;

/**
 * Says when a write may be proposed. The leader asks it; if leadership changes, so does the next
 * leader.
 */
@FunctionalInterface
public interface ProposalGate {
  /**
   * Asks whether the write of {@code call} may be proposed; never blocks. The future always
   * completes, on a thread that must not be blocked, and only exceptionally by being cancelled:
   * when the caller goes away, the gate gives its request up.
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

  /** This node no longer leads, or is not ready to: another leader has to be asked. */
  record Elsewhere(String message) implements Permit {}
}
