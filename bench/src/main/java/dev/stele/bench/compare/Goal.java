// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import static dev.stele.bench.compare.Names.ETCD;
import static dev.stele.bench.compare.Names.STELE;
import static dev.stele.bench.compare.Names.STELE_ETCD;
import static dev.stele.bench.compare.Names.STELE_RAW;
import static dev.stele.bench.compare.Names.ZOOKEEPER;

import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * A goal for Stele's result, as a multiple of a peer's.
 *
 * @param subject which of Stele's contenders
 * @param must the required ratio: a minimum, or a maximum if lower is better
 * @param aim the desired ratio
 */
public record Goal(Row row, String subject, String peer, double must, double aim) {
  /** Upper limits of Stele's results that do not depend on a peer, in the row's unit. */
  static final Map<Row, Double> LIMITS = Map.of(Row.MEMORY, 512.0, Row.GC_PAUSE, 30.0);

  /** All goals. */
  public static final List<Goal> ALL =
      List.of(
          new Goal(Row.FIRST_PUTS, STELE, ETCD, 1.1, 0.9),
          new Goal(Row.LIGHT_MEMORY, STELE, ETCD, 3.5, 2),
          new Goal(Row.PUT_512, STELE, ETCD, 2.5, 4),
          new Goal(Row.PUT_512, STELE, ZOOKEEPER, 2.3, 4),
          new Goal(Row.PUT_512, STELE_RAW, ETCD, 1.3, 1.7),
          new Goal(Row.PUT_512, STELE_ETCD, ETCD, 1.3, 1.7),
          new Goal(Row.PUT_512, STELE_RAW, ZOOKEEPER, 1.2, 1.6),
          new Goal(Row.PUT_64, STELE, ETCD, 2, 3),
          new Goal(Row.PUT_64, STELE, ZOOKEEPER, 1.3, 2),
          new Goal(Row.PUT_1, STELE, ETCD, 1.0, 0.8),
          new Goal(Row.PUT_1, STELE, ZOOKEEPER, 1.4, 1.0),
          new Goal(Row.GET_64, STELE, ETCD, 2.5, 4),
          new Goal(Row.GET_64, STELE, ZOOKEEPER, 2, 3),
          new Goal(Row.GET_512, STELE, ETCD, 4, 6),
          new Goal(Row.GET_512, STELE, ZOOKEEPER, 4, 6),
          new Goal(Row.LOCAL_GET_64, STELE, ETCD, 3, 5),
          new Goal(Row.LOCAL_GET_64, STELE, ZOOKEEPER, 2, 3),
          new Goal(Row.MIX_64, STELE, ETCD, 2, 3),
          new Goal(Row.MIX_64, STELE, ZOOKEEPER, 1.1, 1.5),
          new Goal(Row.TXN_64, STELE, ETCD, 1.5, 3),
          new Goal(Row.WATCH_DELAY, STELE, ETCD, 1.2, 0.5),
          new Goal(Row.WATCH_DELAY, STELE, ZOOKEEPER, 1.0, 0.5),
          new Goal(Row.WATCH_RATE, STELE, ETCD, 1.5, 3),
          new Goal(Row.CLAIMS, STELE, ETCD, 5, 10),
          new Goal(Row.CLAIMS_SPREAD, STELE, ETCD, 5, 10),
          new Goal(Row.KUBE_CREATE, STELE_ETCD, ETCD, 1.0, 0.7),
          new Goal(Row.KUBE_LIST, STELE_ETCD, ETCD, 1.0, 0.7),
          new Goal(Row.KUBE_CACHE, STELE_ETCD, ETCD, 1.0, 0.7),
          new Goal(Row.FAILOVER, STELE, ETCD, 0.8, 0.5),
          new Goal(Row.FAILOVER, STELE, ZOOKEEPER, 1.2, 0.8),
          new Goal(Row.MEMORY, STELE, ETCD, 1.8, 1.0),
          new Goal(Row.RESTART, STELE, ETCD, 1.0, 0.5),
          new Goal(Row.RESTART, STELE, ZOOKEEPER, 1.0, 0.5));

  /** The goal for these, if there is one. */
  public static Optional<Goal> of(Row row, String subject, String peer) {
    return ALL.stream()
        .filter(goal -> goal.row() == row)
        .filter(goal -> goal.subject().equals(subject) && goal.peer().equals(peer))
        .findFirst();
  }

  /** Whether a ratio reaches the goal. */
  public Mark mark(double ratio) {
    if (reaches(ratio, aim)) {
      return Mark.AIM_REACHED;
    }
    return reaches(ratio, must) ? Mark.REACHED : Mark.SHORT;
  }

  private boolean reaches(double ratio, double bound) {
    return row.figure().moreIsBetter() ? ratio >= bound : ratio <= bound;
  }

  /** How well a goal is met, from best to worst. */
  public enum Mark {
    AIM_REACHED("aim reached"),
    REACHED("reached"),
    SHORT("SHORT");

    private final String text;

    Mark(String text) {
      this.text = text;
    }

    /** Its text in tables. */
    public String text() {
      return text;
    }
  }
}
