// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench;

import dev.stele.bench.agents.BenchAgentsCommand;
import dev.stele.bench.compare.BenchCompareCommand;
import dev.stele.bench.features.BenchFeaturesCommand;
import dev.stele.bench.large.BenchLargeCommand;
import dev.stele.bench.load.BenchGetCommand;
import dev.stele.bench.load.BenchLeaseCommand;
import dev.stele.bench.load.BenchMemberCommand;
import dev.stele.bench.load.BenchPutCommand;
import dev.stele.bench.load.BenchWatchCommand;
import dev.stele.bench.locks.BenchLocksCommand;
import dev.stele.bench.shapes.BenchShapesCommand;
import dev.stele.cli.CommandRunner;
import dev.stele.cli.Terminal;
import picocli.CommandLine;
import picocli.CommandLine.Command;

/** {@code stele bench}: a separate program that is not part of a Stele installation. */
@Command(
    name = "bench",
    header = "Put a cluster under load and measure it.",
    description =
        "Puts and gets run in a closed loop: each client has one operation in flight, and"
            + " starts the next when it completes. With --rate, it starts each on a fixed"
            + " schedule.",
    subcommands = {
      BenchPutCommand.class,
      BenchGetCommand.class,
      BenchWatchCommand.class,
      BenchLeaseCommand.class,
      BenchMemberCommand.class,
      BenchFeaturesCommand.class,
      BenchAgentsCommand.class,
      BenchCompareCommand.class,
      BenchLargeCommand.class,
      BenchLocksCommand.class,
      BenchShapesCommand.class
    })
public final class BenchCommand {
  private BenchCommand() {}

  /** Runs one command and exits with its exit code. */
  public static void main(String[] args) {
    CommandRunner.main(args, BenchCommand::commands);
  }

  public static CommandLine commands(Terminal terminal) {
    return CommandRunner.root().addSubcommand(new BenchCommand());
  }
}
