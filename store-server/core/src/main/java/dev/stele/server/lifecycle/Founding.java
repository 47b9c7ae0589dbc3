// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle;

import static dev.stele.server.lifecycle.Transition.to;

import dev.stele.server.lifecycle.Event.Called;
import dev.stele.server.lifecycle.Event.Surveyed;
import dev.stele.server.lifecycle.State.Confirming;
import dev.stele.server.lifecycle.State.Starting;
import dev.stele.server.lifecycle.State.Surveying;
import dev.stele.server.lifecycle.SurveyAnswer.Empty;
import dev.stele.server.lifecycle.SurveyAnswer.HasData;
import dev.stele.server.lifecycle.SurveyAnswer.Refuses;
import dev.stele.server.lifecycle.SurveyAnswer.Silent;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The transitions of a node without data: it founds a cluster, joins one, or rejoins its own.
 *
 * <p>Each founder admits, durably, only the first data directory that asks under another founder's
 * id. Founding takes the answers of a majority, including the node itself. Once a peer has run, a
 * late founder needs so many peers that have run to admit it, that one of them must be in that
 * majority, or among those that admitted an earlier late start (decision 078).
 */
public record Founding(LifecycleSettings settings) {
  /** How long a majority waits for the other founders, one of which may have a cluster's data. */
  public static final long GRACE_MILLIS = 5_000;

  Surveying begin() {
    return new Surveying(settings.join(), null, null, Collections.emptySortedMap(), false, 0);
  }

  Transition on(Surveying state, Event event) {
    return switch (event) {
      case Event.Observed _ -> to(state, new Effect.Survey());
      case Event.Invited _ when settings.join() -> confirm(Belonging.NEWCOMER);
      case Event.InvitedBack _ when settings.join() -> rejoin();
      case Called call -> called(state, call);
      case Surveyed survey -> surveyed(state, survey);
      default -> to(state);
    };
  }

  /** The caller need not be a founder: the only survivor may be a node that was added later. */
  private Transition called(Surveying state, Called call) {
    if (settings.join() && call.repairObstacle().filter(String::isEmpty).isPresent()) {
      return rejoin();
    }
    return to(
        new Surveying(
            state.joins(),
            state.witness() == null ? call.caller() : state.witness(),
            call.repairObstacle().orElse(state.repairObstacle()),
            state.missing(),
            false,
            state.witness() == null ? 0 : state.waitedMillis()));
  }

  private Transition surveyed(Surveying before, Surveyed survey) {
    Surveying state = updated(before, survey);
    List<HasData> withData = answers(survey, HasData.class);
    boolean hasWaited = state.waitedMillis() >= GRACE_MILLIS;
    if (settings.join()) {
      return withData.stream().anyMatch(HasData::lists) ? rejoin() : to(state);
    }
    if (state.witness() == null) {
      boolean complete = answers(survey, Empty.class).size() == settings.founders() - 1;
      boolean mayFound = complete || (hasWaited && !settings.needsAllFounders());
      return state.hasMajority() && mayFound ? found(survey) : to(state);
    }
    if (!withData.stream().allMatch(HasData::admits)) {
      return rejoin();
    }
    if (withData.size() > settings.founders() - majority()) {
      return found(survey);
    }
    // The other founders may all have been replaced.
    return hasWaited && "".equals(state.repairObstacle()) ? rejoin() : to(state);
  }

