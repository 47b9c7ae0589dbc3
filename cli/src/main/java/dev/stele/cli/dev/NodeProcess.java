// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.dev;

import dev.stele.cli.Platform;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;

/**
 * A node's process, which later invocations can find again. Pids are reused, so the process counts
 * as the node only if its command line names the node's configuration file or, if the command line
 * is not visible, if it started when the pid was recorded.
 */
public final class NodeProcess {
  /** The allowed difference between two readings of a process's start time. */
  static final Duration START_TOLERANCE = Duration.ofSeconds(2);

  private static final Duration EXIT_POLL = Duration.ofMillis(10);

  private final DevNode node;
  private final ProcessHandle handle;

  private NodeProcess(DevNode node, ProcessHandle handle) {
    this.node = node;
    this.handle = handle;
  }

  DevNode node() {
    return node;
  }

  /** The node's name. */
  public String id() {
    return node.id();
  }

  /** The id of the process. */
  public long pid() {
    return handle.pid();
  }

  boolean isAlive() {
    return handle.isAlive() && !isZombie();
  }

  /**
   * The JDK counts a process as alive until its parent reaps it. The parent of a detached node is
   * init, which can be slow to do that, or in a container may never do it.
   */
  private boolean isZombie() {
    if (Platform.IS_WINDOWS) {
      return false;
    }
    try {
      String status = Files.readString(Path.of("/proc", Long.toString(pid()), "status"));
      // The other threads keep the ports and the lock until they have exited too.
      return status.contains("\nState:\tZ") && status.contains("\nThreads:\t1\n");
    } catch (IOException notLinuxOrGone) {
      return false;
    }
  }

  /** The node's process, if it runs. */
  static Optional<NodeProcess> find(DevNode node) throws IOException {
    if (!Files.exists(node.pidFile())) {
      return Optional.empty();
    }
    String[] noted = Files.readString(node.pidFile()).strip().split(" ", -1);
    if (noted.length != 2 || !noted[0].matches("\\d{1,18}") || !noted[1].matches("\\d{1,18}")) {
      return Optional.empty();
    }
    Instant started = Instant.ofEpochMilli(Long.parseLong(noted[1]));
    return ProcessHandle.of(Long.parseLong(noted[0]))
        .filter(process -> isNode(process.info(), node.config(), started))
        .map(process -> new NodeProcess(node, process))
        .filter(NodeProcess::isAlive);
  }

  static boolean isNode(ProcessHandle.Info info, Path config, Instant started) {
    Optional<String> commandLine = info.commandLine();
    if (commandLine.isPresent() && !Platform.IS_WINDOWS) {
      return commandLine.get().contains(config.toString());
    }
    return info.startInstant()
        .map(start -> Duration.between(start, started).abs().compareTo(START_TOLERANCE) <= 0)
        .orElse(false);
  }

  /** Starts the node and notes its pid. Its output goes to its log. */
  static NodeProcess start(DevNode node, NodeLaunch launch) throws IOException {
    List<String> command = new ArrayList<>();
    if (!Platform.IS_WINDOWS && Files.isExecutable(Path.of("/usr/bin/setsid"))) {
      // A new session, so that a Ctrl-C meant for the parent does not reach the node.
      command.add("/usr/bin/setsid");
    }
    command.addAll(
        ChildProcess.stele(launch.launcher(), launch.variables().get("STELE_SERVER_HEAP")));
    command.addAll(List.of("server", "--config", configArgument(node, Platform.IS_WINDOWS)));
    launch.settings().forEach(setting -> command.addAll(List.of("--set", setting)));
    if (launch.bound()) {
      command.add("--until-stdin-ends");
    }
    ProcessBuilder builder =
        new ProcessBuilder(command)
            .directory(node.directory().toFile())
            .redirectInput(launch.bound() ? Redirect.PIPE : Redirect.from(Redirect.DISCARD.file()));
    Process process =
        ChildProcess.start(node.id(), builder, launch.variables(), node.log()).process();
    // Keeps it reachable: on Windows, collecting it would close the stdin of a bound node.
    CompletableFuture<Process> unused = process.onExit().thenApply(exited -> process);
    ProcessHandle handle = process.toHandle();
    long startedMillis = handle.info().startInstant().orElse(Instant.now()).toEpochMilli();
    Files.writeString(node.pidFile(), handle.pid() + " " + startedMillis + "\n");
    return new NodeProcess(node, handle);
  }

  /**
   * On Windows, Java alters arguments outside the system's code page, but not the working
   * directory. Elsewhere, the whole path identifies the process.
   */
  static String configArgument(DevNode node, boolean isWindows) {
    return String.valueOf(isWindows ? node.config().getFileName() : node.config());
  }

  /** Asks the process to exit. Windows has no such request, and kills it. */
  void terminate() {
    handle.destroy();
  }

  /** Kills the process as {@code kill -9} does, and waits until it is gone. */
  public void kill() {
    handle.destroyForcibly();
    while (isAlive()) {
      LockSupport.parkNanos(EXIT_POLL.toNanos());
    }
  }

  /** Waits for the process to exit, and kills it after the timeout. */
  void awaitEnd(Duration bound) throws IOException, InterruptedException {
    long start = System.nanoTime();
    while (isAlive() && System.nanoTime() - start < bound.toNanos()) {
      Thread.sleep(EXIT_POLL.toMillis());
    }
    kill();
    Files.deleteIfExists(node.pidFile());
  }

  @Override
  public String toString() {
    return node.id() + " (pid " + pid() + ")";
  }
}
