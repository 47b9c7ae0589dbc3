// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;

/** The process {@code stele}. */
public final class Main {
  private Main() {}

  /** Runs one command and ends the process with its exit code. */
  public static void main(String[] args) {
    Terminal terminal = Terminal.system();
    Callable<Integer> plain = plain(terminal, args);
    if (plain != null) {
      silenceLibraries();
      // Everything is written, and nothing waits for the end. System.exit looks for a log of it in
      // each library of the class path, which takes 0.1 s.
      Runtime.getRuntime().halt(PlainArguments.run(plain, terminal, args));
    }
    CommandRunner.main(args, within -> Cli.commands(within, args));
  }

  /** The command with its arguments, where every JVM and this program alone can read them. */
  static @Nullable Callable<Integer> plain(Terminal terminal, String... args) {
    return GivenArguments.areAscii(args) ? Cli.plain(terminal, args) : null;
  }

  /** Nobody reads what libraries log in a short command, so it is off. */
  static void silenceLibraries() {
    System.setProperty("java.util.logging.manager", SilentLogs.class.getName());
    System.setProperty("slf4j.internal.verbosity", "ERROR");
    System.setProperty("slf4j.provider", "org.slf4j.helpers.NOP_FallbackServiceProvider");
  }
}
