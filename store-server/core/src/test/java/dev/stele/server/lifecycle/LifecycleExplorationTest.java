// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.lifecycle.model.CopyMutant;
import dev.stele.server.lifecycle.model.CopySampling;
import dev.stele.server.lifecycle.model.Exploration;
import dev.stele.server.lifecycle.model.Limit;
import dev.stele.server.lifecycle.model.OldBehavior;
import dev.stele.server.lifecycle.model.Sampling;
import dev.stele.server.lifecycle.model.Scenario;
import dev.stele.server.lifecycle.model.Scenario.Schedule;
import dev.stele.testsupport.Seeds;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Drives the real state machines over a model of Raft: see docs/internals/testing.md.
 *
 * <p>An accident is a crash, also between two effects; a partition; a lost, rolled-back or damaged
 * disk; a volume that is missing and returns; an addition, a removal, the return of a removed id, a
 * restore, or a forced new cluster. It can come between any two steps.
 *
 * <p>With up to two accidents, the other steps run in every order. With three, Raft's steps run
 * first, then repairs, then peer queries, and the faults end in any order once no step remains.
 * Five nodes run in random order, with a step for each message. Except with three accidents, a node
 * can also move, with or without its disk, or get an empty duplicate. A violation prints a
 * counterexample with the fewest accidents and steps.
 *
 * <p>Clones and reverts need terms and concurrent leaders, so they have walks of their own: up to
 * three copies in 60 steps, among crashes, lost messages, additions and changes of address.
 */
final class LifecycleExplorationTest {
  private static final Path DOCS = Path.of("../../docs");
  private static final Scenario THREE = Scenario.of(3);
  private static final long COPY_SEED = 1;

  private static Exploration.Result explore(String name, Scenario scenario, int accidents) {
    Exploration.Result result = Exploration.of(scenario, accidents);
    System.out.println(name + ": " + result.states() + " states");
    assertThat(result.counterexample()).as(name).isEmpty();
    return result;
  }

  @Test
  void theRulesHoldAfterAnyThreeAccidents() {
    assertThat(explore("three accidents", THREE.with(Schedule.PRIORITIES), 3).states())
        .isGreaterThan(100_000);
  }

  @Test
  void theRulesHoldInEveryOrderOfStepsAndTheManualListsWhatHappens() throws IOException {
    List<Exploration.Result> results =
        List.of(
            explore("two accidents", THREE, 2),
            explore("two accidents, with the safe settings", THREE.withAllFounders().withJoin(), 2),
            explore("two accidents, after growing from one node", THREE.grown(), 2),
            explore("two accidents, beside a node of 0.5.0", THREE.withOldPeer(), 2),
            explore("one accident, also while the cluster forms", THREE.fromTheStart(), 1));

    assertThat(results.get(1).limits()).doesNotContain(Limit.BLIND_FOUNDING, Limit.AMBIGUOUS_AGE);
    assertThat(results.stream().flatMap(it -> it.limits().stream())).contains(Limit.values());
    assertThat(documentedLimits()).containsExactly(Limit.values());
    // NodeLifecycleTest has the relay, and a removal in the middle of an addition.
    assertThat(
            Stream.concat(
                    results.stream().flatMap(it -> it.transitions().stream()),
                    Stream.of("Starting --> Relaying: Loaded", "Joining --> Starting: InvitedBack"))
                .map(transition -> StateDiagram.entryFor(transition).orElse(transition))
                .distinct())
        .containsExactlyInAnyOrderElementsOf(StateDiagram.entries());
  }

  private static List<Limit> documentedLimits() throws IOException {
    String page = Files.readString(DOCS.resolve("reference/guarantees.md"));
    return page.substring(page.indexOf("## Undetectable accidents"))
        .lines()
        .filter(line -> line.startsWith("| "))
        .skip(1)
        .map(row -> row.substring(2, row.indexOf(" |")).replace(' ', '_'))
        .map(name -> Limit.valueOf(name.toUpperCase(Locale.ROOT)))
        .toList();
  }

  @Test
  void theArchitecturePageHasTheStateDiagram() throws IOException {
    String page = Files.readString(DOCS.resolve("internals/architecture.md"));

    assertThat(page).contains("stateDiagram-v2\n" + StateDiagram.TRANSITIONS.indent(2) + "```");
  }

