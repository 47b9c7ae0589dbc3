// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.membership;

import dev.stele.server.lifecycle.MoveRules.Instance;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.RaftIds;
import dev.stele.server.port.Witness;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.stream.Stream;

/**
 * What a node says about itself in every {@link Answer}.
 *
 * @param incarnation empty for the node's first incarnation
 * @param clusterId of its store; empty without data, and after a crash before the first flush
 * @param epoch tells two restores of one file apart
 */
public record PeerStatus(
    String member,
    String incarnation,
    String clusterId,
    OptionalLong epoch,
    Phase phase,
    Configuration configuration,
    View view,
    Log log) {

  /**
   * Where the node is in its lifecycle.
   *
   * @param joins it came to join, and no configuration that it knows lists it
   * @param hasRun it has a log entry or a state, or knows that it had one
   * @param awaitsRepair it wants the leader to replace its earlier incarnation
   * @param followsSetAside it has set its data aside with a leader's consent
   */
  public record Phase(
      boolean joins, boolean hasRun, boolean awaitsRepair, boolean followsSetAside) {}

  /** The last committed configuration that the node knows, with voters and learners. */
  public record Configuration(long index, List<String> nodes, List<String> raftIds) {
    public static final Configuration NONE = new Configuration(0, List.of(), List.of());

    /** An unknown configuration omits no node. */
    public boolean omits(String node) {
      return !nodes.isEmpty() && !nodes.contains(node);
    }
  }

  /**
   * How the node sees the cluster.
   *
   * @param address from its own settings; empty at a relay
   * @param addresses where it calls the members of its latest configuration, even if uncommitted
   * @param hasLeader it leads, or has recently heard from a leader
   * @param avoidsRaft it takes no part in Raft
   * @param deniesCaller the permissions that it has applied deny the caller
   */
  public record View(
      Optional<NodeAddress> address,
      List<NodeAddress> addresses,
      boolean hasLeader,
      boolean avoidsRaft,
      boolean deniesCaller) {
    public static final View NONE = new View(Optional.empty(), List.of(), false, false, false);
  }

  /**
   * The node's Raft log.
   *
   * @param process random, and new at each start; 0 if the node reports no process
   * @param voters the number in its latest configuration; 0 during a change
   * @param callerCommitted the last entry that it knows the caller to have committed
   */
  public record Log(
      String clusterId,
      long process,
      int voters,
      LogPosition last,
      LogPosition committed,
      LogPosition callerCommitted) {
    /** Of a relay. Unlike an empty log, it does not end at {@link LogPosition#NONE}. */
    public static final Log NONE =
        new Log("", 0, 0, new LogPosition(0, 0), LogPosition.NONE, new LogPosition(0, 0));

    /**
     * This node's log, for the caller with this Raft id.
     *
     * @throws IllegalStateException if Raft has closed the log
     */
    public static Log of(String clusterId, Witness witness, String caller) {
      // In this order, so that the log reaches what it calls committed.
      LogPosition committed = witness.committed();
      LogPosition acknowledged = witness.committedBy(caller);
      Witness.Participant own = witness.own();
      return new Log(clusterId, own.id(), witness.voters(), own.last(), committed, acknowledged);
    }
  }

  public String raftId() {
    return RaftIds.of(member, incarnation);
  }

  public Instance instance() {
    return new Instance(
        raftId(), view.address().orElse(new NodeAddress("", "", "")), log.last().index());
  }

  /** The address at which the node calls {@code node}. */
  public Optional<NodeAddress> addressOf(String node) {
    return view.addresses().stream().filter(it -> it.id().equals(node)).findAny();
  }

  /** The status with the newest committed configuration. */
  public static Optional<PeerStatus> newest(Stream<PeerStatus> statuses) {
    return statuses
        .filter(it -> !it.configuration().nodes().isEmpty())
        .max(Comparator.comparingLong(it -> it.configuration().index()));
  }
}
