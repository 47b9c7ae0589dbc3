// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import com.google.common.base.Throwables;
import dev.stele.server.common.NodeTls;
import dev.stele.server.consensus.ratis.RaftDirectory;
import dev.stele.server.consensus.readindex.ConfirmationChannels;
import dev.stele.server.lifecycle.SurveyAnswer;
import dev.stele.server.lifecycle.SurveyAnswer.HasData;
import dev.stele.server.lifecycle.SurveyAnswer.Refuses;
import dev.stele.server.lifecycle.SurveyAnswer.Silent;
import dev.stele.server.membership.Answer;
import dev.stele.server.membership.PeerStatus;
import dev.stele.server.membership.Question;
import dev.stele.server.net.TlsProbe;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.port.Ticker;
import io.grpc.Status;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Predicate;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * The questions that a node without usable data asks its peers. It needs no running Raft. For one
 * thread, which it blocks.
 */
public final class PeerSurvey implements AutoCloseable {
  private final String clusterName;
  private final String self;
  private final ConfirmationChannels channels;
  private final NodeTls tls;
  private final Set<String> unreachable = ConcurrentHashMap.newKeySet();

  public PeerSurvey(String clusterName, PeerIdentity identity, NodeTls tls, Ticker ticker) {
    this.clusterName = clusterName;
    this.self = identity.memberId();
    this.channels =
        new ConfirmationChannels(identity, RaftDirectory.groupId(clusterName), ticker, tls);
    this.tls = tls;
  }

  /**
   * Asks whether this node has run before. Returns each peer's answer by its id, but may leave out
   * the others once one has denied it.
   */
  public SortedMap<String, SurveyAnswer> firstStart(List<NodeAddress> peers, String dataId)
      throws InterruptedException {
    Question question = new Question.FirstStart(clusterName, dataId);
    SortedMap<String, SurveyAnswer> answers = new TreeMap<>();
    ask(peers, question, answer -> read(answer) instanceof HasData peer && !peer.admits())
        .forEach(reply ->
            answers.put(
                reply.peer().id(),
                reply.response() == null
                    ? failed(reply.status(), reply.peer().api())
                    : read(reply.response())));
    return answers;
  }

  private SurveyAnswer read(Answer answer) {
    PeerStatus peer = answer.status();
    List<String> nodes = peer.configuration().nodes();
    // Earlier releases send only the last two.
    return peer.phase().hasRun() || !peer.clusterId().isEmpty() || !nodes.isEmpty()
        ? new HasData(answer.admitsFounder(), nodes.contains(self))
        : new SurveyAnswer.Empty(peer.phase().joins());
  }

  /**
   * Any status that a server has chosen, and a failed TLS handshake, show that something runs.
   *
   * @param address identifies the peer to an operator whose node ids are generated
   */
  static SurveyAnswer failed(Status status, String address) {
    Optional<Throwable> tls =
        Optional.ofNullable(status.getCause()).stream()
            .flatMap(cause -> Throwables.getCausalChain(cause).stream())
            .filter(SSLException.class::isInstance)
            .findFirst();
    String why = tls.map(Throwable::getMessage).orElse(String.valueOf(status.getDescription()));
    String at = " (" + address + ")";
    return switch (status.getCode()) {
      case UNAVAILABLE ->
          tls.isPresent()
              ? new Refuses("TLS failed: " + why + at)
              : new Silent(rootCause(status).orElse(why) + at);
      case DEADLINE_EXCEEDED -> new Silent("timed out" + at);
      case CANCELLED -> new Silent(why + at);
      default -> new Refuses(why + at);
    };
  }

  /** gRPC describes every failed connection as "io exception". */
  private static Optional<String> rootCause(Status status) {
    return Optional.ofNullable(status.getCause())
        .map(Throwables::getRootCause)
        .map(Throwable::getMessage);
  }

  private record Reply(NodeAddress peer, @Nullable Answer response, Status status) {}

  /**
   * Asks the leader whether this node may set its data aside. Returns why not, or empty if it may.
   *
   * @param clusterId of that data; empty if it is unknown
   */
  public Optional<String> objectionToSetAside(
      List<NodeAddress> nodes, String clusterId, boolean requested) throws InterruptedException {
    Question question = new Question.SetAside(clusterName, clusterId, requested);
    List<Answer> answers = askForConsent(nodes, question);
    if (answers.stream().allMatch(answer -> answer.objection().isEmpty())) {
      // The leader may have moved or joined since this node's configuration.
      answers = askForConsent(othersKnownTo(answers, nodes), question);
    }
    String objection =
        answers.stream()
            .flatMap(answer -> answer.objection().stream())
            .min(Comparator.comparing(String::length))
            .orElse(
                ("none of %s is a leader that can repair it. Check that cluster.nodes lists the other"
                        + " nodes, and that they are upgraded. Without a quorum, see"
                        + " docs/operations/disaster-recovery.md")
                    .formatted(nodes.stream().map(NodeAddress::id).toList()));
    return Optional.of(objection).filter(text -> !text.isEmpty());
  }

  private List<Answer> askForConsent(List<NodeAddress> nodes, Question question)
      throws InterruptedException {
    if (nodes.isEmpty()) {
      return List.of();
    }
    return ask(nodes, question, answer -> answer.objection().filter(String::isEmpty).isPresent())
        .stream()
        .flatMap(reply -> Optional.ofNullable(reply.response()).stream())
        .toList();
  }

  /** The peers in the newest configuration of {@code answers} that {@code asked} lacks. */
  private List<NodeAddress> othersKnownTo(List<Answer> answers, List<NodeAddress> asked) {
    return PeerStatus.newest(answers.stream().map(Answer::status)).stream()
        .flatMap(peer -> peer.view().addresses().stream())
        .filter(node -> !node.id().equals(self) && !node.api().isEmpty() && !asked.contains(node))
        .toList();
  }

  private List<Reply> ask(List<NodeAddress> nodes, Question question, Predicate<Answer> isFinal)
      throws InterruptedException {
    if (tls.listensWithHttp()) {
      new TlsProbe(self, tls).run(nodes);
    }
    // A slow handshake must outlast a round, or it might never finish. Only a connection that has
    // failed is replaced, because gRPC would back off.
    channels.connect(nodes.stream().filter(node -> !unreachable.remove(node.id())).toList());
    channels.connect(nodes);
    BlockingQueue<Reply> arrived = new LinkedBlockingQueue<>();
    for (NodeAddress node : nodes) {
      CompletableFuture<Boolean> unused =
          channels
              .peers()
              .ask(node, question)
              .handle((answer, failure) -> {
                Status status = failure == null ? Status.OK : Status.fromThrowable(failure);
                if (status.getCode() == Status.Code.UNAVAILABLE) {
                  unreachable.add(node.id());
                }
                return arrived.add(new Reply(node, answer, status));
              });
    }
    List<Reply> replies = new ArrayList<>();
    while (replies.size() < nodes.size()) {
      Reply reply = arrived.take();
      replies.add(reply);
      if (reply.response() != null && isFinal.test(reply.response())) {
        break;
      }
    }
    return replies;
  }

  @Override
  public void close() {
    channels.close();
  }
}
