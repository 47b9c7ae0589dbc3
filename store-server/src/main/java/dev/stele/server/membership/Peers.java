// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.membership;

import dev.stele.proto.peer.v1.BelongingResponse;
import dev.stele.proto.peer.v1.PeerGrpc.PeerStub;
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
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.Ticker;
import io.grpc.stub.StreamObserver;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;

/**
 * Asks other nodes a {@link Question}. A future fails if the node is unreachable, is another node,
 * or has another secret or cluster. Any thread; no method blocks.
 */
public final class Peers {
  /** A new connection with TLS takes five round trips. */
  public static final Duration TIMEOUT = Duration.ofSeconds(3);

  /** These questions may need the first TLS handshake of a JVM on a busy machine. */
  private static final Duration STARTUP_TIMEOUT = Duration.ofSeconds(5);

  /** The answer to an {@link Inquire} waits for the call back, and must still be in time. */
  private static final Duration CALL_BACK_TIMEOUT = TIMEOUT.minusSeconds(1);

  private final PeerLinks links;
  private final String groupId;
  private final Ticker ticker;

  public Peers(PeerLinks links, String groupId, Ticker ticker) {
    this.links = links;
    this.groupId = groupId;
    this.ticker = ticker;
  }

  /** Asks a member at the address that this node has for it. */
  public CompletableFuture<Answer> ask(String member, Question question) {
    return links
        .call(member, deadlineNanos(question), call(groupId, List.of(question)))
        .thenApply(QuestionCodec::decode);
  }

  /** Asks the process at an address, which need not be a member. */
  public CompletableFuture<Answer> ask(NodeAddress node, Question... questions) {
    Question first = questions[0];
    long deadlineNanos = deadlineNanos(first);
    BiConsumer<PeerStub, StreamObserver<BelongingResponse>> call =
        call(groupId, List.of(questions));
    // A malformed address fails the future too.
    return CompletableFuture.completedFuture(node)
        .thenCompose(at ->
            sharesConnection(first)
                ? links.callAnyway(at, deadlineNanos, call)
                : links.callOnce(at, deadlineNanos, call))
        .thenApply(QuestionCodec::decode);
  }

  /** Sends the empty request, which discloses nothing. A node refuses it, as it names no group. */
  public static void knock(PeerStub peer, StreamObserver<BelongingResponse> observer) {
    call("", List.of(CheckIn.ANONYMOUS)).accept(peer, observer);
  }

  private static BiConsumer<PeerStub, StreamObserver<BelongingResponse>> call(
      String groupId, List<Question> questions) {
    return (peer, observer) -> peer.belonging(QuestionCodec.encode(groupId, questions), observer);
  }

  /** A lasting connection may lead to another address than the one in question. */
  private static boolean sharesConnection(Question question) {
    return switch (question) {
      case FirstStart _, SetAside _, Repair _, Inquire _, Status _ -> true;
      case Claim _, Identify _, CheckIn _, Move _, Invite _ -> false;
    };
  }

  private long deadlineNanos(Question question) {
    return ticker.nanos() + timeout(question).toNanos();
  }

  /** How long a caller waits for the answer. */
  public static Duration timeout(Question question) {
    return switch (question) {
      case FirstStart _, SetAside _ -> STARTUP_TIMEOUT;
      case Status _ -> CALL_BACK_TIMEOUT;
      case Repair _, Claim _, Identify _, CheckIn _, Move _, Invite _, Inquire _ -> TIMEOUT;
    };
  }
}
