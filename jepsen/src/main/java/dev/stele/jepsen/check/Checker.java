// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.check;

import dev.stele.jepsen.check.ClusterCheckers.HashChecker;
import dev.stele.jepsen.check.ClusterCheckers.RecoveryChecker;
import dev.stele.jepsen.check.LeaseChecker.ClaimChecker;
import dev.stele.jepsen.check.LinearizabilityChecker.MutexModel;
import dev.stele.jepsen.check.LinearizabilityChecker.RegisterModel;
import dev.stele.jepsen.check.SetAndCounterCheckers.CounterChecker;
import dev.stele.jepsen.check.SetAndCounterCheckers.SetChecker;
import dev.stele.jepsen.check.Verdict.CheckResult;
import dev.stele.jepsen.history.Action;
import dev.stele.jepsen.history.HistoryFile.HistoryException;
import dev.stele.jepsen.history.HistoryFile.HistoryReader;
import dev.stele.jepsen.history.JepsenHistory;
import dev.stele.jepsen.history.JepsenHistory.Dialect;
import dev.stele.jepsen.history.Operation;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Checks histories against one guarantee. Stateless: one object may check several histories at a
 * time.
 */
public interface Checker {
  /** Its name on the command line. */
  String name();

  /**
   * Whether the guarantee applies to this operation. A history without any such operation is not
   * checked.
   */
  boolean appliesTo(Operation operation);

  /**
   * Checks a whole history.
   *
   * @param history in any order
   */
  Verdict check(List<Operation> history, Limits limits);

  /**
   * Chooses checkers for a history: for Stele's own histories all that apply, for others the one of
   * their dialect.
   */
  final class Checkers {
    private static final List<Checker> OWN =
        List.of(
            new LinearizabilityChecker<>("register", new RegisterModel(null)),
            new ListAppendChecker("append", true),
            new SetChecker(),
            new CounterChecker(),
            new WatchChecker(),
            new LeaseChecker(),
            new MutexChecker(),
            new SharedLockChecker(),
            new ClaimChecker(),
            new ControllerChecker(),
            new RightsChecker(),
            new RevisionChecker(),
            new HashChecker(),
            new RecoveryChecker());

    private Checkers() {}

    /**
     * Checks a file.
     *
     * @param model the name of the only checker to run; null for all that apply
     * @throws HistoryException when the file can't be checked, or not by {@code model}
     */
    public static CheckResult check(Path file, @Nullable String model, Limits limits)
        throws IOException, HistoryException {
      if (!HistoryReader.isHistory(file)) {
        JepsenHistory jepsen = JepsenHistory.read(file, model);
        Checker rules = asked(List.of(rules(jepsen.dialect())), model).get(0);
        List<Operation> operations = jepsen.operations();
        return new CheckResult(
            rules.name(), operations.size(), Map.of(rules.name(), rules.check(operations, limits)));
      }
      List<Operation> operations = new ArrayList<>();
      try (HistoryReader reader = new HistoryReader(file)) {
        for (Operation next = reader.next(); next != null; next = reader.next()) {
          operations.add(next);
        }
        List<Checker> asked = asked(OWN, model);
        return new CheckResult(
            reader.header().workload(), operations.size(), verdicts(operations, asked, limits));
      }
    }

    /** Checks a history in memory. */
    public static CheckResult check(String workload, List<Operation> history, Limits limits) {
      return new CheckResult(workload, history.size(), verdicts(history, OWN, limits));
    }

    private static List<Checker> asked(List<Checker> all, @Nullable String model)
        throws HistoryException {
      List<Checker> asked =
          all.stream().filter(checker -> model == null || checker.name().equals(model)).toList();
      if (asked.isEmpty()) {
        String names = all.stream().map(Checker::name).collect(Collectors.joining(", "));
        throw new HistoryException("unknown checker '" + model + "'; the checkers are " + names);
      }
      return asked;
    }

    /**
     * Runs the checkers that have a response to check. A history without any response does not
     * pass.
     */
    private static Map<String, Verdict> verdicts(
        List<Operation> history, List<Checker> checkers, Limits limits) {
      Map<String, Verdict> verdicts = new TreeMap<>();
      for (Checker checker : checkers) {
        if (history.stream().anyMatch(it -> isAnswer(it) && checker.appliesTo(it))) {
          verdicts.put(checker.name(), checker.check(history, limits));
        }
      }
      return verdicts;
    }

    /** Failed fault operations count too: those faults never ended. */
    private static boolean isAnswer(Operation operation) {
      return operation.isOk() || operation.action() instanceof Action.Fault;
    }

    private static Checker rules(Dialect dialect) {
      String name = dialect.model();
      return switch (dialect) {
        case CAS_REGISTER -> new LinearizabilityChecker<>(name, new RegisterModel(null));
        case KNOSSOS_CAS_REGISTER -> new LinearizabilityChecker<>(name, new RegisterModel("0"));
        case KV -> new LinearizabilityChecker<>(name, new RegisterModel(""));
        case MUTEX -> new LinearizabilityChecker<>(name, new MutexModel());
        case LIST_APPEND -> new ListAppendChecker(name, false);
      };
    }
  }

  /**
   * How much a checker may use before its verdict is {@code unknown}.
   *
   * @param time for each checker
   * @param memoryBytes for the memory of a search, roughly, without the history itself
   */
  record Limits(Duration time, long memoryBytes) {
    private static final Duration TIME = Duration.ofMinutes(5);
    private static final long MEMORY_BYTES = 1L << 30;

    /** Five minutes, and 1 GiB or half of the heap, whichever is less. */
    public static Limits defaults() {
      return new Limits(TIME, Math.min(MEMORY_BYTES, Runtime.getRuntime().maxMemory() / 2));
    }
  }
}
