// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle;

import static dev.stele.server.lifecycle.Transition.to;

import dev.stele.server.lifecycle.Effect.AskConsent;
import dev.stele.server.lifecycle.Effect.Close;
import dev.stele.server.lifecycle.Effect.Exit;
import dev.stele.server.lifecycle.Effect.Load;
import dev.stele.server.lifecycle.Effect.Open;
import dev.stele.server.lifecycle.Effect.Refuse;
import dev.stele.server.lifecycle.Effect.Save;
import dev.stele.server.lifecycle.Effect.SaveDamage;
import dev.stele.server.lifecycle.Event.Called;
import dev.stele.server.lifecycle.Event.Consent;
import dev.stele.server.lifecycle.Event.Contact;
import dev.stele.server.lifecycle.Event.DamageFound;
import dev.stele.server.lifecycle.Event.Listed;
import dev.stele.server.lifecycle.Event.Loaded;
import dev.stele.server.lifecycle.Event.Observed;
import dev.stele.server.lifecycle.Event.Seat;
import dev.stele.server.lifecycle.State.Confirming;
import dev.stele.server.lifecycle.State.Damaged;
import dev.stele.server.lifecycle.State.Joining;
import dev.stele.server.lifecycle.State.Quarantined;
import dev.stele.server.lifecycle.State.Rejoining;
import dev.stele.server.lifecycle.State.Relaying;
import dev.stele.server.lifecycle.State.Removed;
import dev.stele.server.lifecycle.State.Restored;
import dev.stele.server.lifecycle.State.Serving;
import dev.stele.server.lifecycle.State.SettingAside;
import dev.stele.server.lifecycle.State.Starting;
import dev.stele.server.lifecycle.State.Stopped;
import dev.stele.server.lifecycle.State.Surveying;
import dev.stele.server.lifecycle.State.Syncing;
import dev.stele.server.lifecycle.State.Unfit;
import dev.stele.server.port.RaftIds;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The state machine of a node's life: (state, event) to (state, effects). {@link StateDiagram}
 * lists its transitions. An event that means nothing in a state leaves it unchanged, because
 * answers arrive late.
 */
public record NodeLifecycle(LifecycleSettings settings) {
  public static final State INITIAL = new Starting(Optional.empty());

  /** A leader calls a silent member twice a second. */
  static final long CALL_AGE_MAX_MILLIS = 10_000;

  private static final String REQUESTED = "an operator ran `stele cluster rejoin`";

  public Transition on(State state, Event event) {
    // The order matters: an event's case applies only to the states below it.
    return switch (state) {
      case Stopped _, Removed _ -> to(state);
      case State _ when event instanceof Event.Stop -> to(new Stopped());
      case State _ when event instanceof Event.Exchanged ->
          to(new Stopped(), new Exit(Exit.Cause.EXCHANGED));
      case Starting starting -> starting(starting, event);
      case SettingAside settingAside -> settingAside(settingAside, event);
      case State _ when event instanceof Event.OpenFailed failed -> openFailed(state, failed);
      case Relaying _ -> relaying(state, event);
      case State _ when event instanceof Event.Reopen ->
          to(new Starting(state.damage()), new Close(false), new Load());
      case State _ when event instanceof Event.RejoinRequested -> requested(state);
      case Surveying surveying -> new Founding(settings).on(surveying, event);
      case Confirming confirming when !confirming.usesRaft() -> confirming(confirming, event);
      case Confirming _, Joining _, Rejoining _, Restored _, Syncing _, Serving _, Unfit _ ->
          withData(state, event);
    };
  }

  private Transition starting(Starting state, Event event) {
    return switch (event) {
      case Event.Started started -> {
        Optional<SetAsideReason> reason =
            started.requested()
                ? Optional.of(request(started.damage()))
                : started.damage().flatMap(this::automatic);
        yield reason
            .map(it -> to(new SettingAside(it, started.damage(), true), new AskConsent(it)))
            .orElseGet(() -> to(state, new Load()));
      }
      case DamageFound(Damage damage) when isWorse(damage, state) ->
          to(new Starting(Optional.of(damage)), new SaveDamage(damage));
      case Loaded loaded ->
          loaded(loaded, loaded.damage().filter(it -> isWorse(it, state)).or(state::damage));
      default -> to(state);
    };
  }

