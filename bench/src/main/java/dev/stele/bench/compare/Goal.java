// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.system.Client;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * A target for Stele's result, as a multiple of etcd's.
 *
 * @param must the required ratio: at least, or at most if less is better
 * @param aim the desired ratio
 */
record Goal(Row row, Client client, double must, double aim) {
  private static final String SHORT = "short";

  /** Upper limits that do not depend on etcd, in the row's unit. */
  private static final Map<Row, Double> LIMITS =
      Map.of(
          Row.MEMORY,
          512.0,
          Row.GC_PAUSE,
          30.0,
          Row.DELAY_FOLLOWER_GET_1,
          1.25,
          Row.DELAY_GET_16,
          1.3,
          Row.DELAY_FOLLOWER_GET_16,
          1.3,
          Row.DELAY_FOLLOWER_RENEWAL,
          1.25);

  private static final List<Goal> ALL =
      List.of(
          new Goal(Row.FIRST_PUTS, Client.LIBRARY, 1.1, 0.9),
          new Goal(Row.LIGHT_MEMORY, Client.LIBRARY, 3.5, 2),
          new Goal(Row.PUT_1, Client.LIBRARY, 1, 0.8),
          new Goal(Row.PUT_64, Client.LIBRARY, 2, 3),
          new Goal(Row.PUT_512, Client.LIBRARY, 2.5, 4),
          new Goal(Row.PUT_512, Client.GRPC, 1.3, 1.7),
          new Goal(Row.PUT_512, Client.ETCD, 1.3, 1.7),
          new Goal(Row.MEMORY, Client.LIBRARY, 1.8, 1),
          new Goal(Row.GET_64, Client.LIBRARY, 2.5, 4),
          new Goal(Row.GET_512, Client.LIBRARY, 4, 6),
          new Goal(Row.LOCAL_GET_64, Client.LIBRARY, 3, 5),
          new Goal(Row.MIX_64, Client.LIBRARY, 2, 3),
          new Goal(Row.TXN_64, Client.LIBRARY, 1.5, 3),
          new Goal(Row.WATCH_DELAY, Client.LIBRARY, 1.2, 0.5),
          new Goal(Row.WATCH_RATE, Client.LIBRARY, 1.5, 3),
          new Goal(Row.LOCK_1, Client.LIBRARY, 1.3, 0.7),
          new Goal(Row.LOCK_8, Client.LIBRARY, 1, 0.5),
          new Goal(Row.EMBEDDED_CPU, Client.LIBRARY, 3, 1.5),
          new Goal(Row.CLAIMS, Client.LIBRARY, 5, 10),
          new Goal(Row.CLAIMS_SPREAD, Client.LIBRARY, 5, 10),
          new Goal(Row.KUBE_CREATE, Client.ETCD, 1, 0.7),
          new Goal(Row.KUBE_LIST, Client.ETCD, 1, 0.7),
          new Goal(Row.TLS_KUBE_LIST, Client.ETCD, 1.3, 0.8),
          new Goal(Row.KUBE_CACHE, Client.ETCD, 1, 0.7),
          new Goal(Row.FAILOVER, Client.LIBRARY, 0.8, 0.5),
          new Goal(Row.RESTART, Client.LIBRARY, 1, 0.5));

  static Optional<Goal> of(Results.Pairing pair) {
    return ALL.stream()
        .filter(goal -> goal.row == pair.row() && goal.client == pair.contender().client())
        .filter(goal -> pair.isAgainstEtcd() || pair.peer().client() == Client.CURATOR)
        .findFirst();
  }

  /** Whether a ratio reaches this target. */
  String mark(Ratio ratio) {
    return reaches(ratio, aim) ? "aim-reached" : reaches(ratio, must) ? "reached" : SHORT;
  }

  private boolean reaches(Ratio ratio, double bound) {
    return row.unit.isRate() ? ratio.value() >= bound : ratio.value() <= bound;
  }

  /** A p99 must not exceed the peer's, or 1.5 times the peer's on new nodes. */
  static String p99Mark(Row row, Ratio p99) {
    return p99.value() <= (row.stage() == Row.Stage.BEFORE_WARMUP ? 1.5 : 1) ? "reached" : SHORT;
  }

  /** The missed targets, a sentence each. */
  static List<String> shortfalls(Results results) {
    List<String> missed = new ArrayList<>();
    for (Results.Pairing pair : results.pairings()) {
      String what = results.plan().title(pair.row()) + ", " + pair.contender().name() + ": ";
      of(pair)
          .filter(goal -> goal.mark(pair.ratio()).equals(SHORT))
          .map(goal -> (goal.row.unit.isRate() ? "at least " : "at most ") + goal.must + "×")
          .ifPresent(must ->
              missed.add(
                  what
                      + pair.ratio().times()
                      + " of "
                      + pair.peer().name()
                      + "'s, must be "
                      + must));
      pair.p99()
          .filter(p99 -> pair.isAgainstEtcd() && p99Mark(pair.row(), p99).equals(SHORT))
          .ifPresent(p99 -> missed.add(what + "p99 " + p99.times() + " of etcd's"));
    }
    for (Contender contender : results.plan().contenders()) {
      for (Row row : contender.peers().isEmpty() ? List.<Row>of() : results.plan().rows()) {
        Cell cell = results.cell(row, contender);
        double limit = LIMITS.getOrDefault(row, Double.MAX_VALUE);
        if (!cell.rounds().isEmpty() && cell.median(Measured::value) > limit) {
          String found = Grid.number(cell.median(Measured::value)) + " " + row.unit.text;
          String most = BigDecimal.valueOf(limit).stripTrailingZeros().toPlainString();
          missed.add(row.title + ": " + found + ", must be at most " + most);
        }
      }
    }
    return missed;
  }
}
