// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.check;

import dev.stele.jepsen.check.Verdict.Findings;
import dev.stele.jepsen.history.Action;
import dev.stele.jepsen.history.Operation;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * Checks the critical sections of read-write locks and semaphores. No section has more company than
 * its limit allows. A writer's token is above those of all earlier sections, and no later section
 * has a lower one.
 */
public final class SharedLockChecker implements Checker {
  @Override
  public String name() {
    return "shared-lock";
  }

  @Override
  public boolean appliesTo(Operation operation) {
    return operation.action() instanceof Action.Share;
  }

  @Override
  public Verdict check(List<Operation> history, Limits limits) {
    Findings findings = new Findings();
    history.stream()
        .filter(it -> it.isOk() && appliesTo(it))
        .sorted(Comparator.comparingLong(Operation::call))
        .collect(Collectors.groupingBy(it -> share(it).lock(), TreeMap::new, Collectors.toList()))
        .forEach((lock, sections) -> {
          checkHolders(lock, sections, findings);
          checkTokens(lock, sections, findings);
        });
    return findings.verdict();
  }

  private static void checkHolders(String lock, List<Operation> sections, Findings findings) {
    List<Operation> inside = new ArrayList<>();
    int most = 0;
    for (Operation section : sections) {
      inside.removeIf(other -> other.end() <= section.call());
      inside.add(section);
      most = Math.max(most, inside.size());
      int limit = inside.stream().mapToInt(it -> share(it).limit()).min().orElseThrow();
      if (inside.size() > limit) {
        findings.add(
            "too many holders",
            lock + " has " + inside.size() + " holders, but allows " + limit,
            inside.toArray(Operation[]::new));
      }
    }
    findings.note(lock + ": " + sections.size() + " sections, up to " + most + " at a time");
  }

  private static void checkTokens(String lock, List<Operation> sections, Findings findings) {
    Operation highest = null;
    Operation writer = null;
    for (Operation section : sections) {
      boolean writes = share(section).limit() == 1;
      long token = share(section).token();
      Operation bound = writes ? highest : writer;
      // A writer that downgrades keeps its token.
      if (bound != null && token < share(bound).token() + (writes ? 1 : 0)) {
        findings.add("token went back", lock + " was held under too low a token", bound, section);
      }
      writer = writes ? section : writer;
      highest = highest == null || token > share(highest).token() ? section : highest;
    }
  }

  private static Action.Share share(Operation operation) {
    return (Action.Share) operation.action();
  }
}
