// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import dev.stele.cli.server.RehearseCommand;
import java.util.List;
import java.util.concurrent.Callable;

/**
 * Runs the short commands in one process, against the nodes of a {@link RehearseCommand}. The
 * launcher has the JVM archive the classes that they load.
 */
public final class ShortCommands {
  private static final List<String> COMMANDS =
      List.of(
          "put desired/rehearsal --replicas 1",
          "get desired/rehearsal",
          "get desired/rehearsal -o json",
          "get desired/nothing",
          "list desired/",
          "cluster status",
          "lease list",
          "history desired/rehearsal");

  private ShortCommands() {}

  /** Exits with the exit code of {@code stele --help}. */
  public static void main(String[] none) {
    Terminal terminal = Terminal.system();
    for (String command : COMMANDS) {
      String[] args = command.split(" ");
      Callable<Integer> plain = Main.plain(terminal, args);
      if (plain != null) {
        Main.silenceLibraries();
        PlainArguments.run(plain, terminal, args);
      } else {
        CommandRunner.run(terminal, unused -> Cli.selectable(args), args);
      }
    }
    Main.main(new String[] {"--help"});
  }
}
