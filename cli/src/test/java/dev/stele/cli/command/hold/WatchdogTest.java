// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.hold;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.cli.command.OtherUsers;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** The watchdog by itself, with real processes. */
@EnabledOnOs(value = OS.LINUX, disabledReason = "a command under a lease needs Linux")
@Timeout(60)
@Tag("integration")
@Execution(ExecutionMode.CONCURRENT)
final class WatchdogTest {
  private static final Duration LONG = Duration.ofSeconds(30);
  private static final Duration GRACE = Duration.ofMillis(500);
  private static final Duration WARNING = Duration.ofMillis(100);

  /** From the first reported deadline, with which the command starts, until it may be stopped. */
  private static final Duration ONCE_IT_RUNS = Duration.ofSeconds(6);

  /** Ignores SIGTERM, and has a child that does too; notes the pids of both. */
  private static final String STUBBORN =
      "trap '' TERM; sleep 600 & echo $$ $! >$PIDS.new; mv $PIDS.new $PIDS; wait; sleep 600";

  @TempDir private Path folder;

  /** Finds what came of a command by a variable that it inherited, wherever it has gone. */
  @AfterEach
  void nothingIsLeft() {
    try {
      await()
          .pollDelay(Duration.ZERO)
          .atMost(LONG)
          .untilAsserted(() -> assertThat(left()).isEmpty());
    } finally {
      // They have this process's output open, and the build would wait for them.
      left().forEach(ProcessHandle::destroyForcibly);
    }
  }

  private List<ProcessHandle> left() {
    return ProcessHandle.allProcesses().filter(this::cameOfACommand).toList();
  }

  private boolean cameOfACommand(ProcessHandle process) {
    Path variables = Path.of("/proc", String.valueOf(process.pid()), "environ");
    try {
      return Files.readString(variables, StandardCharsets.ISO_8859_1).contains("PIDS=" + pidFile());
    } catch (IOException goneOrAnotherUsers) {
      return false;
    }
  }

  private Watchdog start(String script) throws Exception {
    return Watchdog.start(
        List.of("sh", "-c", script),
        Map.of("PIDS", pidFile().toString(), "STELE_TOKEN", "41"),
        WARNING,
        GRACE);
  }

  private Path pidFile() {
    return folder.resolve("pids");
  }

  private List<Long> pids() throws IOException {
    await().atMost(LONG).until(() -> Files.exists(pidFile()));
    return List.of(Files.readString(pidFile()).strip().split(" ")).stream()
        .map(Long::valueOf)
        .toList();
  }

  private static boolean runs(long pid) {
    return ProcessHandle.of(pid).map(ProcessHandle::isAlive).orElse(false);
  }

  /** Soon: what was orphaned is gone when somebody else has looked after it. */
  private static void assertAllEnd(List<Long> pids) {
    await().atMost(LONG).until(() -> pids.stream().noneMatch(WatchdogTest::runs));
  }

  private static void signal(String name, String target) throws Exception {
    assertThat(new ProcessBuilder("kill", "-" + name, "--", target).start().waitFor()).isZero();
  }

  private static void passTo(long bootMillis) {
    await().atMost(LONG).until(() -> Watchdog.bootMillis() > bootMillis);
  }

  @Test
  void theCommandsExitCodeAndVariablesArePassedOn() throws Exception {
    try (Watchdog watchdog = start("exit $((STELE_TOKEN - 34))")) {
      watchdog.until(Watchdog.bootMillis() + LONG.toMillis());
      assertThat(watchdog.awaitEnd(LONG)).isTrue();
      assertThat(watchdog.exitCode()).isEqualTo(7);
      assertThat(watchdog.wasOverdue()).isFalse();
    }
  }

  @Test
  void commandDoesNotStartBeforeADeadlineIsSet() throws Exception {
    try (Watchdog watchdog = start("echo $$ >$PIDS")) {
      watchdog.abandon();
      assertThat(watchdog.awaitEnd(LONG)).isTrue();
      assertThat(pidFile()).doesNotExist();
    }
  }

  @Test
  void theWholeGroupIsKilledAtTheDeadline() throws Exception {
    try (Watchdog watchdog = start(STUBBORN)) {
      long deadline = Watchdog.bootMillis() + ONCE_IT_RUNS.toMillis();
      watchdog.until(deadline);
      List<Long> pids = pids();
      assertThat(watchdog.awaitEnd(LONG)).isTrue();
      assertThat(Watchdog.bootMillis()).isGreaterThanOrEqualTo(deadline - 20);
      assertThat(watchdog.wasOverdue()).isTrue();
      assertAllEnd(pids);
    }
  }

