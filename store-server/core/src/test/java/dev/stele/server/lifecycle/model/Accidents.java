// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle.model;

import dev.stele.server.lifecycle.Belonging;
import dev.stele.server.lifecycle.Damage;
import dev.stele.server.lifecycle.Event;
import dev.stele.server.lifecycle.State;
import java.util.List;

/** What happens to the machines, and what their operator does. */
record Accidents(World world) {
  void happen(Step.Kind kind, int at) {
    Node node = world.nodes[at];
    Node.Around around = node.around();
    boolean hasDisk = node.markers().dataId() != 0 && around.shelf() == null;
    if (node.setup().installed() == (kind == Step.Kind.ADD)) {
      return;
    }
    switch (kind) {
      case CRASH -> stop(at);
      case REOPEN -> new DriverModel(world, at).report(new Event.Reopen());
      case REQUEST -> new DriverModel(world, at).request();
      case FAIL_TO_OPEN, REQUEST_WHILE_DOWN -> {
        stop(at);
        new DriverModel(world, at)
            .start(kind == Step.Kind.REQUEST_WHILE_DOWN, kind == Step.Kind.FAIL_TO_OPEN);
      }
      case PARTITION -> world.nodes[at] = node.with(around.isolated(true));
      case WIPE, LATE_MOUNT -> {
        if (hasDisk) {
          world.noteLoss(at);
          world.nodes[at] =
              node.down(Disk.EMPTY)
                  .with(around.shelved(kind == Step.Kind.WIPE ? null : node.disk()));
        }
      }

      case ROLL_BACK -> rollBack(at);
      case MOVE -> move(at);
      case RESCHEDULE -> reschedule(at);
      case DUPLICATE -> duplicate(at);
      case RETURN -> comeBack(at);
      case DAMAGE -> damage(at);
      case ADD, REMOVE -> wish(at, kind == Step.Kind.ADD ? Node.Wish.ADD : Node.Wish.REMOVE);
      case RESTORE_OTHERS -> restore(at, false);
      case FORCE -> restore(at, true);
      default -> throw new IllegalArgumentException(kind + " is no accident");
    }
  }

  /** A graceful stop has no effects, so it equals a crash. */
  private void stop(int at) {
    new DriverModel(world, at).report(new Event.Stop());
    world.nodes[at] = world.nodes[at].down(world.nodes[at].disk());
  }

  /** An old release keeps the cluster below the feature level for moves and returns. */
  private boolean allowsUpdates() {
    return !world.model.scenario.oldPeer();
  }

  private void move(int at) {
    Node node = world.nodes[at];
    if (allowsUpdates() && node.log() != null && node.around().site() == Node.Site.FIRST) {
      world.nodes[at] = node.down(node.disk()).with(node.around().at(Node.Site.MOVED));
    }
  }

  private void reschedule(int at) {
    Node node = world.nodes[at];
    // A node that was added lists only itself, so at a new address it could call nobody.
    if (allowsUpdates()
        && node.setup().founders() > 1
        && node.around().shelf() == null
        && node.around().site() == Node.Site.FIRST) {
      world.noteLoss(at);
      world.nodes[at] = node.down(Disk.EMPTY).with(node.around().at(Node.Site.RESCHEDULED));
    }
  }

  /** The duplicate must never take part, so it needs no place in the world. */
  private void duplicate(int at) {
    boolean runs = world.nodes[at].isOpen() && world.nodes[at].state().usesRaft();
    int leader = runs ? new RaftModel(world).leaderOf(at) : Config.NONE;
    if (leader != Config.NONE
        && world.nodes[leader].log().config.at(at).incarnation()
            == world.nodes[at].disk().incarnation()
        && new LeaderModel(world, leader).acceptsDuplicate(at)) {
      world.violate("a duplicate displaces a running node");
    }
  }

  private void comeBack(int at) {
    Node node = world.nodes[at];
    int leader = new Rules(world).servingLeader();
    if (allowsUpdates()
        && leader != Config.NONE
        && world.nodes[leader].log().config.at(at).role() == Config.Role.REMOVED
        && node.around().wish() == Node.Wish.NONE
        && node.around().shelf() == null) {
      // A disk that knows of its removal never starts.
      Disk old = node.markers().belonging() == Belonging.REMOVED ? null : node.disk();
      world.nodes[at] =
          node.down(Disk.EMPTY)
              .with(node.setup().joining())
              .with(node.around().with(Node.Wish.ADD).shelved(old));
    }
  }

  private void damage(int at) {
    if (world.nodes[at].log() != null && world.nodes[at].state().damage().isEmpty()) {
      world.noteLoss(at);
      new DriverModel(world, at).report(new Event.DamageFound(Model.CORRUPT));
    }
  }

