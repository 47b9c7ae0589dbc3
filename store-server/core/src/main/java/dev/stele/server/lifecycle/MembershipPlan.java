// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle;

import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.Membership;
import dev.stele.server.port.Membership.Add;
import dev.stele.server.port.Membership.Change;
import dev.stele.server.port.Membership.Members;
import dev.stele.server.port.Membership.Promote;
import dev.stele.server.port.Membership.Refused;
import dev.stele.server.port.Membership.Remove;
import dev.stele.server.port.Membership.Repair;
import dev.stele.server.port.Membership.Transfer;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.RaftIds;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Decides the next step of a membership change. The step depends only on the cluster's current
 * state, so any leader can continue a change.
 *
 * <p>Consecutive configurations differ by at most one voter. Ratis 3.3.0 requires that: a leader
 * elected between the two entries of a change forgets the older configuration, so the quorums of
 * both must still overlap.
 */
public final class MembershipPlan {
  /** The maximum number of nodes in a cluster, including learners. */
  public static final int MAX_NODES = 9;

  /** A learner may become a voter once it is no further behind than this. */
  static final long CAUGHT_UP_ENTRIES = 1_000;

  private static final String BELOW_LEVEL =
      " below feature level "
          + FeatureLevels.MEMBER_UPDATES
          + ". `stele cluster status` shows what holds the level back";

  private final Situation now;
  private final Members members;

  private MembershipPlan(Situation now) {
    this.now = now;
    this.members = now.members();
  }

  /**
   * The leader's view of the cluster while no change is in progress.
   *
   * @param self the leader
   * @param alive ids of the nodes that responded recently, including the leader
   * @param withData ids of the nodes that are known to have a log, including the leader
   * @param behind the lag of each other node in entries, by id
   * @param gone ids of removed nodes, as far as the leader knows
   * @param raftIds the incarnations in the configuration
   * @param intents of the learners, by id
   */
  public record Situation(
      String self,
      Members members,
      Set<String> alive,
      Set<String> withData,
      Map<String, Long> behind,
      Set<String> gone,
      Set<String> raftIds,
      Map<String, Intent> intents,
      int featureLevel) {
    public boolean hasQuorum() {
      List<NodeAddress> voters = members.voters();
      return 2 * voters.stream().filter(node -> alive.contains(node.id())).count() > voters.size();
    }

    /**
     * Whether the next election could rely on this node. A late founder responds before it has a
     * log, but Ratis ignores its vote until a leader has sent it one.
     */
    public boolean canVote(String id) {
      return alive.contains(id) && withData.contains(id);
    }

    /** How many voters other than {@code id} can vote. */
    public long votesWithout(String id) {
      return members.voters().stream()
          .filter(it -> !it.id().equals(id) && canVote(it.id()))
          .count();
    }

    /** What the operator can do so that more voters other than {@code id} can vote. */
    public String adviceWithout(String id) {
      Map<Boolean, String> byResponse =
          members.voters().stream()
              .map(NodeAddress::id)
              .filter(other -> !other.equals(id) && !canVote(other))
              .collect(Collectors.partitioningBy(alive::contains, Collectors.joining(", ")));
      String empty = byResponse.getOrDefault(true, "");
      String silent = byResponse.getOrDefault(false, "");
      if (empty.isEmpty()) {
        return silent.isEmpty() ? "Add another voter" : "Start " + silent;
      }
      return "Wait for "
          + empty
          + " to catch up"
          + (silent.isEmpty() ? "" : ", or start " + silent);
    }

    /** Whether members can move, and removed ids return. */
    public boolean allowsUpdates() {
      return featureLevel >= FeatureLevels.MEMBER_UPDATES;
    }

    /** Such an id can be added only as a new incarnation, because its old disk may still exist. */
    public boolean wasRemoved(String id) {
      return gone.contains(id) && !members.lists(id);
    }

    public boolean isReturning(String id) {
      return intents.get(id) == Intent.RETURNING;
    }

    /** What the configuration should record for the node that {@code change} adds as a learner. */
    public Intent intent(Change change) {
      if (members.voters().stream().anyMatch(node -> node.id().equals(change.id()))) {
        return Intent.RETURNING;
      }
      boolean votes = change instanceof Add add && !add.learner();
      return intents.getOrDefault(change.id(), votes ? Intent.PROMOTING : Intent.STAYING);
    }
  }

  /** What is to become of a learner. It is ready only once it has its final role. */
  public enum Intent {
    STAYING,
    /** An operator is adding it as a voter. */
    PROMOTING,
    /** It replaces its former self as a voter, so any leader promotes it. */
    RETURNING
  }

  /** What to do now. */
  public sealed interface Step {}

  /** There is nothing left to do. */
  public record Finished() implements Step {}

