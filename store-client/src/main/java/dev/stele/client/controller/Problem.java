// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.controller;

/**
 * A background step that is failing now. The client retries it with backoff, and the problem
 * disappears from the status when the step succeeds.
 *
 * @param step what the client tries to do, for example {@code retire item a.png}
 * @param failures the number of consecutive failures
 * @param cause the cause of the last failure, human-readable
 */
public record Problem(String step, int failures, String cause) {
  /** The maximum number of problems that a status lists for one source. */
  public static final int MAX_LISTED = 100;

  @Override
  public String toString() {
    return "cannot " + step + ": " + cause;
  }
}
