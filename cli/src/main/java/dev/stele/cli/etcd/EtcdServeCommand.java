// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.etcd;

import dev.stele.cli.CliCommand;
import dev.stele.cli.CliException;
import dev.stele.cli.ExitCode;
import dev.stele.cli.Signals;
import dev.stele.cli.Terminal;
import dev.stele.cli.server.ServerCommand;
import dev.stele.server.api.etcd.member.PeerUrl;
import dev.stele.server.boot.config.LoadedConfig;
import dev.stele.server.common.WorkerThread;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code stele etcd serve}. */
@Command(
    name = "serve",
    header = "Run one node with etcd's flags.",
    description = {
      "Takes the flags, ETCD_* variables and --config-file of etcd, so that a kubeadm manifest or a systemd unit"
          + " starts Stele in its place. Tuning flags without an equivalent are ignored with a log"
          + " line. Unknown flags, and security flags without an equivalent, exit with code 2.",
      "",
      "Nodes also listen on their peer port plus --api-port-offset, normally 2382. A data directory from"
          + " 'etcdutl snapshot restore' is imported at startup. See docs/operations/replace-etcd.md."
    },
    modelTransformer = EtcdServeCommand.PassFlagsOn.class,
    footer = {
      "  stele etcd serve --data-dir /var/lib/etcd",
      "  stele etcd serve --name a --listen-client-urls http://127.0.0.1:12379"
    })
public final class EtcdServeCommand extends CliCommand {
  @Parameters(paramLabel = "FLAG", description = "etcd's flags, such as --name=a or --name a.")
  private List<String> arguments = new ArrayList<>();

  /** Makes picocli leave etcd's flags to {@link EtcdFlags}. */
  static final class PassFlagsOn implements CommandLine.IModelTransformer {
    @Override
    public CommandLine.Model.CommandSpec transform(CommandLine.Model.CommandSpec command) {
      command
          .parser()
          .unmatchedOptionsArePositionalParams(true)
          .stopAtPositional(true)
          .posixClusteredShortOptionsAllowed(false);
      return command;
    }
  }

  @Override
  public Integer call() throws IOException, InterruptedException {
    EtcdFlags flags = new EtcdFlags(arguments, terminal().environment(), terminal().directory());
    // etcd ends by the signal itself. Its supervisors count a JVM's 143 or 130 as a failure.
    Object stop = Signals.handler(() -> System.exit(ExitCode.OK));
    Signals.handle("TERM", stop);
    Signals.handle("INT", stop);
    LoadedConfig loaded = prepare(terminal(), arguments);
    GuessedMember guess = new GuessedMember(flags, new EtcdFlagSettings(flags, terminal()));
    WorkerThread.named("stele-etcd-member").newThread(() -> exitIfWrong(guess)).start();
    return ServerCommand.run(loaded);
  }

  /** A running node cannot change its id, but the next start corrects it. */
  private void exitIfWrong(GuessedMember guess) {
    try {
      if (guess.awaitWrong()) {
        terminal()
            .note(
                "stopping: no peer responded when this member started without data, and the cluster"
                    + " knows it under another id or port. Start it again, with the same flags");
        System.exit(ExitCode.UNAVAILABLE);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private static LoadedConfig withData(EtcdFlagSettings settings) throws IOException {
    EtcdMember saved = EtcdMember.read(settings.memberDirectory());
    EtcdMember member = saved.at(settings.peerUrl());
    LoadedConfig loaded = settings.load(member);
    if (!member.equals(saved)) {
      member.write(settings.memberDirectory());
    }
    return loaded;
  }

  /** Prepares the data directory, and returns the node's configuration. */
  static LoadedConfig prepare(Terminal terminal, List<String> arguments)
      throws IOException, InterruptedException {
    EtcdFlags flags = new EtcdFlags(arguments, terminal.environment(), terminal.directory());
    EtcdFlagSettings settings = new EtcdFlagSettings(flags, terminal);
    RestoredDirectory restored = new RestoredDirectory(terminal, flags, settings);
    if (restored.exists()) {
      restored.importData();
    }
    Path directory = settings.memberDirectory();
    new ForcedCluster(terminal, settings).prepare(flags.isOn("force-new-cluster"));
    if (new GuessedMember(flags, settings).discardIfWrong()) {
      terminal.note("the cluster knows this member under another id or port: using those");
      settings = new EtcdFlagSettings(flags, terminal);
    }
    if (EtcdMember.hasData(directory)) {
      EtcdMember.keepEtcdOut(directory);
      return withData(settings);
    }
    if (settings.peerUrl().apiOffset() != PeerUrl.DEFAULT_API_OFFSET
        && flags.get(PeerUrls.OFFSET_FLAG).isEmpty()) {
      // A cluster that release 0.4.0 formed has the default offset, whatever its flags suggest.
      if (new MemberLookup(flags, settings).identity(PeerUrl.DEFAULT_API_OFFSET).isKnown()) {
        flags.set(PeerUrls.OFFSET_FLAG, PeerUrl.DEFAULT_API_OFFSET);
        settings = new EtcdFlagSettings(flags, terminal);
      }
    }
    EtcdMember member = new MemberLookup(flags, settings).member();
    LoadedConfig loaded = settings.load(member);
    if (loaded.config().cluster().join() && !member.joins() && member.nodes().size() == 1) {
      // It would wait under a random id, which no cluster lists.
      throw CliException.unavailable(
              "this member has no data and STELE_CLUSTER_JOIN is true, but no other member was found")
          .withAdvice(
              "Start the other members, or list them in --initial-cluster. To form a new cluster, unset the variable.");
    }
    member.write(directory);
    EtcdMember.keepEtcdOut(directory);
    return loaded;
  }
}
