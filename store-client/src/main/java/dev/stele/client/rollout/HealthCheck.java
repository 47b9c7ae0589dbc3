// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.rollout;

import dev.stele.client.FactKey;
import dev.stele.client.replica.Verdict;

/** Says whether what a rollout has delivered does well. */
@FunctionalInterface
public interface HealthCheck {
  /**
   * Judges a ring whose watchers have applied the new body. It is called about every second, one
   * call at a time, until a call that started after the bake time accepts. A refusal takes all
   * rings back.
   *
   * <p>It may block, and is interrupted after a minute. If it throws or returns null, the bake
   * restarts and it is called again. The time of calls that fail, or have not returned yet, counts
   * toward the plan's deadline.
   */
  Verdict check(Step step) throws Exception;

  /**
   * Where a rollout is.
   *
   * @param rollout its name
   * @param ring that is judged
   * @param revision at which the ring got the new body
   */
  record Step(String rollout, FactKey<?> ring, long revision) {}
}
