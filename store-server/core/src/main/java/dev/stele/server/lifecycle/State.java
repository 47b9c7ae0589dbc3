// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle;

import dev.stele.server.port.Alarm;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Where a node is in its life. What it serves, its readiness and its alarms follow from this. */
public sealed interface State {
  /** Why the node is not ready; empty if nothing in its lifecycle prevents that. */
  Optional<String> obstacle();

  /** The alarm of this state, whose text is the {@link #obstacle}. */
  default Optional<Alarm> alarm() {
    return Optional.empty();
  }

  /** Whether the node accepts and makes Raft connections, and so votes and stores entries. */
  default boolean usesRaft() {
    return true;
  }

  /** Whether the node opens its etcd listeners. */
  default boolean admitsClients() {
    return true;
  }

  /** Whether the node waits for a leader to add it. */
  default boolean isNewcomer() {
    return false;
  }

  /** Whether the leader should put this incarnation in the place of the one that it lists. */
  default boolean awaitsRepair() {
    return false;
  }

  /** Whether the node has no data, and the leader has confirmed that the node is not a member. */
  default boolean isNonMember() {
    return false;
  }

  /** The peers whose answer a node without data needs before it may form a cluster, by id. */
  default List<String> awaitedFounders() {
    return List.of();
  }

  default Optional<Damage> damage() {
    return Optional.empty();
  }

  /** The store, Raft and the listeners are closed, or about to be. */
  sealed interface Closed extends State {}

  /**
   * The node reads its data directory.
   *
   * @param damage found since the node's start, which it may have been unable to save
   */
  record Starting(@Override Optional<Damage> damage) implements Closed {
    @Override
    public Optional<String> obstacle() {
      return Optional.of("is restarting");
    }
  }

  /**
   * The node has no data, and asks its peers whether it has run before.
   *
   * @param witness the first peer that has shown a cluster's data
   * @param repairObstacle see {@link Event.Called}; null until a leader has called
   * @param missing the peers without a usable answer. A refusal stays until that peer answers
   * @param hasMajority whether a majority of the founders was empty in the last survey
   * @param waitedMillis for how long the situation has been the same, up to {@link
   *     Founding#GRACE_MILLIS}
   */
  record Surveying(
      boolean joins,
      @Nullable String witness,
      @Nullable String repairObstacle,
      SortedMap<String, SurveyAnswer> missing,
      boolean hasMajority,
      long waitedMillis)
      implements State {
    boolean isRefused() {
      return missing.values().stream().anyMatch(SurveyAnswer.Refuses.class::isInstance);
    }

    @Override
    public List<String> awaitedFounders() {
      return joins || witness != null ? List.of() : List.copyOf(missing.keySet());
    }

    @Override
    public Optional<String> obstacle() {
      String peers =
          missing.entrySet().stream()
              .map(peer -> ". " + peer.getKey() + describe(peer.getValue()))
              .collect(Collectors.joining());
      // The leader that named the obstacle may be gone, which only the peers' errors show.
      String cause =
          repairObstacle == null || repairObstacle.isEmpty()
              ? "this node has no data, and " + waitsFor()
              : "this node has lost its data, and " + repairObstacle;
      return Optional.of(cause + peers + advice());
    }

    private String waitsFor() {
      if (witness != null) {
        return "needs more of its peers to tell whether it has run before. "
            + witness
            + " has the cluster's data";
      }
      if (joins) {
        return "waits for a leader to add or repair it, because cluster.join is true. To replace a"
            + " member at a new address, it needs a running member in cluster.nodes";
      }
      if (isRefused()) {
        return "founds no cluster while a peer that may have one refuses it";
      }
      return missing.isEmpty()
          ? "needs more of its peers to found a cluster or to find one"
          : "waits for "
              + String.join(", ", awaitedFounders())
              + " before it forms a cluster, because a node that does not respond may have an"
              + " existing cluster's data";
    }

    private String advice() {
      if (witness != null) {
        return ". If a quorum is lost, see docs/operations/disaster-recovery.md";
      }
      if (isRefused()) {
        return ". Correct the cluster's name, secret or certificates, or add this node to that peer's"
            + " cluster (docs/operations/change-the-cluster.md#a-node-has-lost-its-data)";
      }
      return awaitedFounders().isEmpty()
          ? ""
          : ". Start all nodes, or correct their addresses in cluster.nodes. With etcd's flags,"
              + " a correction of --initial-cluster needs a new --data-dir"
              + " (docs/operations/troubleshoot.md#a-new-cluster-does-not-form)";
    }

    private static String describe(SurveyAnswer answer) {
      return switch (answer) {
        case SurveyAnswer.Refuses(String why) -> " refuses: " + why;
        case SurveyAnswer.Silent(String why) -> " does not respond: " + why;
        case SurveyAnswer.Empty _, SurveyAnswer.HasData _ ->
            throw new IllegalArgumentException(
                "a peer that has answered is not missing: " + answer);
      };
    }

    /** Not at once: the last founder of every new cluster finds that it exists. */
    @Override
    public Optional<Alarm> alarm() {
      return Optional.of(Alarm.REJOINING)
          .filter(any -> (witness != null || isRefused()) && waitedMillis >= Founding.GRACE_MILLIS);
    }

    @Override
    public boolean usesRaft() {
      return false;
    }

    @Override
    public boolean admitsClients() {
      return false;
    }

    @Override
    public boolean isNewcomer() {
      return joins;
    }
  }

  /** The node has found its place, and saves that before it acts on it. */
  record Confirming(Belonging belonging) implements State {
    @Override
    public Optional<String> obstacle() {
      return Optional.of("is saving its membership");
    }

    @Override
    public boolean usesRaft() {
      return belonging == Belonging.ADDED;
    }