  private Transition loaded(Loaded loaded, Optional<Damage> damage) {
    return switch (loaded.belonging()) {
      case RELAY -> to(new Relaying(Optional.empty()), new Open());
      case REMOVED -> to(new Removed(), new Exit(Exit.Cause.REMOVED));
      case UNDECIDED -> withoutData(loaded);
      case FOUNDER, ADDED -> open(damage, new Syncing(false));
      case NEWCOMER -> open(damage, loaded.reincarnated() ? rejoining(false) : new Joining());
    };
  }

  private Transition withoutData(Loaded loaded) {
    if (loaded.keepsData()) {
      return to(rejoining(false), new Save(Belonging.NEWCOMER, true), new Open());
    }
    if (settings.founders() == 1 && !settings.join()) {
      // It has no peer to ask. Nodes that once joined it must not mistake it for their old peer.
      return to(
          new Syncing(false),
          new Save(Belonging.FOUNDER, settings.supportsIncarnations()),
          new Open());
    }
    return to(new Founding(settings).begin(), new Open());
  }

  private static Transition open(Optional<Damage> damage, State healthy) {
    if (damage.isEmpty()) {
      return to(healthy, new Open());
    }
    return damage.get().kind() == Damage.Kind.CORRUPT
        ? to(new Damaged(damage.get()), new Open(), new Effect.Renounce())
        : to(new Quarantined(damage.get()), new Open());
  }

  private Transition openFailed(State state, Event.OpenFailed failed) {
    return failed
        .damage()
        .filter(any -> !(state instanceof Relaying) && !mayBeOnlyCopy(state))
        .flatMap(this::automatic)
        .map(reason -> to(new SettingAside(reason, state.damage(), false), new AskConsent(reason)))
        .orElseGet(() -> to(new Stopped(), new Exit(Exit.Cause.CANNOT_OPEN)));
  }

  private static Transition relaying(State state, Event event) {
    if (event instanceof DamageFound found && isWorse(found.damage(), state)) {
      return to(new Relaying(Optional.of(found.damage())), new SaveDamage(found.damage()));
    }
    return event instanceof Event.Reopen ? to(INITIAL, new Close(false), new Load()) : to(state);
  }

  private static Transition confirming(Confirming state, Event event) {
    if (!(event instanceof Event.Saved)) {
      return to(state);
    }
    return to(state.isNewcomer() ? new Joining() : new Syncing(false));
  }

  private Transition withData(State state, Event event) {
    return switch (event) {
      case DamageFound(Damage damage) -> damaged(state, damage);
      case Called call -> called(state, call);
      case Event.NotMember _ when state instanceof Rejoining it -> to(it.unlisted());
      case Event.InvitedBack _ when state instanceof Joining -> Founding.rejoin();
      case Event.Superseded(boolean hasData) -> {
        boolean isEmpty = state instanceof Joining || (state instanceof Syncing && !hasData);
        yield isEmpty ? Founding.rejoin() : damaged(state, Damage.OBSOLETE);
      }
      case Consent consent -> consentWhileOpen(state, consent);
      case Event _ when state instanceof Confirming confirming -> confirming(confirming, event);
      case Listed listed when state.usesRaft() && !state.isNewcomer() -> listed(state, listed);
      case Observed sample -> observed(state, sample);
      default -> to(state);
    };
  }

  /** A quarantined node reopens, which ends its Raft connections and its clients' streams. */
  private static Transition damaged(State state, Damage damage) {
    if (!isWorse(damage, state)) {
      return to(state);
    }
    return damage.kind() == Damage.Kind.CORRUPT
        ? to(new Damaged(damage), new SaveDamage(damage), new Effect.Renounce())
        : to(new Quarantined(damage), new SaveDamage(damage), new Close(false), new Open());
  }

