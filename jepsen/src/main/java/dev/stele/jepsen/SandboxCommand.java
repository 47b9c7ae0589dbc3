// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen;

import dev.stele.cli.CliCommand;
import dev.stele.cli.CliException;
import dev.stele.cli.ExitCode;
import dev.stele.jepsen.sandbox.Sandbox.SandboxException;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Path;
import java.time.Duration;

/** A command that starts nodes in a sandbox. */
abstract class SandboxCommand extends CliCommand {
  @Override
  public final Integer call() throws IOException, InterruptedException {
    try {
      return run();
    } catch (SandboxException missing) {
      throw CliException.prerequisiteMissing(String.valueOf(missing.getMessage()));
    }
  }

  /** Returns the exit code. */
  abstract int run() throws IOException, InterruptedException, SandboxException;

  final Path launcher() {
    String launcher = terminal().environment().get("STELE_LAUNCHER");
    if (launcher == null) {
      throw CliException.badInput(
          "STELE_LAUNCHER", "is not set: run this command through the 'stele' launcher script");
    }
    return Path.of(launcher);
  }

  static void requireInRange(String option, Duration value, int minSeconds) {
    if (value.toSeconds() < minSeconds || value.compareTo(Duration.ofHours(24)) > 0) {
      throw CliException.badInput(
          option, "must be between " + minSeconds + "s and 24h, but is " + value.toSeconds() + "s");
    }
  }

  /** Exits this process, and with it the sandbox, when the parent process exits. */
  final void endWithInput() {
    Thread watcher = new Thread(this::haltAtEndOfInput, "stdin-watch");
    watcher.setDaemon(true);
    watcher.start();
  }

  private void haltAtEndOfInput() {
    try {
      terminal().in().transferTo(OutputStream.nullOutputStream());
    } catch (IOException gone) {
      // The same as the end of the input.
    }
    Runtime.getRuntime().halt(ExitCode.UNAVAILABLE);
  }
}