  @Test
  void processOutsideTheGroupIsKilledAtTheDeadline() throws Exception {
    String inner =
        "trap \"\" TERM; echo $$ $PPID >$PIDS.new; mv $PIDS.new $PIDS; sleep 600; sleep 600";
    // Each timeout makes a group of its own, and setsid a session.
    try (Watchdog watchdog = start("setsid timeout 600 sh -c '" + inner + "' & wait")) {
      watchdog.until(Watchdog.bootMillis() + ONCE_IT_RUNS.toMillis());
      List<Long> pids = pids();
      assertThat(watchdog.awaitEnd(LONG)).isTrue();
      assertThat(watchdog.wasOverdue()).isTrue();
      assertAllEnd(pids);
    }
  }

  @Test
  void processOutsideTheGroupCannotForkWhileBeingKilled() throws Exception {
    // Has another child every moment, in a session of its own.
    String inner =
        "while :; do setsid sleep 600 & kill -9 $old; wait ${old:-0}; old=$!; : >$PIDS; done";
    try (Watchdog watchdog = start("setsid sh -c '" + inner + "' 2>/dev/null & wait")) {
      watchdog.until(Watchdog.bootMillis() + 600_000);
      await().atMost(LONG).until(() -> Files.exists(pidFile()));
      watchdog.abandon();
      assertThat(watchdog.awaitEnd(LONG)).isTrue();
    }
    nothingIsLeft();
  }

  @Test
  void aDaemonOutlivesACommandThatEndsByItself() throws Exception {
    // The command ends only when the daemon has left its group.
    String script =
        "setsid sh -c 'echo $$ >$PIDS; exec sleep 600' & until [ -s $PIDS ]; do sleep 0.02; done; exit 3";
    try (Watchdog watchdog = start(script)) {
      watchdog.until(Watchdog.bootMillis() + LONG.toMillis());
      assertThat(watchdog.awaitEnd(LONG)).isTrue();
      assertThat(watchdog.exitCode()).isEqualTo(3);
    }
    long daemon = pids().get(0);
    assertThat(runs(daemon)).isTrue();
    signal("KILL", String.valueOf(daemon));
  }

  /** With a sudo that makes another user, but not root, of this one. */
  @Test
  void processOfAnotherUserIsStoppedWithSudo() throws Exception {
    OtherUsers users = OtherUsers.in(folder);
    Path fifo = folder.resolve("pipe");
    assertThat(new ProcessBuilder("mkfifo", "-m", "666", fifo.toString()).start().waitFor())
        .isZero();
    try (RandomAccessFile pipe = new RandomAccessFile(fifo.toFile(), "rw")) {
      Process watchdog =
          users.start(
              List.of("setsid", "bash", "-c", Watchdog.script(), "stele", fifo.toString()),
              List.of("100", "500", "sudo", "sh", "-c", STUBBORN),
              Map.of("PIDS", pidFile().toString()));
      long deadline = Watchdog.bootMillis() + ONCE_IT_RUNS.toMillis();
      pipe.write(("until " + deadline + "\n").getBytes(StandardCharsets.US_ASCII));
      List<Long> pids = pids();
      assertThat(pids).allMatch(WatchdogTest::runs);
      assertThat(watchdog.waitFor(LONG.toSeconds(), TimeUnit.SECONDS)).isTrue();
      assertThat(Watchdog.bootMillis()).isGreaterThan(deadline - 500);
      assertAllEnd(pids);
    }
  }

  @Test
  void shortlyBeforeTheDeadlineTheCommandIsAskedToEnd() throws Exception {
    try (Watchdog watchdog =
        Watchdog.start(
            List.of("sh", "-c", "trap 'exit 5' TERM; while :; do sleep 0.05; done"),
            Map.of(),
            Duration.ofSeconds(20),
            GRACE)) {
      watchdog.until(Watchdog.bootMillis() + ONCE_IT_RUNS.plusSeconds(20).toMillis());
      assertThat(watchdog.awaitEnd(Duration.ofSeconds(15))).isTrue();
      assertThat(watchdog.exitCode()).isEqualTo(5);
      assertThat(watchdog.wasOverdue()).isTrue();
    }
  }

