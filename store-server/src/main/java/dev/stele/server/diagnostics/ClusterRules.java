// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.diagnostics;

import dev.stele.proto.v1.ClusterNode;
import dev.stele.proto.v1.MissingNode;
import dev.stele.proto.v1.NodeAlarm;
import dev.stele.proto.v1.NodeSetting;
import dev.stele.proto.v1.NodeStatus;
import dev.stele.server.request.LeaderLink;
import java.time.Duration;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** The rules that compare nodes. */
final class ClusterRules {
  private static final int ELECTIONS_MAX = 3;
  private static final int LAG_MAX_ENTRIES = 1_000;

  /** Under load, a node can be many entries behind for a moment. */
  private static final long LAG_MAX_MILLIS = 5_000;

  private static final long SKEW_MAX_MILLIS = 1_000;
  private static final Duration BACKUP_MAX_AGE = Duration.ofHours(26);

  /** How a failed handshake and the readiness check report an expired certificate. */
  private static final Pattern EXPIRED = Pattern.compile("the certificate of .+ expired at ");

  private static final List<String> SILENCING_ALARMS =
      List.of("CORRUPT", "REJOINING", "STALLED", "FOREIGN_PEER", "COPIED_NODE");

  private final List<Inspection> nodes;
  private final List<ClusterNode> members;
  private final Observations found;

  ClusterRules(List<Inspection> nodes, List<ClusterNode> members, Observations found) {
    this.nodes = nodes;
    this.members = members;
    this.found = found;
  }

  void check(Map<String, String> failures) {
    members.forEach(
        member -> reachability(member, failures.getOrDefault(member.getId(), "did not answer")));
    List<ClusterNode> voters = members.stream().filter(member -> !member.getLearner()).toList();
    leadership(voters);
    nodes.forEach(this::lag);
    nodes.forEach(node -> node.response().getRelaysList().forEach(this::relay));
    clocks();
    backups();
    settings();
    difference(nodes, node -> node.status().getVersion())
        .ifPresent(text -> found.add(Problem.VERSIONS_DIFFER, text));
    if (!voters.isEmpty() && voters.size() % 2 == 0) {
      found.add(
          Problem.EVEN_VOTERS,
          voters.size() + " voters tolerate no more failures than " + (voters.size() - 1));
    }
  }

  private boolean isInspected(ClusterNode member) {
    return nodes.stream().anyMatch(node -> node.id().equals(member.getId()));
  }

  private boolean isRunning(ClusterNode member) {
    return isInspected(member) || nodes.stream().anyMatch(node -> node.reaches(member.getId()));
  }

  private void reachability(ClusterNode member, String failure) {
    String id = member.getId();
    if (EXPIRED.matcher(failure).find()) {
      // It also explains why the peers cannot call the node.
      found.add(Problem.CERTIFICATE_EXPIRED, id + ": " + failure, id);
      return;
    }
    if (!isRunning(member)) {
      found.add(Problem.NODE_DOWN, id + ": " + failure + ", and no responding node reaches it", id);
      raftSilence(member, (_, evidence) -> found.add(Problem.NODE_DOWN, evidence));
      return;
    }
    if (!hasLeftRaft(id)) {
      raftSilence(member, (leader, evidence) -> found.add(Problem.LINK_DOWN, evidence, leader, id));
    }
    if (!isInspected(member)) {
      found.add(Problem.NOT_INSPECTED, id + ": " + failure, id);
    }
    for (Inspection node : nodes) {
      for (MissingNode missing : node.response().getUnreachableList()) {
        if (missing.getId().equals(id) && !isRejectedForLostData(node, missing)) {
          found.add(
              Problem.LINK_DOWN,
              "%s called %s at %s, which %s"
                  .formatted(node.id(), id, member.getClient(), missing.getDetail()),
              node.id(),
              id);
        }
      }
    }
  }

