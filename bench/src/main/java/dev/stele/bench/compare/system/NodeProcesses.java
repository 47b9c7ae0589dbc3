// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare.system;

import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.lang.ProcessBuilder.Redirect;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The processes of a cluster, one for each node. They end when this object is closed, or when this
 * JVM ends, even if it is killed. Their standard input is empty. Thread-safe.
 */
public final class NodeProcesses implements AutoCloseable {
  /** Lines of its log that are shown when a node does not start. */
  static final int TAIL_LINES = 15;

  private static final long POLL_MILLIS = 5;

  /**
   * A shell that starts a guard in the background and then becomes the node, so the process that is
   * measured is the node itself. The guard reads from a pipe to which this JVM never writes. The
   * read ends when this JVM ends or closes the pipe, and then the guard kills the node.
   */
  private static final String GUARDED =
      """
      node=$$
      exec 3<&0 </dev/null
      {
        trap '' HUP INT TERM
        read -r nothing <&3
        kill -KILL "$node" 2>/dev/null
      } &
      exec "$@" 3<&-
      """;

  private final List<Launch> launches;
  private final @Nullable Process[] processes;
  private final Thread hook = new Thread(this::endAll, "end-compared-nodes");
  private final long[] logOffsets;
  private boolean closed;

  /** Processes that {@link #startAll} starts. */
  public NodeProcesses(List<Launch> launches) {
    this.launches = List.copyOf(launches);
    this.processes = new Process[launches.size()];
    this.logOffsets = new long[launches.size()];
    Runtime.getRuntime().addShutdownHook(hook);
  }

  /** The number of nodes, running or not. */
  public int size() {
    return launches.size();
  }

  /** Starts all of them. */
  public void startAll() throws IOException {
    for (int node = 0; node < launches.size(); node++) {
      start(node);
    }
  }

  /**
   * Starts a node that does not run.
   *
   * @throws IOException when the program does not exist, or after {@link #close}
   */
  public synchronized void start(int node) throws IOException {
    if (closed || isAlive(node)) {
      throw new IOException(
          launches.get(node).name() + (closed ? " is closed" : " is already running"));
    }
    Launch launch = launches.get(node);
    Files.createDirectories(launch.directory());
    ProcessBuilder builder =
        new ProcessBuilder(guarded(launch.command()))
            .directory(launch.directory().toFile())
            .redirectErrorStream(true)
            .redirectOutput(Redirect.appendTo(launch.log().toFile()))
            .redirectInput(Redirect.PIPE);
    if (!launch.without().isEmpty()) {
      builder.environment().keySet().removeIf(name -> name.startsWith(launch.without()));
    }
    builder.environment().putAll(launch.environment());
    processes[node] = builder.start();
  }

  private static List<String> guarded(List<String> command) {
    List<String> guarded = new ArrayList<>(List.of("/bin/sh", "-c", GUARDED, "sh"));
    guarded.addAll(command);
    return guarded;
  }

  /** Kills a node with SIGKILL, and waits until its process has ended. */
  public void kill(int node) throws InterruptedException {
    Process process;
    synchronized (this) {
      process = processes[node];
    }
    if (process != null) {
      process.destroyForcibly().waitFor();
    }
  }

  /** Whether its process runs. */
  public synchronized boolean isAlive(int node) {
    Process process = processes[node];
    return process != null && process.isAlive();
  }

  /** The process ids, by node; 0 for one that does not run. */
  public synchronized List<Long> pids() {
    List<Long> pids = new ArrayList<>();
    for (int node = 0; node < processes.length; node++) {
      Process process = processes[node];
      pids.add(process != null && process.isAlive() ? process.pid() : 0L);
    }
    return pids;
  }

  /** The command line of a node's process; empty if it is unknown. */
  public synchronized List<String> arguments(int node) {
    Process process = processes[node];
    return process == null
        ? List.of()
        : process.info().arguments().map(Arrays::asList).orElse(List.of());
  }

