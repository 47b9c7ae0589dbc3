// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import java.util.Set;

/** The process {@code stele}. */
public final class Main {
  /** Commands that log nothing and register no shutdown hook. */
  private static final Set<String> BRIEF = Set.of("get", "list", "ls", "put", "--version");

  private Main() {}

  /** Runs one command and ends the process with its exit code. */
  public static void main(String[] args) {
    if (Platform.IS_WINDOWS && Platform.hasConsole()) {
      System.getProperties().putIfAbsent("stele.output-is-terminal", "true");
    }
    // The logging libraries and System.exit each search every jar for a logger, which would add a
    // tenth to such a command.
    boolean isBrief = args.length > 0 && BRIEF.contains(args[0]);
    if (isBrief) {
      silenceLibraries();
    }
    int code = CommandRunner.exitCode(args, Cli::run);
    if (isBrief) {
      Runtime.getRuntime().halt(code);
    }
    System.exit(code);
  }

  /** Disables library logging, which is of no use in a short command. */
  static void silenceLibraries() {
    System.setProperty("java.util.logging.manager", SilentLogs.class.getName());
    System.setProperty("slf4j.internal.verbosity", "ERROR");
    System.setProperty("slf4j.provider", "org.slf4j.helpers.NOP_FallbackServiceProvider");
  }
}