  @Test
  void deadlineCanBeExtendedButNotShortened() throws Exception {
    try (Watchdog watchdog = start(STUBBORN)) {
      long first = Watchdog.bootMillis() + ONCE_IT_RUNS.toMillis();
      watchdog.until(first);
      watchdog.until(first + 60_000);
      watchdog.until(first + 100);
      List<Long> pids = pids();
      passTo(first + 500);
      assertThat(pids).allMatch(WatchdogTest::runs);
    }
  }

  @Test
  void theWholeGroupIsKilledWhenTheHolderLetsGo() throws Exception {
    try (Watchdog watchdog = start(STUBBORN)) {
      watchdog.until(Watchdog.bootMillis() + 600_000);
      List<Long> pids = pids();
      watchdog.abandon();
      assertThat(watchdog.awaitEnd(LONG)).isTrue();
      assertAllEnd(pids);
    }
  }

  @Test
  void aCommandThatDoesNotEndWhenAskedIsKilledAfterTheGrace() throws Exception {
    try (Watchdog watchdog = start(STUBBORN)) {
      watchdog.until(Watchdog.bootMillis() + 600_000);
      List<Long> pids = pids();
      watchdog.end();
      assertThat(watchdog.awaitEnd(LONG)).isTrue();
      assertThat(watchdog.exitCode()).isEqualTo(137);
      assertAllEnd(pids);
    }
  }

  @Test
  void leftoverProcessesAreStoppedWithTheCommand() throws Exception {
    try (Watchdog watchdog = start("sleep 600 & echo $! >$PIDS; exit 3")) {
      watchdog.until(Watchdog.bootMillis() + 600_000);
      assertThat(watchdog.awaitEnd(LONG)).isTrue();
      assertThat(watchdog.exitCode()).isEqualTo(3);
      List<Long> pids = pids();
      assertAllEnd(pids);
    }
  }

  @Test
  void commandIsKilledAtOnceAfterAPausePastTheDeadline() throws Exception {
    try (Watchdog watchdog = start(STUBBORN)) {
      long deadline = Watchdog.bootMillis() + ONCE_IT_RUNS.toMillis();
      watchdog.until(deadline);
      List<Long> pids = pids();
      signal("STOP", String.valueOf(watchdog.pid()));
      signal("STOP", "-" + pids.get(0));
      // A line that nobody reads until it is outdated promises nothing then.
      watchdog.until(deadline + 200);
      passTo(deadline + 500);
      assertThat(pids).allMatch(WatchdogTest::runs);
      signal("CONT", "-" + pids.get(0));
      signal("CONT", String.valueOf(watchdog.pid()));
      assertThat(watchdog.awaitEnd(Duration.ofSeconds(10))).isTrue();
      assertAllEnd(pids);
      assertThat(watchdog.wasOverdue()).isTrue();
    }
  }

  @Test
  void aStoppedCommandIsKilledAtTheDeadlineToo() throws Exception {
    try (Watchdog watchdog = start(STUBBORN)) {
      watchdog.until(Watchdog.bootMillis() + ONCE_IT_RUNS.toMillis());
      List<Long> pids = pids();
      signal("STOP", "-" + pids.get(0));
      assertThat(watchdog.awaitEnd(LONG)).isTrue();
      assertAllEnd(pids);
    }
  }

  @Test
  void aCommandWhoseWatchdogWasKilledIsKilledByTheHolder() throws Exception {
    try (Watchdog watchdog = start(STUBBORN)) {
      watchdog.until(Watchdog.bootMillis() + 600_000);
      List<Long> pids = pids();
      signal("KILL", String.valueOf(watchdog.pid()));
      assertThat(watchdog.awaitEnd(LONG)).isTrue();
      assertAllEnd(pids);
    }
  }

  @Test
  void processGroupIsKilledWhenTheHolderIsKilled() throws Exception {
    Process holder =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-cp",
                System.getProperty("java.class.path"),
                Holder.class.getName(),
                pidFile().toString())
            .redirectErrorStream(true)
            .redirectOutput(folder.resolve("holder.log").toFile())
            .start();
    List<Long> pids = pids();
    assertThat(pids).hasSize(2).allMatch(WatchdogTest::runs);
    holder.destroyForcibly();
    assertAllEnd(pids);
  }

  /** A process that holds on for ten minutes. */
  static final class Holder {
    private Holder() {}

    public static void main(String[] args) throws Exception {
      Watchdog watchdog =
          Watchdog.start(List.of("sh", "-c", STUBBORN), Map.of("PIDS", args[0]), WARNING, GRACE);
      watchdog.until(Watchdog.bootMillis() + 600_000);
      watchdog.awaitEnd(Duration.ofMinutes(10));
    }
  }
}
