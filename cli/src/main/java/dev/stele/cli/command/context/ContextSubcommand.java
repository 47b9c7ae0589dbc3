// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.context;

import dev.stele.cli.Contexts;
import dev.stele.cli.ExitCode;
import dev.stele.cli.Terminal;
import java.util.concurrent.Callable;

/** What the commands have in common. */
abstract class ContextSubcommand implements Callable<Integer> {
  final Terminal terminal;

  ContextSubcommand(Terminal terminal) {
    this.terminal = terminal;
  }

  @Override
  public final Integer call() {
    if (changes()) {
      Contexts.change(terminal, this::run);
    } else {
      run(Contexts.of(terminal));
    }
    return ExitCode.OK;
  }

  boolean changes() {
    return true;
  }

  abstract void run(Contexts contexts);

  final void print(String line) {
    terminal.out().println(line);
  }
}
