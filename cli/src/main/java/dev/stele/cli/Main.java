// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;

/** The process {@code stele}. */
public final class Main {
  private Main() {}

  /** Runs one command and ends the process with its exit code. */
  public static void main(String[] args) {
    if (Platform.IS_WINDOWS && Platform.hasConsole()) {
      System.getProperties().putIfAbsent("stele.output-is-terminal", "true");
    }
    Terminal terminal = Terminal.system();
    Callable<Integer> plain = plain(terminal, args);
    if (plain != null) {
      silenceLibraries();
      // All output is written, and nothing waits for the exit. System.exit searches every library
      // on the class path for a logger, which takes 0.1 s.
      Runtime.getRuntime().halt(PlainArguments.run(plain, Cli.errors(terminal, args)));
    }
    CommandRunner.main(args, Cli::runParsed);
  }

  /**
   * The parsed command, if every JVM decodes the arguments alike and no parser library is needed.
   */
  static @Nullable Callable<Integer> plain(Terminal terminal, String... args) {
    return GivenArguments.areAscii(args) ? Cli.plain(terminal, args) : null;
  }

  /** Disables library logging, which is of no use in a short command. */
  static void silenceLibraries() {
    System.setProperty("java.util.logging.manager", SilentLogs.class.getName());
    System.setProperty("slf4j.internal.verbosity", "ERROR");
    System.setProperty("slf4j.provider", "org.slf4j.helpers.NOP_FallbackServiceProvider");
  }
}