  @ParameterizedTest
  @CsvSource({
    "REFUSAL_IS_SILENCE, a second cluster acknowledges writes",
    "JOIN_IS_OVERRIDDEN, a second cluster acknowledges writes",
    "SECOND_CLUSTER_SERVES, two clusters keep acknowledging writes",
    "READY_BEFORE_COMMIT, all nodes are ready",
    "ALL_DAMAGE_IS_ALIKE, the only copy of an acknowledged write is discarded",
    "EXCHANGE_IS_UNNOTICED, a node runs on a directory that was exchanged",
    "CLAIM_IS_IGNORED, a quorum does not heal",
    "CLAIM_DISPLACES_A_LIVE_MEMBER, a duplicate displaces a running node",
    "CLAIM_NEEDS_NO_QUORUM_WITH_DATA, the voters with data are no quorum"
  })
  void eachOldBehaviorHasACounterexample(OldBehavior behavior, String rule) {
    Scenario scenario =
        switch (behavior) {
          case JOIN_IS_OVERRIDDEN -> THREE.withJoin();
          case SECOND_CLUSTER_SERVES -> THREE.grown();
          // A write must miss one node.
          case ALL_DAMAGE_IS_ALIKE -> THREE.with(Schedule.PRIORITIES).fromTheStart();
          // A late founder must respond before it has a log.
          case CLAIM_NEEDS_NO_QUORUM_WITH_DATA -> THREE.fromTheStart();
          default -> THREE;
        };

    String counterexample =
        Exploration.of(scenario.with(behavior), 2).counterexample().orElse("none");

    System.out.println(behavior + ": " + counterexample);
    assertThat(counterexample).startsWith(rule);
  }

  @Test
  void theRulesHoldInSamplesOfFiveNodes() {
    Scenario five = Scenario.of(5).with(Schedule.MESSAGES);
    int walks = 150 * Integer.getInteger("simulations", 1);

    assertThat(Sampling.of(five, 4, walks, Seeds.ofRun())).isEmpty();
  }

  @ParameterizedTest(name = "{0} members, of which {1} found the cluster")
  @CsvSource({"3, 3, 16000", "3, 1, 8000", "3, 2, 2000", "5, 5, 2000", "5, 1, 2000"})
  void theRulesHoldAfterClonesAndReverts(int size, int founders, int walks) {
    int simulations = Integer.getInteger("simulations", 1);
    // Walks of this number meet rare situations only by chance, which must not fail other changes.
    long seed = simulations > 1 ? Seeds.ofRun() : COPY_SEED;

    CopySampling.Result result =
        new CopySampling(size, founders, null).run(walks * simulations, seed);

    assertThat(result.counterexample()).isEmpty();
    assertThat(result.limits()).containsExactly(Limit.UNWITNESSED_COPY);
  }

  @ParameterizedTest(name = "{0} members, of which {1} found the cluster")
  @CsvSource({"3, 3, 6000", "3, 1, 2000", "5, 5, 1000"})
  void anIntactQuorumElectsALeaderAlthoughPeersWithholdTheirAnswers(
      int size, int founders, int walks) {
    int simulations = Integer.getInteger("simulations", 1);
    long seed = simulations > 1 ? Seeds.ofRun() : COPY_SEED;

    CopySampling sampling = new CopySampling(size, founders, null).withSilence();

    assertThat(sampling.run(walks * simulations, seed).counterexample()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({
    "SILENCE_PREVENTS_A_CAMPAIGN, writes do not resume",
    "SILENT_ADDRESS_PREVENTS_A_CAMPAIGN, a silent address prevents an election",
    "REFUSAL_COUNTS_AS_SILENCE, a clone that no peer calls is elected",
    "ABSENT_PEER_IS_NOT_ASKED_AGAIN, a clone that no peer calls is elected"
  })
  void eachMutantOfTheRuleForSilenceHasACounterexample(CopyMutant mutant, String rule) {
    assertThat(new CopySampling(3, 3, mutant).withSilence().violating(rule, 200_000, COPY_SEED))
        .isPresent();
  }

  @ParameterizedTest
  @CsvSource({
    "LAGGING_NODE_VOTES, 3, a leader lacks an acknowledged write",
    "LAGGING_NODE_CAMPAIGNS, 3, a leader lacks an acknowledged write",
    "NODE_VOTES_BEFORE_IT_ASKS, 3, a leader lacks an acknowledged write",
    "EVIDENCE_IS_NOT_SAVED, 3, a leader lacks an acknowledged write",
    "HEARTBEAT_REPLACES_ANSWERS, 3, a leader lacks an acknowledged write",
    "CLONE_KEEPS_RUNNING, 3, a clone keeps running beside its original",
    "CLONE_CAMPAIGNS, 3, a clone that no peer calls is elected",
    "DEPOSED_LEADER_IS_FOLLOWED, 3, two leaders acknowledge writes",
    "RIVAL_IS_IGNORED, 1, two leaders that are in contact keep serving",
    "UNREACHABLE_LEADER_STAYS, 3, a leader that no member reaches does not give way",
    "ORIGINAL_YIELDS_TO_ITS_CLONE, 3, a real member is quarantined",
    "ONLY_VOTER_CALLS_ANYONE, 1, a real member is quarantined",
    "REVERTED_FOLLOWER_IS_REFUSED, 3, a member does not catch up"
  })
  void eachMutantOfTheRuleForCopiesHasACounterexample(
      CopyMutant mutant, int founders, String rule) {
    Optional<String> counterexample =
        new CopySampling(3, founders, mutant).violating(rule, 200_000, COPY_SEED);

    System.out.println(mutant + ": " + counterexample.orElse("none"));
    assertThat(counterexample).isPresent();
  }
}
