// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.hold;

import dev.stele.cli.CallersLocale;
import dev.stele.cli.CliException;
import dev.stele.cli.ExitCode;
import dev.stele.cli.Platform;
import dev.stele.tls.internal.TemporaryFiles;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.RandomAccessFile;
import java.lang.ProcessBuilder.Redirect;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs a command in its own process group, or on a terminal in the caller's, supervised by a
 * watchdog process in its own session. The watchdog kills the command and its descendants at the
 * last deadline that it received, or immediately if this process dies. It is a shell script, {@code
 * watchdog.sh}: small enough to start instantly, and with nothing in it that could pause.
 *
 * <p>It is controlled through a named pipe, so that the command keeps standard input, output and
 * error. Linux only. Not thread-safe, except {@link #end} and {@link #pass}.
 */
final class Watchdog implements AutoCloseable {
  private static final Path UPTIME = Path.of("/proc/uptime");
  private static final String SCRIPT = "watchdog.sh";
  private static final String FIFO = "pipe";
  private static final String OVERDUE = ".overdue";
  private static final String PID = ".pid";
  private static final int MILLIS_A_TICK = 10;

  /** $0 is the starter's pid. If that is killed, it stays a zombie, which has no descriptors. */
  private static final String STAND_IN =
      """
      echo $#; printf '%s\\0' "$@"
      until read -t 0; do
        [[ -e /proc/$0/fd/2 ]] || read -t 0 || exit 137
        read -r -t 1 -N 1 space
      done
      read -r code
      exit "${code:-137}"
      """;

  private final Path directory;
  private final RandomAccessFile pipe;
  private final Process process;
  private long sentMillis;

  private Watchdog(Path directory, RandomAccessFile pipe, Process process) {
    this.directory = directory;
    this.pipe = pipe;
    this.process = process;
  }

  /**
   * Prepares a watchdog; its command starts with the first {@link #until}.
   *
   * @param termBefore how long before the deadline the group gets SIGTERM
   * @param grace how long a command that was asked to end may take
   * @param environment variables besides those of this process
   * @throws CliException on systems that lack what it needs
   */
  static Watchdog start(
      List<String> command, Map<String, String> environment, Duration termBefore, Duration grace)
      throws IOException, InterruptedException {
    check();
    Path directory = TemporaryFiles.createDirectory("stele-hold-");
    Path fifo = directory.resolve(FIFO);
    RandomAccessFile pipe = null;
    try {
      Process mkfifo = new ProcessBuilder("mkfifo", "-m", "600", fifo.toString()).start();
      if (mkfifo.waitFor() != 0) {
        throw CliException.fileUnavailable("cannot create a named pipe in " + directory);
      }
      // Opened for reading too, so that the open does not block until the watchdog opens the pipe.
      pipe = new RandomAccessFile(fifo.toFile(), "rw");
      List<String> line =
          new ArrayList<>(
              List.of(
                  // With a terminal, the script detaches itself once it has started the command.
                  Boolean.getBoolean("stele.starter-has-terminal") ? "env" : "setsid",
                  "bash",
                  "-c",
                  script(),
                  "stele",
                  fifo.toString(),
                  String.valueOf(termBefore.toMillis()),
                  String.valueOf(grace.toMillis())));
      line.addAll(command);
      ProcessBuilder builder = new ProcessBuilder(line).inheritIO();
      CallersLocale.restore(builder.environment());
      builder.environment().putAll(environment);
      builder.environment().remove(ForwardedSignals.JVM_SIGNAL);
      // Socket activation: the script puts in the command's pid.
      builder
          .environment()
          .replace("LISTEN_PID", String.valueOf(ProcessHandle.current().pid()), "command");
      return new Watchdog(directory, pipe, withDescriptors(builder).start());
    } catch (IOException | InterruptedException | RuntimeException e) {
      cleanUp(directory, pipe);
      throw e;
    }
  }

  /**
   * The launcher's starter, which has the caller's descriptors, runs {@code direct}, and the
   * returned process stands in for it: it sends the request and exits with the answer.
   */
  private static ProcessBuilder withDescriptors(ProcessBuilder direct) {
    String requests = System.getProperty("stele.starter-requests");
    if (requests == null) {
      return direct;
    }
    List<String> line = new ArrayList<>(List.of("setsid", "bash", "-c", STAND_IN));
    line.addAll(List.of(System.getProperty("stele.starter-pid"), "env"));
    Map<String, String> wanted = direct.environment();
    System.getenv().keySet().stream()
        .filter(name -> !wanted.containsKey(name))
        .forEach(name -> line.addAll(List.of("-u", name)));
    wanted.entrySet().stream()
        .filter(variable -> !variable.getValue().equals(System.getenv(variable.getKey())))
        .forEach(variable -> line.add(variable.getKey() + "=" + variable.getValue()));
    line.addAll(direct.command());
    return new ProcessBuilder(line)
        .redirectInput(new File(System.getProperty("stele.starter-answers")))
        .redirectOutput(Redirect.appendTo(new File(requests)))
        .redirectError(Redirect.INHERIT);
  }

  static void check() {
    if (Platform.IS_WINDOWS || !Files.isReadable(UPTIME)) {
      String why = Platform.IS_WINDOWS ? "this is Windows" : "cannot read " + UPTIME;
      throw CliException.prerequisiteMissing(
              "running a command under a lease requires Linux: " + why)
          .withExitCode(ExitCode.UNAVAILABLE);
    }
    for (String program : List.of("setsid", "mkfifo", "bash")) {
      boolean found =
          List.of(System.getenv().getOrDefault("PATH", "").split(":", -1)).stream()
              .anyMatch(folder -> Files.isExecutable(Path.of(folder, program)));
      if (!found) {
        throw CliException.prerequisiteMissing(
                "running a command under a lease requires '"
                    + program
                    + "', which is not on the PATH")
            .withExitCode(ExitCode.UNAVAILABLE);
      }
    }
  }

  static String script() throws IOException {
    try (InputStream in = Watchdog.class.getResourceAsStream(SCRIPT)) {
      if (in == null) {
        throw new IOException(SCRIPT + " is missing");
      }
      return new String(in.readAllBytes(), StandardCharsets.UTF_8);
    }
  }

  /**
   * The boot clock, which all processes share and which keeps running while one is stopped. Never
   * above the true value. To compute a deadline, read this before the remaining time.
   */
  static long bootMillis() throws IOException {
    String text = Files.readString(UPTIME);
    String ticks = text.substring(0, text.indexOf(' ')).replace(".", "");
    return Long.parseLong(ticks) * MILLIS_A_TICK;
  }

  /** Lets the group run until this boot clock time. The deadline never moves earlier. */
  void until(long bootMillis) throws IOException {
    if (bootMillis > sentMillis) {
      sentMillis = bootMillis;
      // The watchdog's clock has the same coarse resolution.
      report("until " + (bootMillis - MILLIS_A_TICK));
    }
  }

  /** Stops the group: SIGTERM now, SIGKILL after the grace period. Callable from any thread. */
  void end() throws IOException {
    report("end");
  }

  /** Sends the command a signal, such as {@code USR1}. {@code INT} also ends it. Any thread. */
  void pass(String signal) throws IOException {
    report((signal.equals("INT") ? "end " : "pass ") + signal);
  }

  private void report(String line) throws IOException {
    // One write, so that the line arrives whole.
    byte[] bytes = (" " + line + "\n").getBytes(StandardCharsets.US_ASCII);
    pipe.write(bytes);
  }

  /** Kills the group immediately. */
  void abandon() throws IOException {
    pipe.close();
  }

  /** Waits; true when the whole group has ended. Ends it if the watchdog itself was killed. */
  boolean awaitEnd(Duration longest) throws IOException, InterruptedException {
    boolean ended = process.waitFor(longest.toMillis(), TimeUnit.MILLISECONDS);
    if (ended) {
      killOrphans();
    }
    return ended;
  }

  private void killOrphans() throws IOException, InterruptedException {
    Path noted = directory.resolve(FIFO + PID);
    String[] words = (Files.exists(noted) ? Files.readString(noted).strip() : "").split(" ", -1);
    String group = words[0];
    if (!group.isEmpty()) {
      // On a terminal, the command has no group of its own.
      Stream<ProcessHandle> marked =
          ProcessHandle.allProcesses()
              .filter(it -> words.length == 3 && isMarked(it.pid(), words[1], words[2]));
      Stream.concat(ProcessHandle.of(Long.parseLong(group)).stream(), marked)
          .flatMap(command -> Stream.concat(Stream.of(command), command.descendants()))
          .toList()
          .forEach(ProcessHandle::destroyForcibly);
      new ProcessBuilder("kill", "-KILL", "--", "-" + group).start().waitFor();
      Files.delete(noted);
    }
  }

  /** Whether a process of this job has the marker that the script's set_markers gives. */
  private static boolean isMarked(long pid, String job, String marker) {
    Path process = Path.of("/proc", String.valueOf(pid));
    try {
      return Files.readString(process.resolve("stat"), StandardCharsets.ISO_8859_1)
              .matches("(?s).*\\) . \\d+ " + job + " [^)]*")
          && Files.readString(process.resolve("limits"))
              .matches("(?s).*file locks +9(%1$s\\d{7}|\\d{7}%1$s) .*".formatted(marker));
    } catch (IOException gone) {
      return false;
    }
  }

  /** The command's exit code, or 128 plus the signal that killed it. */
  int exitCode() {
    return process.exitValue();
  }

  /** Whether the command was killed, or asked to stop, because of the deadline. */
  boolean wasOverdue() {
    return Files.exists(directory.resolve(FIFO + OVERDUE));
  }

  long pid() {
    return process.pid();
  }

  /** Kills the group if it is still running, and waits for it to exit. */
  @Override
  public void close() throws IOException {
    pipe.close();
    try {
      process.waitFor();
      killOrphans();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      cleanUp(directory, pipe);
    }
  }

  private static void cleanUp(Path directory, @Nullable RandomAccessFile pipe) throws IOException {
    if (pipe != null) {
      pipe.close();
    }
    Files.deleteIfExists(directory.resolve(FIFO));
    Files.deleteIfExists(directory.resolve(FIFO + OVERDUE));
    Files.deleteIfExists(directory.resolve(FIFO + PID));
    Files.deleteIfExists(directory);
  }
}
