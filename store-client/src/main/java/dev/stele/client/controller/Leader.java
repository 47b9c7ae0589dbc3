// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.controller;

/** The work of an elected leader, which runs in one process at a time. */
@FunctionalInterface
public interface Leader {
  /**
   * Runs for one term, on a dedicated thread. The thread is interrupted when the lease is lost or
   * the elector is closed, and must then return. This process does not start another term until it
   * has, and the store rejects its guarded writes once the lease is lost.
   *
   * <p>Returning releases the lease. The elector campaigns again after a second, or, after an
   * exception, with exponential backoff of up to a minute.
   */
  void lead(Term term) throws Exception;
}