  private Surveying updated(Surveying before, Surveyed survey) {
    SortedMap<String, SurveyAnswer> missing = new TreeMap<>(before.missing());
    survey
        .answers()
        .forEach((peer, answer) -> {
          switch (answer) {
            case Empty _, HasData _ -> missing.remove(peer);
            case Silent _ when missing.get(peer) instanceof Refuses -> {}
            case Silent _, Refuses _ -> missing.put(peer, answer);
          }
        });
    String witness = witness(before, survey);
    boolean isRefused = missing.values().stream().anyMatch(Refuses.class::isInstance);
    long empty = 1 + answers(survey, Empty.class).stream().filter(peer -> !peer.joins()).count();
    boolean hasMajority = !settings.join() && witness == null && !isRefused && empty >= majority();
    boolean isSame =
        before.witness() != null
            || (witness == null
                && hasMajority == before.hasMajority()
                && isRefused == before.isRefused());
    boolean isTimed = witness != null || isRefused || hasMajority;
    return new Surveying(
        before.joins(),
        witness,
        before.repairObstacle(),
        Collections.unmodifiableSortedMap(missing),
        hasMajority,
        isSame && isTimed
            ? Math.min(GRACE_MILLIS, before.waitedMillis() + survey.elapsedMillis())
            : 0);
  }

  /** A node that waits to be added expects its peers to have data. */
  private @Nullable String witness(Surveying before, Surveyed survey) {
    if (before.witness() != null || settings.join()) {
      return before.witness();
    }
    return survey.answers().entrySet().stream()
        .filter(peer -> peer.getValue() instanceof HasData)
        .map(Map.Entry::getKey)
        .findFirst()
        .orElse(null);
  }

  private int majority() {
    return settings.founders() / 2 + 1;
  }

  private static <T> List<T> answers(Surveyed survey, Class<T> type) {
    return survey.answers().values().stream().filter(type::isInstance).map(type::cast).toList();
  }

  private static Transition found(Surveyed survey) {
    Set<String> heard = new TreeSet<>(survey.answers().keySet());
    heard.removeIf(peer -> survey.answers().get(peer) instanceof Silent);
    return to(
        new Confirming(Belonging.FOUNDER),
        new Effect.SaveHeard(heard),
        new Effect.AdmitClients(),
        new Effect.Save(Belonging.FOUNDER, false));
  }

  static Transition confirm(Belonging belonging) {
    return to(
        new Confirming(belonging), new Effect.AdmitClients(), new Effect.Save(belonging, false));
  }

  /**
   * Whether a restart without an operator could replace a node's cluster with an empty one. Every
   * start saves a belonging, which stays undecided on an unmounted volume.
   *
   * @param mayFound false for a node that only joins, and for a relay
   * @param saved what the directory records now
   * @param hadWrites whether the node had any before it stopped
   * @param keepsData whether it has set its data aside, and so rejoins
   */
  public static boolean risksEmptyCluster(
      boolean mayFound, Optional<Belonging> saved, boolean hadWrites, boolean keepsData) {
    boolean lost = saved.map(it -> it == Belonging.UNDECIDED && hadWrites).orElse(true);
    return mayFound && lost && !keepsData;
  }

  /** A new incarnation is always safe: it inherits no vote and no acknowledgment. */
  static Transition rejoin() {
    return to(
        new Starting(Optional.empty()),
        new Effect.Save(Belonging.NEWCOMER, true),
        new Effect.Close(false),
        new Effect.Load());
  }

  /**
   * Whether the call proves that this node has founded a cluster beside an older one: it founded
   * without the caller's answer, and the caller's cluster has known an earlier directory of it.
   *
   * <p>A caller without a quorum may be a forgotten machine, and cannot acknowledge writes. After a
   * day it is not worth stopping a cluster for.
   */
  static boolean provesSecondCluster(Called call) {
    return call.stranger()
        .filter(it -> it.founded() && !it.knowsCaller() && !it.awaitedByCaller())
        .filter(it -> it.recently() || call.repairObstacle().isPresent())
        .isPresent();
  }

  /**
   * What the call means for a node that is its cluster's only member. Such a node calls nobody, so
   * the other cluster never learns of it, and this one must stop even if it is the older one.
   *
   * <p>Only a leader counts, because a caller without a quorum acknowledges no writes. A restored
   * node continues: its operator has chosen it.
   */
  public static Optional<Damage> whenAlone(Called call) {
    return call.stranger()
        .filter(it -> it.founded() && call.repairObstacle().isPresent())
        .map(any -> Damage.claimed(call.caller()));
  }
}
