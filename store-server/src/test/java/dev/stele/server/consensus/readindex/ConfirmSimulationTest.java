// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.readindex;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.consensus.readindex.RaftView.Voters;
import dev.stele.testsupport.Seeds;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.util.Optional;
import java.util.Set;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Random schedules of elections, lost, late and overtaken messages, partitions, changes of
 * configuration and slow applies. The claim: an admitted read never misses a write that was
 * acknowledged before the read began. {@code -Dconfirm.seed} begins with one of them again.
 */
final class ConfirmSimulationTest {
  private static final int SCHEDULES = 2_000 * Integer.getInteger("simulations", 1);
  private static final int STEPS = 300;

  /** The rarest mutant shows once in some ten thousand schedules. */
  private static final int MUTANT_SCHEDULES = 60_000;

  private final MeterRegistry meters = new SimpleMeterRegistry();

  @Test
  void anAdmittedReadNeverMissesAnAcknowledgedWrite() {
    long admitted = 0;
    long denied = 0;
    long byVote = 0;
    long first = Seeds.of("confirm.seed");
    System.out.println("confirm schedules from seed " + first + " on: " + SCHEDULES);
    for (long seed = first; seed < first + SCHEDULES; seed++) {
      SimReads schedule = new SimReads(seed, Mutant.NONE, meters);
      assertThat(schedule.run(STEPS)).as("seed %d", seed).isEmpty();
      admitted += schedule.admitted;
      denied += schedule.denied;
      byVote += schedule.confirmedByVote;
    }
    System.out.printf(
        "%d reads admitted, %d denied, %d votes sufficed%n", admitted, denied, byVote);
    // A gate that lets nobody through would be safe too.
    assertThat(admitted).isGreaterThan(SCHEDULES * 5L);
    assertThat(byVote).isGreaterThan(SCHEDULES / 2);
  }

  /** Random schedules meet this order too rarely to show that the model is Raft in it. */
  @Test
  void aCandidateThatFollowsTheWinnerCountsNoLateVote() {
    SimRaft raft = new SimRaft(new SplittableRandom(1), (node, index, entry) -> {});
    SimRaft.Node winner = raft.nodes[0];
    SimRaft.Node loser = raft.nodes[1];
    int late = 1 << 4;
    assertThat(winner.config.current()).containsExactlyInAnyOrder("n0", "n1", "n2");
    raft.cutApart(1 << loser.number | late, false);
    raft.campaign(loser);
    raft.campaign(winner);
    // n2 and n3 vote for the winner, and n4 for the loser.
    raft.expedite(3);
    // That vote stays on its way until the loser is the only voter.
    raft.cutApart(late, false);
    for (int entry = 0; entry < 2; entry++) {
      raft.expedite(1_000);
      raft.change(winner, () -> Set.of(loser.id));
    }
    raft.expedite(1_000);
    assertThat(loser.config).isEqualTo(new Voters(Set.of(loser.id), Set.of()));

    raft.heal();
    raft.expedite(1_000);

    assertThat(raft.nodes).filteredOn(node -> node.leader).containsExactly(winner);
  }

  @Tag("long")
  @ParameterizedTest
  @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "NONE")
  void eachMutantIsCaught(Mutant mutant) {
    for (long seed = 1; seed <= MUTANT_SCHEDULES; seed++) {
      Optional<String> violation = new SimReads(seed, mutant, meters).run(STEPS);
      if (violation.isPresent()) {
        System.out.printf("%s: caught by seed %d: %s%n", mutant, seed, violation.get());
        return;
      }
    }
    assertThat(mutant).as("a mutant that %d schedules did not catch", MUTANT_SCHEDULES).isNull();
  }
}
