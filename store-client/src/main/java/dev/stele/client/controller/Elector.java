// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.controller;

import java.util.Optional;
import java.util.OptionalLong;

/**
 * Takes part in the election of one leader, for ever: when its term ends, for whatever reason, it
 * campaigns again.
 *
 * <pre>{@code
 * Elector elector = store.elector("controllers/billing").start(term -> {
 *   while (!Thread.currentThread().isInterrupted()) {
 *     Calls.await(term.facts().put(key, nextBill())); // refused once another process leads
 *     Thread.sleep(1_000);
 *   }
 * });
 * }</pre>
 *
 * <p>Thread-safe.
 */
public interface Elector extends AutoCloseable {
  /** Where it stands. */
  ElectorStatus status();

  /**
   * Ends the term, if there is one, by an interrupt, and takes part no more. It waits about 30 s
   * for the leader to return and then releases the lease. If the leader does not return, the lease
   * is no longer renewed and expires.
   */
  @Override
  void close();

  /** How an elector stands. */
  enum ElectorState {
    /** Waits for the lease. */
    CAMPAIGNING,
    /** Has the lease. */
    LEADING,
    /**
     * The lease is lost or to be given up, and work of the term has not returned yet: this process
     * does not campaign before.
     */
    ENDING,
    /**
     * Does not campaign, because it backs off or cannot work: see {@link ElectorStatus#trouble}.
     */
    PAUSING,
    /** Takes part no more. */
    CLOSED
  }

  /**
   * How an elector stands, and why.
   *
   * @param token of the term; empty unless it leads or is ending
   * @param trouble what went wrong last, for people; empty when nothing did since the last term
   *     began
   */
  record ElectorStatus(ElectorState state, OptionalLong token, Optional<String> trouble) {}
}
