// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle.model;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.lifecycle.model.CopyStep.Kind;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Counterexamples that random walks rarely find. A mutant has each, and the product does not. */
final class RareCopiesTest {
  private record Script(CopyWorld world) {
    void step(Kind kind, int machine, int... peers) {
      repeat(1, kind, machine, peers);
    }

    void repeat(int times, Kind kind, int machine, int... peers) {
      int reached = IntStream.of(peers).map(peer -> 1 << peer).sum();
      for (int time = 0; time < times; time++) {
        new CopyAccidents(world).take(new CopyStep(kind, machine, reached, 1));
      }
    }

    int image(int machine) {
      return world.machines.get(machine).images.size();
    }

    void copy(Kind kind, int machine, int image) {
      new CopyAccidents(world).take(new CopyStep(kind, machine, 0, image(machine) - image));
    }
  }

  private static void onlyTheMutantViolates(
      CopyMutant mutant, String rule, int size, int founders, Consumer<Script> steps) {
    CopyWorld mutated = new CopyWorld(size, founders, mutant);
    steps.accept(new Script(mutated));
    assertThat(mutated.rules.violation).as("%s", mutated).isEqualTo(rule);

    CopyWorld world = new CopyWorld(size, founders, null);
    steps.accept(new Script(world));
    new CopyAccidents(world).take(new CopyStep(Kind.RECOVER, 0, 0, -1));
    assertThat(world.rules.violation).as("%s", world).isNull();
  }

  @Test
  void aRevertedNodeWithStaleEntriesDoesNotElectTheLaggingPeerThatRemembersIt() {
    onlyTheMutantViolates(
        CopyMutant.STALE_ENTRIES_HIDE_A_REVERT,
        "a leader lacks an acknowledged write",
        3,
        3,
        run -> {
          run.repeat(2, Kind.WRITE, 0);
          int stale = run.image(0);
          run.step(Kind.ELECT, 1, 2);
          run.repeat(2, Kind.REPLICATE, 1, 2);
          run.step(Kind.WRITE, 1);
          run.repeat(2, Kind.REPLICATE, 1, 0);
          run.step(Kind.HEARTBEAT, 1, 2);
          run.copy(Kind.REVERT, 0, stale);
          run.step(Kind.ASK, 0, 2);
          run.step(Kind.ELECT, 2, 0);
        });
  }

  @Test
  void twoRevertedNodesLeaveTheElectionToAPeerThatHasForgottenItsCommitIndex() {
    onlyTheMutantViolates(
        CopyMutant.BETTER_LOG_HAS_NO_PRECEDENCE,
        "a leader lacks an acknowledged write",
        3,
        3,
        run -> {
          run.step(Kind.WRITE, 0);
          run.repeat(2, Kind.REPLICATE, 0, 1, 2);
          run.step(Kind.CRASH, 2);
          run.step(Kind.START, 2);
          run.copy(Kind.REVERT, 0, 1);
          run.copy(Kind.REVERT, 1, 1);
          run.step(Kind.ASK, 0, 1, 2);
          run.step(Kind.ASK, 1, 0, 2);
          run.step(Kind.ELECT, 0, 1, 2);
        });
  }

  @Test
  void aCloneIsNotElectedMerelyBecauseOnePeerHasMissedItsAddition() {
    onlyTheMutantViolates(
        CopyMutant.UNCHECKED_ADDRESS_COUNTS_AS_REACHED,
        "a clone that no peer calls is elected",
        4,
        3,
        run -> {
          for (int change = 0; change < 2; change++) {
            run.step(Kind.GROW, 0);
            run.repeat(3, Kind.REPLICATE, 0, 1, 3);
          }
          run.step(Kind.CRASH, 3);
          run.copy(Kind.CLONE, 3, run.image(3));
          int clone = 7;
          run.step(Kind.ASK, clone, 0, 1, 2);
          run.step(Kind.ELECT, clone, 0, 1, 2);
        });
  }

  @Test
  void aRevertedOnlyVoterThatReusesATermDoesNotStopTheRealLeader() {
    onlyTheMutantViolates(
        CopyMutant.ONLY_VOTER_COMPARES_ONLY_TERMS,
        "a real member is quarantined",
        3,
        1,
        run -> {
          run.step(Kind.GROW, 0);
          int withLearner = run.image(0);
          run.repeat(6, Kind.PROGRESS, 0);
          run.step(Kind.ASK, 1, 0, 2);
          run.step(Kind.ASK, 2, 0, 1);
          run.step(Kind.ELECT, 1, 2);
          run.repeat(2, Kind.REPLICATE, 1, 2);
          run.copy(Kind.REVERT, 0, withLearner);
          run.step(Kind.ELECT, 0);
          run.repeat(10, Kind.WRITE, 0);
          run.step(Kind.ASK, 0, 1);
          run.step(Kind.REPLICATE, 0, 1);
        });
  }
}