  private static Transition called(State state, Called call) {
    if (Founding.provesSecondCluster(call)) {
      return damaged(state, Damage.secondCluster(call.caller()));
    }
    if (state instanceof Rejoining it && call.repairObstacle().isPresent()) {
      return to(it.called(call.repairObstacle().get()));
    }
    return to(state);
  }

  /**
   * A leader does not notify a node that it removes or replaces, so the node asks. The peer's
   * configuration may be the node's own: it can receive that entry, but never its commit.
   */
  private static Transition listed(State state, Listed peer) {
    if (peer.nodes().isEmpty() || peer.index() < peer.ownIndex()) {
      return to(state);
    }
    if (!peer.nodes().contains(RaftIds.node(peer.raftId()))) {
      return removed();
    }
    // Peers up to release 0.4.0 send no Raft ids.
    return peer.raftIds().isEmpty() || peer.raftIds().contains(peer.raftId())
        ? to(state)
        : damaged(state, Damage.OBSOLETE);
  }

  private Transition observed(State state, Observed sample) {
    Transition seated = state instanceof Quarantined ? to(state) : seated(state, sample);
    State next = seated.next();
    List<Effect> effects = new ArrayList<>(seated.effects());
    // The leader may be calling this node at an address that it has lost with its disk.
    if (next.awaitsRepair()
        ? sample.contact() != Contact.FOLLOWS
        : next instanceof Syncing && sample.contact() == Contact.NONE) {
      effects.add(new Effect.ClaimPlace());
    }
    if (next instanceof State.Closed || next.isNewcomer()) {
      return new Transition(next, effects);
    }
    if ((sample.contact() == Contact.LOST || sample.hasMoved()) && next.usesRaft()) {
      effects.add(new Effect.AskPeers());
    }
    if (sample.contact() == Contact.LEADS && next instanceof Damaged) {
      effects.add(new Effect.Renounce());
    }
    next.damage()
        .or(() -> sample.logDamage().map(Damage::corrupt))
        .flatMap(this::automatic)
        .ifPresent(reason -> effects.add(new AskConsent(reason)));
    return new Transition(next, effects);
  }

  /** Only a committed configuration makes a node ready: a later leader may undo any other. */
  private Transition seated(State state, Observed sample) {
    Seat seat = sample.seat();
    if (state instanceof Rejoining it
        && !it.added()
        && (seat == Seat.REMOVED || seat == Seat.LEAVING)) {
      // The log that it is receiving has the removal of an earlier incarnation.
      return rejoined(it, sample, false);
    }
    // A damaged node may be one that has not been added yet.
    boolean wasListed = !state.isNewcomer() && !(state instanceof Unfit);
    if (seat == Seat.REMOVED || (seat == Seat.ABSENT && wasListed)) {
      return removed();
    }
    if (state instanceof Unfit || state instanceof Serving) {
      return to(state);
    }
    boolean isListed = seat != Seat.UNSETTLED && seat != Seat.ABSENT;
    if (state instanceof Rejoining rejoining) {
      return rejoined(rejoining, sample, isListed);
    }
    if (state instanceof Joining) {
      return isListed ? to(new Syncing(false), new Save(Belonging.ADDED, false)) : to(state);
    }
    if (sample.awaitsEpoch()) {
      return to(new Restored());
    }
    return switch (seat) {
      case VOTER, LEARNER -> to(new Serving());
      case PROMOTING -> to(new Syncing(true));
      case RETURNING -> to(rejoining(true));
      case UNSETTLED, LEAVING, REMOVED, ABSENT -> to(state);
    };
  }

