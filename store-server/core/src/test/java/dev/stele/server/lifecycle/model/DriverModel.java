// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle.model;

import dev.stele.server.lifecycle.Belonging;
import dev.stele.server.lifecycle.Damage;
import dev.stele.server.lifecycle.Effect;
import dev.stele.server.lifecycle.Event;
import dev.stele.server.lifecycle.Event.Contact;
import dev.stele.server.lifecycle.Event.Seat;
import dev.stele.server.lifecycle.Founding;
import dev.stele.server.lifecycle.LifecycleSettings;
import dev.stele.server.lifecycle.NodeLifecycle;
import dev.stele.server.lifecycle.RepairRules;
import dev.stele.server.lifecycle.SetAsideReason;
import dev.stele.server.lifecycle.State;
import dev.stele.server.lifecycle.SurveyAnswer;
import dev.stele.server.lifecycle.Transition;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.IntStream;

/**
 * Drives the real state machine of one node, as {@code LifecycleDriver} does, on a {@link Disk}.
 */
final class DriverModel {
  /** Longer than every timeout. */
  private static final long LONG_MILLIS = 60_000;

  private static final String PEER = "a peer";

  private final World world;
  private final RaftModel raft;
  private final int self;
  private final Deque<Effect> effects = new ArrayDeque<>(4);
  private boolean asksPeers;
  private boolean failsToOpen;

  DriverModel(World world, int self) {
    this.world = world;
    this.raft = new RaftModel(world);
    this.self = self;
  }

  private Node node() {
    return world.nodes[self];
  }

  private void set(Node node) {
    world.nodes[self] = node;
  }

  private LifecycleSettings settings() {
    Node.Setup setup = node().setup();
    // Release 0.5.0 overrode the setting only at a founder with etcd's flags.
    boolean joins =
        setup.joins()
            && !(setup.founders() > 1
                && world.model.scenario.behaviors().contains(OldBehavior.JOIN_IS_OVERRIDDEN));
    return new LifecycleSettings(
        setup.founders(), joins, world.model.scenario.needsAllFounders(), true, true, true);
  }

  void start(boolean requested, boolean isLogDamaged) {
    failsToOpen = isLogDamaged;
    if (node().state() == null && node().setup().installed()) {
      set(node().with(NodeLifecycle.INITIAL));
      report(new Event.Started(requested, Optional.ofNullable(node().markers().damage())));
    }
  }

  /** Takes a sample, but leaves the questions that it causes for {@link #tick}. */
  void observe() {
    if (node().isOpen()) {
      report(sample());
    }
  }

  void tick() {
    asksPeers = true;
    if (node().state() instanceof State.SettingAside closed) {
      report(consent(closed.reason()));
    } else {
      observe();
    }
  }

  void request() {
    asksPeers = true;
    report(new Event.RejoinRequested());
  }

  /** Applies {@code event}, and performs all effects that follow. */
  void report(Event event) {
    apply(event);
    while (!effects.isEmpty() && node().state() != null) {
      Effect effect = effects.poll();
      boolean isDurable =
          effect instanceof Effect.Save
              || effect instanceof Effect.SaveDamage
              || effect instanceof Effect.SetAside
              || effect instanceof Effect.Load;
      if (isDurable && world.durableEffects++ == world.crashAfter) {
        set(node().down(node().disk()));
      } else {
        perform(effect);
      }
    }
  }

  private void apply(Event event) {
    State before = node().state();
    if (before == null) {
      return;
    }
    Transition transition = new NodeLifecycle(settings()).on(before, event);
    State next = anonymous(transition.next());
    if (next.getClass() != before.getClass()) {
      world.model.reached(before, event, next);
      new Rules(world).entering(self, before, next);
    }
    if (next != before && !next.equals(before)) {
      set(node().with(next));
    }
    effects.addAll(transition.effects());
  }

  /** Names that only appear in messages would multiply the states. */
  private static State anonymous(State state) {
    return state instanceof State.Surveying it && it.witness() != null && !it.witness().equals(PEER)
        ? new State.Surveying(
            it.joins(),
            PEER,
            it.repairObstacle(),
            it.missing(),
            it.hasMajority(),
            it.waitedMillis())
        : state;
  }

  private void perform(Effect effect) {
    if (effect instanceof Effect.Load) {
      load();
    } else if (effect instanceof Effect.Save save) {
      set(node().with(node().markers().saved(save.belonging(), save.reincarnates())));
      apply(new Event.Saved());
    } else if (effect instanceof Effect.SaveHeard heard) {
      for (int peer = 0; peer < world.nodes.length; peer++) {
        if (heard.founders().contains(Config.id(peer))
            && node().markers().founder(peer) == Disk.AWAITED) {
          set(node().with(node().markers().admitting(peer, Disk.HEARD)));
        }
      }
    } else if (effect instanceof Effect.SaveDamage save) {
      set(node().with(node().markers().with(save.damage())));
    } else if (effect instanceof Effect.Close close) {
      if (close.transfersLeadership()) {
        transferWhileOpen();
      }
      set(node().leading(false));
    } else if (effect instanceof Effect.SetAside setAside) {
      setAside(setAside.damage());
    } else if (effect instanceof Effect.Open && failsToOpen) {
      failsToOpen = false;
      apply(new Event.OpenFailed(Optional.of(Model.CORRUPT)));
    } else if (effect instanceof Effect.Exit) {
      set(node().down(node().disk()));
    } else if (asksPeers && node().isOpen()) {
      ask(effect);
    }
  }

