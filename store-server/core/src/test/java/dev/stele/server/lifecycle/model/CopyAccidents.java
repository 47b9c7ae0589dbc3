// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle.model;

import java.util.List;

/** Takes the steps of a {@link CopyWorld}. One that is impossible changes nothing. */
record CopyAccidents(CopyWorld world) {
  /** Enough for a leader to find that it is unreachable, and for two elections after that. */
  private static final int RECOVERY_ROUNDS = 10;

  /** Whether {@code step} may change something. */
  boolean allows(CopyStep step) {
    Machine machine = world.machines.get(step.machine());
    Machine spare = world.spare(step.choice() % world.size);
    return switch (step.kind()) {
      case START -> machine.state == null && !machine.images.isEmpty();
      case ASK -> machine.takesPart();
      case ELECT -> machine.takesPart() && !machine.leads();
      case WRITE, HEARTBEAT, REPLICATE, GIVE_WAY, PROGRESS -> machine.leads();
      case GROW -> machine.leads() && machine.voters() < world.size;
      case ANNOUNCE -> machine.leads() && !machine.isLone && spare.takesPart();
      case CRASH -> machine.state != null;
      case LOSE_ADDRESS -> machine.leads() && world.addresses[machine.member] == machine;
      case LIST_CLONE ->
          machine.state != null && spare.member != machine.member && !spare.images.isEmpty();
      case REVERT -> machine.images.size() > 1;
      case CLONE, CLONE_WITH_ADDRESS ->
          !machine.isSpare && !world.spare(machine.member).isAddressed;
      case WITHHOLD, RECOVER -> true;
    };
  }

  void take(CopyStep step) {
    if (allows(step)) {
      take(step, world.machines.get(step.machine()));
      world.takeImages();
    }
  }

  private void take(CopyStep step, Machine machine) {
    Machine spare = world.spare(step.choice() % world.size);
    switch (step.kind()) {
      case START -> machine.start();
      case ASK -> world.evidence.ask(machine, step::reaches, step.choice() % 8 != 0);
      case ELECT -> world.raft.elect(machine, step::reaches);
      case WRITE -> world.raft.write(machine, machine.log.config);
      case HEARTBEAT -> world.raft.replicate(machine, step::reaches, false);
      case REPLICATE -> world.raft.replicate(machine, step::reaches, true);
      case GIVE_WAY -> {
        if (world.evidence.givesWay(machine)) {
          world.raft.transfer(machine, step::reaches);
        }
      }
      case GROW -> world.raft.grow(machine);
      case PROGRESS -> progress(machine);
      case WITHHOLD -> machine.withholds = true;
      case ANNOUNCE -> world.raft.announce(machine, spare);
      case CRASH -> {
        machine.stop();
        machine.commit = Math.max(Math.min(1, machine.commit), machine.commit - step.choice() % 4);
        chooseMiss(step, machine);
      }
      case LOSE_ADDRESS -> {
        world.addresses[machine.member] = null;
        chooseMiss(step, machine);
      }
      case LIST_CLONE -> {
        machine.listsClones |= 1 << spare.member;
        world.rules.moved(spare, false);
      }
      case REVERT -> copy(machine, machine, step.choice());
      case CLONE -> copy(machine, world.spare(machine.member), step.choice());
      case CLONE_WITH_ADDRESS -> {
        world.addresses[machine.member] = world.spare(machine.member);
        world.rules.moved(world.spare(machine.member), false);
        copy(machine, world.spare(machine.member), step.choice());
      }
      case RECOVER -> recover(step);
    }
  }

  /** A machine that is off drops calls, and one without a process refuses. Firewalls do either. */
  private void chooseMiss(CopyStep step, Machine machine) {
    world.dropsCalls[machine.member] = step.choice() / 4 % 2 == 1;
  }

  private void progress(Machine leader) {
    world.raft.grow(leader);
    world.takeImages();
    world.evidence.ask(leader, any -> true, true);
    world.raft.replicate(leader, any -> true, true);
    world.takeImages();
    world.raft.replicate(leader, any -> true, true);
  }

  /** Starts {@code target} on any disk that {@code source} has ever had. */
  private void copy(Machine source, Machine target, int age) {
    List<Machine.Image> images = source.images;
    target.mount(images.get(images.size() - 1 - age % images.size()));
    target.listsClones = source.listsClones;
    target.start();
    world.rules.copied(target);
  }

  private void recover(CopyStep step) {
    int count = world.machines.size();
    for (int at = 0; at < count; at++) {
      Machine machine = world.machines.get(at);
      if ((step.choice() >> at & 1) == 0) {
        machine.stop();
      } else if (machine.state == null && !machine.images.isEmpty()) {
        machine.start();
      }
    }
    for (int turn = 0; turn < RECOVERY_ROUNDS * count; turn++) {
      run(world.machines.get((step.machine() + turn) % count));
    }
    world.rules.atEnd();
  }

  /** What a node does by itself while no message is lost. */
  private void run(Machine machine) {
    if (machine.takesPart() && world.evidence.asks(machine, follows(machine))) {
      world.evidence.ask(machine, any -> true, true);
    }
    if (machine.takesPart() && !machine.leads() && !follows(machine)) {
      // A node that has a leader refuses pre-votes.
      world.raft.elect(machine, member -> !hasOtherLeader(world.callee(machine, member), machine));
    }
    if (machine.leads()) {
      world.raft.write(machine, machine.log.config);
      if (!world.raft.replicate(machine, any -> true, true)) {
        machine.leader = Config.NONE;
      } else if (world.evidence.givesWay(machine)) {
        world.raft.transfer(machine, any -> true);
      }
    }
  }

  private boolean hasOtherLeader(Machine voter, Machine candidate) {
    return voter.leads() || (follows(voter) && voter.leader != candidate.member);
  }

  private boolean follows(Machine machine) {
    Machine leader = machine.caller;
    return leader != null
        && leader.leads()
        && leader.member == machine.leader
        && leader.term == machine.term
        && world.callee(leader, machine.member) == machine;
  }
}
