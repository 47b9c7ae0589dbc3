// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.cli.CliRun;
import dev.stele.cli.CommandRunner;
import dev.stele.cli.Terminal;
import dev.stele.cli.released.Commands;
import dev.stele.cli.released.Released;
import java.util.List;
import org.junit.jupiter.api.Test;

final class JepsenCommandTest {
  @Test
  void releasedCommandsAndOptionsAreKept() {
    Released.assertKept(
        "commands.txt",
        Commands.describe(
            CommandRunner.equip(Terminal.system(), JepsenCommand.commands(Terminal.system()))),
        line -> line.startsWith("stele jepsen"));
  }

  @Test
  void theHelpShowsTheCommandsAsUsersTypeThem() {
    assertThat(new CliRun(JepsenCommand::commands).run("jepsen", "--help").out())
        .startsWith("Inject faults")
        .contains("Usage: stele jepsen ");
  }

  @Test
  void livenessRejectsBadOptionsBeforeItStartsAnything() {
    for (String option : List.of("--duration=0s", "--bound=25h", "--server=/no/such/stele")) {
      var result = new CliRun(JepsenCommand::commands).run("jepsen", "liveness", option);

      assertThat(result.code()).isEqualTo(2);
      assertThat(result.err()).contains(option.substring(0, option.indexOf('=')), "must be");
    }
  }
}
