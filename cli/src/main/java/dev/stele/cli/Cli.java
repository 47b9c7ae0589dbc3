// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.stele.cli.auth.AuthCommand;
import dev.stele.cli.auth.TenantCommands;
import dev.stele.cli.command.cert.CertCommand;
import dev.stele.cli.command.claim.ClaimCommand;
import dev.stele.cli.command.cleanup.CleanupCommand;
import dev.stele.cli.command.cluster.ClusterCommand;
import dev.stele.cli.command.cluster.CompactCommand;
import dev.stele.cli.command.cluster.HashCommand;
import dev.stele.cli.command.context.ContextCommand;
import dev.stele.cli.command.fact.DeleteCommand;
import dev.stele.cli.command.fact.DiffCommand;
import dev.stele.cli.command.fact.EditCommand;
import dev.stele.cli.command.fact.ExportCommand;
import dev.stele.cli.command.fact.GetCommand;
import dev.stele.cli.command.fact.HistoryCommand;
import dev.stele.cli.command.fact.ImportCommand;
import dev.stele.cli.command.fact.ListCommand;
import dev.stele.cli.command.fact.PatchCommand;
import dev.stele.cli.command.fact.PutCommand;
import dev.stele.cli.command.fact.RevertCommand;
import dev.stele.cli.command.fact.TxnCommand;
import dev.stele.cli.command.fact.WatchCommand;
import dev.stele.cli.command.kind.KindCommand;
import dev.stele.cli.command.lease.LeaseCommand;
import dev.stele.cli.command.member.MemberCommand;
import dev.stele.cli.command.replica.AppliedCommand;
import dev.stele.cli.command.replica.ReplicaCommand;
import dev.stele.cli.command.snapshot.SnapshotCommand;
import dev.stele.cli.console.ConsoleCommand;
import dev.stele.cli.demo.DemoCommand;
import dev.stele.cli.dev.DevCommand;
import dev.stele.cli.doctor.DoctorCommand;
import dev.stele.cli.etcd.EtcdCommand;
import dev.stele.cli.server.ConfigCommand;
import dev.stele.cli.server.RehearseCommand;
import dev.stele.cli.server.ServerCommand;
import dev.stele.cli.suggest.Suggestions;
import dev.stele.server.api.etcd.EtcdHeaders;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.PrintStream;
import java.util.List;
import picocli.AutoComplete;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.HelpCommand;
import picocli.CommandLine.Parameters;

/** The commands of {@code stele}. */
public final class Cli {
  /** In the order in which the help lists them. */
  private static final List<String> NAMES =
      List.of(
          "put",
          "get",
          "list",
          "patch",
          "edit",
          "delete",
          "watch",
          "history",
          "diff",
          "revert",
          "txn",
          "export",
          "import",
          "dev",
          "demo",
          "server",
          "rehearse",
          "kind",
          "lease",
          "member",
          "claim",
          "cleanup",
          "cluster",
          "doctor",
          "console",
          "context",
          "cert",
          "auth",
          "tenant",
          "applied",
          "hash",
          "compact",
          "snapshot",
          "etcd",
          "replica",
          "config",
          "completion",
          "help");

  private Cli() {}

  /** Runs one command and returns its exit code. */
  public static int run(Terminal terminal, String... args) {
    if (args.length == 3 && String.join(" ", args).matches("etcd serve --?version")) {
      // Deployers parse the first line.
      terminal.out().println("etcd Version: " + EtcdHeaders.VERSION);
      return run(terminal, "--version");
    }
    CommandLine parser = parser(terminal, args);
    Aliases.adjustHelp(parser, args);
    ErrorReport errors = errors(terminal, args);
    try {
      ProgramArguments.check(terminal, parser, args);
    } catch (CliException ambiguous) {
      return errors.report(ambiguous);
    }
    return CommandRunner.run(parser, terminal, errors, Aliases.expand(args));
  }

  private static CommandLine parser(Terminal terminal, String[] args) {
    return CommandRunner.equip(terminal, selectable(Aliases.expand(args)));
  }

