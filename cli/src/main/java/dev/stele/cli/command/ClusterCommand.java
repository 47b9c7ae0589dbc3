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
import dev.stele.client.ClusterNode;
import dev.stele.client.ClusterStatus;
import dev.stele.client.NodeChange;
import dev.stele.client.StoreClient;
import dev.stele.client.error.OutcomeUnknownException;
import dev.stele.client.error.Reason;
import dev.stele.client.error.UnavailableException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code stele cluster}. */
@Command(
    name = "cluster",
    header = "Show the cluster's status, and manage its nodes.",
    synopsisSubcommandLabel = "COMMAND")
public final class ClusterCommand {

  /** {@code stele cluster add}. */
  @Command(
      name = "add",
      header = "Add a node to the running cluster.",
      description = {
        "First start the node with an empty node.data-dir and cluster.join: true. It"
            + " joins as a learner, and becomes a voter once it has caught up.",
        "ID must never have been used: a node that has lost its data needs a new id."
            + " Add one node at a time, and keep the number of voters odd."
      },
      footerHeading = "%nExamples:%n",
      footer = {
        "  stele cluster add n3 --api 10.0.0.4:7400 --raft 10.0.0.4:7401",
        "  stele cluster add far --api 10.9.0.1:7400 --raft 10.9.0.1:7401 --learner"
      })
  public static final class AddNodeCommand extends NodeChangeCommand {
    @Parameters(paramLabel = "ID", description = "The new node's node.id.")
    private String id = "";

    @Mixin private AddressOptions addresses = new AddressOptions();

    @Option(
        names = "--learner",
        description = "Keep the node a learner: it serves reads and watches, but does not vote.")
    private boolean learner;

    /** For this terminal. */
    public AddNodeCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    NodeChange change(StoreClient client) throws Exception {
      return untilDone(() -> client.cluster().addNode(addresses.node(id, learner)));
    }

    @Override
    String done() {
      return id + (learner ? " is a learner" : " is a voter");
    }
  }

  /** {@code stele cluster promote}. */
  @Command(
      name = "promote",
      header = "Promote a learner to a voter.",
      description = "Waits until the node has caught up.",
      footerHeading = "%nExample:%n",
      footer = "  stele cluster promote far")
  public static final class PromoteNodeCommand extends NodeChangeCommand {
    @Parameters(paramLabel = "ID", description = "The learner's id.")
    private String id = "";

    /** For this terminal. */
    public PromoteNodeCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    NodeChange change(StoreClient client) throws Exception {
      return untilDone(() -> client.cluster().promoteNode(id));
    }

    @Override
    String done() {
      return id + " is a voter";
    }
  }

  /** {@code stele cluster remove}. */
  @Command(
      name = "remove",
      header = "Remove a live or dead node from the cluster.",
      description = {
        "A running node exits with code 0, and refuses to start on its data again. A"
            + " leader transfers leadership first.",
        "Fails if the remaining reachable voters would not form a quorum. For a lost"
            + " node, prefer 'stele cluster replace'."
      },
      footerHeading = "%nExample:%n",
      footer = "  stele cluster remove n3")
  public static final class RemoveNodeCommand extends NodeChangeCommand {
    @Parameters(paramLabel = "ID", description = "The id of the node to remove.")
    private String id = "";

    /** For this terminal. */
    public RemoveNodeCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    NodeChange change(StoreClient client) throws Exception {
      return untilDone(() -> client.cluster().removeNode(id));
    }

    @Override
    String done() {
      return id + " is removed";
    }
  }

  /** {@code stele cluster replace}. */
  @Command(
      name = "replace",
      header = "Replace a live or dead node with a new one.",
      description = {
        "Adds the new node, waits until it votes, and removes the old one. Use it"
            + " when a node's disk or data is lost.",
        "First start the new node with an empty node.data-dir, cluster.join: true and"
            + " a new node.id."
      },
      footerHeading = "%nExample:%n",
      footer = "  stele cluster replace n1 --with n3 --api 10.0.0.4:7400 --raft 10.0.0.4:7401")
  public static final class ReplaceNodeCommand extends NodeChangeCommand {
    @Parameters(paramLabel = "OLD", description = "The id of the node to remove.")
    private String old = "";

