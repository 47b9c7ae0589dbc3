// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.hold;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.stele.server.testing.LocalCluster;
import java.io.BufferedReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A command under a lease gets the signals and descriptors that it would get without one. */
@EnabledOnOs(value = OS.LINUX, disabledReason = "a command under a lease needs Linux")
@Timeout(value = 180, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("integration")
final class HeldCommandIT {
  private static final List<String> SIGNALS =
      List.of("HUP", "USR1", "USR2", "QUIT", "ALRM", "WINCH", "QUIT");

  private static final String JOB =
      """
      for name in HUP USR1 USR2 QUIT ALRM WINCH; do trap "echo $name" $name; done
      trap 'echo INT; exit 7' INT
      read -r typed
      for fd in 3 7 8 9 10; do [[ ! -e /dev/fd/$fd ]] || echo $fd >&$fd; done
      echo "$typed ${_JAVA_SR_SIGNUM:-clean} $((LISTEN_PID == $$)) $STELE_LEASE"
      while ((SECONDS < 60)); do sleep 0.05 & wait; done
      """;

  @TempDir private Path directory;

  @ParameterizedTest
  @ValueSource(strings = {"lease hold job", "member register job --address a:1"})
  void signalsAndDescriptorsArePassedOn(String command) throws Exception {
    try (LocalCluster cluster = LocalCluster.start(1)) {
      String line =
          "LISTEN_PID=$$ exec env --default-signal \"$0\" %s --ttl 60s --timeout 30s -- bash -c \"$1\" %s"
              .formatted(command, "3>out 7>&3 8>&3 9>&3 10>&3");
      String launcher = Path.of("..", "stele").toAbsolutePath().toString();
      ProcessBuilder builder =
          new ProcessBuilder("bash", "-c", line, launcher, JOB)
              .directory(directory.toFile())
              .redirectError(directory.resolve("errors").toFile());
      builder.environment().put("STELE_ENDPOINTS", cluster.endpoints().get(0));
      builder.environment().put("STELE_NO_BUILD", "1");
      Process holder = builder.start();
      try (BufferedReader said = holder.inputReader(StandardCharsets.UTF_8)) {
        holder.getOutputStream().write("typed\n".getBytes(StandardCharsets.UTF_8));
        holder.getOutputStream().flush();
        assertThat(said.readLine())
            .as(Files.readString(directory.resolve("errors")))
            .matches("typed clean 1 .*job");
        for (String signal : SIGNALS) {
          signal(holder, signal);
          assertThat(said.readLine()).isEqualTo(signal);
        }
        signal(holder, "INT");
        assertThat(said.readLine()).isEqualTo("INT");
        assertThat(holder.waitFor()).isEqualTo(7);
        assertThat(said.readLine()).isNull();
      } finally {
        holder.destroyForcibly();
      }
      assertThat(directory.resolve("out")).hasContent("3\n7\n8\n9\n10");
    }
  }

  /** In a PID namespace, as in a container. The job sees whether its orphan was reaped. */
  @Test
  void asProcessOneItReapsOrphansAndPassesSignalsOn() throws Exception {
    List<String> unshare = List.of("unshare", "-Urpf", "--mount-proc", "--kill-child");
    assumeTrue(
        new ProcessBuilder("sh", "-c", String.join(" ", unshare) + " true").start().waitFor() == 0,
        "needs unshare and user namespaces");
    String job =
        """
        trap 'echo INT; exit 7' INT
        read -r typed
        orphan=$(sleep 0.1 >/dev/null & echo $!)
        while [[ -e /proc/$orphan ]] && ((SECONDS < 30)); do sleep 0.05; done
        [[ -e /proc/$orphan ]] || echo "$typed reaped"
        kill -s INT 1
        while ((SECONDS < 60)); do sleep 0.05 & wait; done
        """;
    try (LocalCluster cluster = LocalCluster.start(1)) {
      List<String> line = new ArrayList<>(unshare);
      line.addAll(
          List.of("env", "--default-signal", Path.of("..", "stele").toAbsolutePath().toString()));
      line.addAll(
          List.of(
              "lease", "hold", "job", "--ttl", "60s", "--timeout", "30s", "--", "bash", "-c", job));
      ProcessBuilder builder =
          new ProcessBuilder(line).redirectError(directory.resolve("errors").toFile());
      builder.environment().put("STELE_ENDPOINTS", cluster.endpoints().get(0));
      builder.environment().put("STELE_NO_BUILD", "1");
      Process holder = builder.start();
      try (BufferedReader said = holder.inputReader(StandardCharsets.UTF_8)) {
        holder.getOutputStream().write("typed\n".getBytes(StandardCharsets.UTF_8));
        holder.getOutputStream().flush();
        assertThat(said.lines().toList()).containsExactly("typed reaped", "INT");
        assertThat(holder.waitFor()).isEqualTo(7);
      } finally {
        holder.destroyForcibly();
      }
    }
  }

  private static void signal(Process to, String name) throws Exception {
    assertThat(new ProcessBuilder("kill", "-s", name, "" + to.pid()).start().waitFor()).isZero();
  }
}
