// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * One turn: a cluster that starts on empty data, and the contenders that use it.
 *
 * @param round from 1
 * @param drives in the order in which they are measured; at least one, all of the same cluster
 */
record ClusterRun(int round, List<Drive> drives) {
  /** Copies the list. */
  ClusterRun {
    drives = List.copyOf(drives);
  }

  /** A contender and its rows. */
  record Drive(Contender contender, List<Row> rows) {
    /** Copies the list. */
    Drive {
      rows = List.copyOf(rows);
    }

    String name() {
      return contender.name();
    }

    private Stream<Step> steps(Predicate<Row> chosen) {
      return rows.stream().filter(chosen).map(row -> new Step(this, row));
    }
  }

  /** A row of one of the drives. */
  record Step(Drive drive, Row row) {}

  /** The contender that starts the cluster. */
  Contender starter() {
    return drives.get(0).contender();
  }

  /** The name of its servers. */
  String name() {
    return starter().cluster();
  }

  boolean isOf(Contender contender) {
    return drives.stream().anyMatch(drive -> drive.contender() == contender);
  }

  /** The other contenders that use the cluster. */
  List<String> othersThan(Contender contender) {
    return drives.stream()
        .filter(drive -> drive.contender() != contender)
        .map(Drive::name)
        .toList();
  }

  /**
   * The steps in order: those that need fresh nodes first, those that kill nodes last. The warm-up
   * runs before the first step that is not {@link Row#isFirst}.
   */
  List<Step> steps() {
    return Stream.<Predicate<Row>>of(
            Row::isFirst,
            row -> !row.isFirst() && !row.isFault() && row != Row.GC_PAUSE,
            row -> row == Row.GC_PAUSE,
            Row::isFault)
        .flatMap(chosen -> drives.stream().flatMap(drive -> drive.steps(chosen)))
        .toList();
  }
}
