// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.membership;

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
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * The only class that reads or writes the messages of {@code Peer.Belonging}. A request does not
 * name its questions: they follow from the fields that are set, as nodes of 1.2.0 expect.
 */
public final class QuestionCodec {
  private QuestionCodec() {}

  static BelongingRequest encode(String groupId, List<Question> questions) {
    BelongingRequest.Builder out = BelongingRequest.newBuilder().setGroupId(groupId);
    questions.forEach(question -> write(question, out));
    return out.build();
  }

  /** For the Raft port, whose handshake has already checked the Raft group. */
  public static byte[] toBytes(Question question) {
    return encode("", List.of(question)).toByteArray();
  }

  public static byte[] toBytes(Answer answer) {
    return encode(answer).toByteArray();
  }

  public static Question question(byte[] bytes) throws IOException {
    return decode(BelongingRequest.parseFrom(bytes), false).questions().getFirst();
  }

  public static Answer answer(byte[] bytes) throws IOException {
    return decode(BelongingResponse.parseFrom(bytes));
  }

  private static void write(Question question, BelongingRequest.Builder out) {
    switch (question) {
      case FirstStart it -> rejoin(it, out).setFirstStart(it.dataId());
      case SetAside it -> rejoin(it, out).setClusterId(it.clusterId()).setSetAside(it.requested());
      case Repair it -> {
        out.setAwaitsFounder(it.awaitsFounder());
        RejoinQuery.Builder query =
            rejoin(it, out)
                .setClusterId(it.clusterId())
                .setRepair(it.obstacle())
                .setListedIncarnation(it.listedIncarnation());
        it.epoch().ifPresent(query::setEpoch);
      }
      case Claim it -> {
        rejoin(it, out);
        out.getMovedToBuilder().setApi(it.api()).setRaft(it.raft());
      }
      case Identify it -> rejoin(it, out);
      case CheckIn(String clusterId, String raftId, boolean awaitsFounder) ->
          out.setClusterId(clusterId).setRaftId(raftId).setAwaitsFounder(awaitsFounder);
      case Move(String api, String raft, boolean edited) ->
          out.setEdited(edited).getMovedToBuilder().setApi(api).setRaft(raft);
      case Invite(String cluster, boolean replaces, boolean wasRemoved) ->
          out.setCluster(cluster).setReplaces(replaces).setWasRemoved(wasRemoved);
      case Inquire(String raftId, long process, String suspectAt) ->
          out.setRaftId(raftId).setProcess(process).setSuspectAt(suspectAt);
      case Status _ -> out.setProcess(0);
    }
  }

  private static RejoinQuery.Builder rejoin(
      Question.Rejoin question, BelongingRequest.Builder out) {
    return out.getRejoinBuilder().setCluster(question.cluster());
  }

  /**
   * @param servesRejoin false at a relay, which ignores the fields of {@link Question.Rejoin}
   */
  public static Request decode(BelongingRequest in, boolean servesRejoin) {
    List<Question> questions =
        in.hasRejoin() && servesRejoin ? rejoinQuestions(in) : groupQuestions(in);
    return new Request(in.getGroupId(), in.getRaftId(), questions);
  }

  private static List<Question> rejoinQuestions(BelongingRequest in) {
    RejoinQuery query = in.getRejoin();
    String cluster = query.getCluster();
    Claim claim = new Claim(cluster, in.getMovedTo().getApi(), in.getMovedTo().getRaft());
    return switch (query.getQuestionCase()) {
      case FIRST_START -> List.of(new FirstStart(cluster, query.getFirstStart()));
      case SET_ASIDE -> List.of(new SetAside(cluster, query.getClusterId(), query.getSetAside()));
      case REPAIR -> {
        Repair repair =
            new Repair(
                cluster,
                query.getClusterId(),
                query.hasEpoch() ? OptionalLong.of(query.getEpoch()) : OptionalLong.empty(),
                query.getRepair(),
                query.getListedIncarnation(),
                in.getAwaitsFounder());
        yield in.hasMovedTo() ? List.of(claim, repair) : List.of(repair);
      }
      case QUESTION_NOT_SET -> List.of(in.hasMovedTo() ? claim : new Identify(cluster));
    };
  }

