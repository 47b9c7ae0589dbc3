// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle;

import dev.stele.server.port.NodeAddress;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Which member a node without data is, if it knows only its address, as with etcd's flags. {@link
 * Founding} then decides whether it founds, joins or rejoins.
 *
 * @param raft the node's own Raft address
 * @param rosters from the peers that it has asked
 */
public record MemberIdentity(String raft, List<Roster> rosters) {
  /**
   * The members as one peer knows them; none if it did not respond.
   *
   * @param repairs whether its cluster takes back a member that has lost its data
   */
  public record Roster(List<Entry> members, boolean repairs) {}

  /**
   * @param pending whether it was added, but is not in the Raft configuration yet
   */
  public record Entry(NodeAddress node, boolean pending, boolean started) {}

  /** What the rosters show. */
  public sealed interface Verdict {}

  /** The node is a new member, which the leader will add beside {@code peers}. */
  public record Added(String id, List<NodeAddress> peers) implements Verdict {}

  /** The node is a late founder or, if it has {@code started} before, has lost its data. */
  public record Listed(String id, List<NodeAddress> nodes, boolean started) implements Verdict {}

  /** Why the node takes no id from its peers. */
  public enum Unlisted implements Verdict {
    /** It derives the ids of all founders from their shared token. */
    FOUNDER,
    /** It takes a random id, so that members that once joined it do not take it for their peer. */
    SOLE_FOUNDER,
    NO_RESPONSE,
    NOT_ADDED,
    /** It has run before, and its cluster cannot take it back. */
    IRREPARABLE
  }

  /** For a node that is configured to bootstrap a cluster of {@code founders} members. */
  public Verdict founding(int founders) {
    if (hasStarted()) {
      return listed();
    }
    return founders == 1 ? Unlisted.SOLE_FOUNDER : Unlisted.FOUNDER;
  }

  /** For a node that is configured to join an existing cluster. */
  public Verdict joining() {
    Set<String> inRaft = ids(entry -> !entry.pending());
    Set<String> added = ids(entry -> !inRaft.contains(entry.node().id()));
    if (added.size() == 1) {
      String id = added.iterator().next();
      return new Added(id, nodesBeside(entry -> entry.node().id().equals(id)));
    }
    if (added.isEmpty() && inRaft.size() == 1) {
      return listed();
    }
    return rosters.stream().allMatch(roster -> roster.members().isEmpty())
        ? Unlisted.NO_RESPONSE
        : Unlisted.NOT_ADDED;
  }

  /** Whether a peer has a member at this address. */
  public boolean isKnown() {
    return !ids(entry -> true).isEmpty();
  }

  /**
   * Whether an id that the node derived while no peer responded is wrong. Silence proves nothing.
   */
  public boolean contradicts(String guess) {
    return isKnown() && !ids(entry -> true).contains(guess);
  }

  private boolean hasStarted() {
    return !ids(Entry::started).isEmpty();
  }

  private Verdict listed() {
    boolean started = hasStarted();
    if (started && rosters.stream().noneMatch(Roster::repairs)) {
      return Unlisted.IRREPARABLE;
    }
    Predicate<Entry> isSelf =
        entry -> isOwn(entry) && !entry.pending() && entry.started() == started;
    return new Listed(ids(isSelf).iterator().next(), nodesBeside(isSelf), started);
  }

  /** The Raft configuration of the first peer that has such an entry. */
  private List<NodeAddress> nodesBeside(Predicate<Entry> wanted) {
    return rosters.stream()
        .filter(roster -> roster.members().stream().anyMatch(wanted))
        .limit(1)
        .flatMap(roster -> roster.members().stream())
        .filter(entry -> !entry.pending())
        .map(Entry::node)
        .toList();
  }

  private Set<String> ids(Predicate<Entry> wanted) {
    return rosters.stream()
        .flatMap(roster -> roster.members().stream())
        .filter(entry -> isOwn(entry) && wanted.test(entry))
        .map(entry -> entry.node().id())
        .collect(Collectors.toCollection(LinkedHashSet::new));
  }

  private boolean isOwn(Entry entry) {
    return entry.node().raft().equals(raft);
  }
}
