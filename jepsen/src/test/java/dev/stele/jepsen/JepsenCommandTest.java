// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.cli.CliRun;
import dev.stele.cli.CommandRunner;
import dev.stele.cli.Terminal;
import dev.stele.cli.released.Commands;
import dev.stele.cli.released.Released;
import java.util.List;
import java.util.Map;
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
  void runRejectsOptionsThatDoNotFitItsModeBeforeItStartsAnything() {
    Map.of(
            "--program=x", "--check must name a command",
            "--check=x", "--check requires --program",
            "--ca=x", "--ca requires --endpoints",
            "--program=x --check=x --instances=17", "between 1 and 16, but is 17",
            "--program=x --check=x --ignore-lease=", "--ignore-lease must not be empty",
            "--program=x --check=x --fault=power", "kill, pause and partition, not 'power'",
            "--program=x --check=x --endpoints=a:1", "--endpoints cannot be combined with",
            "--endpoints=a:1 --fault=kill", "--fault cannot be combined with --endpoints",
            "--endpoints=a:1 --workload=member", "member writes outside of its prefix",
            "--workload=set --fault=processes", "needs a controller or lock workload")
        .forEach((options, message) -> {
          String[] arguments = ("jepsen run " + options).split(" ", -1);
          var result = new CliRun(JepsenCommand::commands).run(arguments);

          assertThat(result.code()).as(options).isEqualTo(2);
          assertThat(result.err()).contains(message);
        });
  }

  @Test
  void aMixedClusterNeedsTheOtherLauncher() {
    CliRun cli = new CliRun(JepsenCommand::commands);
    cli.environment.put("STELE_LAUNCHER", "stele");
    var result = cli.run("jepsen", "run", "--loopback", "--mixed-with=/no/such/stele");

    assertThat(result.code()).isEqualTo(2);
    assertThat(result.err()).contains("stele is not an executable file");
  }

  @Test
  void livenessRejectsBadOptionsBeforeItStartsAnything() {
    for (String option : List.of("--duration=0s", "--bound=25h", "--server=/no/such/stele")) {
      var result = new CliRun(JepsenCommand::commands).run("jepsen", "liveness", option);

      assertThat(result.code()).isEqualTo(2);
      assertThat(result.err()).contains(option.substring(0, option.indexOf('=')), "must be");
    }
  }

  @Test
  void livenessRunsAScenarioOnlyByItself() {
    for (String options : List.of("ports,killed", "dns,ports", "ports --lost-disks")) {
      String[] arguments = ("jepsen liveness --fault " + options).split(" ", -1);
      var result = new CliRun(JepsenCommand::commands).run(arguments);

      assertThat(result.code()).as(options).isEqualTo(2);
      assertThat(result.err()).contains("cannot be combined with other faults");
    }
  }
}
