// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.context;

import dev.stele.cli.CliCommand;
import dev.stele.cli.Contexts;
import dev.stele.cli.ExitCode;

/** What the commands have in common. */
abstract class ContextSubcommand extends CliCommand {

  @Override
  public final Integer call() {
    if (changes()) {
      Contexts.change(terminal(), this::run);
    } else {
      run(Contexts.of(terminal()));
    }
    return ExitCode.OK;
  }

  boolean changes() {
    return true;
  }

  abstract void run(Contexts contexts);
}
