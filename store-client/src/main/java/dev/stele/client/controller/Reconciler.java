// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.controller;

/**
 * Brings one key to its desired state. It must be idempotent and level-triggered: it acts on the
 * current state, not on what changed.
 *
 * @param <T> the type of the bodies of the controller's kind
 */
@FunctionalInterface
public interface Reconciler<T> {
  /**
   * Called for a key when one of its facts changes, after a failure, and once for every key when
   * this process becomes the leader. Calls for one key never overlap, but calls for different keys
   * do, so it must be thread-safe. It may block for up to a minute, after which its thread is
   * interrupted.
   *
   * <p>An exception determines when the key is retried:
   *
   * <ul>
   *   <li>a conflict ({@link dev.stele.client.error.CompareFailedException}, {@link
   *       dev.stele.client.error.AlreadyExistsException}): as soon as the cache has the change.
   *       This does not count as a failure;
   *   <li>{@link dev.stele.client.error.UnavailableException}, {@link
   *       dev.stele.client.error.LimitExceededException}: after a delay, without counting an
   *       attempt;
   *   <li>{@link dev.stele.client.error.OutcomeUnknownException}: once the store's current state is
   *       known;
   *   <li>anything else: with exponential backoff from 50 ms to 5 min. Other keys continue, and a
   *       change by another writer triggers an immediate retry.
   * </ul>
   *
   * @return when to reconcile the key again
   */
  Next reconcile(Pass<T> pass) throws Exception;
}
