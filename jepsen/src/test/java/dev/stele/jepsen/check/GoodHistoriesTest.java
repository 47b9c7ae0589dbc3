// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.check;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.jepsen.check.Checker.Checkers;
import dev.stele.jepsen.check.Checker.Limits;
import dev.stele.jepsen.check.Verdict.CheckResult;
import dev.stele.jepsen.history.Operation;
import java.time.Duration;
import java.util.List;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;

/** The checkers find nothing in histories of a correct store, whatever runs concurrently. */
final class GoodHistoriesTest {
  private static final Limits LIMITS = new Limits(Duration.ofMinutes(10), 256 << 20);

  @Property(tries = 100)
  void registers(@ForAll long seed) {
    isValid("register", GoodHistories.register(seed, 300, 3, true));
    isValid("register", GoodHistories.register(seed, 300, 3, false));
  }

  @Property(tries = 100)
  void transactionsOnLists(@ForAll long seed) {
    isValid("append", GoodHistories.append(seed, 200, 3));
  }

  @Property(tries = 100)
  void sets(@ForAll long seed) {
    isValid("set", GoodHistories.set(seed, 200));
  }

  @Property(tries = 100)
  void counters(@ForAll long seed) {
    isValid("counter", GoodHistories.counter(seed, 200));
  }

  @Property(tries = 100)
  void watches(@ForAll long seed) {
    isValid("watch", GoodHistories.watch(seed, 200));
  }

  @Property(tries = 100)
  void leases(@ForAll long seed) {
    isValid("lease", GoodHistories.lease(seed, 30));
  }

  @Property(tries = 100)
  void claims(@ForAll long seed) {
    isValid("claim", GoodHistories.claim(seed, 30));
  }

  @Property(tries = 100)
  void rights(@ForAll long seed) {
    isValid("rights", GoodHistories.rights(seed, 200));
  }

  private static void isValid(String workload, List<Operation> history) {
    CheckResult result = Checkers.check(workload, history, LIMITS);
    assertThat(result.verdicts()).containsKey(workload);
    assertThat(result.overall()).isInstanceOf(Verdict.Valid.class);
  }
}
