// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import dev.stele.cli.auth.AllowCommand;
import dev.stele.cli.auth.AuthCommand;
import dev.stele.cli.auth.AuthListCommand;
import dev.stele.cli.auth.CanCommand;
import dev.stele.cli.auth.DenyCommand;
import dev.stele.cli.auth.GrantCommand;
import dev.stele.cli.auth.ModeCommand;
import dev.stele.cli.auth.RevokeCommand;
import dev.stele.cli.auth.RoleCommands;
import dev.stele.cli.auth.RoleDeleteCommand;
import dev.stele.cli.auth.RoleListCommand;
import dev.stele.cli.auth.RoleSetCommand;
import dev.stele.cli.auth.TokenCommands;
import dev.stele.cli.auth.TokenCreateCommand;
import dev.stele.cli.auth.TokenDeleteCommand;
import dev.stele.cli.auth.TokenListCommand;
import dev.stele.cli.auth.TokenRotateCommand;
import dev.stele.cli.auth.WhoAmICommand;
import dev.stele.cli.command.cert.CertAuthorityCommand;
import dev.stele.cli.command.cert.CertClientCommand;
import dev.stele.cli.command.cert.CertCommand;
import dev.stele.cli.command.cert.CertNodeCommand;
import dev.stele.cli.command.cert.CertShowCommand;
import dev.stele.cli.command.claim.ClaimAddCommand;
import dev.stele.cli.command.claim.ClaimCommand;
import dev.stele.cli.command.claim.ClaimDrainCommand;
import dev.stele.cli.command.claim.ClaimListCommand;
import dev.stele.cli.command.claim.ClaimNextCommand;
import dev.stele.cli.command.claim.ClaimPoolCommand;
import dev.stele.cli.command.claim.ClaimReleaseCommand;
import dev.stele.cli.command.claim.ClaimTakeoverCommand;
import dev.stele.cli.command.cluster.AddNodeCommand;
import dev.stele.cli.command.cluster.ClusterCommand;
import dev.stele.cli.command.cluster.CompactCommand;
import dev.stele.cli.command.cluster.HashCommand;
import dev.stele.cli.command.cluster.LevelCommand;
import dev.stele.cli.command.cluster.PromoteNodeCommand;
import dev.stele.cli.command.cluster.RemoveNodeCommand;
import dev.stele.cli.command.cluster.ReplaceNodeCommand;
import dev.stele.cli.command.cluster.StatusCommand;
import dev.stele.cli.command.cluster.TransferCommand;
import dev.stele.cli.command.context.ContextAddCommand;
import dev.stele.cli.command.context.ContextCommand;
import dev.stele.cli.command.context.ContextListCommand;
import dev.stele.cli.command.context.ContextRemoveCommand;
import dev.stele.cli.command.context.ContextShowCommand;
import dev.stele.cli.command.context.ContextUseCommand;
import dev.stele.cli.command.fact.DeleteCommand;
import dev.stele.cli.command.fact.ExportCommand;
import dev.stele.cli.command.fact.GetCommand;
import dev.stele.cli.command.fact.HistoryCommand;
import dev.stele.cli.command.fact.ImportCommand;
import dev.stele.cli.command.fact.ListCommand;
import dev.stele.cli.command.fact.PutCommand;
import dev.stele.cli.command.fact.TxnCommand;
import dev.stele.cli.command.fact.WatchCommand;
import dev.stele.cli.command.kind.KindCommand;
import dev.stele.cli.command.kind.KindDeleteCommand;
import dev.stele.cli.command.kind.KindListCommand;
import dev.stele.cli.command.kind.KindSetCommand;
import dev.stele.cli.command.lease.LeaseAcquireCommand;
import dev.stele.cli.command.lease.LeaseCommand;
import dev.stele.cli.command.lease.LeaseHandoverCommand;
import dev.stele.cli.command.lease.LeaseHoldCommand;
import dev.stele.cli.command.lease.LeaseListCommand;
import dev.stele.cli.command.lease.LeaseReleaseCommand;
import dev.stele.cli.command.lease.LeaseRenewCommand;
import dev.stele.cli.command.lease.LeaseShowCommand;
import dev.stele.cli.command.member.MemberAwaitCommand;
import dev.stele.cli.command.member.MemberCommand;
import dev.stele.cli.command.member.MemberDeregisterCommand;
import dev.stele.cli.command.member.MemberDrainCommand;
import dev.stele.cli.command.member.MemberListCommand;
import dev.stele.cli.command.member.MemberRegisterCommand;
import dev.stele.cli.command.member.MemberReportCommand;
import dev.stele.cli.command.member.MemberShowCommand;
import dev.stele.cli.command.replica.AppliedCommand;
import dev.stele.cli.command.replica.ReplicaCommand;
import dev.stele.cli.command.replica.ReplicaRunCommand;
import dev.stele.cli.command.snapshot.SnapshotCommand;
import dev.stele.cli.command.snapshot.SnapshotListCommand;
import dev.stele.cli.command.snapshot.SnapshotPublishCommand;
import dev.stele.cli.command.snapshot.SnapshotRestoreCommand;
import dev.stele.cli.command.snapshot.SnapshotSaveCommand;
import dev.stele.cli.command.snapshot.SnapshotVerifyCommand;
import dev.stele.cli.console.ConsoleCommand;
import dev.stele.cli.demo.DemoCommand;
import dev.stele.cli.dev.DevCommand;
import dev.stele.cli.doctor.ClientsCommand;
import dev.stele.cli.doctor.DoctorCommand;
import dev.stele.cli.doctor.SlowCommand;
import dev.stele.cli.etcd.EtcdCommand;
import dev.stele.cli.etcd.EtcdImportCommand;
import dev.stele.cli.server.ConfigCommand;
import dev.stele.cli.server.ConfigPrintCommand;
import dev.stele.cli.server.RehearseCommand;
import dev.stele.cli.server.ServerCommand;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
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
          "dev",
          "demo",
          "server",
          "rehearse",
          "put",
          "get",
          "list",
          "history",
          "watch",
          "delete",
          "txn",
          "export",
          "import",
          "kind",
          "lease",
          "member",
          "claim",
          "cluster",
          "doctor",
          "console",
          "context",
          "cert",
          "auth",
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
    Callable<Integer> plain = plain(terminal, args);
    if (plain != null) {
      return PlainArguments.run(plain, terminal, args);
    }
    return CommandRunner.run(terminal, within -> commands(within, args), args);
  }

  /** The parsed command, if its arguments can be parsed without picocli; otherwise null. */
  static @Nullable Callable<Integer> plain(Terminal terminal, String... args) {
    if (args.length == 1 && args[0].equals("--version")) {
      return () -> {
        terminal.out().println(ProgramVersion.text());
        return ExitCode.OK;
      };
    }
    StoreCommand command =
        switch (args.length == 0 ? "" : args[0]) {
          case "get" -> new GetCommand(terminal);
          case "list" -> new ListCommand(terminal);
          case "put" -> new PutCommand(terminal);
          default -> null;
        };
    if (command == null) {
      return null;
    }
    PlainArguments given = PlainArguments.of(args);
    command.take(given);
    return given.areTaken() ? command : null;
  }

  /** All commands. */
  static CommandLine commands(Terminal terminal) {
    return CommandRunner.equip(terminal, below(terminal, NAMES));
  }

  /**
   * Only the commands that these arguments can select: loading the others takes a quarter of a
   * second.
   */
  static CommandLine commands(Terminal terminal, String... args) {
    boolean known = args.length > 0 && NAMES.contains(args[0]) && !args[0].equals("help");
    return below(terminal, known ? List.of(args[0]) : NAMES);
  }

  private static CommandLine below(Terminal terminal, List<String> names) {
    CommandLine root = CommandRunner.root();
    names.forEach(name -> root.addSubcommand(command(name, terminal)));
    return root;
  }

  private static CommandLine command(String name, Terminal terminal) {
    return switch (name) {
      case "kind" -> kinds(terminal);
      case "lease" -> leases(terminal);
      case "member" -> members(terminal);
      case "claim" -> claims(terminal);
      case "cluster" -> cluster(terminal);
      case "context" -> contexts(terminal);
      case "cert" -> certificates(terminal);
      case "auth" -> permissions(terminal);
      case "snapshot" -> snapshots(terminal);
      case "etcd" ->
          new CommandLine(new EtcdCommand()).addSubcommand(new EtcdImportCommand(terminal));
      case "replica" ->
          new CommandLine(new ReplicaCommand()).addSubcommand(new ReplicaRunCommand(terminal));
      case "config" ->
          new CommandLine(new ConfigCommand()).addSubcommand(new ConfigPrintCommand(terminal));
      default -> new CommandLine(single(name, terminal));
    };
  }

  private static Object single(String name, Terminal terminal) {
    return switch (name) {
      case "dev" -> new DevCommand(terminal);
      case "demo" -> new DemoCommand(terminal);
      case "server" -> new ServerCommand(terminal);
      case "rehearse" -> new RehearseCommand(terminal);
      case "put" -> new PutCommand(terminal);
      case "get" -> new GetCommand(terminal);
      case "list" -> new ListCommand(terminal);
      case "history" -> new HistoryCommand(terminal);
      case "watch" -> new WatchCommand(terminal);
      case "delete" -> new DeleteCommand(terminal);
      case "txn" -> new TxnCommand(terminal);
      case "export" -> new ExportCommand(terminal);
      case "import" -> new ImportCommand(terminal);
      case "applied" -> new AppliedCommand(terminal);
      case "doctor" -> new DoctorCommand(terminal);
      case "console" -> new ConsoleCommand(terminal);
      case "hash" -> new HashCommand(terminal);
      case "compact" -> new CompactCommand(terminal);
      case "completion" -> new CompletionCommand(terminal);
      case "help" -> new HelpCommand();
      default -> throw new IllegalArgumentException(name);
    };
  }

  private static CommandLine kinds(Terminal terminal) {
    return new CommandLine(new KindCommand())
        .addSubcommand(new KindListCommand(terminal))
        .addSubcommand(new KindSetCommand(terminal))
        .addSubcommand(new KindDeleteCommand(terminal));
  }

  private static CommandLine cluster(Terminal terminal) {
    return new CommandLine(new ClusterCommand())
        .addSubcommand(new StatusCommand(terminal))
        .addSubcommand(new SlowCommand(terminal))
        .addSubcommand(new ClientsCommand(terminal))
        .addSubcommand(new AddNodeCommand(terminal))
        .addSubcommand(new PromoteNodeCommand(terminal))
        .addSubcommand(new RemoveNodeCommand(terminal))
        .addSubcommand(new ReplaceNodeCommand(terminal))
        .addSubcommand(new TransferCommand(terminal))
        .addSubcommand(new LevelCommand(terminal));
  }

  private static CommandLine contexts(Terminal terminal) {
    return new CommandLine(new ContextCommand())
        .addSubcommand(new ContextAddCommand(terminal))
        .addSubcommand(new ContextUseCommand(terminal))
        .addSubcommand(new ContextListCommand(terminal))
        .addSubcommand(new ContextShowCommand(terminal))
        .addSubcommand(new ContextRemoveCommand(terminal));
  }

  private static CommandLine certificates(Terminal terminal) {
    return new CommandLine(new CertCommand())
        .addSubcommand(new CertAuthorityCommand(terminal))
        .addSubcommand(new CertNodeCommand(terminal))
        .addSubcommand(new CertClientCommand(terminal))
        .addSubcommand(new CertShowCommand(terminal));
  }

  private static CommandLine permissions(Terminal terminal) {
    return new CommandLine(new AuthCommand())
        .addSubcommand(new AuthListCommand(terminal))
        .addSubcommand(new GrantCommand(terminal))
        .addSubcommand(new RevokeCommand(terminal))
        .addSubcommand(
            new CommandLine(new RoleCommands())
                .addSubcommand(new RoleListCommand(terminal))
                .addSubcommand(new RoleSetCommand(terminal))
                .addSubcommand(new RoleDeleteCommand(terminal)))
        .addSubcommand(
            new CommandLine(new TokenCommands())
                .addSubcommand(new TokenCreateCommand(terminal))
                .addSubcommand(new TokenListCommand(terminal))
                .addSubcommand(new TokenRotateCommand(terminal))
                .addSubcommand(new TokenDeleteCommand(terminal)))
        .addSubcommand(new DenyCommand(terminal))
        .addSubcommand(new AllowCommand(terminal))
        .addSubcommand(new ModeCommand(terminal))
        .addSubcommand(new CanCommand(terminal))
        .addSubcommand(new WhoAmICommand(terminal));
  }

  private static CommandLine snapshots(Terminal terminal) {
    return new CommandLine(new SnapshotCommand())
        .addSubcommand(new SnapshotSaveCommand(terminal))
        .addSubcommand(new SnapshotVerifyCommand(terminal))
        .addSubcommand(new SnapshotPublishCommand(terminal))
        .addSubcommand(new SnapshotListCommand(terminal))
        .addSubcommand(new SnapshotRestoreCommand(terminal));
  }

  private static CommandLine leases(Terminal terminal) {
    return new CommandLine(new LeaseCommand())
        .addSubcommand(new LeaseAcquireCommand(terminal))
        .addSubcommand(new LeaseHoldCommand(terminal))
        .addSubcommand(new LeaseRenewCommand(terminal))
        .addSubcommand(new LeaseReleaseCommand(terminal))
        .addSubcommand(new LeaseHandoverCommand(terminal))
        .addSubcommand(new LeaseShowCommand(terminal))
        .addSubcommand(new LeaseListCommand(terminal));
  }

  private static CommandLine members(Terminal terminal) {
    return new CommandLine(new MemberCommand())
        .addSubcommand(new MemberRegisterCommand(terminal))
        .addSubcommand(new MemberListCommand(terminal))
        .addSubcommand(new MemberShowCommand(terminal))
        .addSubcommand(new MemberAwaitCommand(terminal))
        .addSubcommand(new MemberReportCommand(terminal))
        .addSubcommand(new MemberDrainCommand(terminal))
        .addSubcommand(new MemberDeregisterCommand(terminal));
  }

  private static CommandLine claims(Terminal terminal) {
    return new CommandLine(new ClaimCommand())
        .addSubcommand(new ClaimPoolCommand(terminal))
        .addSubcommand(new ClaimAddCommand(terminal))
        .addSubcommand(new ClaimNextCommand(terminal))
        .addSubcommand(new ClaimTakeoverCommand(terminal))
        .addSubcommand(new ClaimDrainCommand(terminal))
        .addSubcommand(new ClaimReleaseCommand(terminal))
        .addSubcommand(new ClaimListCommand(terminal));
  }

  /** {@code stele completion}. */
  @Command(
      name = "completion",
      header = "Print a completion script for bash or zsh.",
      footerHeading = "%nExamples:%n",
      footer = {
        "  source <(stele completion bash)",
        "  source <(stele completion zsh)        # after: autoload -Uz compinit && compinit"
      })
  private static final class CompletionCommand implements Callable<Integer> {
    private final Terminal terminal;

    @Parameters(paramLabel = "SHELL", arity = "0..1", description = "${COMPLETION-CANDIDATES}")
    private Shell shell = Shell.bash;

    /** The shell to generate completion for. */
    enum Shell {
      bash,
      zsh
    }

    CompletionCommand(Terminal terminal) {
      this.terminal = terminal;
    }

    @Override
    public Integer call() {
      if (shell == Shell.zsh) {
        // The script is for bash; this line lets zsh load it.
        terminal.out().println("autoload -U +X bashcompinit && bashcompinit");
      }
      terminal.out().print(AutoComplete.bash("stele", commands(terminal)));
      return ExitCode.OK;
    }
  }
}
