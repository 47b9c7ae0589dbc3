// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.check;

import dev.stele.jepsen.check.LeaseChecker.LeaseTerms;
import dev.stele.jepsen.check.Verdict.Findings;
import dev.stele.jepsen.history.Action;
import dev.stele.jepsen.history.Operation;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;

/**
 * Checks that each key of a controller has one actor at a time, that no effect is repeated, and
 * that every key converges. {@link LeaseChecker} checks the tokens of its writes.
 *
 * <p>A process whose lease has expired may still be reconciling when its successor starts, because
 * it may have been paused. So an overlap of two terms is an anomaly only if the older lease cannot
 * have expired, or if both terms belong to one controller.
 */
public final class ControllerChecker implements Checker {
  @Override
  public String name() {
    return "controller";
  }

  @Override
  public boolean appliesTo(Operation operation) {
    return operation.action() instanceof Action.Reconcile
        || operation.action() instanceof Action.Effect
        || operation.action() instanceof Action.Converge;
  }

  @Override
  public Verdict check(List<Operation> history, Limits limits) {
    Findings findings = new Findings();
    LeaseTerms leases = new LeaseTerms();
    Map<String, List<Operation>> keys = new TreeMap<>();
    Map<String, Operation> effects = new HashMap<>();
    Set<Long> tokens = new HashSet<>();
    boolean concluded = false;
    for (Operation operation : history) {
      leases.add(operation);
      if (operation.action() instanceof Action.Reconcile pass) {
        keys.computeIfAbsent(pass.key(), key -> new ArrayList<>()).add(operation);
        tokens.add(pass.token());
      } else if (operation.action() instanceof Action.Effect effect) {
        String what = effect.key() + " at revision " + effect.revision();
        Operation first = effects.putIfAbsent(what, operation);
        if (first != null) {
          findings.add("effect repeated", "the effect of " + what + " ran again", first, operation);
        }
      } else if (operation.action() instanceof Action.Converge state) {
        concluded = true;
        if (!state.expected().equals(state.actual())) {
          findings.add("no convergence", state.key() + " is not as desired", operation);
        }
      }
    }
    keys.forEach((key, passes) -> checkActors(key, passes, leases, findings));
    findings.note(tokens.size() + " terms, " + effects.size() + " effects");
    return findings.isEmpty() && !concluded
        ? new Verdict.Unknown("the final state was not read")
        : findings.verdict();
  }

  private static void checkActors(
      String key, List<Operation> passes, LeaseTerms leases, Findings findings) {
    passes.sort(Comparator.comparingLong(Operation::call));
    NavigableMap<Long, Operation> firstOfTerm = new TreeMap<>();
    Map<Long, Operation> lastOfTerm = new HashMap<>();
    for (Operation operation : passes) {
      firstOfTerm.putIfAbsent(pass(operation).token(), operation);
      Operation last = lastOfTerm.put(pass(operation).token(), operation);
      if (last != null && (last.end() > operation.call() || !haveOneActor(last, operation))) {
        findings.add("two actors", key + " has two actors in one term", last, operation);
      }
    }
    lastOfTerm.forEach((token, last) -> {
      for (Operation later : firstOfTerm.tailMap(token, false).values()) {
        if (later.call() < last.end()
            && (haveOneActor(last, later) || leases.standing(token, later.call()) != null)) {
          String name = later.call() < last.call() ? "token fell" : "two actors";
          findings.add(name, key + " was handed over before its term ended", last, later);
        }
      }
    });
  }

  private static boolean haveOneActor(Operation one, Operation other) {
    return pass(one).actor().equals(pass(other).actor());
  }

  private static Action.Reconcile pass(Operation operation) {
    return (Action.Reconcile) operation.action();
  }
}
