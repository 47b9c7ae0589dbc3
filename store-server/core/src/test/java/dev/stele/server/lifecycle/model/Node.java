// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle.model;

import dev.stele.server.lifecycle.MoveRules;
import dev.stele.server.lifecycle.State;
import org.jspecify.annotations.Nullable;

/**
 * The machine at one address.
 *
 * @param state null while the node is down
 */
record Node(Setup setup, Disk disk, @Nullable State state, boolean leads, Around around) {
  /**
   * The node's configuration and release.
   *
   * @param installed false for a machine that an operator may add
   * @param founders the addresses 0 to this; 1 for a node that lists only itself
   * @param joins whether it starts with {@code cluster.join}
   * @param renamed whether it has taken a new id, as {@code --force-new-cluster} makes it
   * @param isOld whether it runs release 0.5.0
   */
  record Setup(boolean installed, int founders, boolean joins, boolean renamed, boolean isOld) {
    Setup joining() {
      return new Setup(true, founders, true, false, isOld);
    }
  }

  /** A membership change that an operator repeats until it is done. */
  enum Wish {
    NONE,
    ADD,
    REMOVE
  }

  /** Where a node runs. It moves at most once. */
  enum Site {
    FIRST,
    /** Only its own settings have the new address. */
    MOVED,
    /** All nodes' settings have it. */
    PUBLISHED,
    /** Only its own settings will ever have it. */
    RESCHEDULED
  }

  /**
   * What surrounds the node.
   *
   * @param shelf a missing volume, which will return while the node runs or is down
   * @param dataIds how many data directories this address has had
   */
  record Around(boolean isolated, Wish wish, @Nullable Disk shelf, int dataIds, Site site) {
    static final Around QUIET = new Around(false, Wish.NONE, null, 0, Site.FIRST);

    Around at(Site now) {
      return new Around(isolated, wish, shelf, dataIds, now);
    }

    Around isolated(boolean now) {
      return new Around(now, wish, shelf, dataIds, site);
    }

    Around with(Wish now) {
      return new Around(isolated, now, shelf, dataIds, site);
    }

    Around shelved(@Nullable Disk disk) {
      return new Around(isolated, wish, disk, dataIds, site);
    }

    Around nextDataId() {
      return new Around(isolated, wish, shelf, dataIds + 1, site);
    }
  }

  Disk.Markers markers() {
    return disk.markers();
  }

  Disk.Raft raft() {
    return disk.raft();
  }

  @Nullable Log log() {
    return disk.raft().log();
  }

  boolean isOpen() {
    return state != null && !(state instanceof State.Closed);
  }

  /** Whether its log has another address for it than its settings. */
  boolean hasMoved(int self) {
    return around.site() != Site.FIRST
        && log() != null
        && log().config.at(self).isListed()
        && !log().config.at(self).moved();
  }

  MoveRules.Instance instance(int self, boolean moved) {
    return new MoveRules.Instance(
        Config.raftId(self, disk.incarnation()),
        moved ? Config.newAddress(self) : Config.address(self),
        log() == null ? -1 : log().length);
  }

  boolean isReachable() {
    return isOpen() && !around.isolated();
  }

  Node with(Setup now) {
    return new Node(now, disk, state, leads, around);
  }

  Node with(Disk.Markers now) {
    return new Node(setup, new Disk(now, raft()), state, leads, around);
  }

  Node with(Disk.Raft now) {
    return new Node(setup, new Disk(markers(), now), state, leads, around);
  }

  Node with(State now) {
    return new Node(setup, disk, now, leads, around);
  }

  Node with(Around now) {
    return new Node(setup, disk, state, leads, now);
  }

  Node leading(boolean now) {
    return new Node(setup, disk, state, now, around);
  }

  /** Stopped, and with this disk. */
  Node down(Disk now) {
    return new Node(setup, now, null, false, around);
  }

  @Override
  public String toString() {
    Log log = log();
    return (state == null ? "down" : state.getClass().getSimpleName())
        + (state == null ? "" : state.damage().map(it -> " " + it.kind()).orElse(""))
        + (leads ? ", leads" : "")
        + (markers().reincarnated() ? ", incarnation " + disk.incarnation() : "")
        + (log == null
            ? ""
            : ", cluster "
                + log.history.cluster()
                + "."
                + log.history.group()
                + " with "
                + raft().commit()
                + " of "
                + log.length
                + " entries committed");
  }
}
