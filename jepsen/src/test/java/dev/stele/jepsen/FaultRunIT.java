// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.stele.jepsen.cluster.Launcher;
import dev.stele.jepsen.cluster.Launcher.Finished;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/** {@code stele jepsen run} as users call it. */
@Tag("long")
@EnabledOnOs(OS.LINUX)
final class FaultRunIT {
  /** Time for a cluster to start twice on a busy machine. */
  private static final Duration MAX_WAIT = Duration.ofMinutes(5);

  @TempDir Path directory;

  private final Launcher launcher = new Launcher(Path.of("..", "stele").toAbsolutePath());

  @Test
  void leaderKillViolatesNothingAndTheRunCleansUp() throws IOException {
    List<String> mounts = Files.readAllLines(Path.of("/proc/self/mounts"));
    List<String> links =
        Files.readAllLines(Path.of("/proc/self/net/dev")).stream()
            .map(line -> line.split(":", 2)[0])
            .toList();
    Path out = directory.resolve("out");
    Finished run = run(out, "--fault", "kill", "--workload", "register,set", "--seed", "1");
    assumeTrue(run.exitCode() != 2, run.errors());

    JsonNode cell =
        new ObjectMapper()
            .readTree(out.resolve("cells/kill-register+set-3n-10s-seed1.json").toFile());
    assertThat(cell.get("strikes")).as("%s", run).isNotEmpty();
    assertThat(cell.get("workloads"))
        .hasSize(2)
        .allSatisfy(
            evaluated -> assertThat(evaluated.get("verdict").asString()).isEqualTo("VALID"));
    assertThat(out.resolve("report.html"))
        .content()
        .contains("heap 256m")
        .doesNotContain("TieredStopAtLevel", "UsePerfData");
    assertThat(Files.readAllLines(Path.of("/proc/self/mounts"))).isEqualTo(mounts);
    assertThat(Files.readAllLines(Path.of("/proc/self/net/dev")))
        .extracting(line -> line.split(":", 2)[0])
        .isEqualTo(links);
  }

  @Test
  void backToBackPowerLossesLoseNoWrite() {
    Finished run =
        run(directory.resolve("power"), "--fault", "power-again", "--workload", "register,set");
    assumeTrue(run.exitCode() != 2, run.errors());
    assertThat(run.exitCode()).as("%s", run).isZero();
  }

  @Test
  void unknownNameIsAUsageErrorAndLeavesNothing() {
    Path out = directory.resolve("nothing");
    assertThat(run(out, "--fault", "earthquake").exitCode()).isEqualTo(2);
    assertThat(run(out, "--workload", "poetry").exitCode()).isEqualTo(2);
    assertThat(run(out, "--seed", "many").exitCode()).isEqualTo(2);
    assertThat(out).doesNotExist();
  }

  @Test
  void nodesOnLoopbackCanBePartitionedWithoutNamespaces() throws IOException {
    Path out = directory.resolve("loopback");
    Finished run =
        run(out, "--loopback", "--fault", "partition", "--workload", "register", "--seed", "4");
    assertThat(run.exitCode()).as("%s", run).isZero();
    JsonNode cell =
        new ObjectMapper()
            .readTree(out.resolve("cells/partition-register-3n-10s-seed4.json").toFile());
    assertThat(cell.get("strikes"))
        .isNotEmpty()
        .allSatisfy(strike -> assertThat(strike.get("bit").asBoolean()).isTrue());
    Finished refused = run(out, "--loopback", "--fault", "power");
    assertThat(refused.exitCode()).isEqualTo(2);
    assertThat(refused.errors()).contains("power needs namespaces");
  }

  @Test
  void killedLoopbackRunLeavesNothingBehind() throws IOException {
    Path scratch = Files.createDirectories(directory.resolve("scratch"));
    Launcher.Running run =
        launcher
            .with(Map.of("STELE_JAVA_OPTS", "-Djava.io.tmpdir=" + scratch))
            .start("jepsen", "run", "--loopback", "--out", directory.resolve("killed").toString());
    await().atMost(MAX_WAIT).until(() -> nodesIn(scratch) == 3);
    run.process().destroyForcibly();
    await().atMost(MAX_WAIT).until(() -> nodesIn(scratch) == 0);
    await().atMost(MAX_WAIT).until(() -> isGone(scratch));
  }

  private static long nodesIn(Path scratch) {
    return ProcessHandle.allProcesses()
        .filter(
            process -> process.info().commandLine().orElse("").contains("node.data-dir=" + scratch))
        .count();
  }

  private static boolean isGone(Path scratch) throws IOException {
    try (Stream<Path> all = Files.list(scratch)) {
      return all.noneMatch(file -> file.getFileName().toString().startsWith("stele-jepsen"));
    }
  }

  private Finished run(Path out, String... options) {
    List<String> command =
        new ArrayList<>(List.of("jepsen", "run", "--duration", "10s", "--out", out.toString()));
    command.addAll(List.of(options));
    return launcher.run(MAX_WAIT, command.toArray(String[]::new));
  }
}
