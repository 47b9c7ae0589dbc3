// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.stele.cli.CliException;
import dev.stele.cli.Converters.Durations;
import dev.stele.cli.ExitCode;
import dev.stele.cli.StoreCommand;
import dev.stele.cli.Terminal;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.Table;
import dev.stele.client.ClusterStatus;
import dev.stele.client.NodeStatus;
import dev.stele.client.ResponseInfo;
import dev.stele.client.StateComparison;
import dev.stele.client.StateComparison.NodeHash;
import dev.stele.client.StoreClient;
import dev.stele.client.error.Reason;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.OptionalLong;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * What an operator asks of the whole cluster: its status, its feature level and its hash, and
 * compaction.
 */
public final class StatusCommands {
  private StatusCommands() {}

  /** {@code stele cluster status}. */
  @Command(
      name = "status",
      header = "Show the leader and the state of each node.",
      description = {
        "The first reachable node responds, even without a quorum. An unreachable"
            + " node is shown as unhealthy, with the cause.",
        "Each hash is of that node's current state, so nodes at different log indexes"
            + " differ. 'stele hash' compares them at one index.",
        "Alarms are listed below the table; docs/operations/monitor.md explains each."
      },
      footerHeading = "%nExamples:%n",
      footer = {"  stele cluster status", "  stele cluster status -o json | jq -r .leader"})
  public static final class StatusCommand extends StoreCommand {
    /** For this terminal. */
    public StatusCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    protected int run(StoreClient client) throws Exception {
      ClusterStatus status = await(client.cluster().status());
      if (isJson()) {
        ObjectNode document = json(status);
        if (context() != null) {
          document.put("context", context());
        }
        print(document);
      } else {
        if (context() != null) {
          print("context " + context());
        }
        printTable(status);
      }
      return ExitCode.OK;
    }

    private static ObjectNode json(ClusterStatus status) {
      ResponseInfo info = status.info();
      ObjectNode document =
          Json.object()
              .put("clusterId", info.clusterId())
              .put("epoch", info.epoch())
              .put("leader", info.leader().isEmpty() ? null : info.leader())
              .put("term", info.term())
              .put("revision", info.revision())
              .put("floor", status.floor())
              .put("featureLevel", status.featureLevel());
      ArrayNode nodes = document.putArray("nodes");
      for (NodeStatus node : status.nodes()) {
        ObjectNode each =
            nodes
                .addObject()
                .put("id", node.id())
                .put("client", node.client())
                .put("peer", node.peer())
                .put("role", node.role().name())
                .put("healthy", node.healthy())
                .put("applied", node.applied())
                .put("revision", node.revision())
                .put("lagEntries", node.lagEntries())
                .put("storeBytes", node.storeBytes())
                .put("version", node.version())
                .put("hash", hasAnswered(node) ? HashCommand.hex(node.hash()) : null);
        ArrayNode alarms = each.putArray("alarms");
        node.alarms()
            .forEach(
                alarm ->
                    alarms.addObject().put("name", alarm.name()).put("detail", alarm.detail()));
        if (!node.detail().isEmpty()) {
          each.put("detail", node.detail());
        }
      }
      return document;
    }

    private void printTable(ClusterStatus status) {
      printHeading(status);
      Table table =
          new Table(
              "NODE",
              "CLIENT",
              "PEER",
              "ROLE",
              "HEALTHY",
              "APPLIED",
              "REVISION",
              "LAG",
              "STORE",
              "VERSION");
      for (NodeStatus node : status.nodes()) {
        String why = node.detail().isEmpty() ? "no" : "no: " + node.detail();
        if (hasAnswered(node)) {
          table.row(
              node.id(),
              node.client(),
              node.peer(),
              node.role().name().toLowerCase(Locale.ROOT),
              node.healthy() ? "yes" : why,
              node.applied(),
              node.revision(),
              node.lagEntries(),
              size(node.storeBytes()),
              node.version());
        } else {
          table.row(node.id(), node.client(), node.peer(), "-", why, "-", "-", "-", "-", "-");
        }
      }
      terminal().out().print(table.text());
      printAlarms(status);
    }

    /** One that has not is known by its addresses only. */
    private static boolean hasAnswered(NodeStatus node) {
      return !node.version().isEmpty();
    }

