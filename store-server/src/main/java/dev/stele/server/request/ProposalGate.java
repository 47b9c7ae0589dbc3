// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.Result;
import dev.stele.server.port.CommandLog.Origin;
import java.util.Optional;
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

  /** Grants the permit if that needs no wait; never blocks. */
  default Optional<Granted> tryPermit(Call call) {
    return Optional.empty();
  }

  /** Whether an earlier attempt of the same write waits here, which this one will replace. */
  default boolean isQueued() {
    return false;
  }

  /** What to propose for {@code write} under the latest permit. */
  default Command proposed(Command write) {
    return write;
  }

  /** Whether the write asks for another permit, instead of answering with {@code result}. */
  default boolean waitsAgain(Result result) {
    return false;
  }

  /** The gate's answer. */
  sealed interface Permit {}

  /**
   * The write is proposed now.
   *
   * @param settled runs once the outcome is known, or is known to stay unknown
   * @param behind the origin whose queued commands the write must follow, instead of its own
   */
  record Granted(Runnable settled, Optional<Origin> behind) implements Permit {
    public Granted(Runnable settled) {
      this(settled, Optional.empty());
    }
  }

  /** The write is refused. */
  record Denied(Failure failure) implements Permit {}

  /** This node is no longer the leader, or is not ready yet: retry at another leader. */
  record Elsewhere(String message) implements Permit {}
}
