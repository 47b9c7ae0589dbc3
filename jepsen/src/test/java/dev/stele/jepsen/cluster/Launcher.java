// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.cluster;

import dev.stele.cli.Cli;
import dev.stele.cli.Terminal;
import dev.stele.cli.output.Results;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/** Runs commands through the launcher like a user, each as its own process. */
public final class Launcher {
  private static final ObjectMapper JSON = new ObjectMapper();

  /**
   * Linux can divide CPU time among sessions first, and each node has its own. In the test's
   * session, a command would share one part with all threads of the load, and take minutes.
   */
  private static final List<String> OWN_SESSION =
      Files.isExecutable(Path.of("/usr/bin/setsid")) ? List.of("/usr/bin/setsid") : List.of();

  private final Path script;
  private final Map<String, String> variables;

  /** {@code script} is the launcher at the project's root. */
  public Launcher(Path script) {
    this(script, Map.of());
  }

  private Launcher(Path script, Map<String, String> variables) {
    this.script = script;
    this.variables = variables;
  }

  /**
   * The same with more environment variables. Of those {@code dev} passes on to nodes only what
   * concerns their JVM; settings have an option.
   */
  public Launcher with(Map<String, String> environment) {
    Map<String, String> all = new HashMap<>(variables);
    all.putAll(environment);
    return new Launcher(script, Map.copyOf(all));
  }

  /**
   * The same with C1 alone, for nodes that run briefly and without TLS. It halves their compilation
   * time, which is the largest part of their CPU time.
   */
  public Launcher withC1Only() {
    return with(Map.of("STELE_JAVA_OPTS", "-XX:TieredStopAtLevel=1"));
  }

  /**
   * Runs a command to its end.
   *
   * @throws IllegalStateException when it does not end in time; its process is ended then
   */
  public Finished run(Duration timeout, String... arguments) {
    return start(OWN_SESSION, arguments).await(timeout);
  }

  /**
   * Runs a command in this JVM, for a test that is not about the command's process. A new JVM costs
   * over a second of CPU time.
   */
  public Finished runHere(String... arguments) {
    ByteArrayOutputStream output = new ByteArrayOutputStream();
    ByteArrayOutputStream errors = new ByteArrayOutputStream();
    Terminal system = Terminal.system();
    Terminal terminal =
        new Terminal(
            Results.to(output, () -> false),
            new PrintStream(errors, true, StandardCharsets.UTF_8),
            InputStream.nullInputStream(),
            variables,
            system.directory(),
            false,
            system.stores());
    int exitCode = Cli.run(terminal, arguments);
    return new Finished(
        exitCode, output.toString(StandardCharsets.UTF_8), errors.toString(StandardCharsets.UTF_8));
  }

  /** Starts a command; its output is gathered in files until it ends. */
  public Running start(String... arguments) {
    return start(List.of(), arguments);
  }

  private Running start(List<String> prefix, String... arguments) {
    try {
      Path output = Files.createTempFile("stele", ".out");
      Path errors = Files.createTempFile("stele", ".err");
      List<String> command = new ArrayList<>(prefix);
      command.add(script.toString());
      command.addAll(List.of(arguments));
      ProcessBuilder builder =
          new ProcessBuilder(command)
              .redirectOutput(output.toFile())
              .redirectError(errors.toFile());
      // Tests run the packaged build: no other build may start meanwhile.
      builder.environment().put("STELE_NO_BUILD", "1");
      builder.environment().putAll(variables);
      Process process = builder.start();
      return new Running(process, command, output, errors);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** A command under way. */
  public record Running(Process process, List<String> command, Path output, Path errors) {
    /** Waits for the end of the command. */
    public Finished await(Duration timeout) {
      try {
        if (!process.waitFor(timeout.toMillis(), TimeUnit.MILLISECONDS)) {
          process.destroyForcibly().waitFor();
          throw new IllegalStateException(
              command + " did not end within " + timeout + ": " + Files.readString(errors));
        }
        Finished finished =
            new Finished(
                process.exitValue(),
                Files.readString(output, StandardCharsets.UTF_8),
                Files.readString(errors, StandardCharsets.UTF_8));
        Files.delete(output);
        Files.delete(errors);
        return finished;
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      } catch (InterruptedException e) {
        process.destroyForcibly();
        Thread.currentThread().interrupt();
        throw new IllegalStateException("interrupted while waiting for " + command, e);
      }
    }
  }

  /** A command that ended. */
  public record Finished(int exitCode, String output, String errors) {
    /** Its output as one JSON document. */
    public JsonNode json() {
      if (output.isBlank()) {
        throw new IllegalStateException("no output, and exit code " + exitCode + ": " + errors);
      }
      try {
        return JSON.readTree(output);
      } catch (JacksonException e) {
        throw new IllegalStateException("not JSON: " + output + errors, e);
      }
    }
  }
}