  private static Transition rejoined(Rejoining state, Observed sample, boolean isListed) {
    Seat seat = sample.seat();
    if (seat == Seat.VOTER || seat == Seat.LEARNER || seat == Seat.PROMOTING) {
      return Founding.confirm(Belonging.ADDED);
    }
    long callAge = state.callAgeMillis() + sample.elapsedMillis();
    boolean isCalled = state.repairObstacle() != null && callAge < CALL_AGE_MAX_MILLIS;
    Rejoining next =
        new Rejoining(
            state.added() || isListed,
            state.enabled(),
            sample.contact() == Contact.FOLLOWS,
            isCalled ? state.repairObstacle() : null,
            isCalled && state.isUnlisted(),
            isCalled ? callAge : 0);
    return next.added() == state.added() ? to(next) : to(next, new Save(Belonging.ADDED, false));
  }

  private Rejoining rejoining(boolean added) {
    return new Rejoining(added, settings.rejoinsEmpty(), false, null, false, 0);
  }

  private static Transition removed() {
    return to(new Removed(), new Save(Belonging.REMOVED, false), new Exit(Exit.Cause.REMOVED));
  }

  private static Transition requested(State state) {
    SetAsideReason reason = request(state.damage());
    // In a dispute, the leader repairs even an empty node only after such a request.
    if (state instanceof Rejoining it
        && it.repairObstacle() != null
        && !it.repairObstacle().isEmpty()) {
      return to(state, new AskConsent(reason));
    }
    if (state.isNewcomer() || state instanceof Surveying || state instanceof Confirming) {
      return to(
          state,
          new Refuse(
              reason, "it has not joined the cluster yet. `stele doctor` shows what it waits for"));
    }
    return state
        .damage()
        .filter(damage -> damage.kind() == Damage.Kind.SECOND_CLUSTER)
        .map(damage -> to(state, new Refuse(reason, damage.cause())))
        .orElseGet(() -> to(state, new AskConsent(reason)));
  }

  /** The node asks before it closes, because the quorum may need it. */
  private static Transition consentWhileOpen(State state, Consent consent) {
    SetAsideReason reason = consent.reason();
    return objection(state, consent)
        .map(objection -> to(state, new Refuse(reason, objection)))
        .orElseGet(() ->
            to(
                new SettingAside(reason, state.damage(), true),
                new Close(true),
                new AskConsent(reason)));
  }

  private static Transition settingAside(SettingAside state, Event event) {
    if (event instanceof DamageFound found && isWorse(found.damage(), state)) {
      return to(
          new SettingAside(state.reason(), Optional.of(found.damage()), state.canOpen()),
          new SaveDamage(found.damage()));
    }
    if (!(event instanceof Consent consent)) {
      return to(state);
    }
    Optional<String> objection = objection(state, consent);
    if (objection.isEmpty()) {
      Damage.Kind kind = state.damage().map(Damage::kind).orElse(Damage.Kind.CORRUPT);
      return to(INITIAL, new Effect.SetAside(new Damage(kind, state.reason().cause())), new Load());
    }
    Refuse refuse = new Refuse(state.reason(), objection.get());
    return state.canOpen()
        ? to(new Starting(state.damage()), refuse, new Load())
        : to(new Stopped(), refuse, new Exit(Exit.Cause.CANNOT_OPEN));
  }

  /** The node may have found worse damage while it was asking. */
  private static Optional<String> objection(State state, Consent consent) {
    return mayBeOnlyCopy(state) && !consent.reason().requested()
        ? state.damage().map(Damage::cause)
        : consent.objection();
  }

  private Optional<SetAsideReason> automatic(Damage damage) {
    return settings.rejoinsDamaged() && !damage.kind().mayBeOnlyCopy()
        ? Optional.of(new SetAsideReason(damage.cause(), false))
        : Optional.empty();
  }

  private static SetAsideReason request(Optional<Damage> damage) {
    return new SetAsideReason(
        REQUESTED + damage.map(it -> ". The damage: " + it.cause()).orElse(""), true);
  }

  private static boolean mayBeOnlyCopy(State state) {
    return state.damage().filter(damage -> damage.kind().mayBeOnlyCopy()).isPresent();
  }

  private static boolean isWorse(Damage damage, State state) {
    return state.damage().filter(known -> known.kind().compareTo(damage.kind()) >= 0).isEmpty();
  }
}
