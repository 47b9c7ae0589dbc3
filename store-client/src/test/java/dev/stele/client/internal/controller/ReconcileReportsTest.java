// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.client.Fact;
import dev.stele.client.Keys;
import dev.stele.client.Watch;
import dev.stele.client.WatchBatch;
import dev.stele.client.WatchBuilder;
import dev.stele.client.WatchEvent;
import dev.stele.client.WatchInitial;
import dev.stele.client.WatchProgress;
import dev.stele.client.WatchState;
import dev.stele.client.WatchStatus;
import dev.stele.client.internal.background.BackgroundSteps;
import dev.stele.client.internal.concurrent.Scheduler;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** What a controller says that it has reconciled, it has. */
final class ReconcileReportsTest {
  private final List<String> reported = new ArrayList<>();
  private final Deque<Runnable> later = new ArrayDeque<>();
  private final List<String> woken = new ArrayList<>();
  private long position;

  private final Watch watch =
      SimulatedParts.instead(
          Watch.class,
          (proxy, method, arguments) -> {
            if (method.getName().equals("position")) {
              return position;
            }
            reported.add(
                method.getName() + (arguments == null ? "" : " " + List.of(arguments).toString()));
            return null;
          });

  private final Scheduler time =
      SimulatedParts.instead(
          Scheduler.class,
          (proxy, method, arguments) -> {
            later.add((Runnable) arguments[1]);
            return null;
          });

  private ReconcileReports begun(String... keys) {
    WatchBuilder builder =
        SimulatedParts.instead(
            WatchBuilder.class,
            (proxy, method, arguments) -> method.getName().equals("start") ? watch : proxy);
    ReconcileReports reports =
        new ReconcileReports(
            from -> builder,
            Optional::empty,
            time,
            new BackgroundSteps("controller test", time),
            name -> true,
            (name, revision) -> woken.add(name + "@" + revision));
    reports.inherit(List.of(keys), true);
    reports.begin(11);
    position = 10;
    return reports;
  }

  private void change(ReconcileReports reports, long revision, String name) {
    WatchEvent event =
        new WatchEvent(
            WatchEvent.Type.DELETE,
            Keys.raw("x/" + name),
            revision,
            Optional.empty(),
            Optional.empty());
    reports.onBatch(new WatchBatch(revision, List.of(event), false, "n1"));
    position = revision;
  }

  private List<String> reported() {
    while (!later.isEmpty()) {
      later.remove().run();
    }
    List<String> now = List.copyOf(reported);
    reported.clear();
    return now;
  }

  @Test
  void nothingIsReportedUntilAllKeysWereReconciled() {
    ReconcileReports reports = begun("a", "b");
    reports.reconciled("a", 10, true, null);
    assertThat(reported()).isEmpty();
    reports.reconciled("b", 10, true, null);
    assertThat(reported()).containsExactly("applied [10]");
  }

  @Test
  void revisionsBelowTheOldestPendingKeyAreApplied() {
    ReconcileReports reports = begun();
    change(reports, 11, "a");
    change(reports, 12, "b");
    change(reports, 13, "a");
    reports.reconciled("b", 12, true, null);
    assertThat(reported()).containsExactly("applied [10]");
    reports.reconciled("a", 12, true, null);
    assertThat(reported()).as("the change at 13 was not seen").containsExactly("applied [12]");
    reports.reconciled("a", 13, true, null);
    assertThat(reported()).containsExactly("applied [13]");
    position = 20;
    reports.onProgress(new WatchProgress(20, true, "n1"));
    assertThat(reported()).containsExactly("applied [20]");
  }

  @Test
  void aKeyThatTheCacheNeverShowedIsWoken() {
    ReconcileReports reports = begun();
    change(reports, 11, "a");
    change(reports, 12, "b");
    reports.reconciled("b", 12, true, null);
    assertThat(reported()).containsExactly("applied [10]");
    assertThat(woken).containsExactly("a@11");
  }

