// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.stele.cli.CliException;
import dev.stele.cli.CommandRunner;
import dev.stele.cli.ExitCode;
import dev.stele.cli.Terminal;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.OutputOption;
import dev.stele.cli.output.Table;
import dev.stele.jepsen.faults.Fault.Faults;
import dev.stele.jepsen.mutants.Mutant;
import dev.stele.jepsen.mutants.Mutant.Planting;
import dev.stele.jepsen.run.CellPlan;
import dev.stele.jepsen.run.SandboxRun;
import dev.stele.jepsen.sandbox.Sandbox;
import dev.stele.jepsen.sandbox.Sandbox.SandboxException;
import dev.stele.jepsen.workload.Workload.Workloads;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code stele jepsen}: a separate program that is not part of a Stele installation. */
@Command(
    name = "jepsen",
    header = "Inject faults into a cluster, and check the clients' histories.",
    synopsisSubcommandLabel = "COMMAND")
public final class JepsenCommand {
  private JepsenCommand() {}

  /** Runs one command and exits with its exit code. */
  public static void main(String[] args) {
    CommandRunner.main(args, JepsenCommand::commands);
  }

  /** All subcommands. */
  public static CommandLine commands(Terminal terminal) {
    return CommandRunner.root()
        .addSubcommand(
            new CommandLine(new JepsenCommand())
                .addSubcommand(new JepsenRunCommand(terminal))
                .addSubcommand(new JepsenMutantsCommand(terminal))
                .addSubcommand(new JepsenAgingCommand(terminal))
                .addSubcommand(new JepsenLivenessCommand(terminal))
                .addSubcommand(new JepsenInsideCommand(terminal))
                .addSubcommand(new JepsenListCommand(terminal))
                .addSubcommand(new JepsenCheckCommand(terminal)));
  }

  /** {@code stele jepsen list}. */
  @Command(
      name = "list",
      header = "List the workloads, faults and mutants.",
      footerHeading = "%nExamples:%n",
      footer = {"  stele jepsen list", "  stele jepsen list -o json"})
  public static final class JepsenListCommand implements Callable<Integer> {
    private final Terminal terminal;

    @Mixin private OutputOption output = new OutputOption();

    /** For this terminal. */
    public JepsenListCommand(Terminal terminal) {
      this.terminal = terminal;
    }

    @Override
    public Integer call() {
      if (output.isJson()) {
        ObjectNode document = Json.object();
        ArrayNode workloads = document.putArray("workloads");
        for (Workloads each : Workloads.values()) {
          workloads.addObject().put("name", each.id()).put("about", each.about());
        }
        ArrayNode faults = document.putArray("faults");
        for (Faults each : Faults.values()) {
          faults.addObject().put("name", each.id()).put("about", each.about());
        }
        ArrayNode mutants = document.putArray("mutants");
        for (Mutant each : Mutant.values()) {
          mutants.addObject().put("name", each.id()).put("about", each.about());
        }
        terminal.out().println(Json.write(document));
        return ExitCode.OK;
      }
      Table workloads = new Table("WORKLOAD", "WHAT IT DOES");
      for (Workloads each : Workloads.values()) {
        workloads.row(each.id(), each.about());
      }
      Table faults = new Table("FAULT", "WHAT HAPPENS");
      for (Faults each : Faults.values()) {
        faults.row(each.id(), each.about());
      }
      Table mutants = new Table("MUTANT", "INJECTED BUG");
      for (Mutant each : Mutant.values()) {
        mutants.row(each.id(), each.about());
      }
      terminal.out().print(workloads.text() + "\n" + faults.text() + "\n" + mutants.text());
      return ExitCode.OK;
    }
  }

  /** What {@code stele jepsen run} starts within a sandbox. */
  @Command(
      name = "inside",
      hidden = true,
      header = "Run tests in this process's sandbox; used by 'stele jepsen run'.",
      footerHeading = "%nExample:%n",
      footer = "  stele jepsen inside target/report register/kill/10/1")
  public static final class JepsenInsideCommand implements Callable<Integer> {
    private final Terminal terminal;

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

    /** For this terminal. */
    public JepsenInsideCommand(Terminal terminal) {
      this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
      if (!Sandbox.isInside(terminal.environment())) {
        throw CliException.badInput("inside", "runs only in a sandbox: use 'stele jepsen run'");
      }
      endWithInput(terminal);
      Path kept = terminal.resolve(folder);
      SandboxRun run =
          new SandboxRun(
              JepsenRunCommand.launcher(terminal),
              kept,
              terminal.environment(),
              mutant == null ? Map.of() : Planting.environment(Mutant.named(mutant), kept),
              line -> JepsenRunCommand.say(terminal, line));
      try {
        run.run(cells.stream().map(CellPlan::parse).toList());
      } catch (IOException broken) {
        JepsenRunCommand.say(terminal, String.valueOf(broken.getMessage()));
        return ExitCode.UNAVAILABLE;
      }
      // Nodes and clients exit with the sandbox, which ends with this process.
      return ExitCode.OK;
    }

    /** Runs a command of a light load in a sandbox, and returns its exit code. */
    static int runIn(Sandbox sandbox, List<String> command)
        throws IOException, InterruptedException {
      ProcessBuilder builder;
      try {
        builder = sandbox.around(command);
      } catch (SandboxException missing) {
        throw CliException.prerequisiteMissing(String.valueOf(missing.getMessage()));
      }
      builder.environment().put("STELE_NO_BUILD", "1");
      // The load is too light for the optimizing compiler to pay off.
      builder
          .environment()
          .merge(
              Sandbox.JAVA_OPTIONS, "-XX:TieredStopAtLevel=1", (given, more) -> more + " " + given);
      Process process = builder.start();
      // The sandbox ends when this stream is closed, even if this process is killed.
      try (OutputStream alive = process.getOutputStream()) {
        return process.waitFor();
      } finally {
        process.destroy();
      }
    }

    /** Exits this process, and with it the sandbox, when the parent process exits. */
    static void endWithInput(Terminal terminal) {
      Thread watcher = new Thread(() -> endWith(terminal.in()), "stdin-watch");
      watcher.setDaemon(true);
      watcher.start();
    }

    private static void endWith(InputStream in) {
      try {
        while (in.read() >= 0) {
          // Only the end of the input matters.
        }
      } catch (IOException gone) {
        // The same as the end of the input.
      }
      Runtime.getRuntime().halt(ExitCode.UNAVAILABLE);
    }
  }
}