  void mount(int at) {
    Node.Around around = world.nodes[at].around();

    if (world.nodes[at].state() != null && world.has(at, OldBehavior.EXCHANGE_IS_UNNOTICED)) {
      world.violateUnless("a node runs on a directory that was exchanged", Limit.OLD_RELEASE);
    } else {
      new DriverModel(world, at).report(new Event.Exchanged());
      if (world.nodes[at].state() != null) {
        world.violate("a node runs on a directory that was exchanged");
      }
    }
    // The covered directory may have become a voter's.
    if (world.nodes[at].disk().hasRun()) {
      world.noteLoss(at);
    }
    world.nodes[at] = world.nodes[at].down(around.shelf()).with(around.shelved(null));
  }

  /**
   * A revert that no peer witnesses, for what it does to repairs. {@link CopyWorld} has the others.
   */
  private void rollBack(int at) {
    Disk disk = world.nodes[at].disk();
    Log log = disk.raft().log();
    if (log != null && log.previous != null && disk.markers().damage() == null) {
      Disk.Raft earlier =
          disk.raft().with(log.previous, Math.min(disk.raft().commit(), log.length - 1));
      world.nodes[at] = world.nodes[at].down(new Disk(disk.markers(), earlier));
      world.note(Limit.UNWITNESSED_COPY);
    }
  }

  private void wish(int at, Node.Wish wish) {
    Node node = world.nodes[at];
    // An earlier request would only wait for this.
    int leader = new Rules(world).servingLeader();
    boolean isIdle =
        leader != Config.NONE
            && world.nodes[leader].raft().commit() == world.nodes[leader].log().length;
    if (isIdle && node.around().wish() == Node.Wish.NONE) {
      Node installed = wish == Node.Wish.ADD ? node.with(node.setup().joining()) : node;
      world.nodes[at] = installed.with(node.around().with(wish));
    }
  }

  /** Restores the data of {@code source}: at that node alone, or at the other initial nodes. */
  private void restore(int source, boolean isForced) {
    int size = world.model.scenario.size();
    int cluster = world.nodes[source].raft().cluster();
    if (cluster == 0 || source >= size) {
      return;
    }
    int group = new RaftModel(world).next(log -> log.history.group());
    Config config = world.model.firstConfig(isForced ? 1 : size, source, 0);
    Disk.Raft raft =
        new Disk.Raft(
            group, world.model.firstLog(config, new Log.History(cluster, group)), 0, false);
    for (int at = 0; at < size; at++) {
      Node node = world.nodes[at];
      Node.Around around = node.around().with(Node.Wish.NONE).shelved(null);
      if (around.site() == Node.Site.RESCHEDULED) {
        // A restore takes the current addresses.
        around = around.at(Node.Site.PUBLISHED);
      }
      if (isForced == (at == source)) {
        around = around.nextDataId();
        Disk.Markers markers =
            new Disk.Markers(around.dataIds(), Belonging.FOUNDER, false, List.of(), null, null);
        Node.Setup setup =
            new Node.Setup(
                true, isForced ? 1 : size, node.setup().joins(), isForced, node.setup().isOld());
        world.nodes[at] = node.down(new Disk(markers, raft)).with(setup).with(around);
      } else if (isForced) {
        world.nodes[at] = node.down(Disk.EMPTY).with(around);
      }
    }
    world.note(Limit.RESTORE);
    world.past = new World.Past(world.past.acknowledged(), world.past.limits(), true);
  }

  /** What the manual says about a member that its working cluster does not heal. */
  void remedy(int at) {
    Node node = world.nodes[at];
    int leader = new Rules(world).servingLeader();
    if (leader == Config.NONE || !world.nodes[leader].log().config.at(at).isListed()) {
      return;
    }
    Disk.Raft cluster = world.nodes[leader].raft();
    boolean isForeign =
        node.setup().renamed()
            ? at != leader
            : node.log() == null
                ? node.raft().group() != cluster.group()
                : !node.log().history.equals(cluster.log().history);
    boolean isSecond =
        node.markers().damage() != null
            && node.markers().damage().kind() == Damage.Kind.SECOND_CLUSTER;
    if (isForeign || isSecond || node.markers().belonging() == Belonging.REMOVED) {
      // Move its data away, and start it with cluster.join.
      world.nodes[at] = node.down(Disk.EMPTY).with(node.setup().joining());
      if (cluster.log().config.at(at).role() == Config.Role.PROMOTING) {
        // Another cluster took the node while this one was adding it, so add it again.
        world.nodes[at] = world.nodes[at].with(node.around().with(Node.Wish.ADD));
      }
    } else if (node.state() instanceof State.Unfit) {
      new DriverModel(world, at).request();
    }
  }
}
