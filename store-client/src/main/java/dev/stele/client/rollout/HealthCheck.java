// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.rollout;

import dev.stele.client.FactKey;
import dev.stele.client.replica.Verdict;

/** Checks whether a ring is healthy after it has received a rollout. */
@FunctionalInterface
public interface HealthCheck {
  /**
   * Checks a ring whose watchers have applied the new body. It is called about every second, one
   * call at a time, until a call that started after the bake time accepts. A refusal rolls back all
   * rings.
   *
   * <p>It may block, and is interrupted after a minute. If it throws or returns null, the bake
   * restarts and it is called again. The time of calls that fail, or have not returned yet, counts
   * toward the plan's deadline.
   *
   * <p>The controller's {@code status().stuck()} reports why a check fails.
   */
  Verdict check(Step step) throws Exception;

  /**
   * The current step of a rollout.
   *
   * @param rollout the rollout's name
   * @param ring the ring to check
   * @param revision the revision at which the ring received the new body
   */
  record Step(String rollout, FactKey<?> ring, long revision) {}
}
