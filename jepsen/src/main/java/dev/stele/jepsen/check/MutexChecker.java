// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.check;

import dev.stele.jepsen.check.LinearizabilityChecker.MutexModel;
import dev.stele.jepsen.history.Action;
import dev.stele.jepsen.history.Operation;
import java.util.ArrayList;
import java.util.List;

/**
 * Checks critical sections against {@link MutexModel}. A section counts only as far as its lock
 * reported that it was held, so a paused holder excuses no overlap.
 */
public final class MutexChecker implements Checker {
  @Override
  public String name() {
    return "mutex";
  }

  @Override
  public boolean appliesTo(Operation operation) {
    return operation.action() instanceof Action.Hold;
  }

  @Override
  public Verdict check(List<Operation> history, Limits limits) {
    List<Operation> steps = new ArrayList<>();
    for (Operation section : history) {
      if (section.isOk() && section.action() instanceof Action.Hold hold) {
        Action enter = new Action.Acquire(hold.lock(), 0, hold.token());
        Action leave = new Action.Release(hold.lock(), hold.token());
        steps.add(Operation.ok(section.process(), section.call(), section.call(), 0, enter));
        steps.add(Operation.ok(section.process(), section.end(), section.end(), 0, leave));
      }
    }
    return new LinearizabilityChecker<>(name(), new MutexModel()).check(steps, limits);
  }
}
