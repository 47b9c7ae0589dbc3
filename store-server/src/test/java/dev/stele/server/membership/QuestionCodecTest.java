// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.membership;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.proto.peer.v1.BelongingRequest;
import dev.stele.proto.peer.v1.BelongingResponse;
import dev.stele.proto.peer.v1.PeerAddress;
import dev.stele.proto.peer.v1.RejoinQuery;
import dev.stele.proto.peer.v1.Sighting;
import dev.stele.server.membership.Answer.CallBack;
import dev.stele.server.membership.PeerStatus.Configuration;
import dev.stele.server.membership.PeerStatus.Log;
import dev.stele.server.membership.PeerStatus.Phase;
import dev.stele.server.membership.PeerStatus.View;
import dev.stele.server.membership.Question.CheckIn;
import dev.stele.server.membership.Question.Claim;
import dev.stele.server.membership.Question.FirstStart;
import dev.stele.server.membership.Question.Identify;
import dev.stele.server.membership.Question.Inquire;
import dev.stele.server.membership.Question.Invite;
import dev.stele.server.membership.Question.Move;
import dev.stele.server.membership.Question.Repair;
import dev.stele.server.membership.Question.SetAside;
import dev.stele.server.membership.Question.Status;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.NodeAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

final class QuestionCodecTest {
  private static final List<Consumer<BelongingRequest.Builder>> FIELDS =
      List.of(
          it -> it.setCluster("name"),
          it -> it.setReplaces(true),
          it -> it.setClusterId("id"),
          it -> it.setAwaitsFounder(true),
          it -> it.setWasRemoved(true),
          it -> it.setRaftId("n2"),
          it -> it.getMovedToBuilder().setApi("api").setRaft("raft"),
          it -> it.setEdited(true),
          it -> it.setProcess(0),
          it -> it.setProcess(7),
          it -> it.setSuspectAt("host"));

  @Test
  void everyCombinationOfFieldsMeansWhatItMeantInRelease120() {
    RejoinQuery query =
        RejoinQuery.newBuilder()
            .setCluster("other name")
            .setClusterId("other id")
            .setListedIncarnation("later")
            .build();
    List<Consumer<BelongingRequest.Builder>> queries =
        List.of(
            BelongingRequest.Builder::clearRejoin,
            it -> it.setRejoin(RejoinQuery.getDefaultInstance()),
            it -> it.setRejoin(query),
            it -> it.setRejoin(query.toBuilder().setFirstStart("directory")),
            it -> it.setRejoin(query.toBuilder().setSetAside(false)),
            it -> it.setRejoin(query.toBuilder().setSetAside(true)),
            it -> it.setRejoin(query.toBuilder().setRepair("")),
            it -> it.setRejoin(query.toBuilder().setRepair("obstacle").setEpoch(0)));
    for (int bits = 0; bits < 1 << FIELDS.size(); bits++) {
      BelongingRequest.Builder fields = BelongingRequest.newBuilder().setGroupId("group");
      for (int field = 0; field < FIELDS.size(); field++) {
        if ((bits & 1 << field) != 0) {
          FIELDS.get(field).accept(fields);
        }
      }
      for (Consumer<BelongingRequest.Builder> rejoin : queries) {
        rejoin.accept(fields);
        assertDecoded(fields.build(), true);
        assertDecoded(fields.build(), false);
      }
    }
  }

  private static void assertDecoded(BelongingRequest in, boolean servesRejoin) {
    boolean isRejoin = in.hasRejoin() && servesRejoin;
    Request request = QuestionCodec.decode(in, servesRejoin);
    assertThat(request.groupId()).isEqualTo(in.getGroupId());
    assertThat(request.raftId()).isEqualTo(in.getRaftId());
    assertThat(request.needsSameGroup()).isEqualTo(!isRejoin);
    assertThat(
            request.questions().stream()
                .filter(it -> !(it instanceof Identify || it instanceof Status))
                .toList())
        .isEqualTo(isRejoin ? rejoinEffects(in) : groupEffects(in));
  }

  /** The field tests of release 1.2.0, in their order. */
  private static List<Question> rejoinEffects(BelongingRequest in) {
    RejoinQuery query = in.getRejoin();
    String cluster = query.getCluster();
    if (query.hasFirstStart()) {
      return List.of(new FirstStart(cluster, query.getFirstStart()));
    }
    if (query.hasSetAside()) {
      // A node that does not lead went on to the claim, on which only a leader acts.
      return List.of(new SetAside(cluster, query.getClusterId(), query.getSetAside()));
    }
    List<Question> effects = new ArrayList<>();
    if (in.hasMovedTo()) {
      effects.add(new Claim(cluster, "api", "raft"));
    }
    if (query.hasRepair()) {
      OptionalLong epoch = query.hasEpoch() ? OptionalLong.of(0) : OptionalLong.empty();
      effects.add(
          new Repair(
              cluster, "other id", epoch, query.getRepair(), "later", in.getAwaitsFounder()));
    }
    return List.copyOf(effects);
  }

