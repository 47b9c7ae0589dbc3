// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.stele.testsupport.Seeds;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Map;
import javax.tools.StandardJavaFileManager;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Simulates clusters of three and five nodes, and checks {@link SimInvariants} and recovery.
 *
 * <p>The production code replicates ({@link PipelinedLogAppender}, {@link AppendPipeline}, {@link
 * SnapshotNotifier}), handles requests ({@link InboundConnections}), votes ({@link VoteRule}),
 * commits ({@link DirectCommit}) and confirms reads. {@link SimLoader} links it against models of
 * Ratis, the network and the disk.
 *
 * <p>Each step is atomic, except that a vote can interrupt an append, so other races between
 * threads are not found. {@code HistoryGuard}, {@code VoteSync} and the snapshot download are
 * modeled. Ratis's staging of new members, and the fast detection of a failed leader, are left out.
 */
final class RaftSimulationTest {
  private static final int SEEDS =
      Integer.getInteger("raft.seeds", 1_000 * Integer.getInteger("simulations", 1));
  private static final int MUTANT_SEEDS = 3_000;
  private static final SimLoader UNMUTATED = new SimLoader(null);

  /** Shared, so that the class path is indexed only once. */
  private static StandardJavaFileManager files;

  @BeforeAll
  static void openClassPath() {
    files =
        ToolProvider.getSystemJavaCompiler()
            .getStandardFileManager(null, null, StandardCharsets.UTF_8);
  }

  @AfterAll
  static void closeClassPath() throws IOException {
    files.close();
  }

  @Test
  void clustersStaySafeAndRecover() throws Exception {
    Map<String, Integer> reached = UNMUTATED.run(Seeds.of("raft.seed"), SEEDS);

    for (Situation situation : Situation.values()) {
      int seeds = reached.getOrDefault(situation.name(), 0);
      System.out.println(situation + ": " + seeds + " of " + SEEDS + " seeds");
      assertThat(seeds).as("seeds with %s", situation).isGreaterThanOrEqualTo(SEEDS / 100);
    }
  }

  @ParameterizedTest
  @EnumSource
  void mutantIsCaughtAndItsSeedRepeatsTheTrace(RaftMutant mutant, @TempDir Path classes)
      throws Exception {
    mutant.compileTo(classes, files);
    SimLoader simulation = new SimLoader(classes);

    Throwable caught = catchThrowable(() -> simulation.run(1, MUTANT_SEEDS));

    assertThat(caught).as("%s", mutant).hasMessageStartingWith(mutant.violated + ":");
    long seed = Long.parseLong(caught.getMessage().replaceAll("(?s).*raft.seed=(\\d+).*", "$1"));
    System.out.println(mutant + ": caught by seed " + seed);
    assertThatThrownBy(() -> simulation.run(seed, 1)).hasMessage(caught.getMessage());
    assertThat(UNMUTATED.run(seed, 1)).as("the same seed without the mutant").isNotEmpty();
  }
}