  /** Passes on the leader's id and its evidence, if it counts this voter as down. */
  private void raftSilence(ClusterNode voter, BiConsumer<String, String> report) {
    for (Inspection leader : nodes) {
      if (leader.missesVoter(voter.getId())) {
        report.accept(
            leader.id(),
            "the leader %s gets no response from the voter %s on its Raft port, %s"
                .formatted(leader.id(), voter.getId(), voter.getPeer()));
      }
    }
  }

  /** Whether an alarm of the node explains its silence better than the network does. */
  private boolean hasLeftRaft(String id) {
    return nodes.stream()
        .filter(node -> node.id().equals(id))
        .flatMap(node -> node.status().getAlarmsList().stream())
        .anyMatch(alarm -> SILENCING_ALARMS.contains(alarm.getName()));
  }

  private void leadership(List<ClusterNode> voters) {
    // A follower that is ready, or cannot call its leader, hears from one, inspected or not.
    boolean hasLeader =
        nodes.stream()
            .map(Inspection::status)
            .anyMatch(status ->
                status.getHealthy()
                    || status.getRole() == NodeStatus.Role.LEADER
                    || status.getDetail().contains(LeaderLink.CANNOT_CALL));
    boolean awaitsFounders =
        !hasLeader && !isFormed() && nodes.stream().anyMatch(Inspection::awaitsFounders);
    if (awaitsFounders) {
      nodes.stream().filter(Inspection::awaitsFounders).forEach(this::awaitedFounders);
    } else if (!hasLeader) {
      quorum(voters);
    }
    for (Inspection node : nodes) {
      boolean explained =
          node.status().getAlarmsList().stream()
              .anyMatch(
                  alarm -> List.of("CORRUPT", "DISPUTED", "STALLED").contains(alarm.getName()));
      if (EXPIRED.matcher(node.status().getDetail()).find()) {
        found.at(node, Problem.CERTIFICATE_EXPIRED, node.status().getDetail());
      } else if (!node.status().getHealthy() && !explained && !awaitsFounders) {
        found.at(
            node, hasLeader ? Problem.NOT_READY : Problem.NO_LEADER, node.status().getDetail());
      }
    }
    long elections =
        nodes.stream()
            .mapToLong(node -> node.value(Measure.ELECTIONS_IN_TEN_MINUTES))
            .max()
            .orElse(0);
    if (elections > ELECTIONS_MAX) {
      found.add(Problem.FREQUENT_ELECTIONS, elections + " elections in the last 10 minutes");
    }
  }

  /** Whether an election has begun at any inspected node. */
  private boolean isFormed() {
    return nodes.stream()
        .anyMatch(node -> node.status().getApplied() > 0 || node.status().getTerm() > 0);
  }

  private void awaitedFounders(Inspection node) {
    found.add(
        Problem.AWAITING_FOUNDERS,
        node.id() + ": " + node.status().getDetail(),
        node.response().getAwaitedFoundersList().toArray(String[]::new));
  }

  private void quorum(List<ClusterNode> voters) {
    int quorum = voters.size() / 2 + 1;
    // The founders of a new cluster that refuse each other have the same alarm.
    boolean isFormed = isFormed();
    List<String> lost =
        voters.stream()
            .map(ClusterNode::getId)
            .filter(id -> isFormed && hasLostItsData(id))
            .toList();
    long running = voters.stream().filter(this::isRunning).count() - lost.size();
    found.add(
        Problem.NO_LEADER,
        "%s of %s voters respond%s, and a quorum is %s"
            .formatted(
                running, voters.size(), lost.isEmpty() ? "" : " and have their data", quorum));
    if (!lost.isEmpty() && voters.size() - lost.size() < quorum) {
      found.advise(
          Problem.NO_LEADER,
          "The quorum is lost, because the data is gone on " + String.join(", ", lost),
          "If their volumes still exist, mount them and restart these nodes. Otherwise only disaster recovery helps: stop a node that has data, and run 'stele snapshot recover' on its directory.",
          "disaster-recovery.md");
    } else if (running < quorum) {
      found.advise(
          Problem.NO_LEADER,
          "No responding node has a leader, because too few voters are up for a quorum",
          "Start the nodes that are down, or restore the network to them. If they are lost permanently, follow docs/operations/disaster-recovery.md.",
          "troubleshoot.md#no-leader");
    }
  }

