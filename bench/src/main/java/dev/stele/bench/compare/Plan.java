// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.load.Ranges;
import dev.stele.bench.system.Security;
import dev.stele.bench.system.Servers;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;

/**
 * The settings of a comparison.
 *
 * @param rows in the order of measurement
 * @param directory for the clusters' data while they run
 * @param abridged whether to save time: the slowest rows run in the first round only, a cluster's
 *     further clients run only the main rows, and another build runs only the regression rows
 */
record Plan(
    Times times,
    int rounds,
    List<Row> rows,
    List<Contender> contenders,
    Path directory,
    boolean abridged) {
  private static final int ROUNDS_MAX = 20;
  private static final Set<Row> SLOWEST = EnumSet.of(Row.FIRST_TERM, Row.RESTART);
  private static final Set<Row> MAIN =
      EnumSet.of(Row.PUT_1, Row.PUT_64, Row.PUT_512, Row.FOLLOWER_PUT_64, Row.GET_64, Row.TXN_64);

  /** The rows that show a regression against another build. */
  private static final Set<Row> REGRESSION =
      EnumSet.of(
          Row.FIRST_CALL,
          Row.FIRST_PUTS,
          Row.FIRST_EVENTS,
          Row.FIRST_RENEWALS,
          Row.LIGHT_MEMORY,
          Row.PUT_64,
          Row.PUT_512,
          Row.GET_64,
          Row.FAILOVER);

  /** The published rows: what most users meet, and few enough that each can run long. */
  static final List<Row> HEADLINE =
      List.of(
          Row.FIRST_CALL,
          Row.FIRST_PUTS,
          Row.FIRST_EVENTS,
          Row.LIGHT_MEMORY,
          Row.PUT_1,
          Row.PUT_64,
          Row.GET_64,
          Row.LOCK_1,
          Row.LOCK_8,
          Row.EMBEDDED_START,
          Row.EMBEDDED_CPU,
          Row.EMBEDDED_MEMORY,
          Row.CLAIMS_SPREAD,
          Row.KUBE_LIST,
          Row.DELAY_FOLLOWER_GET_1,
          Row.DELAY_GET_16,
          Row.DELAY_FOLLOWER_GET_16,
          Row.DELAY_FOLLOWER_RENEWAL,
          Row.GC_PAUSE,
          Row.FAILOVER,
          Row.LARGE_MEMORY);

  /** Adds the rows that the memory row needs, and sorts them. */
  Plan {
    Ranges.within("rounds", rounds, 1, ROUNDS_MAX);
    Set<Row> sorted = EnumSet.copyOf(rows);
    if (sorted.contains(Row.MEMORY)) {
      sorted.addAll(EnumSet.range(Row.PUT_1, Row.PUT_1000));
    }
    rows = List.copyOf(sorted);
  }

  /** One row of one contender. */
  record Step(Contender contender, Row row) {}

  /**
   * A cluster that starts on empty data, and what is measured on it.
   *
   * @param round from 1
   */
  record Turn(int round, Servers servers, Security security, List<Step> steps) {
    String name() {
      return servers.name()
          + (security == Security.NONE ? "" : "-" + security.name().toLowerCase(Locale.ROOT))
          + (hasDelay() ? "-delay" : "");
    }

    boolean hasDelay() {
      return steps.get(0).row().hasDelay();
    }
  }

  /**
   * The turns, in the order A B C, C B A, so that a drift of the machine does not favor the same
   * system in every round. Contenders that differ only in their client share one.
   */
  List<Turn> turns() {
    List<Turn> turns = new ArrayList<>();
    List<Servers> order =
        new ArrayList<>(contenders.stream().map(Contender::servers).distinct().toList());
    for (int round = 1; round <= rounds; round++) {
      for (Security security : Security.values()) {
        turns.addAll(turns(round, order, security, /* delay= */ false));
      }
      turns.addAll(turns(round, order, Security.NONE, /* delay= */ true));
      Collections.reverse(order);
    }
    return turns;
  }

  private List<Turn> turns(int round, List<Servers> order, Security security, boolean delay) {
    return order.stream()
        .filter(servers -> servers.missing().isEmpty())
        .map(servers -> new Turn(round, servers, security, steps(round, servers, security, delay)))
        .filter(turn -> !turn.steps().isEmpty())
        .toList();
  }

  private List<Step> steps(int round, Servers servers, Security security, boolean delay) {
    return contenders.stream()
        .filter(contender -> contender.servers().equals(servers))
        .flatMap(contender -> rows(contender).stream().map(row -> new Step(contender, row)))
        .filter(step -> step.contender().securityFor(step.row()) == security)
        .filter(step -> step.row().hasDelay() == delay)
        .filter(step -> round == 1 || !abridged || !SLOWEST.contains(step.row()))
        .sorted(Comparator.comparing(step -> step.row().stage()))
        .toList();
  }

  List<Row> rows(Contender contender) {
    List<Contender> earlierClients =
        contenders.stream()
            .takeWhile(other -> !other.equals(contender))
            .filter(other ->
                other.servers().equals(contender.servers())
                    && other.security() == contender.security())
            .toList();
    return rows.stream()
        .filter(contender::supports)
        .filter(row -> !abridged || !contender.isBaseline() || REGRESSION.contains(row))
        .filter(row ->
            earlierClients.stream().noneMatch(other -> other.supports(row))
                || (abridged ? MAIN.contains(row) : !row.isPerCluster()))
        .toList();
  }

  String title(Row row) {
    return switch (row) {
      case RESTART ->
          String.format(Locale.ROOT, "%s with %,d keys", row.title, times.restartKeys());
      case LARGE_MEMORY ->
          String.format(Locale.ROOT, "%s of %,d MB", row.title, times.largeMegabytes());
      default -> row.title;
    };
  }
}
