// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.jepsen.cluster.Launcher;
import dev.stele.jepsen.cluster.Launcher.Finished;
import dev.stele.jepsen.cluster.Launcher.Running;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code stele demo} keeps what it promises, and leaves nothing behind, however it ends. */
@Tag("long")
final class DemoIT {
  private static final Duration LONGEST = Duration.ofMinutes(2);
  private static final Duration PATIENCE = Duration.ofMinutes(1);

  /** All processes of the demonstration have its name in their command lines. */
  @TempDir Path folder;

  private Launcher launcher() {
    return new Launcher(Path.of("..", "stele").toAbsolutePath())
        .with(Map.of("STELE_JAVA_OPTS", "-Djava.io.tmpdir=" + folder));
  }

  @Test
  void itTellsItAllAndEveryPromiseIsKept() throws Exception {
    Finished demo = launcher().run(LONGEST, "demo");
    assertThat(demo.exitCode()).as("%s", demo).isZero();
    assertThat(demo.output()).contains("FENCED", "All guarantees held");
    assertThat(demo.errors()).isEmpty();
    assertNothingIsLeft();
  }

  @Test
  void nothingIsLeftWhenItIsKilledWhileAControllerIsStopped() throws Exception {
    Running demo = launcher().start("demo");
    await()
        .atMost(LONGEST)
        .until(() -> Files.readString(demo.output()).contains("is suspended") || !isAlive(demo));
    assertThat(processes()).hasSizeGreaterThanOrEqualTo(5);
    demo.process().destroyForcibly();
    await().atMost(PATIENCE).untilAsserted(this::assertNothingIsLeft);
  }

  private static boolean isAlive(Running demo) {
    return demo.process().isAlive();
  }

  private void assertNothingIsLeft() {
    assertThat(processes()).isEmpty();
    assertThat(folder).isEmptyDirectory();
  }

  private List<ProcessHandle> processes() {
    return ProcessHandle.allProcesses()
        .filter(process -> process.info().commandLine().orElse("").contains(folder.toString()))
        .toList();
  }
}
