// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle;

import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.lifecycle.MembershipPlan.Situation;
import dev.stele.server.lifecycle.MoveRules.Instance;
import dev.stele.server.port.Membership.Repair;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.RaftIds;
import java.util.List;
import java.util.Optional;

/**
 * When a node may set its data aside, and when a leader repairs it. The leader's side has no state:
 * what is left to do follows from the configuration, so the next leader continues. {@link
 * MembershipPlan} has the steps.
 */
public final class RepairRules {
  private RepairRules() {}

  /** At the node: why it must keep its data, whatever the leader says. */
  public static Optional<String> ownObjection(
      LifecycleSettings settings, SetAsideReason reason, List<KeptData> kept) {
    if (!settings.rejoinsEmpty()) {
      return Optional.of("cluster.rejoin is off");
    }
    return reason.requested() || kept.isEmpty()
        ? Optional.empty()
        : Optional.of(
            "its data was damaged before, so the disk may be failing. Check the disk, and move "
                + kept.get(0).directory()
                + " away");
  }

  /**
   * At the leader: why it repairs no node.
   *
   * @param chosen whether an operator has chosen the node. In a dispute, a repair decides for the
   *     leader's state
   */
  public static Optional<String> obstacle(int featureLevel, boolean disputed, boolean chosen) {
    if (featureLevel < FeatureLevels.INCARNATIONS) {
      return Optional.of(
          "the cluster is at feature level "
              + featureLevel
              + ", but a node can rejoin only from level "
              + FeatureLevels.INCARNATIONS
              + " on. Remove what holds the level back (see `stele cluster status`), or replace the"
              + " node under a new id");
    }
    return disputed && !chosen
        ? Optional.of(
            "the cluster is DISPUTED, so an operator must choose a state. Make the node with that"
                + " state the leader, and run `stele cluster rejoin` on the others, first on any that"
                + " has lost its data (docs/operations/corruption.md)")
        : Optional.empty();
  }

  /**
   * At the leader: why it cannot repair {@code node} yet. Until the other voters with data are a
   * quorum, the next election depends on the return of that node's old disk.
   */
  public static Optional<String> missingQuorum(String node, Situation now) {
    List<NodeAddress> voters = now.members().voters();
    boolean votes = voters.stream().anyMatch(it -> it.id().equals(node));
    return !votes || 2 * now.votesWithout(node) > voters.size()
        ? Optional.empty()
        : Optional.of(
            "too few other voters respond and have data. "
                + now.adviceWithout(node)
                + ". Do not restart the leader meanwhile");
  }

  /**
   * At the leader: why {@code claimant}, which has no data, cannot have its member's place at its
   * own addresses.
   *
   * @param atOld what responds at the addresses that the leader has for that member
   */
  public static Optional<String> objectionElsewhere(
      Instance claimant, Optional<Instance> atOld, Situation now) {
    NodeAddress at = claimant.address();
    // Both addresses may lead to one process, as when a name replaces an IP address.
    Optional<NodeAddress> rival = atOld.map(Instance::address).filter(it -> !it.equals(at));
    if (rival.isPresent()) {
      return Optional.of(stillRuns(rival.get()));
    }
    Repair repair = new Repair(at.id(), RaftIds.incarnation(claimant.raftId()));
    return MembershipPlan.next(repair, at, now) instanceof MembershipPlan.Refuse refuse
        ? Optional.of(refuse.refusal().message())
        : Optional.empty();
  }

  static String stillRuns(NodeAddress member) {
    return "%s still runs at another address, %s. Stop that process, or give the new one another node.id"
        .formatted(member.id(), member.api());
  }

  /**
   * At the leader: why the quorum needs the data of {@code node}. If it does not, the leader must
   * still confirm its quorum before it consents.
   *
   * @param busy whether a membership change or the repair of another node is in progress
   */
  public static Optional<String> objection(String node, Situation now, boolean busy) {
    if (!now.members().lists(node)) {
      return Optional.of(node + " is not in the cluster");
    }
    if (busy) {
      return Optional.of("another repair or membership change is in progress");
    }
    List<NodeAddress> voters = now.members().voters();
    long others = now.votesWithout(node);
    return 2 * others > voters.size()
        ? Optional.empty()
        : Optional.of(
            "without "
                + node
                + ", only "
                + others
                + " of "
                + voters.size()
                + " voters respond and have data, which is no quorum. Start, rejoin or add other"
                + " voters first, and let them catch up, or see"
                + " docs/operations/disaster-recovery.md");
  }
}
