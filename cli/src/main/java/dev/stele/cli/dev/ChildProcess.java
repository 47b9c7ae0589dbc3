// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.dev;

import dev.stele.cli.Platform;
import java.io.IOException;
import java.io.InputStream;
import java.lang.ProcessBuilder.Redirect;
import java.lang.management.ManagementFactory;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A node that this process started, and its log. Local clusters, benchmarks and fault tests all
 * start their nodes here.
 */
public record ChildProcess(String name, Process process, Path log) {
  private static final int TAIL_LINES = 15;
  private static final int HTTP_TIMEOUT_MILLIS = 1_000;
  private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

  /**
   * Starts a node, and appends its output to {@code log}.
   *
   * @param variables replace the inherited {@code STELE_} variables, which would override the
   *     node's configuration
   */
  public static ChildProcess start(
      String name, ProcessBuilder builder, Map<String, String> variables, Path log)
      throws IOException {
    builder.redirectErrorStream(true).redirectOutput(Redirect.appendTo(log.toFile()));
    builder.environment().keySet().removeIf(variable -> variable.startsWith("STELE_"));
    builder.environment().putAll(variables);
    return new ChildProcess(name, builder.start(), log);
  }

  /**
   * The words that start another {@code stele}. On Windows they repeat this JVM's command line:
   * stele.cmd would run in a shell, whose pid is not the JVM's and whose end does not stop it.
   *
   * @param heap the heap size, which the launcher takes from the environment
   */
  public static List<String> stele(Path launcher, @Nullable String heap) {
    if (!Platform.IS_WINDOWS) {
      return List.of(launcher.toString());
    }
    List<String> words = new ArrayList<>();
    words.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    if (heap != null) {
      words.addAll(List.of("-Xmx" + heap, "-XX:+ExitOnOutOfMemoryError"));
    }
    words.addAll(ManagementFactory.getRuntimeMXBean().getInputArguments());
    words.addAll(List.of("-cp", System.getProperty("java.class.path"), "dev.stele.cli.Main"));
    return words;
  }

  /** Sends SIGKILL, and waits for the exit. */
  public void kill() {
    process.destroyForcibly().onExit().join();
  }

  /**
   * Waits for a condition.
   *
   * @param state the condition as an adjective, for the error message
   * @throws IOException if the node exits, after the timeout, or if this thread is interrupted. The
   *     message ends with the tail of the log
   */
  public void await(String state, Duration timeout, BooleanSupplier condition) throws IOException {
    long endNanos = System.nanoTime() + timeout.toNanos();
    while (!condition.getAsBoolean()) {
      if (Thread.currentThread().isInterrupted()) {
        throw new IOException("interrupted before " + name + " was " + state);
      } else if (!process.isAlive()) {
        throw failure("exited with code " + process.exitValue() + " before it was " + state);
      } else if (System.nanoTime() - endNanos > 0) {
        throw failure("is not " + state + " after " + timeout.toSeconds() + " s");
      }
      LockSupport.parkNanos(POLL_NANOS);
    }
  }

  private IOException failure(String what) throws IOException {
    List<String> lines = logFrom(0).lines().toList();
    List<String> tail = lines.subList(Math.max(0, lines.size() - TAIL_LINES), lines.size());
    return new IOException(
        name + " " + what + "; the last lines of " + log + ":\n" + String.join("\n", tail));
  }

  /** The log from a byte offset on. */
  public String logFrom(long offset) throws IOException {
    try (InputStream in = Files.newInputStream(log)) {
      in.skipNBytes(Math.min(offset, Files.size(log)));
      return new String(in.readAllBytes(), StandardCharsets.UTF_8);
    }
  }

  /** Whether the node with this {@code http.listen} address reports that it is ready. */
  public static boolean isReady(String address) {
    try {
      var http =
          (HttpURLConnection) URI.create("http://" + address + "/readyz").toURL().openConnection();
      http.setConnectTimeout(HTTP_TIMEOUT_MILLIS);
      http.setReadTimeout(HTTP_TIMEOUT_MILLIS);
      try {
        return http.getResponseCode() == HttpURLConnection.HTTP_OK;
      } finally {
        http.disconnect();
      }
    } catch (IOException notListening) {
      return false;
    }
  }
}