  private void transferWhileOpen() {
    State closing = node().state();
    set(node().with(new State.Serving()));
    raft.transfer(self);
    set(node().with(closing));
  }

  private void ask(Effect effect) {
    if (effect instanceof Effect.Survey) {
      // The second round comes after the grace period.
      for (int round = world.model.isDetailed ? 1 : 2;
          round > 0 && node().state() instanceof State.Surveying;
          round--) {
        apply(survey());
      }
    } else if (effect instanceof Effect.AskPeers) {
      askPeers();
    } else if (effect instanceof Effect.ClaimPlace) {
      claimPlace();
    } else if (effect instanceof Effect.Renounce) {
      raft.transfer(self);
    } else if (effect instanceof Effect.AskConsent ask) {
      apply(consent(ask.reason()));
    }
  }

  private void load() {
    Disk.Markers markers = node().markers();
    if (markers.dataId() == 0) {
      set(node().with(node().around().nextDataId()));
      List<Integer> founders = new ArrayList<>();
      for (int other = 0;
          other < node().setup().founders() && !settings().join() && settings().founders() > 1;
          other++) {
        founders.add(other == self ? Config.NONE : Disk.AWAITED);
      }
      markers =
          new Disk.Markers(
              node().around().dataIds(),
              Belonging.UNDECIDED,
              false,
              founders,
              null,
              markers.kept());
      set(node().with(markers));
    }
    apply(
        new Event.Loaded(
            markers.belonging(),
            markers.reincarnated(),
            markers.kept() != null,
            Optional.ofNullable(markers.damage())));
  }

  private void setAside(Damage damage) {
    Disk.Kept kept = new Disk.Kept(node().raft(), damage);
    set(
        node()
            .with(new Disk.Markers(0, Belonging.UNDECIDED, false, List.of(), null, kept))
            .with(Disk.Raft.EMPTY));
    if (!damage.cause().contains("an operator")) {
      new Rules(world).discards(kept.raft());
    }
  }

  private Event.Observed sample() {
    Log log = node().log();
    Seat seat = Seat.UNSETTLED;
    if (log != null) {
      int incarnation = node().disk().incarnation();
      seat =
          log.config.seat(
              self,
              incarnation,
              node().raft().commit() >= log.configIndex && !log.config.isJoint());
      if (seat == Seat.UNSETTLED
          && incarnation != 0
          && !(node().state() instanceof State.Serving)
          && log.config.seat(self, incarnation, true) == Seat.VOTER
          && world.has(self, OldBehavior.READY_BEFORE_COMMIT)) {
        seat = Seat.VOTER;
      }
    }
    Contact contact = log == null ? Contact.NONE : Contact.LOST;
    if (node().leads()) {
      contact = Contact.LEADS;
    } else if (asksPeers && raft.leaderOf(self) != Config.NONE) {
      // FOLLOWS differs only in a message.
      contact = Contact.NONE;
    }
    return new Event.Observed(
        seat, contact, awaitsEpoch(), node().hasMoved(self), Optional.empty(), LONG_MILLIS);
  }

  boolean awaitsEpoch() {
    return node().log() != null && node().raft().group() != 0 && node().raft().commit() == 0;
  }

  /** Silent peers are left out, which the state machine allows. */
  private Event.Surveyed survey() {
    SortedMap<String, SurveyAnswer> answers = new TreeMap<>();
    for (int peer = 0; peer < node().setup().founders() && node().setup().founders() > 1; peer++) {
      if (world.reaches(self, peer)) {
        answers.put(Config.id(peer), answer(peer));
      } else if (peer != self
          && world.finds(self, peer)
          && !node().around().isolated()
          && world.nodes[peer].isReachable()
          && !world.has(self, OldBehavior.REFUSAL_IS_SILENCE)) {
        answers.put(Config.id(peer), new SurveyAnswer.Refuses("another id"));
      }
    }
    return new Event.Surveyed(answers, LONG_MILLIS);
  }

  private SurveyAnswer answer(int peer) {
    int dataId = node().markers().dataId();
    Log log = world.nodes[peer].log();
    boolean mayAdmit =
        world.nodes[peer].disk().incarnation() == 0
            && (log == null || log.config.at(self).incarnation() <= 0);
    int first = world.nodes[peer].markers().founder(self);
    if (mayAdmit && (first == Disk.AWAITED || first == Disk.HEARD)) {
      world.nodes[peer] =
          world.nodes[peer].with(world.nodes[peer].markers().admitting(self, dataId));
    }
    Node other = world.nodes[peer];
    return other.disk().hasRun()
        ? new SurveyAnswer.HasData(
            mayAdmit && other.markers().founder(self) == dataId,
            reportsConfiguration(other) && log.config.at(self).isListed())
        : new SurveyAnswer.Empty(other.state().isNewcomer());
  }

