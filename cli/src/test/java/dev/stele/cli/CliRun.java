// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import dev.stele.cli.output.Results;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;

/** Runs commands in this process, against a scripted store. */
public final class CliRun {
  /** What the store answers. */
  public final ScriptedStore store = new ScriptedStore();

  /** Variables that the command sees. */
  public final Map<String, String> environment = new HashMap<>();

  private final @Nullable Function<Terminal, CommandLine> commands;
  private byte[] stdin = new byte[0];
  private boolean fullDisk;
  private boolean brokenPipe;
  private Path directory = Path.of("").toAbsolutePath();

  static {
    // On Windows, picocli takes TERM=xterm for a terminal.
    System.setProperty("picocli.ansi", "false");
  }

  /** Where nothing can be written. */
  private static final class Broken extends OutputStream {
    private final String why;

    Broken(String why) {
      this.why = why;
    }

    @Override
    public void write(int octet) throws IOException {
      throw new IOException(why);
    }
  }

  /** What a command left behind. */
  public record Result(int code, String out, String err) {}

  /** Runs the commands that users have. */
  public CliRun() {
    this.commands = null;
  }

  /** Runs {@code commands}. */
  public CliRun(Function<Terminal, CommandLine> commands) {
    this.commands = commands;
  }

  /** Sets what standard input holds. */
  public CliRun stdin(String text) {
    return stdin(text.getBytes(StandardCharsets.UTF_8));
  }

  /** Sets what standard input holds. */
  public CliRun stdin(byte[] bytes) {
    stdin = bytes;
    return this;
  }

  /** Sets where the command is called. */
  public CliRun in(Path where) {
    directory = where;
    return this;
  }

  /** Has nobody read what is printed. */
  public CliRun brokenPipe() {
    brokenPipe = true;
    return this;
  }

  /** Has what is printed go to a disk without room. */
  public CliRun fullDisk() {
    fullDisk = true;
    return this;
  }

  private OutputStream output(OutputStream whole) {
    return brokenPipe
        ? new Broken("Broken pipe")
        : fullDisk ? new Broken("No space left on device") : whole;
  }

  /** Runs one command. */
  public Result run(String... args) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    ByteArrayOutputStream err = new ByteArrayOutputStream();
    Terminal terminal =
        new Terminal(
            Results.to(output(out), () -> brokenPipe),
            new PrintStream(err, true, StandardCharsets.UTF_8),
            new ByteArrayInputStream(stdin),
            environment,
            directory,
            false,
            store::open);
    int code =
        commands == null ? Cli.run(terminal, args) : CommandRunner.run(terminal, commands, args);
    return new Result(code, text(out), text(err));
  }

  private static String text(ByteArrayOutputStream bytes) {
    return bytes.toString(StandardCharsets.UTF_8).replace(System.lineSeparator(), "\n");
  }
}