  private static ErrorReport errors(Terminal terminal, String... args) {
    List<String> expanded = List.of(Aliases.expand(args));
    // These take etcd's own flags, or are not typed by hand.
    if (args.length == 0 || args[0].equals("etcd") || args[0].equals("server")) {
      return new ErrorReport(terminal, expanded);
    }
    return new ErrorReport(
        terminal,
        expanded,
        (reason, message) ->
            new Suggestions(
                    List.of(args),
                    words -> parser(terminal, words),
                    read -> quietly(terminal, read))
                .after(reason, message));
  }

  /** Runs a command, and returns its result or its error. */
  private static String quietly(Terminal terminal, String[] args) {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    PrintStream out = new PrintStream(bytes, true, UTF_8);
    Terminal quiet =
        new Terminal(
            out,
            out,
            InputStream.nullInputStream(),
            terminal.environment(),
            terminal.directory(),
            false,
            terminal.stores());
    CommandRunner.run(quiet, unused -> selectable(args), args);
    return bytes.toString(UTF_8);
  }

  /** All commands. */
  public static CommandLine commands(Terminal terminal) {
    return CommandRunner.equip(terminal, below(NAMES));
  }

  /**
   * Only the commands that these arguments can select: loading the others takes a quarter of a
   * second.
   */
  static CommandLine selectable(String... args) {
    if (args.length == 1 && args[0].equals("--version")) {
      return below(List.of());
    }
    boolean known = args.length > 0 && NAMES.contains(args[0]) && !args[0].equals("help");
    return below(known ? List.of(args[0]) : NAMES);
  }

  private static CommandLine below(List<String> names) {
    CommandLine root = CommandRunner.root();
    names.forEach(name -> root.addSubcommand(command(name)));
    return root;
  }

  /** A switch loads only the class that it returns. */
  private static Class<?> command(String name) {
    return switch (name) {
      case "dev" -> DevCommand.class;
      case "demo" -> DemoCommand.class;
      case "server" -> ServerCommand.class;
      case "rehearse" -> RehearseCommand.class;
      case "put" -> PutCommand.class;
      case "get" -> GetCommand.class;
      case "list" -> ListCommand.class;
      case "patch" -> PatchCommand.class;
      case "edit" -> EditCommand.class;
      case "history" -> HistoryCommand.class;
      case "watch" -> WatchCommand.class;
      case "delete" -> DeleteCommand.class;
      case "txn" -> TxnCommand.class;
      case "export" -> ExportCommand.class;
      case "import" -> ImportCommand.class;
      case "diff" -> DiffCommand.class;
      case "revert" -> RevertCommand.class;
      case "kind" -> KindCommand.class;
      case "lease" -> LeaseCommand.class;
      case "member" -> MemberCommand.class;
      case "claim" -> ClaimCommand.class;
      case "cleanup" -> CleanupCommand.class;
      case "cluster" -> ClusterCommand.class;
      case "doctor" -> DoctorCommand.class;
      case "console" -> ConsoleCommand.class;
      case "context" -> ContextCommand.class;
      case "cert" -> CertCommand.class;
      case "auth" -> AuthCommand.class;
      case "tenant" -> TenantCommands.class;
      case "applied" -> AppliedCommand.class;
      case "hash" -> HashCommand.class;
      case "compact" -> CompactCommand.class;
      case "snapshot" -> SnapshotCommand.class;
      case "etcd" -> EtcdCommand.class;
      case "replica" -> ReplicaCommand.class;
      case "config" -> ConfigCommand.class;
      case "completion" -> CompletionCommand.class;
      case "help" -> HelpCommand.class;
      default -> throw new IllegalArgumentException(name);
    };
  }

  /** {@code stele completion}. */
  @Command(
      name = "completion",
      header = "Print a completion script for bash or zsh.",
      footer = {
        "  source <(stele completion bash)",
        "  source <(stele completion zsh)        # after: autoload -Uz compinit && compinit"
      })
  private static final class CompletionCommand extends CliCommand {

    @Parameters(paramLabel = "SHELL", arity = "0..1", description = "${COMPLETION-CANDIDATES}")
    private Shell shell = Shell.bash;

    /** The shell to generate completion for. */
    enum Shell {
      bash,
      zsh
    }

    @Override
    public Integer call() {
      if (shell == Shell.zsh) {
        // The script is for bash; this line lets zsh load it.
        print("autoload -U +X bashcompinit && bashcompinit");
      }
      terminal().out().print(AutoComplete.bash("stele", commands(terminal())));
      return ExitCode.OK;
    }
  }
}
