// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.cluster;

import dev.stele.cli.ExitCode;
import dev.stele.cli.StoreCommand;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.Table;
import dev.stele.client.NodeStatus;
import dev.stele.client.StoreClient;
import java.util.Locale;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele cluster level}. */
@Command(
    name = "level",
    header = "Show the feature level, or raise it.",
    description = {
      "After an upgrade, the cluster keeps the previous release's rules, so that"
          + " you can still roll back. Once all nodes and relays run the new release, --raise"
          + " enables its rules, one level at a time.",
      "This cannot be undone: nodes of the previous release then refuse to start.",
      "With --raise, exits with code 0 if the level was raised, and 1 if it is"
          + " already the highest or a node blocks it."
    },
    footer = {"  stele cluster level", "  stele cluster level --raise"})
public final class LevelCommand extends StoreCommand {
  @Option(names = "--raise", description = "Permanently enable the next level.")
  private boolean raise;

  @Override
  protected int run(StoreClient client) throws Exception {
    Levels before = Levels.of(await(client.cluster().status()));
    boolean raised = raise && before.canBeRaised();
    Levels levels =
        raised
            ? new Levels(await(client.cluster().raiseFeatureLevel(before.next())), before.nodes())
            : before;
    show(json(levels), () -> printTable(levels));
    return raise && !raised ? ExitCode.REFUSED : ExitCode.OK;
  }

  private static ObjectNode json(Levels levels) {
    ObjectNode document =
        Json.object().put("featureLevel", levels.level()).put("canBeRaised", levels.canBeRaised());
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
    print(table);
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
