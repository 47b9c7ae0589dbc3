// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.cluster;

import dev.stele.cli.Durations;
import dev.stele.cli.StoreCommand;
import dev.stele.cli.StoreOptions;
import dev.stele.cli.Target;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.Table;
import dev.stele.client.ClusterStatus;
import dev.stele.client.NodeStatus;
import dev.stele.client.ResponseInfo;
import dev.stele.client.StoreClient;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele cluster status}. */
@Command(
    name = "status",
    header = "Show the leader and the state of each node.",
    description = {
      "The first reachable node with data responds, even without a quorum; 'stele cluster health' fails then. An unreachable"
          + " node is shown as unhealthy, with the cause.",
      "Each hash is of that node's current state, so nodes at different log indexes"
          + " differ. 'stele hash' compares them at one index.",
      "Relays and alarms are listed below the table; docs/operations/monitor.md explains each alarm."
    },
    footer = {"  stele cluster status", "  stele cluster status -o json | jq -r .leader"})
public final class StatusCommand extends StoreCommand {
  private List<Supplier<StoreClient>> eachNode = List.of();

  @Override
  protected StoreClient open(StoreOptions options) {
    Target target = options.reusableTarget(terminal());
    eachNode =
        target.nodes().stream()
            .<Supplier<StoreClient>>map(node -> () -> options.open(terminal(), target.only(node)))
            .toList();
    return options.open(terminal(), target);
  }

  @Override
  protected int run(StoreClient client) throws Exception {
    ClusterStatus first = await(client.cluster().status());
    ClusterStatus status =
        hasData(first) || eachNode.size() == 1 ? first : fromNodeWithData().orElse(first);
    if (!hasData(status)) {
      warnInText(
          "node "
              + status.info().member()
              + " knows no cluster yet. Other nodes may have data: see 'stele doctor'");
    }
    return show(json(status), () -> printTable(status));
  }

  private static boolean hasData(ClusterStatus status) {
    return !status.info().clusterId().isEmpty();
  }

  /** A node that has lost its disk lists only itself, at revision 0, as if everything were gone. */
  private Optional<ClusterStatus> fromNodeWithData() {
    List<StoreClient> clients = new ArrayList<>();
    try {
      eachNode.forEach(node -> clients.add(node.get()));
      // All at once, so that nodes that are down share one timeout.
      List<CompletableFuture<Optional<ClusterStatus>>> responses =
          clients.stream()
              .map(node ->
                  node.cluster().status().handle((status, failure) -> Optional.ofNullable(status)))
              .toList();
      return responses.stream()
          .flatMap(response -> response.join().stream())
          .filter(StatusCommand::hasData)
          .findFirst();
    } finally {
      clients.forEach(StoreClient::close);
    }
  }

  private ObjectNode json(ClusterStatus status) {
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
    addNodes(document.putArray("nodes"), status.nodes());
    if (!status.relays().isEmpty()) {
      ArrayNode relays = document.putArray("relays");
      addNodes(relays, status.relays());
      relays.forEach(relay ->
          ((ObjectNode) relay)
              .put("role", "RELAY")
              .put("endpoint", relay.path("client").asString(""))
              .remove("peer"));
    }
    return context() == null ? document : document.put("context", context());
  }

  private static void addNodes(ArrayNode nodes, List<NodeStatus> all) {
    for (NodeStatus node : all) {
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
      listeners(node).forEach(each::put);
      ArrayNode alarms = each.putArray("alarms");
      node.alarms()
          .forEach(
              alarm -> alarms.addObject().put("name", alarm.name()).put("detail", alarm.detail()));
      if (!node.detail().isEmpty()) {
        each.put("detail", node.detail());
      }
    }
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
    print(table);
    printListeners(status);
    printRelays(status.relays());
    printAlarms(status);
  }

  private void printRelays(List<NodeStatus> relays) {
    if (relays.isEmpty()) {
      return;
    }
    Table table = new Table("RELAY", "CLIENT", "HEALTHY", "APPLIED", "REVISION", "LAG", "VERSION");
    for (NodeStatus relay : relays) {
      String health = relay.healthy() ? "yes" : "no: " + relay.detail();
      if (hasAnswered(relay)) {
        table.row(
            relay.id(),
            relay.client(),
            health,
            relay.applied(),
            relay.revision(),
            relay.lagEntries(),
            relay.version());
      } else {
        table.row(relay.id(), relay.client(), health, "-", "-", "-", "-");
      }
    }
    print("");
    print(table);
  }

  /** The optional listeners that are on, by name. */
  private static Map<String, String> listeners(NodeStatus node) {
    Map<String, String> listeners = new TreeMap<>(Map.of("etcd", node.etcd(), "web", node.web()));
    listeners.values().removeIf(String::isEmpty);
    return listeners;
  }

  /** Below the table, whose columns scripts may depend on. */
  private void printListeners(ClusterStatus status) {
    Map<String, String> lines = new TreeMap<>();
    for (NodeStatus node : status.nodes()) {
      listeners(node)
          .forEach((name, address) ->
              lines.merge(name, node.id() + " " + address, (some, next) -> some + ", " + next));
    }
    lines.forEach((name, addresses) -> print(name + " listeners: " + addresses));
  }

  /** For a node that has not responded, only the addresses are known. */
  private static boolean hasAnswered(NodeStatus node) {
    return !node.version().isEmpty();
  }

  private void printAlarms(ClusterStatus status) {
    for (NodeStatus node :
        Stream.concat(status.nodes().stream(), status.relays().stream()).toList()) {
      node.alarms()
          .forEach(alarm ->
              print("alarm %s at %s: %s".formatted(alarm.name(), node.id(), alarm.detail())));
    }
  }

  private void printHeading(ClusterStatus status) {
    if (context() != null) {
      print("context " + context());
    }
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
  }

  /** Bytes in a unit that fits a table. */
  public static String size(long bytes) {
    if (bytes < 1 << 10) {
      return bytes + " B";
    }
    return bytes < 1 << 20 ? (bytes >> 10) + " KiB" : (bytes >> 20) + " MiB";
  }
}