  private static boolean reportsConfiguration(Node node) {
    return node.log() != null
        && node.raft().commit() >= node.log().configIndex
        && !(node.state() instanceof State.Quarantined);
  }

  private void askPeers() {
    if (node().leads()) {
      new LeaderModel(world, self).announced(self);
      return;
    }
    Log own = node().log();
    for (int peer = 0; peer < world.nodes.length && node().isOpen(); peer++) {
      Config.Place place = own.config.at(peer);
      if (!(place.isListed() || place.oldVoter() != Config.NONE) || !world.reaches(self, peer)) {
        continue;
      }
      call(peer, Optional.empty());
      if (node().hasMoved(self) && world.nodes[peer].leads()) {
        new LeaderModel(world, peer).announced(self);
      }
      Node other = world.nodes[peer];
      int cluster = node().raft().cluster();
      if (reportsConfiguration(other)
          && other.raft().group() == node().raft().group()
          && (cluster == 0 || cluster == other.raft().cluster())) {
        Config config = other.log().config;
        List<String> ids =
            config.nodes(it -> it.isListed() || it.oldVoter() != Config.NONE).stream()
                .map(Config::id)
                .toList();
        List<String> raftIds = new ArrayList<>(config.raftIds());
        config
            .nodes(it -> !it.isListed() && it.oldVoter() != Config.NONE)
            .forEach(it -> raftIds.add(Config.raftId(it, config.at(it).oldVoter())));
        apply(
            new Event.Listed(
                Config.raftId(self, node().disk().incarnation()),
                own.configIndex,
                other.log().configIndex,
                ids,
                raftIds));
      }
    }
  }

  /** {@code OwnPlace.claim}. */
  private void claimPlace() {
    for (int leader = 0; leader < world.nodes.length; leader++) {
      if (world.nodes[leader].leads() && !world.finds(leader, self) && locates(leader)) {
        new LeaderModel(world, leader).claimed(self);
      }
    }
  }

  /** Whether this node can call {@code leader}, if necessary at the address that a peer has. */
  private boolean locates(int leader) {
    return world.reaches(self, leader)
        || (world.reachesOnceTold(self, leader)
            && IntStream.range(0, world.nodes.length)
                .anyMatch(peer -> world.reaches(self, peer) && world.finds(peer, leader)));
  }

  /** Calls a member, as a leader if there is a {@code repairObstacle}. */
  void call(int peer, Optional<String> repairObstacle) {
    Node other = world.nodes[peer];
    boolean isOld = node().setup().isOld();
    int own = isOld && repairObstacle.isEmpty() ? 0 : node().raft().cluster();
    Optional<Event.Stranger> stranger = Optional.empty();
    if (own != 0
        && other.raft().cluster() != 0
        && own != other.raft().cluster()
        && !world.has(peer, OldBehavior.SECOND_CLUSTER_SERVES)) {
      int asked = other.markers().founder(self);
      stranger =
          Optional.of(
              new Event.Stranger(
                  other.markers().belonging() == Belonging.FOUNDER && other.raft().group() == 0,
                  true,
                  asked == Config.NONE
                      ? raft.config(peer).at(self).isListed()
                      : asked != Disk.AWAITED,
                  !isOld && node().markers().founder(peer) == Disk.AWAITED));
    }
    if (isOld && other.raft().cluster() != node().raft().cluster() && other.raft().cluster() != 0) {
      world.note(Limit.OLD_RELEASE);
    }
    Event.Called called = new Event.Called(PEER, repairObstacle, stranger);
    boolean isAlone =
        IntStream.range(0, world.nodes.length)
            .allMatch(at -> raft.config(peer).at(at).isListed() == (at == peer));
    DriverModel driver = new DriverModel(world, peer);
    driver.report(called);
    if (isAlone) {
      Founding.whenAlone(called).map(Event.DamageFound::new).ifPresent(driver::report);
    }
  }

  private Event.Consent consent(SetAsideReason reason) {
    Optional<String> objection = RepairRules.ownObjection(settings(), reason, node().disk().kept());
    if (objection.isEmpty() && node().leads()) {
      objection = new LeaderModel(world, self).objection(self);
      if (objection.isEmpty()) {
        raft.transfer(self);
        objection = node().leads() ? Optional.of("no successor") : Optional.empty();
      }
    }
    for (int leader = 0; leader < world.nodes.length && objection.isEmpty(); leader++) {
      int cluster = node().raft().cluster();
      if (world.nodes[leader].leads()
          && locates(leader)
          && (cluster == 0 || cluster == world.nodes[leader].raft().cluster())) {
        return new Event.Consent(reason, new LeaderModel(world, leader).objection(self));
      }
    }
    return new Event.Consent(reason, objection.or(() -> Optional.of("no leader")));
  }
}
