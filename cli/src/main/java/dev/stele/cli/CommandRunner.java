// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import dev.stele.client.error.Reason;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.logging.Level;
import java.util.logging.Logger;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.HelpCommand;
import picocli.CommandLine.IVersionProvider;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Model.UsageMessageSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.ParseResult;
import picocli.CommandLine.TypeConversionException;
import picocli.CommandLine.UnmatchedArgumentException;

/** Runs a command: reads its arguments, reports its failure and returns its exit code. */
public final class CommandRunner {
  // Kept in a field: the log manager drops an unreferenced logger, and its level with it.
  private static final Logger ROOT_LOG = Logger.getLogger("");

  private CommandRunner() {}

  /** {@code stele}. */
  @Command(
      name = "stele",
      header = "A Raft-backed metadata store for control planes.",
      description = {
        "",
        "Aliases: ls (list), rm and del (delete), status (cluster status), whoami (auth whoami), lock (lease hold --ttl 15s --wait 24h), version.",
        ""
      },
      synopsisSubcommandLabel = "COMMAND",
      mixinStandardHelpOptions = true,
      versionProvider = Version.class,
      footerHeading = "%nExit codes:%n",
      footer = {
        "  0  success",
        "  1  the answer is no (not found, held, compare failed, fenced); nothing changed",
        "  2  invalid usage or input; nothing changed",
        "  3  not served in time; nothing changed",
        "  4  the write may have happened, or only part of the work was done",
        "  5  no answer (denied, compacted, over a limit); nothing changed",
        "",
        "First steps:",
        "  stele dev --detach",
        "  stele put desired/prod/web --replicas 3",
        "  stele get desired/prod/web",
        "  stele cluster status",
        "  stele dev --stop"
      })
  private static final class Root {}

  private static final class Version implements IVersionProvider {
    @Override
    public String[] getVersion() {
      return new String[] {ProgramVersion.text()};
    }
  }

  /**
   * Runs one command and exits the process with its exit code.
   *
   * @param commands supplies all commands, each below {@link #root}
   */
  public static void main(String[] args, Function<Terminal, CommandLine> commands) {
    System.exit(exitCode(args, (terminal, given) -> run(terminal, commands, given)));
  }

  /** Runs {@code command} with this process's terminal and arguments. */
  static int exitCode(String[] args, BiFunction<Terminal, String[], Integer> command) {
    boolean runsNode = String.join(" ", args).matches("(?s)(server|etcd serve)( .*)?");
    // gRPC logs here; the server bridges it to its own log.
    ROOT_LOG.setLevel(runsNode ? Level.WARNING : Level.OFF);
    Terminal terminal = Terminal.system();
    try {
      return command.apply(terminal, GivenArguments.of(args));
    } catch (CliException unreadable) {
      return new ErrorReport(terminal, List.of(args)).report(unreadable);
    }
  }

  /** Runs one command and returns its exit code. */
  public static int run(
      Terminal terminal, Function<Terminal, CommandLine> commands, String... args) {
    return run(
        equip(terminal, commands.apply(terminal)),
        terminal,
        new ErrorReport(terminal, List.of(args)),
        args);
  }

  static int run(CommandLine all, Terminal terminal, ErrorReport errors, String... args) {
    all.setParameterExceptionHandler((problem, words) -> errors.report(usage(problem)));
    all.setExecutionExceptionHandler((failure, command, parsed) -> errors.report(failure));
    all.setExecutionStrategy(parsed -> execute(terminal, parsed));
    return errors.afterOutput(all.execute(args));
  }

  /** {@code stele} without any command. */
  public static CommandLine root() {
    return new CommandLine(new Root());
  }

  /** Sets up commands: where they print, how they read arguments, and their help. */
  public static CommandLine equip(Terminal terminal, CommandLine commands) {
    commands.setOut(new PrintWriter(terminal.out(), true, StandardCharsets.UTF_8));
    commands.setErr(new PrintWriter(terminal.err(), true, StandardCharsets.UTF_8));
    commands.setCaseInsensitiveEnumValuesAllowed(true);
    // Arguments that start with @ are literal: a holder's name, or an argument of the command after
    // --.
    commands.setExpandAtFiles(false);
    commands.setUsageHelpAutoWidth(true);
    commands.registerConverter(Duration.class, CommandRunner::duration);
    attach(terminal, commands);
    return commands;
  }

  private static void attach(Terminal terminal, CommandLine command) {
    if (command.getCommand() instanceof CliCommand own) {
      own.attach(terminal);
      StrictOption.addTo(command);
    }
    // picocli does this only for commands that the root's annotation lists.
    CommandSpec spec = command.getCommandSpec();
    if (spec.modelTransformer() != null) {
      spec.modelTransformer().transform(spec);
    }
    for (CommandLine below : command.getSubcommands().values()) {
      if (!(below.getCommand() instanceof HelpCommand)) {
        addHelp(below.getCommandSpec());
        attach(terminal, below);
      }
    }
  }

  private static void addHelp(CommandSpec command) {
    command.mixinStandardHelpOptions(true).versionProvider(new Version());
    UsageMessageSpec help = command.usageMessage().synopsisSubcommandLabel("COMMAND");
    if (help.footer().length > 0 && help.footerHeading().isEmpty()) {
      help.footerHeading("%nExamples:%n");
    }
  }

  private static Duration duration(String text) {
    try {
      return Durations.parse(text);
    } catch (IllegalArgumentException otherForm) {
      throw new TypeConversionException(otherForm.getMessage());
    }
  }

  /** picocli reads Consul's {@code -http-addr} as {@code -h}, and would exit with code 0. */
  public static void requireMeantHelp(ParseResult parsed) {
    List<String> given = parsed.originalArgs();
    for (CommandLine command : parsed.asCommandLineList()) {
      if (command.isUsageHelpRequested()
          && Stream.of("-h", "-help", "--help").noneMatch(given::contains)
          && !command.getUnmatchedArguments().isEmpty()) {
        throw new ParameterException(command, "Unknown option: long options start with two dashes");
      }
    }
  }

  private static int execute(Terminal terminal, ParseResult parsed) {
    requireMeantHelp(parsed);
    ParseResult last = parsed;
    while (last.hasSubcommand()) {
      last = last.subcommand();
    }
    CommandLine command = last.commandSpec().commandLine();
    boolean asksForHelp = command.isUsageHelpRequested() || command.isVersionHelpRequested();
    boolean runs =
        command.getCommand() instanceof Callable || command.getCommand() instanceof Runnable;
    if (!asksForHelp && !runs) {
      command.usage(terminal.err());
      throw new ParameterException(command, "a subcommand is required");
    }
    boolean isStrict = StrictOption.isGivenTo(command);
    if (command.getCommand() instanceof StoreCommand store) {
      store.strict(isStrict);
    }
    terminal.warned().set(false);
    int code = new CommandLine.RunLast().execute(parsed);
    return isStrict && code == ExitCode.OK && terminal.warned().get() ? ExitCode.UNDECIDED : code;
  }

  private static CliException usage(ParameterException problem) {
    String message = String.valueOf(problem.getMessage()).replaceFirst("^Error: ", "");
    String command = problem.getCommandLine().getCommandSpec().qualifiedName();
    if (problem instanceof UnmatchedArgumentException unmatched
        && !unmatched.getSuggestions().isEmpty()) {
      message += "; did you mean " + String.join(" or ", unmatched.getSuggestions()) + "?";
    }
    String field = problem.getArgSpec() instanceof OptionSpec option ? option.longestName() : null;
    return new CliException(Reason.INVALID_FIELD, message + " (" + command + " --help)", field);
  }
}
