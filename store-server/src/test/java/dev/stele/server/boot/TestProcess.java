// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import dev.stele.server.common.ChildJvm;
import java.io.BufferedReader;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** A JVM of its own, on this test's class path. */
final class TestProcess implements AutoCloseable {
  private final Process process;
  private final BufferedReader output;
  private final List<String> lines = new ArrayList<>();

  TestProcess(Class<?> main, String... arguments) throws IOException {
    this(Map.of(), main, arguments);
  }

  /**
   * @param environment in addition to this process's own
   */
  TestProcess(Map<String, String> environment, Class<?> main, String... arguments)
      throws IOException {
    ProcessBuilder builder = ChildJvm.of(List.of("-Xmx128m"), main, arguments);
    builder.environment().putAll(environment);
    process = builder.start();
    output = process.inputReader();
  }

  /** Reads the output up to a line that contains {@code text}, and returns that line. */
  String awaitLine(String text) throws IOException {
    for (String line = output.readLine(); line != null; line = output.readLine()) {
      lines.add(line);
      if (line.contains(text)) {
        return line;
      }
    }
    throw new AssertionError("the process ended and did not say " + text + ": " + lines);
  }

  long pid() {
    return process.pid();
  }

  boolean isAlive() {
    return process.isAlive();
  }

  /** SIGTERM. */
  void terminate() {
    // Process.destroy would close the output too, and the last lines would be lost.
    process.toHandle().destroy();
  }

  /** Lets the process read the end of its input. */
  void endInput() throws IOException {
    process.getOutputStream().close();
  }

  int awaitExit() throws InterruptedException, IOException {
    for (String line = output.readLine(); line != null; line = output.readLine()) {
      lines.add(line);
    }
    if (!process.waitFor(30, TimeUnit.SECONDS)) {
      throw new AssertionError("the process does not end: " + lines);
    }
    return process.exitValue();
  }

  List<String> lines() {
    return lines;
  }

  @Override
  public void close() throws InterruptedException {
    process.destroyForcibly();
    if (!process.waitFor(30, TimeUnit.SECONDS)) {
      throw new AssertionError("the process can't be killed: " + process.pid());
    }
  }
}