  private static List<Question> groupQuestions(BelongingRequest in) {
    List<Question> questions = new ArrayList<>();
    if (!in.getCluster().isEmpty()) {
      questions.add(new Invite(in.getCluster(), in.getReplaces(), in.getWasRemoved()));
    } else if (!in.hasProcess()) {
      questions.add(new CheckIn(in.getClusterId(), in.getRaftId(), in.getAwaitsFounder()));
    }
    if (in.hasMovedTo()) {
      questions.add(new Move(in.getMovedTo().getApi(), in.getMovedTo().getRaft(), in.getEdited()));
    }
    if (in.getProcess() != 0) {
      questions.add(new Inquire(in.getRaftId(), in.getProcess(), in.getSuspectAt()));
    } else if (in.hasProcess()) {
      questions.add(new Status());
    }
    return List.copyOf(questions);
  }

  public static BelongingResponse encode(Answer answer) {
    PeerStatus status = answer.status();
    BelongingResponse.Builder out =
        BelongingResponse.newBuilder()
            .setMember(status.member())
            .setIncarnation(status.incarnation())
            .setClusterId(status.clusterId())
            .setJoins(status.phase().joins())
            .setHasRun(status.phase().hasRun())
            .setAwaitsRepair(status.phase().awaitsRepair())
            .setFollowsSetAside(status.phase().followsSetAside())
            .setConfigurationIndex(status.configuration().index())
            .addAllNodes(status.configuration().nodes())
            .addAllRaftIds(status.configuration().raftIds())
            .setAdmitsFounder(answer.admitsFounder());
    status.epoch().ifPresent(out::setEpoch);
    status.view().address().ifPresent(own -> write(own, status.view(), status.log(), out));
    answer.objection().ifPresent(out::setObjection);
    answer.callBack().map(QuestionCodec::sighting).ifPresent(out::setCallBack);
    return out.build();
  }

  private static void write(NodeAddress own, View view, Log log, BelongingResponse.Builder out) {
    out.setAddress(address(own))
        .addAllAddresses(view.addresses().stream().map(QuestionCodec::address).toList())
        .setHasLeader(view.hasLeader())
        .setAvoidsRaft(view.avoidsRaft())
        .setDeniesCaller(view.deniesCaller())
        .setLogClusterId(log.clusterId())
        .setProcess(log.process())
        .setVoters(log.voters())
        .setLastTerm(log.last().term())
        .setLastIndex(log.last().index())
        .setCommitTerm(log.committed().term())
        .setCommit(log.committed().index())
        .setCallerCommitTerm(log.callerCommitted().term())
        .setCallerCommit(log.callerCommitted().index());
  }

  static Answer decode(BelongingResponse in) {
    PeerStatus status =
        new PeerStatus(
            in.getMember(),
            in.getIncarnation(),
            in.getClusterId(),
            in.hasEpoch() ? OptionalLong.of(in.getEpoch()) : OptionalLong.empty(),
            new Phase(in.getJoins(), in.getHasRun(), in.getAwaitsRepair(), in.getFollowsSetAside()),
            new Configuration(in.getConfigurationIndex(), in.getNodesList(), in.getRaftIdsList()),
            new View(
                in.hasAddress() ? Optional.of(node(in.getAddress())) : Optional.empty(),
                in.getAddressesList().stream().map(QuestionCodec::node).toList(),
                in.getHasLeader(),
                in.getAvoidsRaft(),
                in.getDeniesCaller()),
            new Log(
                in.getLogClusterId(),
                in.getProcess(),
                in.getVoters(),
                new LogPosition(in.getLastTerm(), in.getLastIndex()),
                in.hasCommit()
                    ? new LogPosition(in.getCommitTerm(), in.getCommit())
                    : LogPosition.NONE,
                new LogPosition(in.getCallerCommitTerm(), in.getCallerCommit())));
    return new Answer(
        status,
        in.getAdmitsFounder(),
        in.hasObjection() ? Optional.of(in.getObjection()) : Optional.empty(),
        in.hasCallBack() ? Optional.of(callBack(in.getCallBack())) : Optional.empty());
  }

  private static Sighting sighting(CallBack found) {
    return Sighting.newBuilder()
        .setResponded(found.responded())
        .setProcess(found.process())
        .setLastTerm(found.last().term())
        .setLastIndex(found.last().index())
        .build();
  }

  private static CallBack callBack(Sighting in) {
    return new CallBack(
        in.getResponded(), in.getProcess(), new LogPosition(in.getLastTerm(), in.getLastIndex()));
  }

  private static PeerAddress address(NodeAddress node) {
    return PeerAddress.newBuilder()
        .setId(node.id())
        .setApi(node.api())
        .setRaft(node.raft())
        .build();
  }

  private static NodeAddress node(PeerAddress in) {
    return new NodeAddress(in.getId(), in.getApi(), in.getRaft());
  }
}