  /**
   * Waits for a condition of a node.
   *
   * @throws IOException when the node exits, or after {@code bound}; the message includes the tail
   *     of its log
   */
  public void await(int node, String what, Duration bound, Check check)
      throws IOException, InterruptedException {
    long endNanos = System.nanoTime() + bound.toNanos();
    while (!check.holds()) {
      Launch launch = launches.get(node);
      if (!isAlive(node)) {
        throw new IOException(launch.name() + " has exited" + tail(launch.log()));
      }
      if (System.nanoTime() - endNanos > 0) {
        throw new IOException(
            launch.name() + ": not " + what + " after " + bound + tail(launch.log()));
      }
      Thread.sleep(POLL_MILLIS);
    }
  }

  /** What all nodes have logged since the previous call. */
  synchronized String newOutput() throws IOException {
    StringBuilder output = new StringBuilder();
    for (int node = 0; node < launches.size(); node++) {
      try (InputStream log = Files.newInputStream(launches.get(node).log())) {
        log.skipNBytes(logOffsets[node]);
        byte[] added = log.readAllBytes();
        logOffsets[node] += added.length;
        output.append(new String(added, StandardCharsets.UTF_8)).append('\n');
      }
    }
    return output.toString();
  }

  private static String tail(Path log) throws IOException {
    List<String> lines = Files.exists(log) ? Files.readAllLines(log) : List.of();
    List<String> last = lines.subList(Math.max(0, lines.size() - TAIL_LINES), lines.size());
    return "; the last lines of " + log + ":\n" + String.join("\n", last);
  }

  private synchronized void endAll() {
    closed = true;
    for (Process process : processes) {
      if (process != null) {
        process.destroyForcibly();
      }
    }
    for (Process process : processes) {
      if (process != null) {
        process.onExit().join();
      }
    }
  }

  /** Kills all nodes with SIGKILL, because their data is not needed, and waits for them to exit. */
  @Override
  public void close() {
    endAll();
    try {
      Runtime.getRuntime().removeShutdownHook(hook);
    } catch (IllegalStateException endingAnyway) {
      // The JVM is shutting down: the hook finds nothing to kill.
    }
  }

  /** A condition. */
  @FunctionalInterface
  public interface Check {
    /** Whether it holds. */
    boolean holds() throws IOException, InterruptedException;
  }

  /**
   * How to start a process.
   *
   * @param name its name for people, and of its log file
   * @param command program and arguments
   * @param without prefix of the variables that it does not inherit from this process; empty: it
   *     inherits all
   * @param environment additional variables
   * @param directory its working directory; its output is appended to {@code <name>.log} there
   */
  public record Launch(
      String name,
      List<String> command,
      String without,
      Map<String, String> environment,
      Path directory) {
    public Launch {
      command = List.copyOf(command);
      environment = Map.copyOf(environment);
    }

    Path log() {
      return directory.resolve(name + ".log");
    }
  }

  /** Finds programs, and checks whether they work. */
  public static final class Programs {
    private static final int HTTP_TIMEOUT_MILLIS = 1_000;

    private Programs() {}

    /** Finds a program in the folders of a {@code PATH}. */
    public static Optional<Path> find(String name, String path) {
      for (String folder : path.split(File.pathSeparator, -1)) {
        Path program = Path.of(folder, name);
        if (!folder.isEmpty() && Files.isExecutable(program) && !Files.isDirectory(program)) {
          return Optional.of(program);
        }
      }
      return Optional.empty();
    }

    /** The first line that a program prints, or why it could not be run. */
    public static String firstLine(List<String> command, Map<String, String> environment) {
      ProcessBuilder builder = new ProcessBuilder(command).redirectErrorStream(true);
      builder.environment().putAll(environment);
      try {
        Process process = builder.start();
        process.getOutputStream().close();
        String said = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        return said.lines().findFirst().orElse("no response");
      } catch (IOException e) {
        return "unreachable: " + e.getMessage();
      }
    }

    /** Whether {@code url} answers 200. */
    public static boolean isOk(String url) {
      try {
        HttpURLConnection connection = (HttpURLConnection) URI.create(url).toURL().openConnection();
        connection.setConnectTimeout(HTTP_TIMEOUT_MILLIS);
        connection.setReadTimeout(HTTP_TIMEOUT_MILLIS);
        try {
          return connection.getResponseCode() == HttpURLConnection.HTTP_OK;
        } finally {
          connection.disconnect();
        }
      } catch (IOException notYet) {
        return false;
      }
    }
  }
}
