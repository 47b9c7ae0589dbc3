// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd.member;

import dev.stele.proto.etcd.Member;
import dev.stele.proto.peer.v1.EtcdRosterGrpc;
import dev.stele.proto.peer.v1.EtcdRosterRequest;
import dev.stele.proto.peer.v1.EtcdRosterResponse;
import dev.stele.server.common.WorkerThread;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.Membership;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.ServerContext;
import dev.stele.server.transport.call.PeerClient;
import io.grpc.stub.ClientCalls;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes the Raft configuration and the {@link MemberFacts} agree: it adds a pending member once
 * that runs, records the names of started members, and deletes the facts of removed ones. Only the
 * leader acts, and it keeps no state, so the next leader continues.
 */
public final class MemberReconciler {
  private static final Logger LOG = LoggerFactory.getLogger(MemberReconciler.class);
  private static final Duration INTERVAL = Duration.ofMillis(500);
  private static final Duration STEP_TIMEOUT = Duration.ofSeconds(5);

  private final ServerContext context;
  private final PeerClient peers;
  private final EtcdMembers members;
  private final MemberFacts facts;
  private final ScheduledFuture<?> ticks;
  private CompletableFuture<?> round = CompletableFuture.completedFuture(null);

  /** The last problem of each member, so that it is logged once. */
  private final Map<String, String> problems = new ConcurrentHashMap<>();

  public MemberReconciler(
      ServerContext context,
      PeerClient peers,
      EtcdMembers members,
      ScheduledExecutorService timer) {
    this.context = context;
    this.peers = peers;
    this.members = members;
    this.facts = new MemberFacts(context);
    ticks = WorkerThread.repeat(timer, INTERVAL, INTERVAL, this::tick);
  }

  public void close() {
    ticks.cancel(false);
  }

  private void tick() {
    Leadership.Standing standing = context.leadership().standing();
    if (!round.isDone()
        || standing.role() != Leadership.Role.LEADER
        || !standing.ready()
        || context.store().meta().featureLevel() < FeatureLevels.ETCD_MEMBERS) {
      return;
    }
    round =
        CompletableFuture.completedFuture(null)
            .thenCompose(begun -> reconcile())
            .whenComplete(
                (done, thrown) -> {
                  if (thrown != null) {
                    LOG.atWarn().setCause(thrown).log("cannot update etcd's member list; retrying");
                  }
                });
  }

  private CompletableFuture<Void> reconcile() {
    SortedMap<String, Member> known = facts.read();
    problems.keySet().retainAll(known.keySet());
    List<CompletableFuture<?>> steps = new ArrayList<>();
    for (NodeAddress node : facts.pending(known)) {
      steps.add(addIfRunning(node, known.get(node.id()).getIsLearner()));
    }
    List<NodeAddress> learners = context.membership().members().learners();
    for (NodeAddress node : context.nodes()) {
      Member member = known.remove(node.id());
      if (member != null && !member.getIsLearner() && learners.contains(node)) {
        steps.add(addIfRunning(node, false));
      }
      if (member == null || member.getName().isEmpty()) {
        steps.add(
            recordName(node, member == null ? learners.contains(node) : member.getIsLearner()));
      }
    }
    known.forEach(
        (id, member) -> {
          if (!member.getName().isEmpty() || member.getPeerURLsCount() == 0) {
            steps.add(facts.delete(id, deadline()));
          }
        });
    return CompletableFuture.allOf(steps.toArray(CompletableFuture[]::new));
  }

  /** A change for a node that is down would block all other changes while it waits. */
  private CompletableFuture<Void> addIfRunning(NodeAddress node, boolean isLearner) {
    return peers
        .<EtcdRosterResponse>askBefore(
            node,
            deadline(),
            (stub, observer) ->
                ClientCalls.asyncUnaryCall(
                    stub.getChannel()
                        .newCall(EtcdRosterGrpc.getListMethod(), stub.getCallOptions()),
                    EtcdRosterRequest.getDefaultInstance(),
                    observer))
        .thenCompose(
            answer ->
                answer.response().isEmpty()
                    ? CompletableFuture.completedFuture("it " + answer.whyNot())
                    : context
                        .membership()
                        .change(new Membership.Add(node, isLearner), deadline())
                        .thenApply(it -> it instanceof Membership.Refused no ? no.message() : ""))
        .thenAccept(
            problem -> {
              if (!problem.equals(problems.put(node.id(), problem)) && !problem.isEmpty()) {
                LOG.atWarn()
                    .addKeyValue("member", node.id())
                    .log("the new etcd member at {} has not joined yet: {}", node.api(), problem);
              }
            });
  }

  private CompletableFuture<?> recordName(NodeAddress node, boolean isLearner) {
    return members
        .nameOf(node, deadline())
        .thenCompose(
            name ->
                name.isEmpty()
                    ? CallResult.now(false)
                    : facts.put(
                        node.id(),
                        Member.newBuilder().setName(name.get()).setIsLearner(isLearner).build(),
                        deadline()));
  }

  private long deadline() {
    return context.ticker().nanos() + STEP_TIMEOUT.toNanos();
  }
}