  private static List<Question> groupEffects(BelongingRequest in) {
    List<Question> effects = new ArrayList<>();
    if (in.getCluster().isEmpty() && !in.hasProcess()) {
      effects.add(new CheckIn(in.getClusterId(), in.getRaftId(), in.getAwaitsFounder()));
    }
    if (!in.getCluster().isEmpty()) {
      effects.add(new Invite("name", in.getReplaces(), in.getWasRemoved()));
    }
    if (in.hasMovedTo()) {
      effects.add(new Move("api", "raft", in.getEdited()));
    }
    if (in.getProcess() != 0) {
      effects.add(new Inquire(in.getRaftId(), 7, in.getSuspectAt()));
    }
    return List.copyOf(effects);
  }

  @Test
  void valuesThatTheRecordingLacksSurviveEncoding() {
    for (Question question :
        List.of(
            new SetAside("name", "", false),
            new Repair("name", "id", OptionalLong.of(3), "", "later", true),
            new CheckIn("id", "n2", true))) {
      BelongingRequest encoded = QuestionCodec.encode("group", List.of(question));
      assertThat(QuestionCodec.decode(encoded, true).questions()).containsExactly(question);
    }
    assertThat(QuestionCodec.encode("", List.of(CheckIn.ANONYMOUS)).toByteArray()).isEmpty();
  }

  @Test
  void eachFieldOfAResponseHasItsOwnComponent() {
    for (int flag = 0; flag < 8; flag++) {
      BelongingResponse response = response(flag);
      Answer answer = answer(flag);
      assertThat(QuestionCodec.decode(response)).isEqualTo(answer);
      assertThat(QuestionCodec.encode(answer)).isEqualTo(response);
    }
  }

  private static BelongingResponse response(int flag) {
    return BelongingResponse.newBuilder()
        .setMember("n1")
        .setIncarnation("later")
        .setClusterId("id")
        .setEpoch(0)
        .setJoins(flag == 0)
        .setHasRun(flag == 1)
        .setAwaitsRepair(flag == 2)
        .setFollowsSetAside(flag == 3)
        .setConfigurationIndex(1)
        .addNodes("n2")
        .addRaftIds("n2~later")
        .setAddress(PeerAddress.newBuilder().setId("n1").setApi("a1").setRaft("r1"))
        .addAddresses(PeerAddress.newBuilder().setId("n2").setApi("a2").setRaft("r2"))
        .setHasLeader(flag == 4)
        .setAvoidsRaft(flag == 5)
        .setDeniesCaller(flag == 6)
        .setLogClusterId("log")
        .setProcess(2)
        .setVoters(3)
        .setLastTerm(4)
        .setLastIndex(5)
        .setCommitTerm(6)
        .setCommit(7)
        .setCallerCommitTerm(8)
        .setCallerCommit(9)
        .setAdmitsFounder(flag == 7)
        .setObjection("")
        .setCallBack(
            Sighting.newBuilder()
                .setResponded(true)
                .setProcess(10)
                .setLastTerm(11)
                .setLastIndex(12))
        .build();
  }

  private static Answer answer(int flag) {
    return Answer.of(
            new PeerStatus(
                "n1",
                "later",
                "id",
                OptionalLong.of(0),
                new Phase(flag == 0, flag == 1, flag == 2, flag == 3),
                new Configuration(1, List.of("n2"), List.of("n2~later")),
                new View(
                    Optional.of(new NodeAddress("n1", "a1", "r1")),
                    List.of(new NodeAddress("n2", "a2", "r2")),
                    flag == 4,
                    flag == 5,
                    flag == 6),
                new Log(
                    "log",
                    2,
                    3,
                    new LogPosition(4, 5),
                    new LogPosition(6, 7),
                    new LogPosition(8, 9))))
        .withAdmitsFounder(flag == 7)
        .withObjection("")
        .withCallBack(new CallBack(true, 10, new LogPosition(11, 12)));
  }

  @Test
  void absentFieldsAreNeitherConsentNorAnEmptyLog() {
    Answer answer = QuestionCodec.decode(BelongingResponse.getDefaultInstance());
    Phase phase = new Phase(false, false, false, false);
    assertThat(answer)
        .isEqualTo(
            Answer.of(
                new PeerStatus(
                    "",
                    "",
                    "",
                    OptionalLong.empty(),
                    phase,
                    Configuration.NONE,
                    View.NONE,
                    Log.NONE)));
    assertThat(answer.status().log().last()).isNotEqualTo(LogPosition.NONE);
    assertThat(QuestionCodec.encode(answer).toByteArray()).isEmpty();
  }
}
