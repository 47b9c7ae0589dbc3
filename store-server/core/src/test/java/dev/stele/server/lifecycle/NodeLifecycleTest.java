// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.port.Alarm;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What the exploration leaves out: time, messages, relays and settings other than its own. */
final class NodeLifecycleTest {
  private static final long GRACE = Founding.GRACE_MILLIS;
  private static final SurveyAnswer EMPTY = new SurveyAnswer.Empty(false);
  private static final SurveyAnswer SILENT = new SurveyAnswer.Silent("timed out");
  private static final SurveyAnswer ADMITS = new SurveyAnswer.HasData(true, true);
  private static final State FOUNDS = new State.Confirming(Belonging.FOUNDER);
  private static final Damage AHEAD =
      Damage.ahead("7 in term 2", "leader n1 has entry 7 in term 3");

  private LifecycleSettings settings = founders(3);
  private State state = NodeLifecycle.INITIAL;

  private static LifecycleSettings founders(int count) {
    return new LifecycleSettings(count, false, false, true, true, true);
  }

  private List<Effect> on(Event event) {
    Transition transition = new NodeLifecycle(settings).on(state, event);
    if (state.getClass() != transition.next().getClass()) {
      assertThat(StateDiagram.entryFor(StateDiagram.describe(state, event, transition.next())))
          .isPresent();
    }
    state = transition.next();
    return transition.effects();
  }

  private void load(Belonging belonging) {
    state = NodeLifecycle.INITIAL;
    on(new Event.Loaded(belonging, false, false, Optional.empty()));
  }

  private State survey(long elapsedMillis, SurveyAnswer... answers) {
    SortedMap<String, SurveyAnswer> byPeer = new TreeMap<>();
    for (SurveyAnswer answer : answers) {
      byPeer.put("n" + (byPeer.size() + 1), answer);
    }
    on(new Event.Surveyed(byPeer, elapsedMillis));
    return state;
  }

  @Test
  void aNodeIsNoMemberOnlyWhileTheLeaderSaysSo() {
    on(new Event.Loaded(Belonging.UNDECIDED, false, true, Optional.empty()));
    on(new Event.NotMember());
    assertThat(state.isNonMember()).isTrue();
    String obstacle = state.obstacle().orElseThrow();
    assertThat(obstacle).startsWith("this node is not a member, as the leader confirms");

    on(new Event.Called("n1", Optional.of(obstacle), Optional.empty()));
    assertThat(state.isNonMember()).as("after an obstacle with the same text").isFalse();

    on(new Event.NotMember());
    on(withoutLeader(NodeLifecycle.CALL_AGE_MAX_MILLIS - 1));
    assertThat(state.isNonMember()).isTrue();
    on(withoutLeader(1));
    assertThat(state.isNonMember()).isFalse();
  }

  private static Event withoutLeader(long elapsedMillis) {
    return new Event.Observed(
        Event.Seat.UNSETTLED, Event.Contact.NONE, false, false, Optional.empty(), elapsedMillis);
  }

  @Test
  void aNodeThatWasRemovedWhileJoiningReturnsAsANewIncarnation() {
    load(Belonging.NEWCOMER);
    assertThat(on(new Event.InvitedBack())).startsWith(new Effect.Save(Belonging.NEWCOMER, true));
  }

  @Test
  void allFoundersFoundAtOnceAndAMajorityAfterTheGracePeriod() {
    load(Belonging.UNDECIDED);
    assertThat(survey(0, EMPTY, EMPTY)).isEqualTo(FOUNDS);

    load(Belonging.UNDECIDED);
    survey(2 * GRACE, SILENT, SILENT);
    survey(2 * GRACE, EMPTY, SILENT);
    assertThat(survey(GRACE - 1, EMPTY, SILENT).obstacle().orElseThrow())
        .contains("n2 does not respond: timed out");
    assertThat(survey(1, EMPTY, SILENT)).isEqualTo(FOUNDS);
  }

