// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.system.Servers;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The results of a comparison.
 *
 * @param samples in the order in which they were measured
 * @param partial whether turns are missing
 */
record Results(Plan plan, Machine machine, List<Sample> samples, boolean partial) {
  /**
   * One row of one contender in one round.
   *
   * @param measured empty if it could not be measured
   * @param problem why it could not be measured; empty if it could
   */
  record Sample(int round, Plan.Step step, Optional<Measured> measured, String problem) {}

  /**
   * A contender against a peer in one row.
   *
   * @param p99 empty if the row has no latencies, or its result is the p99
   */
  record Pairing(Row row, Contender contender, Contender peer, Ratio ratio, Optional<Ratio> p99) {
    boolean isAgainstEtcd() {
      return peer.name().equals(Contender.ETCD);
    }
  }

  /** A contender's results for a row; without rounds or a problem if it does not run the row. */
  Cell cell(Row row, Contender contender) {
    if (!plan.rows(contender).contains(row)) {
      return new Cell(List.of(), "");
    }
    Plan.Step step = new Plan.Step(contender, row);
    List<Sample> own = samples.stream().filter(sample -> sample.step().equals(step)).toList();
    Optional<String> problem =
        own.stream().map(Sample::problem).filter(text -> !text.isEmpty()).findFirst();
    return new Cell(
        own.stream().flatMap(sample -> sample.measured().stream()).toList(),
        problem.orElse(own.isEmpty() ? "not measured" : ""));
  }

  /** All pairs of which both have a result. */
  List<Pairing> pairings() {
    List<Pairing> pairings = new ArrayList<>();
    for (Row row : plan.rows()) {
      for (Contender contender : plan.contenders()) {
        plan.contenders().stream()
            .filter(peer -> contender.peers().contains(peer.name()))
            .forEach(peer -> pairing(row, contender, peer).ifPresent(pairings::add));
      }
    }
    return pairings;
  }

  private Optional<Pairing> pairing(Row row, Contender contender, Contender peer) {
    Cell ours = cell(row, contender);
    Cell theirs = cell(row, peer);
    Optional<Ratio> p99 =
        Ratio.of(ours, theirs, Cell::p99Millis, false).filter(ratio -> hasOwnP99(row));
    return Ratio.of(ours, theirs, Measured::value, row.unit.isRate())
        .map(ratio -> new Pairing(row, contender, peer, ratio, p99));
  }

  /** Whether a p99 says something that the row's result does not. */
  static boolean hasOwnP99(Row row) {
    return row != Row.WATCH_DELAY && row != Row.FIRST_CALL && !row.hasDelay();
  }

  /** The same results without the column of another build. */
  Results withoutBaseline() {
    List<Contender> kept = plan.contenders().stream().filter(each -> !each.isBaseline()).toList();
    return new Results(
        new Plan(plan.times(), plan.rounds(), plan.rows(), kept, plan.directory(), plan.abridged()),
        machine,
        samples,
        partial);
  }

  /** The servers of the contenders, each once. */
  List<Servers> servers() {
    return plan.contenders().stream().map(Contender::servers).distinct().toList();
  }

  /** Why the results are incomplete or may mislead, a sentence each. */
  List<String> warnings() {
    List<String> warnings =
        new ArrayList<>(partial ? List.of("these are partial results") : List.of());
    for (Contender contender : plan.contenders()) {
      contender
          .servers()
          .missing()
          .ifPresent(why -> warnings.add(contender.name() + " was skipped: " + why));
    }
    for (Servers servers : servers()) {
      servers
          .describe()
          .warnings()
          .forEach(warning -> warnings.add(servers.name() + ": " + warning));
    }
    return warnings;
  }
}
