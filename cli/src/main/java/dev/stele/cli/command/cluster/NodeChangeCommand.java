// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.cluster;

import dev.stele.cli.CliException;
import dev.stele.cli.Durations;
import dev.stele.cli.StoreCommand;
import dev.stele.cli.output.Json;
import dev.stele.client.ClusterNode;
import dev.stele.client.NodeChange;
import dev.stele.client.StoreClient;
import dev.stele.client.error.OutcomeUnknownException;
import dev.stele.client.error.Reason;
import dev.stele.client.error.UnavailableException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** A command that changes the cluster's membership, and waits until the change is complete. */
abstract class NodeChangeCommand extends StoreCommand {
  @Option(
      names = "--wait",
      paramLabel = "DURATION",
      defaultValue = "10m",
      description =
          "How long to wait for the change (default: 10m). Run the command again to"
              + " resume it.")
  private Duration wait = Duration.ofMinutes(10);

  private @Nullable String shown;

  /** Makes the change, and returns the resulting state of the cluster. */
  abstract NodeChange change(StoreClient client) throws Exception;

  /** One line that describes the result. */
  abstract String done();

  @Override
  protected final int run(StoreClient client) throws Exception {
    NodeChange change = change(client);
    return show(
        json(change),
        done(),
        "nodes: "
            + change.nodes().stream()
                .map(NodeChangeCommand::name)
                .collect(Collectors.joining(", ")));
  }

  /**
   * Repeats the request until the change is complete, and prints what it waits for on standard
   * error.
   */
  final NodeChange untilDone(Supplier<CompletableFuture<NodeChange>> step) throws Exception {
    long deadlineNanos = System.nanoTime() + wait.toNanos();
    boolean begun = false;
    while (true) {
      String waitingFor;
      try {
        NodeChange change = await(step.get());
        if (change.done()) {
          return change;
        }
        begun = true;
        String behind =
            change.lagEntries() == 0 ? "" : ", " + change.lagEntries() + " entries behind";
        waitingFor = change.waitingFor() + behind;
      } catch (UnavailableException | OutcomeUnknownException noLeader) {
        // A change continues after an election. One that never started is reported immediately.
        if (!begun) {
          throw noLeader;
        }
        waitingFor = "there is no leader";
      }
      if (System.nanoTime() - deadlineNanos >= 0) {
        throw new CliException(
                Reason.OUTCOME_UNKNOWN,
                "the change is not complete after %s: %s"
                    .formatted(Durations.show(wait), waitingFor),
                null)
            .withAdvice("Run the same command again to resume the change.");
      }
      if (!waitingFor.equals(shown)) {
        shown = waitingFor;
        terminal().err().println("waiting: " + waitingFor);
      }
    }
  }

  private static String name(ClusterNode node) {
    return node.learner() ? node.id() + " (learner)" : node.id();
  }

  private static ObjectNode json(NodeChange change) {
    ObjectNode document = Json.object().put("done", change.done());
    ArrayNode nodes = document.putArray("nodes");
    for (ClusterNode node : change.nodes()) {
      nodes
          .addObject()
          .put("id", node.id())
          .put("client", node.client())
          .put("peer", node.peer())
          .put("learner", node.learner());
    }
    return document;
  }
}