    private void printAlarms(ClusterStatus status) {
      for (NodeStatus node : status.nodes()) {
        node.alarms()
            .forEach(
                alarm ->
                    print("alarm %s at %s: %s".formatted(alarm.name(), node.id(), alarm.detail())));
      }
    }

    private void printHeading(ClusterStatus status) {
      ResponseInfo info = status.info();
      String leader =
          info.leader().isEmpty()
              ? "no leader known; node "
                  + info.member()
                  + " "
                  + Durations.staleness(info.leaderContactAge())
              : "leader " + info.leader() + " at " + info.leaderEndpoint();
      print("cluster " + info.clusterId() + ", epoch " + info.epoch());
      print(leader + ", term " + info.term());
      print(
          String.format(
              Locale.ROOT,
              "revision %d at node %s, floor %d, feature level %d",
              info.revision(),
              info.member(),
              status.floor(),
              status.featureLevel()));
      Levels levels = Levels.of(status);
      if (levels.canBeRaised()) {
        print("every node supports feature level " + levels.next() + ": see 'stele cluster level'");
      }
    }

    private static String size(long bytes) {
      if (bytes < 1 << 10) {
        return bytes + " B";
      }
      return bytes < 1 << 20 ? (bytes >> 10) + " KiB" : (bytes >> 20) + " MiB";
    }
  }

  /** {@code stele cluster level}. */
  @Command(
      name = "level",
      header = "Show the feature level, or raise it.",
      description = {
        "After an upgrade, the cluster keeps the previous release's rules, so that"
            + " you can still roll back. Once all nodes run the new release, --raise"
            + " enables its rules, one level at a time.",
        "This cannot be undone: nodes of the previous release then refuse to start.",
        "With --raise, exits with code 0 if the level was raised, and 1 if it is"
            + " already the highest or a node blocks it."
      },
      footerHeading = "%nExamples:%n",
      footer = {"  stele cluster level", "  stele cluster level --raise"})
  public static final class LevelCommand extends StoreCommand {
    @Option(names = "--raise", description = "Permanently enable the next level.")
    private boolean raise;

    /** For this terminal. */
    public LevelCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    protected int run(StoreClient client) throws Exception {
      Levels levels = Levels.of(await(client.cluster().status()));
      boolean raised = raise && levels.canBeRaised();
      if (raised) {
        int level = await(client.cluster().raiseFeatureLevel(levels.next()));
        levels = new Levels(level, levels.nodes());
      }
      if (isJson()) {
        print(json(levels));
      } else {
        printTable(levels);
      }
      return raise && !raised ? ExitCode.REFUSED : ExitCode.OK;
    }

    private static ObjectNode json(Levels levels) {
      ObjectNode document =
          Json.object()
              .put("featureLevel", levels.level())
              .put("canBeRaised", levels.canBeRaised());
      ArrayNode nodes = document.putArray("nodes");
      for (NodeStatus node : levels.nodes()) {
        ObjectNode each =
            nodes
                .addObject()
                .put("id", node.id())
                .put("maxFeatureLevel", node.maxFeatureLevel())
                .put("version", node.version());
        if (!node.detail().isEmpty()) {
          each.put("detail", node.detail());
        }
      }
      return document;
    }

    private void printTable(Levels levels) {
      print("feature level " + levels.level() + ": " + outlook(levels));
      Table table = new Table("NODE", "SUPPORTS UP TO", "VERSION");
      for (NodeStatus node : levels.nodes()) {
        if (node.maxFeatureLevel() > 0) {
          table.row(node.id(), node.maxFeatureLevel(), node.version());
        } else {
          table.row(node.id(), "-", "no response: " + node.detail());
        }
      }
      terminal().out().print(table.text());
    }

    private static String outlook(Levels levels) {
      if (!levels.anyKnowsNext()) {
        return "no node supports a higher one";
      }
      if (levels.canBeRaised()) {
        return "every node supports " + levels.next() + "; --raise enables it permanently";
      }
      return String.format(
          Locale.ROOT,
          "%d is blocked by %s",
          levels.next(),
          levels.holdingBack().stream().map(NodeStatus::id).collect(Collectors.joining(", ")));
    }
  }

  /**
   * How far the feature level is from its next step.
   *
   * @param level by which the store runs
   * @param nodes of the cluster
   */
  record Levels(int level, List<NodeStatus> nodes) {
    static Levels of(ClusterStatus status) {
      return new Levels(status.featureLevel(), status.nodes());
    }

    int next() {
      return level + 1;
    }

