// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import static java.util.concurrent.CompletableFuture.completedFuture;

import dev.stele.server.consensus.ratis.ClusterConfiguration;
import dev.stele.server.consensus.ratis.RatisNode;
import dev.stele.server.consensus.ratis.transport.Inquiries;
import dev.stele.server.consensus.ratis.transport.Inquiries.Answered;
import dev.stele.server.consensus.ratis.transport.Inquiries.Unanswered;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.membership.Answer;
import dev.stele.server.membership.Answer.CallBack;
import dev.stele.server.membership.PeerStatus;
import dev.stele.server.membership.Peers;
import dev.stele.server.membership.Question;
import dev.stele.server.membership.QuestionCodec;
import dev.stele.server.port.Membership.Members;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.Witness;
import io.grpc.Status;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Asks and answers the questions of an {@link Inquiry} on the Raft port, so that an election needs
 * no other. A peer of release 1.2.0 is asked on its API port. Any thread.
 */
final class CopyQuestions {
  private final MembershipParts parts;
  private final RatisNode raft;
  private final Witness witness;

  /**
   * @param isWithheld whether a peer without an answer has at least responded on its Raft port
   */
  record Reply(Optional<Answer> answer, boolean isWithheld) {
    static final Reply NONE = new Reply(Optional.empty(), false);
    static final Reply WITHHELD = new Reply(Optional.empty(), true);

    static Reply of(Answer answer) {
      return new Reply(Optional.of(answer), false);
    }
  }

  CopyQuestions(MembershipParts parts, Witness witness) {
    this.parts = parts;
    this.raft = parts.raft();
    this.witness = witness;
  }

  /** Asks a member at the address that this node has for it. Never blocks, and never fails. */
  CompletableFuture<Reply> ask(String member, Question question) {
    Optional<NodeAddress> address = raft.cluster().address(member);
    if (address.isEmpty()) {
      return completedFuture(Reply.NONE);
    }
    byte[] encoded = QuestionCodec.toBytes(question);
    return raft.inquiries()
        .ask(raft.cluster().raftId(member), address.get().raft(), encoded, Peers.timeout(question))
        .thenCompose(outcome -> reply(member, question, outcome))
        .exceptionally(_ -> Reply.NONE);
  }

  private CompletableFuture<Reply> reply(
      String member, Question question, Inquiries.Outcome outcome) {
    return switch (outcome) {
      case Answered(byte[] answer) -> completedFuture(decode(answer));
      case Unanswered.UNREACHABLE -> completedFuture(Reply.NONE);
      case Unanswered.SILENT -> completedFuture(Reply.WITHHELD);
      case Unanswered.UNSUPPORTED ->
          parts.peers().ask(member, question).handle(CopyQuestions::overApi);
    };
  }

  private static Reply decode(byte[] answer) {
    try {
      return Reply.of(QuestionCodec.answer(answer));
    } catch (IOException malformed) {
      return Reply.WITHHELD;
    }
  }

  /** A process that refuses the question is of another cluster, and would also refuse a vote. */
  private static Reply overApi(@Nullable Answer answer, @Nullable Throwable failure) {
    if (answer != null) {
      return Reply.of(answer);
    }
    Status.Code code = Status.fromThrowable(failure).getCode();
    return code == Status.Code.UNAVAILABLE || code == Status.Code.DEADLINE_EXCEEDED
        ? Reply.WITHHELD
        : Reply.NONE;
  }

  /**
   * Answers on the Raft port.
   *
   * @param caller its Raft id, which the handshake has proved
   * @throws IllegalStateException if Ratis has closed its log
   */
  CompletableFuture<byte[]> answer(String caller, byte[] encoded) throws IOException {

    Answer plain = Answer.of(status(caller));
    CompletableFuture<Answer> answer =
        switch (QuestionCodec.question(encoded)) {
          case Question.Inquire it when raft.cluster().raftIds().contains(caller) ->
              witness
                  .callBack(caller, it.process(), it.suspectAt())
                  .thenApply(found -> plain.withCallBack(CallBack.of(found)));
          case Question.Inquire _, Question.Status _ -> completedFuture(plain);
          default -> throw new IOException("the Raft port serves only questions about copies");
        };
    return answer.thenApply(QuestionCodec::toBytes);
  }

  /** Has only what an {@link Inquiry} reads, and nothing that depends on the API listener. */
  private PeerStatus status(String caller) {
    ClusterConfiguration cluster = raft.cluster();
    Members members = cluster.members();
    boolean usesRaft = parts.lifecycle().state().usesRaft();
    Optional<ClusterIdentity> history = raft.meta().identity();
    return new PeerStatus(
        parts.identity().memberId(),
        parts.identity().incarnation(),
        history.map(ClusterIdentity::clusterId).orElse(""),
        history.stream().mapToLong(ClusterIdentity::epoch).findAny(),
        new PeerStatus.Phase(false, false, false, false),
        usesRaft && members.committed() && members.index() >= 0
            ? new PeerStatus.Configuration(
                members.index(),
                cluster.nodes().stream().map(NodeAddress::id).toList(),
                List.copyOf(cluster.raftIds()))
            : PeerStatus.Configuration.NONE,
        new PeerStatus.View(
            Optional.of(parts.settings().self()), cluster.nodes(), false, !usesRaft, false),
        PeerStatus.Log.of(raft.clusterId(), witness, caller));
  }
}