  @Test
  void aKeyThatGetsStuckAheadOfTheWatchIsRefusedOnceTheWatchIsThere() {
    ReconcileReports reports = begun();
    reports.reconciled("a", 14, true, "no machine");
    assertThat(reported()).containsExactly("applied [10]", "requestProgress");
    position = 14;
    reports.onProgress(new WatchProgress(14, true, "n1"));
    assertThat(reported()).containsExactly("applied [13]", "refused [14, a: no machine]");
  }

  @Test
  void aKeyThatGetsStuckAtAnAppliedRevisionRefusesTheNextOne() {
    ReconcileReports reports = begun();
    assertThat(reported()).containsExactly("applied [10]");
    reports.reconciled("a", 10, true, "no machine");
    assertThat(reported()).isEmpty();
    position = 11;
    reports.onProgress(new WatchProgress(11, true, "n1"));
    assertThat(reported()).containsExactly("refused [11, a: no machine]");
  }

  @Test
  void aRelistAfterCompactionOpensNoUnchangedKey() {
    ReconcileReports reports = begun();
    Fact<byte[]> old = new Fact<>(Keys.raw("x/a"), new byte[0], 3, 3, 1, Optional.empty());
    reports.onStatus(new WatchStatus(WatchState.COMPACTED, "n1", Optional.empty()));
    reports.onInitial(new WatchInitial(20, List.of(old), true, true, "n1"));
    position = 20;
    assertThat(reported()).containsExactly("applied [20]");
  }

  @Test
  void reconciliationMayBeAheadOfTheWatch() {
    ReconcileReports reports = begun();
    reports.reconciled("a", 11, true, null);
    change(reports, 11, "a");
    assertThat(reported()).containsExactly("applied [11]");
  }

  @Test
  void aChangeOfAStuckKeyWithdrawsTheRefusalWithANewWatch() {
    ReconcileReports reports = begun();
    change(reports, 11, "a");
    reports.reconciled("a", 11, true, "no machine");
    assertThat(reported()).containsExactly("applied [10]", "refused [11, a: no machine]");
    change(reports, 12, "a");
    assertThat(reported()).containsExactly("close", "applied [10]");
    reports.reconciled("a", 11, true, "no machine");
    assertThat(reported()).as("that reconciliation did not see the change").isEmpty();
    reports.reconciled("a", 12, true, "still none");
    assertThat(reported()).containsExactly("refused [11, a: still none]");
  }

  @Test
  void repairsOfManyStuckKeysShareTheirReports() {
    ReconcileReports reports = begun();
    for (int round = 0; round < 2; round++) {
      for (int i = 0; i < 100; i++) {
        reports.reconciled("k" + i, position, true, "no machine");
      }
      assertThat(reported()).doesNotContain("requestProgress");
      for (int i = 0; i < 100; i++) {
        change(reports, position + 1, "k" + i);
      }
      assertThat(later).as("one report at once, and one after the pause").hasSize(2);
    }
  }

  @Test
  void aChangeThatTheWatchDeliversAfterItsKeyGotStuckIsNotApplied() {
    ReconcileReports reports = begun();
    reports.reconciled("a", 14, true, "no machine");
    change(reports, 12, "a");
    position = 14;
    assertThat(reported()).containsExactly("applied [11]", "refused [12, a: no machine]");
  }

  @Test
  void aRelistHidesEarlierChangesOfAChangedKey() {
    ReconcileReports reports = begun();
    Fact<byte[]> changed = new Fact<>(Keys.raw("x/a"), new byte[0], 3, 18, 5, Optional.empty());
    reports.onInitial(new WatchInitial(20, List.of(changed), true, true, "n1"));
    position = 20;
    assertThat(reported()).containsExactly("applied [10]");
    assertThat(reports.starts("b")).isEqualTo(20);
  }

  @Test
  void aStuckKeyIsARefusalUntilItIsDone() {
    ReconcileReports reports = begun();
    change(reports, 11, "a");
    reports.reconciled("a", 11, true, "no machine");
    assertThat(reported()).containsExactly("applied [10]", "refused [11, a: no machine]");
    change(reports, 12, "a");
    reports.reconciled("a", 12, true, "no machine");
    assertThat(reported()).isEmpty();
    reports.reconciled("a", 12, true, null);
    assertThat(reported()).containsExactly("applied [12]");
    reports.close();
    assertThat(reported()).containsExactly("close");
  }
}