    @Option(
        names = "--with",
        required = true,
        paramLabel = "NEW",
        description = "The node.id of the new node.")
    private String id = "";

    @Mixin private AddressOptions addresses = new AddressOptions();

    /** For this terminal. */
    public ReplaceNodeCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    NodeChange change(StoreClient client) throws Exception {
      if (old.equals(id)) {
        throw CliException.badInput("--with", "the new node's id must differ from the old one's");
      }
      ClusterStatus status = await(client.cluster().status());
      List<String> ids = status.nodes().stream().map(node -> node.id()).toList();
      if (!ids.contains(old) && !ids.contains(id)) {
        throw new CliException(
            Reason.NOT_FOUND,
            "%s is not a node of the cluster; its nodes are %s"
                .formatted(old, ids.stream().collect(Collectors.joining(", "))),
            "OLD");
      }
      NodeChange added = untilDone(() -> client.cluster().addNode(addresses.node(id, false)));
      // Called again after it was done, there is nothing left to remove.
      return ids.contains(old) ? untilDone(() -> client.cluster().removeNode(old)) : added;
    }

    @Override
    String done() {
      return id + " is a voter, " + old + " is removed";
    }
  }

  /** {@code stele cluster transfer}. */
  @Command(
      name = "transfer",
      header = "Transfer leadership to a voter.",
      description =
          "Takes effect without an election timeout, and does not affect later" + " elections.",
      footerHeading = "%nExample:%n",
      footer = "  stele cluster transfer n1")
  public static final class TransferCommand extends NodeChangeCommand {
    @Parameters(paramLabel = "ID", description = "The voter's id.")
    private String id = "";

    /** For this terminal. */
    public TransferCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    NodeChange change(StoreClient client) throws Exception {
      return untilDone(() -> client.cluster().transferLeadership(id));
    }

    @Override
    String done() {
      return id + " is the leader";
    }
  }

  /** A command that changes which nodes the cluster has, and waits until it is done. */
  abstract static class NodeChangeCommand extends StoreCommand {
    @Option(
        names = "--wait",
        paramLabel = "DURATION",
        defaultValue = "10m",
        description =
            "How long to wait for the change (default: 10m). Run the command again to"
                + " resume it.")
    private Duration wait = Duration.ofMinutes(10);

    private @Nullable String shown;

    NodeChangeCommand(Terminal terminal) {
      super(terminal);
    }

    /** Changes it, and returns how the cluster is then. */
    abstract NodeChange change(StoreClient client) throws Exception;

    /** One line that describes the result. */
    abstract String done();

    @Override
    protected final int run(StoreClient client) throws Exception {
      NodeChange change = change(client);
      if (isJson()) {
        print(json(change));
      } else {
        print(done());
        print(
            "nodes: "
                + change.nodes().stream()
                    .map(NodeChangeCommand::show)
                    .collect(Collectors.joining(", ")));
      }
      return ExitCode.OK;
    }

    /** Asks for the same change until it is done; says on standard error what it waits for. */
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
        } catch (UnavailableException | OutcomeUnknownException lostSight) {
          // A change goes on after an election. One that never began is reported at once.
          if (!begun) {
            throw lostSight;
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

    private static String show(ClusterNode node) {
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

  /** The addresses of a new node. */
  static final class AddressOptions {
    @Option(
        names = "--api",
        required = true,
        paramLabel = "HOST:PORT",
        description = "The node's API address, for clients and peers.")
    private String api = "";

    @Option(
        names = "--raft",
        required = true,
        paramLabel = "HOST:PORT",
        description = "The node's Raft address, for peers.")
    private String raft = "";

    ClusterNode node(String id, boolean learner) {
      return new ClusterNode(id, api, raft, learner);
    }
  }
}
