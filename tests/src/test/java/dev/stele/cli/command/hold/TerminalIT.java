// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.hold;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.ConfigDocument;
import dev.stele.server.testing.StoreExtension;
import dev.stele.testsupport.Programs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Commands on a terminal, which script(1) provides. */
@EnabledOnOs(OS.LINUX)
@Tag("integration")
final class TerminalIT {
  @RegisterExtension static final StoreExtension STORE = StoreExtension.nodes(1).build();
  private static final Duration MAX_WAIT = Duration.ofSeconds(90);
  private static final String CTRL_C = "\003";

  /** Leaves a process that has neither its parent nor its environment. */
  private static final String ORPHAN = "(trap '' HUP; env -i sleep 600 & echo $! >orphan)\n";

  private static final String OUTSIDE_JOB = ORPHAN.replace("env -i", "set -m; env -i");

  /** Counts its interrupts until it reads a line from the terminal. */
  private static final String PROMPT =
      """
      trap 'echo "interrupt $((++count))"' INT
      echo prompt >/dev/tty
      until read -r line </dev/tty; do ((SECONDS < 90)) || exit; done
      echo "read $line after $count"
      """;

  @TempDir private Path directory;
  private Process terminal;

  @AfterEach
  void stop() {
    if (terminal != null) {
      terminal.descendants().forEach(ProcessHandle::destroyForcibly);
      terminal.destroyForcibly();
    }
  }

  @Test
  void aLockedCommandPromptsAndGetsCtrlCOnce() throws Exception {
    Files.writeString(directory.resolve("job"), ORPHAN + PROMPT + "exit 7");
    start("trap : INT; $STELE lock prompts --timeout 60s -- bash job; echo \"code $?\"");
    answer("prompt", CTRL_C);
    answer("interrupt 1", "secret\n");
    assertThat(screenAtEnd()).contains("read secret after 1", "code 7");
    awaitEndOf("orphan");
  }

  @Test
  void ctrlCAlsoStopsTheCallingScript() throws Exception {
    Files.writeString(directory.resolve("job"), OUTSIDE_JOB + "echo running; exec sleep 90");
    start("$STELE lock stops --timeout 60s -- bash job; echo continued");
    answer("running", CTRL_C);
    assertThat(screenAtEnd()).doesNotContain("continued");
    awaitEndOf("orphan");
  }

  @Test
  void aCommandThatIsNotReapedStillReleasesTheLock() throws Exception {
    Files.writeString(
        directory.resolve("job"),
        "kill -STOP $PPID; until grep -q stopped /proc/$PPID/status; do :; done; exit 7");
    start("$STELE lock zombie --timeout 60s -- bash job; echo \"code $?\"");
    assertThat(screenAtEnd()).contains("code 7");
  }

  @Test
  void theCommandDiesWithItsHolderButTheScriptDoesNot() throws Exception {
    Files.writeString(
        directory.resolve("job"),
        ORPHAN + "trap '' TERM HUP; echo $$ >command; echo running; sleep 600");
    start("$STELE lock dies --timeout 60s -- bash job & read; kill -9 $!; read; echo survived");
    answer("running", "\n");
    awaitEndOf("command");
    awaitEndOf("orphan");
    answer("running", "\n");
    assertThat(screenAtEnd()).contains("survived");
  }

  @Test
  void orphansDieWithTheWatchdogButAPipelineDoesNot() throws Exception {
    Files.writeString(
        directory.resolve("job"),
        ORPHAN + "echo running; read; name=${!STELE_HOLD_*}; kill -9 ${name##*_}; sleep 600");
    start("$STELE lock guard --timeout 60s -- bash job | (cat; echo survived)");
    await().atMost(MAX_WAIT).until(this::watchdogRuns);
    answer("running", "\n");
    assertThat(screenAtEnd()).contains("survived");
    awaitEndOf("orphan");
  }

  private boolean watchdogRuns() throws IOException {
    try (Stream<Path> files = Files.walk(directory)) {
      return files.anyMatch(file -> file.endsWith("pipe.pid") && file.toFile().length() > 0);
    }
  }

  @Test
  void killingTheWholeJobEndsOrphansWithoutAShellError() throws Exception {
    Files.writeString(directory.resolve("job"), OUTSIDE_JOB + "echo running; sleep 600");
    start(
        "mkfifo errors; (cat errors; echo closed) & set -m; $STELE lock all --timeout 60s -- bash job 2>errors </dev/null &"
            + " read; kill -9 -- -$!; read");
    answer("running", "\n");
    awaitEndOf("orphan");
    answer("closed", "\n");
    assertThat(screenAtEnd()).doesNotContain("numeric argument");
  }

  @Test
  void anEditorHandlesCtrlCAndATerminalShowsControlCharacters() throws Exception {
    try (StoreClient client =
        StoreClient.builder()
            .endpoints(STORE.endpoints())
            .requestTimeout(Duration.ofSeconds(60))
            .build()) {
      client.facts().put(Keys.config("edited"), ConfigDocument.text("", "old")).join();
    }
    Files.writeString(directory.resolve("editor"), PROMPT + "printf '\\033[2J' >\"$1\"");
    start(
        "trap : INT; EDITOR='bash editor' $STELE edit config/edited --timeout 60s"
            + " && $STELE get config/edited --value --timeout 60s");
    answer("prompt", CTRL_C);
    answer("interrupt 1", "done\n");
    assertThat(screenAtEnd()).contains("revision ", "u001b[2J");
  }

  private void start(String script) throws IOException {
    Files.writeString(directory.resolve("main"), script);
    String program = Programs.require("script", "bsdutils").toString();
    ProcessBuilder builder =
        new ProcessBuilder(program, "-qec", "exec env --default-signal bash main", "/dev/null")
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .redirectOutput(directory.resolve("screen").toFile());
    builder.environment().put("STELE", Path.of("..", "stele").toAbsolutePath().toString());
    builder.environment().put("STELE_ENDPOINTS", STORE.endpoints());
    builder.environment().put("STELE_NO_BUILD", "1");
    builder.environment().put("STELE_JAVA_OPTS", "-Djava.io.tmpdir=" + directory);
    builder.environment().remove("VISUAL");
    terminal = builder.start();
  }

  private void answer(String shown, String typed) throws IOException {
    await()
        .atMost(MAX_WAIT)
        .untilAsserted(() -> assertThat(directory.resolve("screen")).content().contains(shown));
    terminal.getOutputStream().write(typed.getBytes(UTF_8));
    terminal.getOutputStream().flush();
  }

  private String screenAtEnd() throws Exception {
    assertThat(terminal.waitFor(MAX_WAIT.toSeconds(), TimeUnit.SECONDS)).isTrue();
    return Files.readString(directory.resolve("screen"));
  }

  private void awaitEndOf(String pidFile) throws IOException {
    long pid = Long.parseLong(Files.readString(directory.resolve(pidFile)).strip());
    await().atMost(MAX_WAIT).until(() -> ProcessHandle.of(pid).isEmpty());
  }
}
