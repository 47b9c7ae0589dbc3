// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.patch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.common.ChildJvm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jboss.byteman.agent.Main;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.launcher.EngineFilter;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;
import org.junit.platform.launcher.listeners.SummaryGeneratingListener;
import org.junit.platform.launcher.listeners.TestExecutionSummary;

/**
 * Tells which patches Ratis still needs. Each patch is turned off by a Byteman rule in a JVM of its
 * own, where its test must then fail. {@code -Dratis.patch=REGEX} selects patches.
 */
@Tag("long")
final class RatisPatchesIT {
  private static final Path REPORTS = Path.of("target", "ratis-patches");
  private static final String SERVER = "dev.stele.server.";
  private static final String TURNED_OFF = "The patch is turned off.";
  private static final String FAILED = "The test failed: ";
  private static final String PASSED = "The test passed.";
  private static final String NEEDED = "still needed";

  /** The tests mostly wait for their timeouts. */
  private static final int AT_ONCE = 3;

  private static final Duration HANG = Duration.ofMinutes(4);

  private static final List<Patch> PATCHES =
      List.of(
          new Patch(
              "commit-signal",
              new Rule("patch.CommitSignal", "named")
                  .returning("new org.apache.ratis.util.AwaitForSignal($1)"),
              "consensus.ratis.patch.CommitSignalTest#commitBeforeWaitIsNotMissed"),
          new Patch(
              "any-candidate",
              new Rule("transport.VoteRule", "vote")
                  .returning("$1.getRaftServer().requestVote($2)"),
              "testing.MissedChangeTest#staleVoterVotesForUnknownCandidate"),
          new Patch(
              "learner-caught-up",
              new Rule("patch.RatisInternals", "admitLearners"),
              "testing.FailedAddTest#removingTheNodeCancelsItAndTheAddedVoterKeepsFollowing"),
          new Patch(
              "promotion-deadlock",
              new Rule("transport.RaftRoles", "follow").returning("null"),
              "consensus.ratis.transport.RaftRolesTest#learnerIsPromotedWhileElectionThreadAwaitsLock"),
          new Patch(
              "demotion",
              new Rule("transport.RaftRoles", "settle", "INVOKE setRole", "$2 == null", ""),
              "testing.LeaderLostInChangeTest#whileAVoterIsRemoved"),
          new Patch(
              "role-at-start",
              new Rule("transport.RaftRoles", "begin"),
              "testing.LeaderLostInChangeTest#aLearnerThatKnowsOfItsPromotionCampaignsAfterARestart"),
          new Patch(
              "lost-configurations",
              new Rule("transport.RaftRoles", "restoreConfigurations"),
              "consensus.StaleEntriesTest#aConfigurationThatArrivesWithATruncationTakesEffect"),
          new Patch(
              "two-roles",
              new Rule("transport.RaftRoles", "beforeStanding"),
              "testing.LeaderLostInChangeTest#theOnlyVoterLeadsAgainWhenItAloneHasTheFirstEntry"),
          new Patch(
              "cancel-change",
              new Rule("patch.RatisInternals", "abortStaging"),
              "testing.FailedAddTest#removingTheNodeCancelsItAndTheAddedVoterKeepsFollowing"),
          new Patch(
              "slow-append",
              new Rule(
                  "patch.RatisInternals",
                  "resetElectionTimer",
                  "ENTRY",
                  "callerEquals(\"heard\")",
                  ""),
              "testing.SlowLinkTest#theFollowerDoesNotCampaignWhileALargeEntryArrives"),
          new Patch(
              "election-timeouts",
              new Rule("patch.RatisInternals", "replaceProperties"),
              "consensus.SlowElectionTest#electionsConvergeOnSlowDisks(java.nio.file.Path)"),
          new Patch(
              "append-completions",
              new Rule("patch.AppendCompletions", "moveTo"),
              "consensus.ratis.patch.AppendCompletionsTest#followersNeedNoThreadOfThePool(java.nio.file.Path)"),
          new Patch(
              "cache-eviction",
              new Rule("patch.RatisInternals", "evict"),
              "consensus.RaftLogTest#laggingFollowerCatchesUpFromTheOpenSegmentWithoutFillingTheCache"),
          new Patch(
              "cache-size",
              new Rule("patch.RatisInternals", "cachedLogBytes").returning("0L"),
              "consensus.RaftLogTest#laggingFollowerCatchesUpFromTheOpenSegmentWithoutFillingTheCache"));

  private record Patch(String name, Rule off, String test) {}

