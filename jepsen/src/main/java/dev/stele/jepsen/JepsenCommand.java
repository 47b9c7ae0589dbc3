// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen;

import dev.stele.cli.CliException;
import dev.stele.cli.CommandRunner;
import dev.stele.cli.ExitCode;
import dev.stele.cli.OutputCommand;
import dev.stele.cli.Terminal;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.Table;
import dev.stele.jepsen.faults.Fault.Faults;
import dev.stele.jepsen.mutants.Mutant;
import dev.stele.jepsen.mutants.Mutant.Activation;
import dev.stele.jepsen.run.CellPlan;
import dev.stele.jepsen.run.SandboxRun;
import dev.stele.jepsen.sandbox.Sandbox;
import dev.stele.jepsen.workload.Workload.Workloads;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele jepsen}: a separate program, which ships in an archive of its own. */
@Command(
    name = "jepsen",
    header = "Inject faults into a cluster, and check the clients' histories.",
    subcommands = {
      JepsenRunCommand.class,
      JepsenMutantsCommand.class,
      JepsenAgingCommand.class,
      JepsenLivenessCommand.class,
      JepsenCommand.JepsenInsideCommand.class,
      JepsenCommand.JepsenListCommand.class,
      JepsenCheckCommand.class
    })
public final class JepsenCommand {
  private JepsenCommand() {}

  /** Runs one command and exits with its exit code. */
  public static void main(String[] args) {
    CommandRunner.main(args, JepsenCommand::commands);
  }

  public static CommandLine commands(Terminal terminal) {
    return CommandRunner.root().addSubcommand(new JepsenCommand());
  }

  /** {@code stele jepsen list}. */
  @Command(
      name = "list",
      header = "List the workloads, faults and mutants.",
      footer = {"  stele jepsen list", "  stele jepsen list -o json"})
  public static final class JepsenListCommand extends OutputCommand {

    @Override
    public Integer call() {
      ObjectNode document = Json.object();
      Table workloads = new Table("WORKLOAD", "WHAT IT DOES");
      Table faults = new Table("FAULT", "WHAT HAPPENS");
      Table mutants = new Table("MUTANT", "INJECTED BUG");
      for (Workloads each : Workloads.values()) {
        add(workloads, document.withArray("workloads"), each.id(), each.about());
      }
      for (Faults each : Faults.values()) {
        add(faults, document.withArray("faults"), each.id(), each.about());
      }
      for (Mutant each : Mutant.values()) {
        add(mutants, document.withArray("mutants"), each.id(), each.about());
      }
      return show(document, workloads.text(), faults.text(), mutants.text().stripTrailing());
    }

    private static void add(Table table, ArrayNode list, String name, String about) {
      table.row(name, about);
      list.addObject().put("name", name).put("about", about);
    }
  }

  /** What {@code stele jepsen run} starts within a sandbox. */
  @Command(
      name = "inside",
      hidden = true,
      header = "Run tests in this process's sandbox; used by 'stele jepsen run'.",
      footer = "  stele jepsen inside target/report register/kill/10/1")
  public static final class JepsenInsideCommand extends SandboxCommand {

    @Parameters(index = "0", paramLabel = "FOLDER", description = "The output directory.")
    private Path folder = Path.of("");

    @Parameters(
        index = "1..*",
        paramLabel = "CELL",
        arity = "1..*",
        description = "The test runs (cells).")
    private List<String> cells = List.of();

    @Option(
        names = "--mutant",
        paramLabel = "NAME",
        description = "A bug to inject into the servers.")
    private @Nullable String mutant;

    @Option(
        names = "--mixed-with",
        paramLabel = "LAUNCHER",
        description = "Starts every second node.")
    private @Nullable Path mixedWith;

    @Override
    int run() throws IOException, InterruptedException {
      if (!Sandbox.isInside(terminal().environment())) {
        throw CliException.badInput("inside", "runs only in a sandbox: use 'stele jepsen run'");
      }
      endWithInput();
      Path kept = terminal().resolve(folder);
      SandboxRun run =
          new SandboxRun(
              launcher(),
              kept,
              terminal().environment(),
              mutant == null ? Map.of() : Activation.environment(Mutant.named(mutant), kept),
              this::note);
      try {
        run.run(
            cells.stream().map(CellPlan::parse).toList(),
            mixedWith == null ? launcher() : mixedWith);
      } catch (IOException broken) {
        note(String.valueOf(broken.getMessage()));
        return ExitCode.UNAVAILABLE;
      }
      // Nodes and clients exit with the sandbox, which ends with this process.
      return ExitCode.OK;
    }
  }
}
