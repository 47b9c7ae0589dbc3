// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.cli.CliRun;
import dev.stele.cli.CommandRunner;
import dev.stele.cli.Terminal;
import dev.stele.cli.released.Commands;
import dev.stele.cli.released.Released;
import org.junit.jupiter.api.Test;

final class BenchCommandTest {
  @Test
  void releasedCommandsAndOptionsAreKept() {
    Released.assertKept(
        "commands.txt",
        Commands.describe(
            CommandRunner.equip(Terminal.system(), BenchCommand.commands(Terminal.system()))),
        line -> line.startsWith("stele bench"));
  }

  @Test
  void theHelpShowsTheCommandsAsUsersTypeThem() {
    assertThat(new CliRun(BenchCommand::commands).run("bench", "--help").out())
        .startsWith("Put a cluster")
        .contains("Usage: stele bench ");
  }
}
