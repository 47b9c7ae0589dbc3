// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd.member;

import dev.stele.proto.etcd.Member;
import dev.stele.proto.peer.v1.EtcdPeerTls;
import dev.stele.proto.peer.v1.EtcdRosterGrpc;
import dev.stele.proto.peer.v1.EtcdRosterRequest;
import dev.stele.proto.peer.v1.EtcdRosterResponse;
import dev.stele.server.common.NodeTls;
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
import java.util.Set;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes the Raft configuration and the {@link MemberFacts} agree: it adds a pending member once
 * that runs, records the names, schemes and client URLs of started members, and deletes the facts
 * of removed ones. Only the leader writes, and it keeps no state, so the next leader continues.
 * Every node follows the schemes.
 */
public final class MemberReconciler {
  private static final Logger LOG = LoggerFactory.getLogger(MemberReconciler.class);
  private static final Duration INTERVAL = Duration.ofMillis(500);
  private static final Duration STEP_TIMEOUT = Duration.ofSeconds(5);

  /** How often the leader checks whether a member has restarted with other URLs. */
  private static final int ROUNDS_PER_POLL = 4;

  private final ServerContext context;
  private final PeerClient peers;
  private final EtcdMembers members;
  private final MemberFacts facts;
  private final ScheduledFuture<?> ticks;
  private CompletableFuture<?> round = CompletableFuture.completedFuture(null);

  private long rounds;
  private boolean lacksCertificate;

  /** The members that have not responded to the last poll. */
  private final Set<String> polled = ConcurrentHashMap.newKeySet();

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
    followSchemes();
    ticks = WorkerThread.repeat(timer, INTERVAL, INTERVAL, this::tick);
  }

  public void close() {
    ticks.cancel(false);
  }

  private void followSchemes() {
    if (context.tls().mode() == NodeTls.Mode.REQUIRE) {
      return;
    }
    Set<String> https;
    try {
      https = MemberFacts.withHttps(facts.read());
    } catch (RuntimeException e) {
      // Rethrowing would stop the timer. The store reports its own failures.
      LOG.atDebug().setCause(e).log("cannot read etcd's member list; retrying");
      return;
    }
    context.tls().useHttpsMembers(https);
    boolean lacks =
        context.tls().context().isEmpty() && !https.isEmpty() && !https.contains(context.selfId());
    if (lacks && !lacksCertificate) {
      LOG.warn(
          "a member with an https peer URL refuses this one, which has no usable peer certificate: restart it with --peer-cert-file, --peer-key-file and --peer-trusted-ca-file");
    }
    lacksCertificate = lacks;
  }

  private void tick() {
    followSchemes();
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
            .whenComplete((done, thrown) -> {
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
    boolean polls = rounds++ % ROUNDS_PER_POLL == 0;
    List<NodeAddress> learners = context.membership().members().learners();
    for (NodeAddress node : context.nodes()) {
      Member member = known.remove(node.id());
      if (member != null && !member.getIsLearner() && learners.contains(node)) {
        steps.add(addIfRunning(node, false));
      }
      if (member == null || member.getName().isEmpty()) {
        steps.add(record(node, member == null ? learners.contains(node) : member.getIsLearner()));
      } else if (polls && polled.add(node.id())) {
        // Not a step: a member that is down must not delay the next round.
        CompletableFuture<?> unused =
            record(node, member.getIsLearner())
                .whenComplete((done, thrown) -> polled.remove(node.id()));
      }
    }
    known.forEach((id, member) -> {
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
        .thenCompose(answer ->
            answer.response().isEmpty()
                ? CompletableFuture.completedFuture("it " + answer.whyNot())
                : context
                    .membership()
                    .change(new Membership.Add(node, isLearner), deadline())
                    .thenApply(it -> it instanceof Membership.Refused no ? no.message() : ""))
        .thenAccept(problem -> {
          if (!problem.equals(problems.put(node.id(), problem)) && !problem.isEmpty()) {
            LOG.atWarn()
                .addKeyValue("member", node.id())
                .log("the new etcd member at {} has not joined yet: {}", node.api(), problem);
          }
        });
  }

  /** Asks {@code node} for its name and URLs, and writes its fact if that changes it. */
  private CompletableFuture<?> record(NodeAddress node, boolean isLearner) {
    return members
        .ask(node, deadline())
        .thenCompose(response -> {
          if (response.isEmpty()) {
            return CallResult.now(false);
          }
          // Not read earlier, because a MemberUpdate may have changed it.
          Member before = facts.read().getOrDefault(node.id(), Member.getDefaultInstance());
          Member member = before;
          if (before.getName().isEmpty()) {
            String name = response.get().getName();
            member =
                Member.newBuilder()
                    .setName(name.isEmpty() ? node.id() : name)
                    .setIsLearner(isLearner)
                    .addAllPeerURLs(before.getPeerURLsList())
                    .build();
          }
          member =
              member.toBuilder()
                  .clearClientURLs()
                  .addAllClientURLs(response.get().getClientUrlsList())
                  .build();
          EtcdPeerTls tls = response.get().getPeerTls();
          if (tls != EtcdPeerTls.ETCD_PEER_TLS_UNSPECIFIED) {
            boolean isHttps = tls == EtcdPeerTls.ETCD_PEER_TLS_REQUIRE;
            member = MemberFacts.runningAt(member, PeerUrl.of(node, isHttps));
          }
          return member.equals(before)
              ? CallResult.now(true)
              : facts.put(node.id(), member, deadline());
        });
  }

  private long deadline() {
    return context.ticker().nanos() + STEP_TIMEOUT.toNanos();
  }
}