  /**
   * Write a new configuration.
   *
   * @param newcomer a new node that must be checked first
   */
  public record Configure(
      List<NodeAddress> voters, List<NodeAddress> learners, Optional<NodeAddress> newcomer)
      implements Step {
    /** The ids that were removed before and have not returned, and those that this step removes. */
    public Set<String> removed(Situation before) {
      Set<String> removed = new HashSet<>(before.gone());
      Stream.of(before.members().voters(), before.members().learners())
          .flatMap(List::stream)
          .map(NodeAddress::id)
          .forEach(removed::add);
      Stream.of(voters, learners)
          .flatMap(List::stream)
          .map(NodeAddress::id)
          .forEach(removed::remove);
      return removed;
    }
  }

  /** Write the same configuration, with other addresses for {@code node}. */
  public record Readdress(NodeAddress node) implements Step {}

  /** Transfer leadership first, to one of these nodes, listed in order of preference. */
  public record HandOver(List<String> successors) implements Step {}

  /** Check again shortly. */
  public record Wait(String why, long lagEntries) implements Step {}

  /**
   * Reject the change.
   *
   * @param mayPass whether the reason may be transient
   */
  public record Refuse(Refused refusal, boolean mayPass) implements Step {}

  public static Step next(Change change, Situation now) {
    MembershipPlan plan = new MembershipPlan(now);
    return switch (change) {
      case Add add -> plan.add(add);
      case Promote promote -> plan.promote(promote.id());
      case Remove remove -> plan.remove(remove.id());
      case Repair repair ->
          plan.find(repair.id())
              .map(node -> plan.repair(repair, node))
              .orElseGet(() -> plan.unknown(repair.id()));
      case Membership.Move move -> plan.move(move.node());
      case Transfer transfer -> plan.transfer(transfer);
    };
  }

  /** The next step of a repair whose new incarnation runs {@code at} other addresses. */
  public static Step next(Repair repair, NodeAddress at, Situation now) {
    return new MembershipPlan(now).repair(repair, at);
  }

  private Step add(Add add) {
    NodeAddress node = add.node();
    Optional<NodeAddress> known = find(node.id());
    if (known.isPresent()) {
      if (!known.get().equals(node)) {
        return refuse(
            Reason.ALREADY_EXISTS,
            "id",
            "%s is already in the cluster, at %s and %s"
                .formatted(node.id(), known.get().api(), known.get().raft()));
      }
      if (add.learner() && members.voters().contains(node)) {
        return refuse(Reason.ALREADY_EXISTS, "id", node.id() + " is already a voter");
      }
      if (add.learner() && now.intents().get(node.id()) == Intent.PROMOTING) {
        return refuse(
            Reason.ALREADY_EXISTS,
            "id",
            node.id() + " is already being added as a voter. Promote or remove it");
      }
      return add.learner() ? new Finished() : promote(node.id());
    }
    if (now.wasRemoved(node.id()) && !now.allowsUpdates()) {
      return refuse(
          Reason.ALREADY_EXISTS,
          "id",
          node.id()
              + " was removed from this cluster, and ids cannot be reused"
              + BELOW_LEVEL
              + ", or give the node a new id");
    }
    return addressInUse(node)
        .orElseGet(() ->
            all().size() >= MAX_NODES
                ? refuse(
                    Reason.LIMIT_REACHED,
                    "id",
                    String.format(
                        Locale.ROOT,
                        "the cluster has the maximum of %d nodes. Remove one first",
                        all().size()))
                : new Configure(
                    members.voters(), with(members.learners(), node), Optional.of(node)));
  }

  private Step move(NodeAddress node) {
    Optional<NodeAddress> known = find(node.id());
    if (known.isEmpty()) {
      return unknown(node.id());
    }
    if (known.get().equals(node)) {
      return new Finished();
    }
    return now.allowsUpdates()
        ? addressInUse(node).orElse(new Readdress(node))
        : refuse(Reason.UNSAFE_CHANGE, "id", "a member's addresses cannot change" + BELOW_LEVEL);
  }

  private Optional<Step> addressInUse(NodeAddress node) {
    for (NodeAddress other : all()) {
      for (String address : List.of(other.api(), other.raft())) {
        if (!other.id().equals(node.id())
            && (address.equals(node.api()) || address.equals(node.raft()))) {
          return Optional.of(
              refuse(
                  Reason.ALREADY_EXISTS,
                  address.equals(node.api()) ? "api" : "raft",
                  address + " is already the address of " + other.id()));
        }
      }
    }
    return Optional.empty();
  }

