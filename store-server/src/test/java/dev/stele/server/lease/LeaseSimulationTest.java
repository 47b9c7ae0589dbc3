// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.testsupport.Seeds;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Random schedules of leases in simulated time (guarantees G5 and G6). They contain changes of the
 * leader, pauses, cut connections, messages that are late, lost, reordered and duplicated, and
 * clocks that drift. {@code -Dlease.seed} repeats one schedule.
 */
final class LeaseSimulationTest {
  private static final int SCHEDULES = 10_000 * Integer.getInteger("simulations", 1);

  /** A planted bug must show within this many schedules. */
  private static final int SCHEDULES_OF_A_MUTANT = 10_000;

  private static final Long SEED = Long.getLong("lease.seed");

  @Test
  void leasesAreExclusiveAndExpireOnTime() {
    if (SEED != null) {
      assertThat(Simulation.run(SEED, Mutant.NONE).violation()).isEmpty();
      return;
    }
    long first = Seeds.ofRun();
    long acknowledged = 0;
    long expired = 0;
    long turns = 0;
    long immediateTurns = 0;
    long earlyTurns = 0;
    long checkpoints = 0;
    System.out.printf("lease schedules from seed %d on: %d%n", first, SCHEDULES);
    for (int i = 0; i < SCHEDULES; i++) {
      Simulation.Outcome outcome = Simulation.run(first + i, Mutant.NONE);
      assertThat(outcome.violation()).as("the schedule of -Dlease.seed=%d", first + i).isEmpty();
      acknowledged += outcome.acknowledged();
      expired += outcome.expired();
      turns += outcome.turns();
      immediateTurns += outcome.immediateTurns();
      earlyTurns += outcome.earlyTurns();
      checkpoints += outcome.checkpoints();
    }
    System.out.printf(
        "%d renewals acknowledged, %d leases expired, %d turns, %d checkpoints and clears%n",
        acknowledged, expired, turns, checkpoints);
    System.out.printf("%d turns at once, %d behind a release%n", immediateTurns, earlyTurns);
    // A Lessor that does nothing would be safe too.
    assertThat(acknowledged).isGreaterThan(SCHEDULES);
    assertThat(expired).isGreaterThan(SCHEDULES / 4);
    assertThat(turns).isGreaterThan(SCHEDULES / 4);
    assertThat(immediateTurns).isGreaterThan(SCHEDULES / 10);
    assertThat(earlyTurns).isGreaterThan(SCHEDULES / 10);
    assertThat(checkpoints).isGreaterThan(SCHEDULES / 4);
  }

  @Tag("long")
  @ParameterizedTest
  @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "NONE")
  void eachMutantIsCaught(Mutant mutant) {
    for (int seed = 1; seed <= SCHEDULES_OF_A_MUTANT; seed++) {
      Optional<String> violation = Simulation.run(seed, mutant).violation();
      if (violation.isPresent()) {
        System.out.printf("%s: found by schedule %d: %s%n", mutant, seed, violation.get());
        return;
      }
    }
    assertThat(mutant).as("was not found").isNull();
  }
}
