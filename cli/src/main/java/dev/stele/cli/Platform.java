// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import java.io.Console;
import java.io.File;
import java.util.List;

/** What commands do differently on Windows. */
public final class Platform {
  public static final boolean IS_WINDOWS = File.separatorChar == '\\';

  private Platform() {}

  /** The program and arguments that run a line in the platform's shell. */
  public static List<String> shell(String line) {
    // With /s, cmd removes the outer quotes and keeps all others.
    return IS_WINDOWS
        ? List.of("cmd.exe", "/d", "/s", "/c", '"' + line + '"')
        : List.of("sh", "-c", line);
  }

  /** Whether standard input and output are both a terminal. A batch file cannot find that out. */
  @SuppressWarnings("SystemConsoleNull")
  static boolean hasConsole() {
    Console console = System.console();
    return console != null && console.isTerminal();
  }
}
