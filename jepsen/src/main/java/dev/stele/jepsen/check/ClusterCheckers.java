// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.check;

import dev.stele.jepsen.check.Checker.Limits;
import dev.stele.jepsen.check.Verdict.Findings;
import dev.stele.jepsen.history.Action;
import dev.stele.jepsen.history.Operation;
import dev.stele.jepsen.history.Operation.Outcome;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;

/** Checks the nodes themselves: their states, and their recovery. */
public final class ClusterCheckers {
  private ClusterCheckers() {}

  /** Checks that all nodes have the same state at the same applied index. */
  public static final class HashChecker implements Checker {
    @Override
    public String name() {
      return "hash";
    }

    @Override
    public boolean appliesTo(Operation operation) {
      return operation.action() instanceof Action.Hash;
    }

    @Override
    public Verdict check(List<Operation> history, Limits limits) {
      Findings findings = new Findings();
      Map<Long, Operation> first = new HashMap<>();
      Set<String> nodes = new TreeSet<>();
      Set<String> compared = new HashSet<>();
      for (Operation operation : history) {
        if (!operation.isOk() || !(operation.action() instanceof Action.Hash state)) {
          continue;
        }
        nodes.add(operation.node());
        Operation other = first.putIfAbsent(state.index(), operation);
        if (other == null) {
          continue;
        }
        if (!other.node().equals(operation.node())) {
          compared.add(other.node());
          compared.add(operation.node());
        }
        if (!((Action.Hash) other.action()).hash().equals(state.hash())) {
          findings.add(
              "states differ", "two states at applied index " + state.index(), other, operation);
        }
      }
      if (findings.isEmpty() && compared.isEmpty()) {
        return new Verdict.Unknown("no two nodes told their state at the same applied index");
      }
      nodes.removeAll(compared);
      return findings.isEmpty() && !nodes.isEmpty()
          ? new Verdict.Unknown("no other node told its state at an applied index of " + nodes)
          : findings.verdict();
    }
  }

  /**
   * Checks that writes are acknowledged again soon after a fault, and that every node serves again.
   * The next fault pauses the clock without resetting it, so the time without an acknowledgement
   * accumulates over several faults. The clock keeps running during a fault that leaves a quorum,
   * which must make progress on its own.
   */
  public static final class RecoveryChecker implements Checker {
    /** How long a cluster may take to recover. */
    public static final Duration MAX_RECOVERY = Duration.ofSeconds(10);

    @Override
    public String name() {
      return "recovery";
    }

    @Override
    public boolean appliesTo(Operation operation) {
      return operation.action() instanceof Action.Fault;
    }

    @Override
    public Verdict check(List<Operation> history, Limits limits) {
      List<Operation> faults =
          history.stream()
              .filter(it -> it.isOk() && appliesTo(it))
              .sorted(Comparator.comparingLong(Operation::call))
              .toList();
      Findings findings = new Findings();
      history.stream()
          .filter(it -> appliesTo(it) && it.outcome() == Outcome.FAILED)
          .forEach(it -> findings.add("no comeback", String.valueOf(it.error()), it));
      Silence silence = new Silence(history, findings);
      NavigableSet<Long> moments = new TreeSet<>();
      for (Operation fault : faults) {
        moments.add(fault.call());
        moments.add(fault.end());
      }
      if (!faults.isEmpty()) {
        moments.add(history.stream().mapToLong(Operation::end).max().orElseThrow());
      }
      for (Long from : moments) {
        Long to = moments.higher(from);
        if (to != null) {
          silence.pass(from, to, faults);
        }
      }
      if (findings.isEmpty() && !faults.isEmpty() && !silence.isOver) {
        return new Verdict.Unknown(
            "no change was acknowledged after the last fault, and the history ends within "
                + MAX_RECOVERY.toSeconds()
                + " s");
      }
      findings.note(
          String.format(
              Locale.ROOT,
              "changes were acknowledged again after at most %.3f s",
              silence.longest / 1e9));
      return findings.verdict();
    }

    /** Measures the time in which the cluster could have acknowledged a change, and did not. */
    private static final class Silence {
      private final NavigableSet<Long> changes = new TreeSet<>();
      private final Findings findings;
      private long nanos;
      private long longest;
      private boolean isReported;

      /** Whether a change was acknowledged after the last fault. */
      private boolean isOver;

      Silence(List<Operation> history, Findings findings) {
        // A delete is no proof: it may have found nothing, and is small even on a shelf.
        history.stream().filter(Operation::isChange).forEach(it -> changes.add(it.end()));
        this.findings = findings;
      }

      /** Measures from one moment to the next; no fault begins or ends between them. */
      void pass(long from, long to, List<Operation> faults) {
        List<Operation> begun = faults.stream().filter(it -> it.call() <= from).toList();
        List<Operation> lasting = begun.stream().filter(it -> it.end() > from).toList();
        boolean counts = lasting.stream().allMatch(Silence::sparesMajority) && lasting.size() <= 1;
        Operation latest = begun.get(begun.size() - 1);
        isOver = false;
        long at = from;
        for (long change : changes.subSet(from, false, to, true)) {
          count(counts ? change - at : 0, latest);
          longest = Math.max(longest, nanos);
          nanos = 0;
          isReported = false;
          at = change;
          if (lasting.isEmpty()) {
            // Later gaps have other causes: the load may have ended.
            isOver = true;
            return;
          }
        }
        count(counts ? to - at : 0, latest);
      }

      private void count(long more, Operation fault) {
        nanos += more;
        if (nanos > MAX_RECOVERY.toNanos() && !isReported) {
          isReported = true;
          findings.add(
              "no recovery",
              "no change was acknowledged within "
                  + MAX_RECOVERY.toSeconds()
                  + " s in which no fault stood in the way; the last one before was this",
              fault);
        }
      }

      private static boolean sparesMajority(Operation fault) {
        return fault.action() instanceof Action.Fault it
            && Boolean.TRUE.equals(it.sparesMajority());
      }
    }
  }
}