  /**
   * One change both removes the old incarnation and adds the new one as a learner, so that no
   * configuration lacks the node, and any leader can see what is left to do.
   */
  private Step repair(Repair repair, NodeAddress at) {
    String id = repair.id();
    Optional<NodeAddress> node = find(id);
    if (node.isEmpty()) {
      return unknown(id);
    }
    if (now.raftIds().contains(RaftIds.of(id, repair.incarnation()))) {
      return now.isReturning(id) ? promote(id) : new Finished();
    }
    if (!at.equals(node.get())) {
      if (now.alive().contains(id)) {
        return refuse(Reason.ALREADY_EXISTS, "id", RepairRules.stillRuns(node.get()));
      }
      if (move(at) instanceof Refuse refusal) {
        return refusal;
      }
    }
    // A repair that waited instead would block the operator's changes, even after the disk's
    // return.
    Optional<String> missing = RepairRules.missingQuorum(id, now);
    if (missing.isPresent()) {
      return new Refuse(new Refused(Reason.UNSAFE_CHANGE, "id", missing.get()), true);
    }
    return new Configure(
        without(members.voters(), node.get()),
        with(without(members.learners(), node.get()), at),
        Optional.of(at));
  }

  private Step promote(String id) {
    Optional<NodeAddress> node = find(id);
    if (node.isEmpty()) {
      return unknown(id);
    }
    if (members.voters().contains(node.get())) {
      return new Finished();
    }
    long behind = now.behind().getOrDefault(id, Long.MAX_VALUE);
    if (!now.alive().contains(id)) {
      return new Wait(id + " is not responding", 0);
    }
    if (behind > CAUGHT_UP_ENTRIES) {
      return new Wait(id + " is catching up", behind == Long.MAX_VALUE ? 0 : behind);
    }
    return new Configure(
        with(members.voters(), node.get()),
        without(members.learners(), node.get()),
        Optional.empty());
  }

  private Step remove(String id) {
    Optional<NodeAddress> node = find(id);
    if (node.isEmpty()) {
      return now.gone().contains(id) ? new Finished() : unknown(id);
    }
    if (members.learners().contains(node.get())) {
      return new Configure(
          members.voters(), without(members.learners(), node.get()), Optional.empty());
    }
    List<NodeAddress> rest = without(members.voters(), node.get());
    if (rest.isEmpty()) {
      return refuse(
          Reason.UNSAFE_CHANGE,
          "id",
          id + " is the last voter. Add another voter before you remove it");
    }
    List<String> silent =
        rest.stream().map(NodeAddress::id).filter(other -> !now.alive().contains(other)).toList();
    if (2 * silent.size() >= rest.size()) {
      return new Refuse(
          new Refused(
              Reason.UNSAFE_CHANGE,
              "id",
              String.format(
                  Locale.ROOT,
                  "removing %s would lose the quorum: no response from %s, of %d remaining"
                      + " voters. Restart or replace them first",
                  id,
                  String.join(", ", silent),
                  rest.size())),
          true);
    }
    if (2 * now.votesWithout(id) <= rest.size()) {
      return new Refuse(
          new Refused(
              Reason.UNSAFE_CHANGE,
              "id",
              "removing %s could lose the quorum. %s, and try again"
                  .formatted(id, now.adviceWithout(id))),
          true);
    }
    if (id.equals(now.self())) {
      return new HandOver(successors());
    }
    return new Configure(rest, members.learners(), Optional.empty());
  }

  private Step transfer(Transfer transfer) {
    String id = transfer.id();
    Optional<NodeAddress> node = find(id);
    if (node.isEmpty()) {
      return unknown(id);
    }
    if (id.equals(now.self())) {
      return new Finished();
    }
    if (!members.voters().contains(node.get())) {
      return refuse(Reason.UNSAFE_CHANGE, "id", id + " is a learner. Promote it first");
    }
    return now.alive().contains(id)
        ? new HandOver(List.of(id))
        : new Refuse(new Refused(Reason.UNSAFE_CHANGE, "id", id + " is not responding"), true);
  }

  private List<String> successors() {
    return members.voters().stream()
        .map(NodeAddress::id)
        .filter(id -> !id.equals(now.self()) && now.alive().contains(id))
        .sorted(Comparator.comparing((String id) -> now.behind().getOrDefault(id, Long.MAX_VALUE)))
        .toList();
  }

  private List<NodeAddress> all() {
    return Stream.of(members.voters(), members.learners()).flatMap(List::stream).toList();
  }

  private Optional<NodeAddress> find(String id) {
    return all().stream().filter(node -> node.id().equals(id)).findFirst();
  }

  private Step unknown(String id) {
    return refuse(
        Reason.NOT_FOUND,
        "id",
        "%s is not in the cluster, whose nodes are %s"
            .formatted(id, all().stream().map(NodeAddress::id).collect(Collectors.joining(", "))));
  }

  private static Step refuse(Reason reason, String field, String message) {
    return new Refuse(new Refused(reason, field, message), false);
  }

  private static List<NodeAddress> with(List<NodeAddress> nodes, NodeAddress node) {
    List<NodeAddress> more = new ArrayList<>(nodes);
    more.add(node);
    return List.copyOf(more);
  }

  private static List<NodeAddress> without(List<NodeAddress> nodes, NodeAddress node) {
    return nodes.stream().filter(other -> !other.equals(node)).toList();
  }
}