  /** Returns from a method of a class below {@code consensus.ratis}. */
  private record Rule(String type, String method, String at, String condition, String result) {
    Rule(String type, String method) {
      this(type, method, "ENTRY", "true", "");
    }

    Rule returning(String value) {
      return new Rule(type, method, at, condition, value);
    }

    String script() {
      return """
      RULE off
      CLASS %sconsensus.ratis.%s
      METHOD %s
      AT %s
      IF %s
      DO flag("off") && traceln("%s"); System.setProperty("patch.off", "true"); return %s
      ENDRULE
      """
          .formatted(SERVER, type, method, at, condition, TURNED_OFF, result);
    }
  }

  @Test
  void thePageListsExactlyThesePatches() throws IOException {
    assertThat(Files.readAllLines(Path.of("../docs/internals/ratis-patches.md")))
        .filteredOn(line -> line.matches("\\| `[a-z-]+` \\|.*"))
        .map(line -> line.split("`", -1)[1])
        .containsExactlyInAnyOrderElementsOf(PATCHES.stream().map(Patch::name).toList());
  }

  @Test
  void eachPatchHasATestThatFailsWithoutIt() throws Exception {
    Files.createDirectories(REPORTS);
    Stream<Callable<String>> checks =
        PATCHES.stream()
            .filter(patch -> patch.name().matches(System.getProperty("ratis.patch", ".*")))
            .map(patch -> () -> patch.name() + ": " + verdict(patch));
    List<String> verdicts = new ArrayList<>();
    ExecutorService threads = Executors.newFixedThreadPool(AT_ONCE);
    try {
      for (Future<String> verdict : threads.invokeAll(checks.toList())) {
        verdicts.add(verdict.get());
      }
    } finally {
      threads.shutdownNow();
    }
    Files.write(REPORTS.resolve("summary.txt"), verdicts);
    assertThat(verdicts).isNotEmpty().allMatch(verdict -> verdict.contains(": " + NEEDED));
  }

  private static String verdict(Patch patch) throws IOException, InterruptedException {
    Path rule = Files.writeString(REPORTS.resolve(patch.name() + ".btm"), patch.off().script());
    Path log = REPORTS.resolve(patch.name() + ".log");
    String byteman = Main.class.getProtectionDomain().getCodeSource().getLocation().getPath();
    List<String> flags = List.of("-ea", "-javaagent:" + byteman + "=script:" + rule);
    Process child =
        ChildJvm.of(flags, Child.class, SERVER + patch.test()).redirectOutput(log.toFile()).start();
    try {
      boolean ended = child.waitFor(HANG.toSeconds(), TimeUnit.SECONDS);
      List<String> lines = Files.readAllLines(log);
      if (!lines.contains(TURNED_OFF)) {
        return "UNKNOWN, because the rule never fired; see " + log;
      }
      if (lines.contains(PASSED)) {
        return "NO LONGER NEEDED, because " + patch.test() + " passes without it";
      }
      return lines.stream()
          .filter(line -> line.startsWith(FAILED))
          .map(line -> NEEDED + ". " + line)
          .findFirst()
          .orElse(
              ended ? "UNKNOWN, because the JVM died; see " + log : NEEDED + ". The test hangs");
    } finally {
      child.destroyForcibly();
    }
  }

  /** Runs one test method, and prints its outcome. */
  public static final class Child {
    private Child() {}

    private static TestExecutionSummary run(String test) {
      SummaryGeneratingListener listener = new SummaryGeneratingListener();
      LauncherFactory.create()
          .execute(
              LauncherDiscoveryRequestBuilder.request()
                  .filters(EngineFilter.includeEngines("junit-jupiter"))
                  .selectors(DiscoverySelectors.selectMethod(test))
                  .build(),
              listener);
      return listener.getSummary();
    }

    public static void main(String[] arguments) {
      TestExecutionSummary summary = run(arguments[0]);
      if (!Boolean.getBoolean("patch.off")) {
        // On a busy machine, a cold JVM can time out before it reaches the patch.
        summary = run(arguments[0]);
      }
      for (TestExecutionSummary.Failure failure : summary.getFailures()) {
        System.out.println(FAILED + failure.getException().toString().replaceAll("\\s+", " "));
        failure.getException().printStackTrace(System.out);
      }
      if (summary.getTotalFailureCount() == 0 && summary.getTestsSucceededCount() > 0) {
        System.out.println(PASSED);
      }
      // A node without its patch may be stuck.
      Runtime.getRuntime().halt(0);
    }
  }
}
