// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.controller;

import java.util.Optional;
import java.util.OptionalLong;

/**
 * A participant in a leader election. When its term ends, for any reason, it campaigns again, until
 * it is closed.
 *
 * <pre>{@code
 * Elector elector = store.elector("controllers/billing").start(term -> {
 *   while (!Thread.currentThread().isInterrupted()) {
 *     Calls.await(term.facts().put(key, nextBill())); // rejected once another process leads
 *     Thread.sleep(1_000);
 *   }
 * });
 * }</pre>
 *
 * <p>Thread-safe.
 */
public interface Elector extends AutoCloseable {
  /** The elector's current status. */
  ElectorStatus status();

  /**
   * Interrupts the current term, if any, and leaves the election. It waits about 30 s for the
   * leader to return and then releases the lease. If the leader does not return, the lease is no
   * longer renewed and expires.
   *
   * <p>On an interrupted thread, the work is interrupted at once and gets 2 s. Work that calls this
   * method or {@link System#exit} counts as returned.
   */
  @Override
  void close();

  /** The state of an elector. */
  enum ElectorState {
    /** Waiting for the lease. */
    CAMPAIGNING,
    /** Holding the lease: its deadline had not passed when the status was read. */
    LEADING,
    /**
     * The lease is lost or being released, and the term's work has not returned yet. This process
     * does not campaign until it has.
     */
    ENDING,
    /**
     * Not campaigning, because the elector is backing off or cannot work: see {@link
     * ElectorStatus#trouble}.
     */
    PAUSING,
    /** No longer in the election. */
    CLOSED
  }

  /**
   * The state of an elector and its cause.
   *
   * @param token the term's fencing token; empty unless it is leading or ending. It does not show
   *     that the lease is held: only {@link ElectorState#LEADING} does
   * @param trouble the last failure, human-readable; empty if there was none since the last term
   *     began
   */
  record ElectorStatus(ElectorState state, OptionalLong token, Optional<String> trouble) {}
}