    /**
     * Whether any node knows the rules of the next level: before that there is nothing to raise.
     */
    boolean anyKnowsNext() {
      return level > 0 && nodes.stream().anyMatch(node -> node.maxFeatureLevel() > level);
    }

    /** The nodes that do not know them, or do not answer. */
    List<NodeStatus> holdingBack() {
      return nodes.stream().filter(node -> node.maxFeatureLevel() <= level).toList();
    }

    boolean canBeRaised() {
      return anyKnowsNext() && holdingBack().isEmpty();
    }
  }

  /** {@code stele hash}. */
  @Command(
      name = "hash",
      header = "Compare the state hashes of all nodes.",
      description = {
        "Gets every node's hash of the replicated state at one log index, and waits"
            + " for nodes that are slightly behind.",
        "Exits with code 0 if all are equal, 1 if any two differ, and 3 if a node did"
            + " not respond and the others are equal."
      },
      footerHeading = "%nExamples:%n",
      footer = {"  stele hash", "  stele hash -o json | jq .equal"})
  public static final class HashCommand extends StoreCommand {
    /** For this terminal. */
    public HashCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    protected int run(StoreClient client) throws Exception {
      StateComparison compared = await(client.cluster().compareStates());
      if (isJson()) {
        print(json(compared));
      } else {
        printTable(compared);
      }
      if (differs(compared)) {
        return ExitCode.REFUSED;
      }
      return compared.equal() ? ExitCode.OK : ExitCode.UNAVAILABLE;
    }

    /** A hash as it is shown everywhere: 16 hexadecimal digits. */
    static String hex(long hash) {
      return HexFormat.of().toHexDigits(hash);
    }

    private static boolean differs(StateComparison compared) {
      return compared.nodes().stream()
              .map(NodeHash::hash)
              .filter(OptionalLong::isPresent)
              .distinct()
              .count()
          > 1;
    }

    private static ObjectNode json(StateComparison compared) {
      ObjectNode document =
          Json.object().put("appliedIndex", compared.appliedIndex()).put("equal", compared.equal());
      ArrayNode nodes = document.putArray("nodes");
      for (NodeHash node : compared.nodes()) {
        ObjectNode each =
            nodes
                .addObject()
                .put("id", node.id())
                .put("appliedIndex", node.appliedIndex())
                .put("revision", node.revision())
                .put("hash", node.hash().isPresent() ? hex(node.hash().getAsLong()) : null);
        if (!node.detail().isEmpty()) {
          each.put("detail", node.detail());
        }
      }
      return document;
    }

    private void printTable(StateComparison compared) {
      String verdict = "equal";
      if (differs(compared)) {
        verdict = "THEY DIFFER: stop writing, and see docs/operations/corruption.md";
      } else if (!compared.equal()) {
        verdict = "equal on the nodes that responded";
      }
      print("states at index " + compared.appliedIndex() + ": " + verdict);
      Table table = new Table("NODE", "REVISION", "HASH");
      for (NodeHash node : compared.nodes()) {
        if (node.hash().isPresent()) {
          table.row(node.id(), node.revision(), hex(node.hash().getAsLong()));
        } else {
          table.row(node.id(), "-", "no response: " + node.detail());
        }
      }
      terminal().out().print(table.text());
    }
  }

  /** {@code stele compact}. */
  @Command(
      name = "compact",
      header = "Compact the history before a revision.",
      description = {
        "R becomes the oldest readable revision. Current facts stay, and nodes free"
            + " the disk space in the background.",
        "Nodes also compact automatically, by their compaction.* settings. Prints the"
            + " compaction revision (floor), which never decreases."
      },
      footerHeading = "%nExamples:%n",
      footer = {"  stele compact 120000", "  stele compact 120000 -o json | jq .floor"})
  public static final class CompactCommand extends StoreCommand {
    @Parameters(paramLabel = "R", description = "From 1 to the store's revision.")
    private long revision;

    /** For this terminal. */
    public CompactCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    protected int run(StoreClient client) throws Exception {
      if (revision < 1) {
        throw new CliException(
            Reason.INVALID_FIELD, "R must be at least 1, but is " + revision, "R");
      }
      long floor = await(client.cluster().compact(revision));
      if (isJson()) {
        print(Json.object().put("floor", floor));
      } else {
        print("floor " + floor);
      }
      return ExitCode.OK;
    }
  }
}
