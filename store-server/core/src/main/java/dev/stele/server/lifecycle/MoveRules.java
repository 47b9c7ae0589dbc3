// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle;

import dev.stele.server.port.Membership;
import dev.stele.server.port.NodeAddress;
import java.util.List;
import java.util.Optional;

/**
 * Tells a node that has moved from a copy of its data directory. Both have the same Raft id, so at
 * most one may take part (decision 088).
 */
public final class MoveRules {
  private MoveRules() {}

  /**
   * A process that runs as a member.
   *
   * @param address from its own settings
   * @param lastIndex of its log
   */
  public record Instance(String raftId, NodeAddress address, long lastIndex) {}

  /**
   * At a node that finds {@code other} at an address that the cluster has for it: whether this one
   * is the copy.
   *
   * @param isArriving whether it has a new address, and has not yet taken part from there
   */
  public static Optional<Damage> beside(Instance own, boolean isArriving, Instance other) {
    boolean isTwin = other.raftId().equals(own.raftId()) && !other.address().equals(own.address());
    boolean yields =
        other.lastIndex() > own.lastIndex() || (other.lastIndex() == own.lastIndex() && isArriving);
    return isTwin && yields
        ? Optional.of(copy("the same node runs at " + other.address().api()))
        : Optional.empty();
  }

  /**
   * At a node whose address is not the one that the cluster has for it.
   *
   * @param committed the index that a peer knows this node to have committed
   */
  public static Optional<Damage> behind(Instance own, long committed) {
    return own.lastIndex() < committed
        ? Optional.of(copy("the same node has stored later entries at another address"))
        : Optional.empty();
  }

  /**
   * What a node at a new address has heard from another member, or from its own old address.
   *
   * @param knowsAddress whether that member calls the node at the new address, or is the node
   *     itself
   */
  public record Witness(String id, boolean hasLeader, boolean knowsAddress) {}

  /**
   * Whether a node at a new address may campaign before a leader has called it. A silent voter may
   * have a quorum with the original, unless an operator has told a peer of the move.
   *
   * @param isEdited false if its settings may always have differed from the log, as behind a proxy
   */
  public static boolean mayCampaign(
      String self, boolean isEdited, List<String> voters, List<Witness> witnesses) {
    if (witnesses.isEmpty() || witnesses.stream().anyMatch(Witness::hasLeader)) {
      return false;
    }
    List<String> heard = witnesses.stream().map(Witness::id).toList();
    boolean heardAll = voters.stream().allMatch(id -> id.equals(self) || heard.contains(id));
    return witnesses.stream().anyMatch(Witness::knowsAddress)
        || (!heard.contains(self) && (heardAll || !isEdited));
  }

  private static Damage copy(String evidence) {
    return new Damage(
        Damage.Kind.OBSOLETE,
        "this data is obsolete: it is a copy, and "
            + evidence
            + ". Stop this process. To move a node, stop it before you copy its directory"
            + " (docs/operations/change-the-cluster.md#change-a-nodes-address)");
  }

  /**
   * At the leader: why it does not record the address of {@code mover}.
   *
   * @param atOld what responds at the address that the leader uses now
   * @param committed the index that the member is known to have committed
   */
  public static Optional<String> objection(
      Instance mover, Optional<Instance> atOld, long committed, MembershipPlan.Situation now) {
    if (!now.raftIds().contains(mover.raftId())) {
      return Optional.of("it is not the incarnation that the cluster has");
    }
    // Both addresses may lead to one process, as when a name replaces an IP address.
    boolean runsElsewhere =
        atOld
            .map(old -> !old.address().equals(mover.address()))
            .orElse(now.alive().contains(mover.address().id()));
    if (runsElsewhere) {
      return Optional.of("the node still runs at its old address");
    }
    if (mover.lastIndex() < committed) {
      return Optional.of("it is a copy that lacks entries which the node has stored");
    }
    return MembershipPlan.next(new Membership.Move(mover.address()), now)
            instanceof MembershipPlan.Refuse refuse
        ? Optional.of(refuse.refusal().message())
        : Optional.empty();
  }
}