    @Override
    public boolean isNewcomer() {
      return belonging == Belonging.NEWCOMER;
    }
  }

  /** A leader is adding the node, which has not run before. */
  record Joining() implements State {
    @Override
    public Optional<String> obstacle() {
      return Optional.of("is being added to the cluster");
    }

    @Override
    public boolean isNewcomer() {
      return true;
    }
  }

  /**
   * The node has lost its data, and is a new incarnation that does not have its old place yet.
   *
   * @param added whether the configuration has this incarnation
   * @param enabled whether {@code cluster.rejoin} allows the repair
   * @param repairObstacle see {@link Event.Called}; null unless a leader has called recently
   * @param isUnlisted whether that obstacle is {@link Event.NotMember}
   */
  record Rejoining(
      boolean added,
      boolean enabled,
      boolean follows,
      @Nullable String repairObstacle,
      boolean isUnlisted,
      long callAgeMillis)
      implements State {
    Rejoining called(String obstacle) {
      return new Rejoining(added, enabled, follows, obstacle, false, 0);
    }

    Rejoining unlisted() {
      String obstacle =
          "this node is not a member, as the leader confirms. A new node needs `stele cluster add`,"
              + " and with etcd's flags a new peer URL needs `etcdctl member update`";
      return new Rejoining(added, enabled, follows, obstacle, true, 0);
    }

    @Override
    public boolean isNonMember() {
      return !added && !follows && isUnlisted;
    }

    @Override
    public Optional<String> obstacle() {
      if (isNonMember()) {
        return Optional.ofNullable(repairObstacle);
      }
      // A leader calls every silent member, so a node that gets no call may never have been one.
      return Optional.of(
          added || follows || repairObstacle != null
              ? "this node has lost its data, and " + progress()
              : "this node is not a member, or has lost its data. A new node needs `stele cluster"
                  + " add`, and with etcd's flags a new peer URL needs `etcdctl member update`. For a member: "
                  + progress());
    }

    private String progress() {
      if (!added && !enabled) {
        return "cluster.rejoin is off. Change that setting, or replace the node under a new id";
      }
      if (follows) {
        return "is catching up";
      }
      if (repairObstacle == null) {
        return "it waits for a leader to repair it. That needs a quorum of the other voters: if they"
            + " are lost, see docs/operations/disaster-recovery.md. At a new address, it also needs"
            + " a running member in cluster.nodes";
      }
      return repairObstacle.isEmpty() ? "the leader is repairing it" : repairObstacle;
    }

    @Override
    public Optional<Alarm> alarm() {
      return Optional.of(Alarm.REJOINING);
    }

    @Override
    public boolean admitsClients() {
      return false;
    }

    @Override
    public boolean isNewcomer() {
      return !added;
    }

    @Override
    public boolean awaitsRepair() {
      return !added && enabled;
    }
  }

  /** The node has a restored store, whose first leader has yet to begin its epoch. */
  record Restored() implements State {
    @Override
    public Optional<String> obstacle() {
      return Optional.of(
          "the restored cluster is still being formed, which needs a quorum of the restored nodes. If they are running, correct the addresses in their cluster.nodes and restart them");
    }
  }

  /**
   * The node is a member, but has not seen its final place in a committed configuration since it
   * opened.
   *
   * @param promoting whether it is a learner that is being added as a voter
   */
  record Syncing(boolean promoting) implements State {
    @Override
    public Optional<String> obstacle() {
      return Optional.of(
          promoting
              ? "is still a learner. If its addition has failed, repeat `stele cluster add`"
              : "is waiting for the cluster's configuration to be committed");
    }
  }

  /** The node has its place in the committed configuration. */
  record Serving() implements State {
    @Override
    public Optional<String> obstacle() {
      return Optional.empty();
    }
  }

  /** The node serves nothing, because of its {@link Damage}. */
  sealed interface Unfit extends State {
    Damage reason();

    @Override
    default Optional<Damage> damage() {
      return Optional.of(reason());
    }

    @Override
    default Optional<String> obstacle() {
      return Optional.of(reason().cause());
    }

    @Override
    default Optional<Alarm> alarm() {
      return Optional.of(Alarm.CORRUPT);
    }
  }

  /** The node's state is wrong. It still votes and stores the log, because a quorum may need it. */
  record Damaged(@Override Damage reason) implements Unfit {}

  /** The node's log is of another history than its cluster's. No leader may overwrite it. */
  record Quarantined(@Override Damage reason) implements Unfit {
    @Override
    public boolean usesRaft() {
      return false;
    }
  }

  /**
   * The node has closed, and asks whether the quorum can do without its data. So of several nodes
   * that do this at once, the last one to close is refused if the quorum needs it.
   *
   * @param canOpen whether the node could run on its data
   */
  record SettingAside(SetAsideReason reason, @Override Optional<Damage> damage, boolean canOpen)
      implements Closed {
    @Override
    public Optional<String> obstacle() {
      return Optional.of("is setting its data aside, in order to rejoin");
    }
  }

  /** The server is a relay. It has no vote, and replaces damaged data by itself. */
  record Relaying(@Override Optional<Damage> damage) implements State {
    @Override
    public Optional<String> obstacle() {
      return damage.map(Damage::cause);
    }

    @Override
    public Optional<Alarm> alarm() {
      return damage.map(any -> Alarm.CORRUPT);
    }
  }

  /** The cluster has removed the node, which never starts on this data again. */
  record Removed() implements Closed {
    @Override
    public Optional<String> obstacle() {
      return Optional.of("was removed from the cluster");
    }
  }

  /** The node has ended. */
  record Stopped() implements Closed {
    @Override
    public Optional<String> obstacle() {
      return Optional.of("is stopping");
    }
  }
}