  private boolean hasLostItsData(String id) {
    return nodes.stream().anyMatch(node -> node.id().equals(id) && node.hasLostItsData());
  }

  /** A node without data and its peers reject each other's Raft ids, over a link that works. */
  private boolean isRejectedForLostData(Inspection caller, MissingNode called) {
    return called.getDetail().contains("INVALID_ARGUMENT")
        && (caller.hasLostItsData() || hasLostItsData(called.getId()));
  }

  private void lag(Inspection node) {
    long entries =
        nodes.stream()
            .mapToLong(leader -> leader.byLabel(Measure.PEER_LAG).getOrDefault(node.id(), 0L))
            .max()
            .orElse(0);
    if (entries > LAG_MAX_ENTRIES
        && node.response().getHeader().getLeaderContactAgeMillis() > LAG_MAX_MILLIS) {
      found.at(node, Problem.REPLICATION_LAG, entries + " log entries behind the leader");
    }
  }

  private void relay(NodeStatus relay) {
    String id = relay.getId();
    if (!relay.getHealthy()) {
      found.add(Problem.RELAY_UNHEALTHY, id + ": " + relay.getDetail(), id);
    }
    for (NodeAlarm alarm : relay.getAlarmsList()) {
      found.add(
          Problem.RELAY_UNHEALTHY,
          "%s is %s entries behind, and raises %s: %s"
              .formatted(id, relay.getLagEntries(), alarm.getName(), alarm.getDetail()),
          id);
    }
  }

  private void clocks() {
    Inspection ahead =
        Collections.max(nodes, Comparator.comparingLong(Inspection::minClockOffsetMillis));
    Inspection behind =
        Collections.min(nodes, Comparator.comparingLong(Inspection::maxClockOffsetMillis));
    long skew = ahead.minClockOffsetMillis() - behind.maxClockOffsetMillis();
    if (skew > SKEW_MAX_MILLIS) {
      found.add(
          Problem.CLOCK_SKEW,
          ahead.id() + " is at least " + skew + " ms ahead of " + behind.id(),
          ahead.id(),
          behind.id());
    }
  }

  /** A cluster that never had a backup may not need one. */
  private void backups() {
    nodes.stream()
        .flatMap(node -> node.byLabel(Measure.BACKUP_AGE_SECONDS).values().stream())
        .map(Duration::ofSeconds)
        .min(Comparator.naturalOrder())
        .filter(age -> age.compareTo(BACKUP_MAX_AGE) > 0)
        .ifPresent(age ->
            found.add(
                Problem.BACKUP_OLD, "the last full backup was " + age.toHours() + " hours ago"));
  }

  private void settings() {
    Set<String> keys = new TreeSet<>();
    nodes.forEach(
        node -> node.response().getSettingsList().forEach(each -> keys.add(each.getKey())));
    for (String key : keys) {
      difference(nodes, node -> setting(node, key))
          .ifPresent(text -> found.add(Problem.SETTINGS_DIFFER, key + " is " + text));
    }
  }

  private static String setting(Inspection node, String key) {
    return node.response().getSettingsList().stream()
        .filter(each -> each.getKey().equals(key))
        .map(NodeSetting::getValue)
        .findAny()
        .orElse("");
  }

  /** Says which nodes have which value, unless they agree. An empty value is unknown. */
  static Optional<String> difference(List<Inspection> nodes, Function<Inspection, String> value) {
    Map<String, String> ids = new LinkedHashMap<>();
    nodes.forEach(
        node -> ids.merge(value.apply(node), node.id(), (some, next) -> some + ", " + next));
    ids.remove("");
    return ids.size() < 2
        ? Optional.empty()
        : Optional.of(
            ids.entrySet().stream()
                .map(each -> each.getKey() + " on " + each.getValue())
                .collect(Collectors.joining(" but ")));
  }
}
