// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.testsupport.Seeds;
import java.time.Duration;
import java.util.stream.LongStream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/**
 * Simulates two clients, a few leases, changing leaders, clocks that drift, timers that fire late,
 * and a network with all its faults. A failure names its seed, which repeats it.
 */
final class LeaseSimulationTest {
  private static final int SEEDS = 400 * Integer.getInteger("simulations", 1);

  /** Another one each time. {@code -Dlease.seed=N} repeats a run. */
  private static final long FIRST = Seeds.of("lease.seed");

  @BeforeAll
  static void printTheSeed() {
    System.out.println("lease schedules from seed " + FIRST + " on: " + SEEDS);
  }

  @Test
  void noClientHoldsALeaseThatTheStoreHasRevoked() {
    long losses = 0;
    long grants = 0;
    long renewals = 0;
    for (long seed = FIRST; seed < FIRST + SEEDS; seed++) {
      LeaseSimulation simulation = new LeaseSimulation(seed, 1, 900);
      simulation.run();
      assertThat(simulation.violations()).as("seed %d", seed).isEmpty();
      losses += simulation.losses();
      grants += simulation.grants();
      renewals += simulation.renewed();
    }
    // It would prove nothing if nothing happened.
    assertThat(grants).isGreaterThan(10L * SEEDS);
    assertThat(losses).isGreaterThan(SEEDS);
    assertThat(renewals).isGreaterThan(2L * SEEDS);
  }

  @Test
  void leaseHeldWhenFaultsEndStaysHeld() {
    long kept = 0;
    for (long seed = FIRST; seed < FIRST + SEEDS / 4; seed++) {
      LeaseSimulation simulation = new LeaseSimulation(seed, 1, 900);
      simulation.run();
      kept += simulation.healAndHold();
      assertThat(simulation.violations()).as("seed %d", seed).isEmpty();
    }
    assertThat(kept).isGreaterThan(SEEDS / 4);
  }

  @Test
  void silentWaitersCostOneTtlTogether() {
    for (long seed = FIRST; seed < FIRST + SEEDS / 10; seed++) {
      LeaseSimulation simulation = new LeaseSimulation(seed, 1, 0);
      Duration ttl = Duration.ofSeconds(1 + Math.floorMod(seed, 15));
      assertThat(simulation.takeOver(ttl, 10, seed % 2 == 0))
          .as("seed %d", seed)
          .isLessThan(ttl.plusMillis(500));
      assertThat(simulation.violations()).as("seed %d", seed).isEmpty();
    }
  }

  @Test
  void waiterLeavesASilentLeaderAfterAThirdOfTheRequestTimeout() {
    for (long seed = FIRST; seed < FIRST + SEEDS / 10; seed++) {
      LeaseSimulation simulation = new LeaseSimulation(seed, 1, 0);
      Duration ttl = Duration.ofSeconds(1L << Math.floorMod(seed, 9));
      assertThat(simulation.leaveSilentLeader(ttl, seed % 2 == 0))
          .as("seed %d", seed)
          .isLessThan(Duration.ofMillis(2_100));
      assertThat(simulation.violations()).as("seed %d", seed).isEmpty();
    }
  }

  @Test
  void closedClientLeavesNoLease() {
    for (long seed = FIRST; seed < FIRST + SEEDS; seed++) {
      assertThat(new LeaseSimulation(seed, 1, 900).leave(30)).as("seed %d", seed).isZero();
    }
  }

  @Test
  void aStoreThatTakesLeasesAwayTooEarlyIsFoundOut() {
    assertThat(findsOut(0.9, 0)).isTrue();
  }

  @Test
  void clocksThatDriftFurtherThanIsAllowedAreFoundOut() {
    assertThat(findsOut(1, -200_000)).isTrue();
  }

  private static boolean findsOut(double ttlShare, double ppm) {
    return LongStream.rangeClosed(1, SEEDS)
        .anyMatch(seed -> {
          LeaseSimulation simulation = new LeaseSimulation(seed, ttlShare, ppm);
          simulation.run();
          return !simulation.violations().isEmpty();
        });
  }
}
