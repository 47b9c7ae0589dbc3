// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle;

import static dev.stele.server.port.LogPosition.NONE;
import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.lifecycle.Evidence.Own;
import dev.stele.server.lifecycle.Testimony.Found;
import dev.stele.server.port.LogPosition;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class EvidenceTest {
  private static final List<String> THREE = List.of("a", "b", "c");
  private static final Own OWN = own(THREE, 5);
  private static final Own ONLY_LEADER = new Own("a", List.of("a"), 3, true, at(5), index -> 2);
  private static final Evidence ASKED = Evidence.initial(NONE).asked();

  private static LogPosition at(long index) {
    return new LogPosition(2, index);
  }

  private static Own own(List<String> voters, long last) {
    return new Own("a", voters, 3, false, at(last), index -> 2);
  }

  private static Testimony knows(long last, LogPosition committed, LogPosition acknowledged) {
    return new Testimony(Optional.of(at(last)), committed, acknowledged, 3, 0, Found.SELF, NONE);
  }

  private static Testimony finds(Found found, long twinLast) {
    return new Testimony(Optional.of(at(5)), NONE, NONE, 3, 0, found, at(twinLast));
  }

  @Test
  void aProcessAsksBeforeItVotesUnlessALeaderHasToldIt() {
    Evidence started = Evidence.initial(NONE).called();
    assertThat(started.objectionToVote(OWN, at(9))).isPresent();
    assertThat(started.asked().mayCampaign(OWN)).isTrue();
    assertThat(started.followed(true, 5).mayCampaign(OWN)).isTrue();
    assertThat(started.followed(false, 5).mayCampaign(OWN)).isFalse();
    assertThat(started.followed(false, 6).isReverted(OWN)).isTrue();
  }

  @Test
  void aLogWithoutACommittedEntryGetsNoVoteEvenAfterItsWitnessFallsSilent() {
    Evidence known =
        ASKED.answered(OWN, "b", knows(8, at(7), NONE), 0).answered(OWN, "b", Testimony.SILENCE, 0);
    assertThat(known.mayCampaign(OWN)).isFalse();
    assertThat(known.objectionToVote(OWN, at(6))).isPresent();
    assertThat(known.objectionToVote(OWN, at(7))).isEmpty();
    assertThat(known.objectionToVote(OWN, new LogPosition(3, 6))).isEmpty();
    assertThat(known.isDeposed(1)).isTrue();
    assertThat(known.isDeposed(2)).isFalse();
  }

  @Test
  void aRevertedNodeVotesOnlyForTheBestLogOfAllVotersUntilItHasCaughtUp() {
    Evidence one = ASKED.answered(OWN, "b", knows(7, NONE, at(6)), 0);
    assertThat(one.objectionToVote(OWN, at(9))).isPresent();
    assertThat(one.objectionToVote(own(THREE, 6), at(7))).isEmpty();
    assertThat(one.objectionToVote(own(List.of("a", "b"), 5), at(7))).isEmpty();

    Evidence all = one.answered(OWN, "c", knows(9, NONE, NONE), 0);
    assertThat(all.objectionToVote(OWN, at(8))).isPresent();
    assertThat(all.objectionToVote(OWN, at(9))).isEmpty();
    assertThat(all.damage(OWN)).isEmpty();
  }

  @Test
  void aRespondingVoterWithABetterLogHasPrecedenceOnlyOnceAndBriefly() {
    Testimony restarted = knows(8, NONE, NONE);
    Evidence known =
        ASKED.answered(OWN, "b", Testimony.SILENCE, 0).answered(OWN, "b", restarted, 60_000);
    assertThat(known.preferredVoter(OWN, at(7))).contains("b");
    assertThat(known.preferredVoter(OWN, at(8))).isEmpty();
    assertThat(known.preferredVoter(own(List.of("a", "c"), 5), at(7))).as("a learner").isEmpty();
    assertThat(known.answered(OWN, "b", Testimony.SILENCE, 0).preferredVoter(OWN, at(7))).isEmpty();

    known = known.answered(OWN, "b", restarted, Evidence.PRECEDENCE_MILLIS - 1);
    assertThat(known.preferredVoter(OWN, at(7))).contains("b");
    known = known.answered(OWN, "b", restarted, 1);
    assertThat(known.preferredVoter(OWN, at(7))).isEmpty();
    known = known.answered(OWN, "b", Testimony.SILENCE, 0).answered(OWN, "b", restarted, 0);
    assertThat(known.preferredVoter(OWN, at(7))).isEmpty();
  }

  @Test
  void staleEntriesUpToTheAcknowledgedIndexDoNotHideARevert() {
    LogPosition commit = new LogPosition(3, 4);
    Testimony lagging =
        new Testimony(Optional.of(commit), commit, new LogPosition(0, 5), 3, 0, Found.SELF, NONE);
    Evidence known = ASKED.answered(OWN, "b", lagging, 0);
    assertThat(known.objectionToVote(OWN, commit)).isPresent();
    assertThat(Evidence.initial(known.lacked(OWN).orElseThrow()).isReverted(OWN)).isTrue();
    Own caughtUp = new Own("a", THREE, 4, false, new LogPosition(3, 5), index -> 3);
    assertThat(known.isReverted(caughtUp)).isFalse();

    Evidence onlyLags = ASKED.answered(OWN, "b", knows(4, commit, new LogPosition(0, 3)), 0);
    assertThat(onlyLags.objectionToVote(OWN, commit)).isEmpty();
  }

  @Test
  void aFailedCallbackDelaysTheCampaignDespiteAnUncheckedAnswer() {
    Evidence known = ASKED.answered(OWN, "b", finds(Found.UNCHECKED, 0), 0);
    for (int miss = 0; miss < 3; miss++) {
      known = known.answered(OWN, "c", finds(Found.NOBODY, 0), 2_000);
      assertThat(known.mayCampaign(OWN)).isFalse();
    }
    known = known.answered(OWN, "c", finds(Found.NOBODY, 0), 2_000);
    assertThat(known.mayCampaign(OWN)).isTrue();
    assertThat(known.answered(OWN, "b", Testimony.SILENCE, 0).mayCampaign(OWN)).isFalse();
  }

  @ParameterizedTest
  @CsvSource({"NO_ANSWER, 2000", "WITHHELD, 2000", "UNCHECKED, 2000", "DROPPED, 4000"})
  void aSilentAddressDelaysTheCampaignOnlyBriefly(Found third, long millis) {
    Testimony dropped = finds(Found.DROPPED, 0);
    Evidence known =
        ASKED.answered(OWN, "c", finds(third, 0), 0).answered(OWN, "b", dropped, 9_000);
    for (long waited = 0; waited < millis; waited += 500) {
      assertThat(known.mayCampaign(OWN)).isFalse();
      known = known.answered(OWN, "b", dropped, 500);
    }
    assertThat(known.mayCampaign(OWN)).isTrue();
    assertThat(known.answered(OWN, "c", finds(Found.TWIN, 0), 0).mayCampaign(OWN)).isFalse();
    assertThat(known.answered(OWN, "c", finds(Found.NOBODY, 0), 0).mayCampaign(OWN)).isFalse();
    assertThat(known.answered(OWN, "c", knows(7, at(6), NONE), 0).mayCampaign(OWN)).isFalse();
  }

  @Test
  void aProcessWhoseAddressRefusesCampaignsOnlyOnceAPeerReachesIt() {
    Evidence known = ASKED;
    for (int round = 0; round < 10; round++) {
      known = known.answered(OWN, "b", finds(Found.NOBODY, 0), 2_000);
      assertThat(known.mayCampaign(OWN)).isFalse();
    }
    assertThat(known.answered(OWN, "b", finds(Found.DROPPED, 0), 2_000).mayCampaign(OWN))
        .as("after one lost call")
        .isFalse();
    assertThat(known.answered(OWN, "c", finds(Found.SELF, 0), 0).mayCampaign(OWN)).isTrue();
  }

  @Test
  void aPeerThatRespondsWithoutAnsweringDelaysTheCampaignOnlyBriefly() {
    Evidence known =
        ASKED
            .answered(OWN, "c", Testimony.SILENCE, 0)
            .answered(OWN, "b", Testimony.WITHHELD, 60_000);
    known = known.answered(OWN, "b", Testimony.WITHHELD, Evidence.WITHHELD_MILLIS - 1);
    assertThat(known.mayCampaign(OWN)).isFalse();
    known = known.answered(OWN, "b", Testimony.WITHHELD, 1);
    assertThat(known.mayCampaign(OWN)).isTrue();
    assertThat(known.answered(OWN, "c", finds(Found.NOBODY, 0), 0).mayCampaign(OWN)).isFalse();
  }

  @Test
  void noSilenceMakesAProcessLookLikeAClone() {
    Evidence known = ASKED.called();
    for (int round = 0; round < 10; round++) {
      known =
          known
              .answered(OWN, "b", Testimony.WITHHELD, 60_000)
              .answered(OWN, "c", Testimony.SILENCE, 60_000);
    }
    assertThat(known.mayCampaign(OWN)).isTrue();
    assertThat(known.givesWay(OWN)).isFalse();
    assertThat(known.isMissed()).isFalse();
    assertThat(known.damage(OWN)).isEmpty();
  }

  @Test
  void aTwinPreventsACampaignEvenOfOneOfTwoVoters() {
    Evidence known = ASKED.called().answered(OWN, "b", finds(Found.TWIN, 0), 0);
    assertThat(known.mayCampaign(OWN)).isFalse();
    assertThat(known.mayCampaign(own(List.of("a", "b"), 5))).isFalse();
  }

  @Test
  void anOnlyVoterStopsIfItsLearnerFindsATwin() {
    Testimony twin = new Testimony(Optional.of(at(5)), NONE, NONE, 1, 3, Found.TWIN, at(5));
    assertThat(ASKED.answered(ONLY_LEADER, "b", twin, 0).damage(ONLY_LEADER)).isPresent();
  }

  @ParameterizedTest
  @CsvSource({
    "2, 3, true",
    "3, 4, true",
    "2, 2, false",
    "2, 0, false",
    "1, 3, false",
    "0, 4, false"
  })
  void anOnlyVoterStopsIfALearnerHasSeveralVotersAndDoesNotLag(
      int voters, long configuration, boolean stops) {
    Testimony learner =
        new Testimony(Optional.of(at(4)), at(4), NONE, voters, configuration, Found.SELF, NONE);
    Evidence known = ASKED.answered(ONLY_LEADER, "b", learner, 0);
    assertThat(known.damage(ONLY_LEADER).isPresent()).isEqualTo(stops);
    assertThat(known.mayAppend(ONLY_LEADER, "b")).isEqualTo(!stops);
  }

  @Test
  void nodesThatWereAllRevertedElectTheBestLogThatIsLeft() {
    Evidence known =
        Evidence.initial(at(9))
            .asked()
            .answered(OWN, "b", knows(5, at(4), NONE), 0)
            .answered(OWN, "c", knows(4, at(4), NONE), 0);
    assertThat(known.mayCampaign(OWN)).isTrue();
  }

  @Test
  void onlyAProcessThatIsReachedAtItsAddressCampaigns() {
    assertThat(ASKED.answered(OWN, "b", finds(Found.NOBODY, 0), 0).mayCampaign(OWN)).isFalse();
    assertThat(ASKED.answered(OWN, "b", finds(Found.UNCHECKED, 0), 0).mayCampaign(OWN)).isTrue();
    assertThat(ASKED.mayCampaign(own(List.of("a", "b"), 5))).isTrue();
  }

  @Test
  void aLeaderGivesWayOnlyAfterAQuorumHasMissedItRepeatedly() {
    Evidence known = ASKED.called();
    for (String peer : List.of("b", "b", "b", "c", "c", "c")) {
      assertThat(known.givesWay(OWN)).isFalse();
      known = known.answered(OWN, peer, finds(Found.NOBODY, 0), 60_000);
    }
    assertThat(known.givesWay(OWN)).isTrue();
    assertThat(known.mayCampaign(OWN)).isFalse();
    assertThat(known.answered(OWN, "b", finds(Found.SELF, 0), 0).mayCampaign(OWN)).isTrue();
  }

  @Test
  void aLeaderWhoseAddressIsSilentGivesWayButCanBeElectedAgain() {
    Evidence known = ASKED.called();
    for (String peer : List.of("b", "b", "b", "c", "c", "c")) {
      assertThat(known.givesWay(OWN)).isFalse();
      known = known.answered(OWN, peer, finds(Found.DROPPED, 0), 60_000);
    }
    assertThat(known.givesWay(OWN)).isTrue();
    assertThat(known.mayCampaign(OWN)).isTrue();
    assertThat(known.answered(OWN, "b", finds(Found.SELF, 0), 0).givesWay(OWN)).isFalse();
  }

  @Test
  void aProcessStopsOnlyIfAllVotersFindATwinThatHasItsEntries() {
    Evidence one = ASKED.called().answered(OWN, "b", finds(Found.TWIN, 5), 0);
    assertThat(one.givesWay(OWN)).isTrue();
    assertThat(one.mayCampaign(OWN)).isFalse();
    assertThat(one.damage(OWN)).isEmpty();

    Evidence all = one.answered(OWN, "c", finds(Found.TWIN, 5), 0);
    assertThat(all.damage(OWN)).contains(Damage.COPY);
    assertThat(all.damage(own(THREE, 6))).isEmpty();
  }

  @Test
  void anOnlyVoterThatLeadsWithoutACommittedEntryStopsBeforeItSendsItsLog() {
    Own follows = own(List.of("a"), 5);
    Own leads = ONLY_LEADER;
    for (LogPosition lacked : List.of(at(6), new LogPosition(1, 4))) {
      Evidence known = ASKED.answered(follows, "b", knows(9, lacked, NONE), 0);
      assertThat(known.damage(follows)).isEmpty();
      assertThat(known.damage(leads).orElseThrow().kind().mayBeOnlyCopy()).isTrue();
      assertThat(known.mayAppend(leads, "b")).isFalse();
    }
    assertThat(ASKED.answered(leads, "b", knows(5, at(5), NONE), 0).mayAppend(leads, "b")).isTrue();
    assertThat(ASKED.mayAppend(leads, "b")).as("before an answer").isFalse();
  }

  @Test
  void ofTwoLeadersInOneTermTheOneThatRemembersMoreOfTheOtherContinues() {
    assertThat(Evidence.rival("b", 5, 9, 12)).isEmpty();
    Damage damage = Evidence.rival("b", 12, -1, 5).orElseThrow();
    assertThat(ReleasedPhrases.kind(damage.cause())).isEqualTo(damage.kind());
  }
}
