// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.cluster;

import dev.stele.cli.ExitCode;
import dev.stele.cli.StoreCommand;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.Table;
import dev.stele.client.NodeStatus;
import dev.stele.client.StoreClient;
import java.time.Duration;
import java.util.Locale;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele cluster level}. */
@Command(
    name = "level",
    header = "Show the feature level, and what holds it back.",
    description = {
      "The cluster raises its feature level by itself, once all nodes and relays support a higher"
          + " one. node.max-feature-level on any of them holds it back.",
      "With --raise, exits with code 0 once the cluster is at the highest level, and with 1 if"
          + " something holds it back."
    },
    footer = {"  stele cluster level", "  stele cluster level --raise"})
public final class LevelCommand extends StoreCommand {
  private static final Duration POLL = Duration.ofMillis(200);

  @Option(names = "--raise", description = "Wait up to --timeout for the level to rise.")
  private boolean raise;

  @Override
  protected int run(StoreClient client) throws Exception {
    Levels levels = read(client);
    show(json(levels), () -> printTable(levels));
    return raise && !levels.isHighest() ? ExitCode.REFUSED : ExitCode.OK;
  }

  private Levels read(StoreClient client) throws Exception {
    long deadlineNanos = System.nanoTime() + timeout().toNanos();
    Levels levels = Levels.of(await(client.cluster().status()));
    while (raise && levels.canBeRaised() && deadlineNanos - System.nanoTime() > 0) {
      Thread.sleep(POLL);
      levels = Levels.of(await(client.cluster().status()));
    }
    return levels;
  }

  private static ObjectNode json(Levels levels) {
    ObjectNode document =
        Json.object().put("featureLevel", levels.level()).put("canBeRaised", levels.canBeRaised());
    levels.cause().ifPresent(cause -> document.put("heldBack", cause));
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
    levels.cause().ifPresent(this::print);
  }

  private static String outlook(Levels levels) {
    if (!levels.anyKnowsNext()) {
      return "no node supports a higher one";
    }
    if (levels.canBeRaised()) {
      return "every node supports "
          + levels.next()
          + ", so a leader of release 2.0 or later raises it";
    }
    return String.format(
        Locale.ROOT,
        "%d is blocked by %s",
        levels.next(),
        levels.holdingBack().stream().map(NodeStatus::id).collect(Collectors.joining(", ")));
  }
}