  @Test
  void foundersThatNeedEachOtherNameTheSilentOnes() {
    settings = new LifecycleSettings(3, false, true, true, true, true);
    load(Belonging.UNDECIDED);
    assertThat(survey(0, SILENT, SILENT).awaitedFounders()).containsExactly("n1", "n2");

    survey(GRACE, EMPTY, SILENT);
    assertThat(survey(GRACE, EMPTY, SILENT).obstacle().orElseThrow())
        .contains("waits for n2 before", "Start all nodes", "cluster.nodes", "--initial-cluster");

    assertThat(survey(0, ADMITS, SILENT).awaitedFounders()).as("the cluster exists").isEmpty();
  }

  @Test
  void nodesThatWaitToJoinMakeNoMajority() {
    load(Belonging.UNDECIDED);
    SurveyAnswer joins = new SurveyAnswer.Empty(true);

    survey(0, joins, joins);

    assertThat(survey(GRACE, joins, joins)).isInstanceOf(State.Surveying.class);
  }

  @Test
  void aRefusalForbidsFoundingUntilThatPeerAnswers() {
    load(Belonging.UNDECIDED);
    survey(0, EMPTY, new SurveyAnswer.Refuses("wrong cluster secret"));

    assertThat(survey(GRACE, EMPTY, SILENT).alarm()).contains(Alarm.REJOINING);
    assertThat(survey(GRACE, EMPTY, SILENT).obstacle().orElseThrow())
        .contains("n2 refuses: wrong cluster secret");
    assertThat(survey(0, EMPTY, EMPTY)).isEqualTo(FOUNDS);
  }

  @Test
  void aClusterThatWasSeenOnceIsNeverFoundedAgain() {
    load(Belonging.UNDECIDED);
    assertThat(survey(GRACE, ADMITS, EMPTY).alarm()).isEmpty();

    assertThat(survey(GRACE, EMPTY, EMPTY).alarm()).contains(Alarm.REJOINING);
  }

  @Test
  void aNodeWhosePeersAreAllGoneFollowsALeaderThatCanRepairIt() {
    load(Belonging.UNDECIDED);
    on(new Event.Called("n7", Optional.of("the level is too low"), Optional.empty()));
    assertThat(survey(GRACE).obstacle().orElseThrow())
        .contains("the level is too low", "disaster-recovery.md");

    on(new Event.Called("n7", Optional.of(""), Optional.empty()));

    assertThat(survey(0)).isEqualTo(NodeLifecycle.INITIAL);
  }

  /** The fewest peers that can have admitted an earlier start have lost their data. */
  @Test
  void aSecondStartIsNeverAdmittedWithoutAWitnessOfTheFirst() {
    for (int founders = 3; founders <= 9; founders++) {
      settings = founders(founders);
      List<SurveyAnswer> answers = new ArrayList<>(Collections.nCopies(founders / 2, EMPTY));
      answers.addAll(Collections.nCopies(founders - 1 - founders / 2, ADMITS));
      load(Belonging.UNDECIDED);
      assertThat(survey(0, answers.toArray(SurveyAnswer[]::new)))
          .isInstanceOf(State.Surveying.class);

      // A quorum of the other founders is always enough for a late one.
      assertThat(
              survey(0, Collections.nCopies(founders / 2 + 1, ADMITS).toArray(SurveyAnswer[]::new)))
          .isEqualTo(FOUNDS);
    }
  }

  @ParameterizedTest
  @CsvSource({"true, false, true", "false, true, true", "false, false, false"})
  void afterADayOnlyALeaderStopsASecondCluster(boolean recently, boolean leads, boolean stops) {
    load(Belonging.FOUNDER);

    on(
        new Event.Called(
            "n1",
            Optional.of("").filter(any -> leads),
            Optional.of(new Event.Stranger(true, recently, false, false))));

    assertThat(state instanceof State.Quarantined).isEqualTo(stops);
  }

  @ParameterizedTest
  @CsvSource({
    "7, 7, n1, true",
    "7, 8, n1, true",
    "7, 8, n0, false",
    "7, 6, n1, false",
    "-1, 0, , false"
  })
  void onlyAConfigurationThatIsNoOlderConfirmsARemoval(
      long own, long peers, String listed, boolean isRemoved) {
    load(Belonging.ADDED);

    on(new Event.Listed("n0", own, peers, listed == null ? List.of() : List.of(listed), List.of()));

    assertThat(state instanceof State.Removed).isEqualTo(isRemoved);
  }

  @Test
  void aCorruptNodeGivesUpLeadershipAtOnceAfterARestartAndWheneverItLeads() {
    Damage damage = Damage.corrupt("a bad block");
    load(Belonging.FOUNDER);

    assertThat(on(new Event.DamageFound(damage))).contains(new Effect.Renounce());
    assertThat(on(sample(Event.Contact.FOLLOWS))).doesNotContain(new Effect.Renounce());
    assertThat(on(sample(Event.Contact.LEADS))).contains(new Effect.Renounce());
    state = NodeLifecycle.INITIAL;
    assertThat(on(new Event.Loaded(Belonging.FOUNDER, false, false, Optional.of(damage))))
        .contains(new Effect.Renounce());
  }

  private static Event sample(Event.Contact contact) {
    return new Event.Observed(Event.Seat.VOTER, contact, false, false, Optional.empty(), 0);
  }

  @Test
  void aConflictCancelsAnAutomaticRepairThatHasBegun() {
    SetAsideReason reason = new SetAsideReason("a bad block", false);
    state = new State.SettingAside(reason, Optional.of(Damage.corrupt("a bad block")), true);

    on(new Event.DamageFound(AHEAD));

    assertThat(on(new Event.Consent(reason, Optional.empty())))
        .noneMatch(Effect.SetAside.class::isInstance);
    on(
        new Event.Loaded(
            Belonging.FOUNDER, false, false, Optional.of(Damage.corrupt("a bad block"))));
    assertThat(state).isEqualTo(new State.Quarantined(AHEAD));
  }

  @Test
  void aNodeKeepsDataWhoseDamageItDoesNotKnow() {
    Optional<Damage> unknown = Optional.of(Damage.read("something else"));

    assertThat(on(new Event.Started(false, unknown))).containsExactly(new Effect.Load());
    on(new Event.Loaded(Belonging.FOUNDER, false, false, unknown));

    assertThat(state.usesRaft()).isFalse();
    assertThat(on(sample(Event.Contact.FOLLOWS))).isEmpty();
  }

  @Test
  void onlyAServingNodeAdvisesToDeleteAndNeverAPossibleOnlyCopy() {
    List<KeptData> damaged = List.of(new KeptData("d", Damage.corrupt("a bad block")));

    assertThat(KeptData.alarm(damaged, new State.Serving()).orElseThrow()).contains("delete");
    assertThat(KeptData.alarm(damaged, new State.Syncing(false)).orElseThrow())
        .doesNotContain("delete");
    assertThat(KeptData.alarm(List.of(new KeptData("d", AHEAD)), new State.Serving()).orElseThrow())
        .contains("stele snapshot recover")
        .doesNotContain("delete");
  }

  @Test
  void aRelayReportsItsDamageUntilItHasReopened() {
    load(Belonging.RELAY);

    assertThat(on(new Event.DamageFound(Damage.corrupt("a bad block"))))
        .singleElement()
        .isInstanceOf(Effect.SaveDamage.class);
    assertThat(state.alarm()).contains(Alarm.CORRUPT);
    on(new Event.Reopen());
    on(new Event.Loaded(Belonging.RELAY, false, false, Optional.of(Damage.corrupt("a bad block"))));

    assertThat(state.obstacle()).isEmpty();
  }
}
