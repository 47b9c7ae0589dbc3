// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import dev.stele.server.common.WorkerThread;
import dev.stele.server.consensus.ratis.ClusterConfiguration;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.Reason;
import dev.stele.server.lifecycle.MembershipPlan.Situation;
import dev.stele.server.lifecycle.RepairRules;
import dev.stele.server.membership.Answer;
import dev.stele.server.membership.PeerStatus;
import dev.stele.server.membership.Question;
import dev.stele.server.port.Alarm;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.Membership;
import dev.stele.server.port.Membership.Outcome;
import dev.stele.server.port.Membership.Refused;
import dev.stele.server.port.Membership.Repair;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.RaftIds;
import dev.stele.server.port.Ticker;
import io.grpc.Status;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * At the leader: finds the members that have lost their data, and asks for their {@link Repair},
 * one at a time. What is left to do follows from the configuration and from the members' answers,
 * so the next leader continues. The leader calls the members, because one without data may not know
 * any current address.
 */
final class Repairer implements Membership.Repairs {
  private static final Logger LOG = LoggerFactory.getLogger(Repairer.class);

  private static final Duration EVERY = Duration.ofMillis(500);
  private static final Duration TRANSFER_TIMEOUT = Duration.ofSeconds(3);

  /** A repair that takes longer is requested again, and continues. */
  private static final Duration REQUEST_TIME = Duration.ofHours(1);

  /** A repair that keeps failing must leave time for an operator's changes. */
  private static final Duration FIRST_PAUSE = Duration.ofSeconds(5);

  private static final Duration LONGEST_PAUSE = Duration.ofMinutes(2);

  /** How long a node has to act on a consent. Meanwhile no other node gets one. */
  private static final Duration CONSENT_TIME = Duration.ofSeconds(15);

  private static final Duration YIELD_EVERY = Duration.ofSeconds(15);

  /**
   * @param elsewhere see {@link ChangeCallers.Waiter#elsewhere}
   */
  private record Request(Repair repair, Optional<NodeAddress> elsewhere) {}

  private record Pause(Request request, Duration length, long untilNanos, String why) {}

  private record Consent(String node, long untilNanos) {}

  private final MembershipParts setup;
  private final MembershipChanges changes;
  private final Ticker ticker;
  private @Nullable ScheduledFuture<?> timer;

  // These belong to the thread.
  private final Set<String> asked = new HashSet<>();
  private final Map<String, Pause> pauses = new HashMap<>();
  private long nextYieldNanos;
  private @Nullable Request running;

  private @Nullable Consent consent;

  Repairer(MembershipParts setup, MembershipChanges changes) {
    this.changes = changes;
    this.setup = setup;
    this.ticker = setup.ticker();
    this.nextYieldNanos = ticker.nanos();
  }

  /** Searches only while this node leads others. One thread calls this periodically. */
  void maintain() {
    boolean needed = setup.raft().view().leaderReady() && setup.raft().cluster().nodes().size() > 1;
    if (needed && timer == null) {
      timer = WorkerThread.repeat(setup.thread(), Duration.ZERO, EVERY, this::tick);
    } else if (!needed && timer != null) {
      timer.cancel(false);
      timer = null;
    }
  }

  private void tick() {
    try {
      if (setup.raft().view().leaderReady()) {
        Situation now = setup.view().situation();
        pauses.keySet().removeIf(id -> !now.members().lists(id));
        for (NodeAddress node : setup.raft().cluster().nodes()) {
          if (!now.alive().contains(node.id())) {
            ask(node, now);
          } else if (now.isReturning(node.id())) {
            String raftId = setup.raft().cluster().raftId(node.id());
            request(
                new Request(new Repair(node.id(), RaftIds.incarnation(raftId)), Optional.empty()));
          }
        }
      }
    } catch (RuntimeException e) {
      // Ratis may close at any time. An exception would end the schedule.
      LOG.atDebug().setCause(e).log("cannot look for nodes to repair");
    }
  }

  private String committedIncarnation(String node) {
    ClusterConfiguration cluster = setup.raft().cluster();
    String incarnation = RaftIds.incarnation(cluster.raftId(node));
    return cluster.isChanging() ? "" : incarnation;
  }

  private void ask(NodeAddress node, Situation now) {
    if (!asked.add(node.id())) {
      return;
    }
    Optional<String> missingQuorum = RepairRules.missingQuorum(node.id(), now);
    Optional<ClusterIdentity> history = setup.raft().meta().identity();
    Question question =
        new Question.Repair(
            setup.settings().clusterName(),
            history.map(ClusterIdentity::clusterId).orElse(""),
            history.stream().mapToLong(ClusterIdentity::epoch).findAny(),
            obstacle(false).or(() -> missingQuorum).orElse(""),
            committedIncarnation(node.id()),
            setup.lifecycle().awaitsFounder(node.id()));
    CompletableFuture<PeerStatus> unused =
        setup
            .peers()
            .ask(node, question)
            .thenApply(Answer::status)
            .whenCompleteAsync(
                (peer, failure) -> {
                  asked.remove(node.id());
                  if (failure == null
                      ? peer.view().deniesCaller()
                      : Status.fromThrowable(failure).getCode() == Status.Code.UNAUTHENTICATED) {
                    yieldTo(node.id());
                  }
                  if (failure == null
                      && peer.phase().awaitsRepair()
                      && !claimsOther(node, peer, now)
                      && missingQuorum.isEmpty()
                      && obstacle(peer.phase().followsSetAside()).isEmpty()) {
                    request(
                        new Request(new Repair(node.id(), peer.incarnation()), Optional.empty()));
                  }
                },
                setup.thread());
  }

  /** The old address can lead to a node whose settings have another. {@link Replacements} acts. */
  private static boolean claimsOther(NodeAddress node, PeerStatus peer, Situation now) {
    return now.allowsUpdates()
        && peer.view().address().filter(own -> !own.equals(node)).isPresent();
  }

  /**
   * A member that missed this node's return or move refuses its certificate, and can learn better
   * only from another leader. Leadership passes only to a voter that has had its place for longer,
   * so this ends.
   */
  private void yieldTo(String refuser) {
    Situation now = setup.view().situation();
    ClusterConfiguration cluster = setup.raft().cluster();
    if (!setup.view().leads() || ticker.nanos() - nextYieldNanos < 0) {
      return;
    }
    nextYieldNanos = ticker.nanos() + YIELD_EVERY.toNanos();
    now.members().voters().stream()
        .map(NodeAddress::id)
        .filter(id -> now.alive().contains(id) && cluster.movedAt(id) < cluster.movedAt(now.self()))
        .min(Comparator.comparingLong(cluster::movedAt))
        .ifPresent(id -> {
          LOG.atWarn()
              .addKeyValue("node", now.self())
              .log("transferring leadership to {}, because {} refuses this node", id, refuser);
          CompletableFuture<Outcome> unused =
              changes.change(
                  new Membership.Transfer(id), ticker.nanos() + TRANSFER_TIMEOUT.toNanos());
        });
  }

  private Optional<String> obstacle(boolean chosen) {
    return RepairRules.obstacle(
        setup.raft().meta().featureLevel(), setup.alarms().isRaised(Alarm.DISPUTED), chosen);
  }

  /**
   * Repairs a member at other addresses. Returns why not now. For the membership thread.
   *
   * @param chosen see {@link RepairRules#obstacle}
   */
  Optional<String> requestAt(Repair repair, NodeAddress at, boolean chosen) {
    Request request = new Request(repair, Optional.of(at));
    if (running != null
        && running.repair().id().equals(repair.id())
        && !running.elsewhere().equals(request.elsewhere())) {
      // Otherwise two processes with one id would cancel each other's repairs.
      return Optional.of("the leader is repairing " + repair.id() + " at another address");
    }
    Optional<String> obstacle =
        obstacle(chosen).or(() -> pause(request).map(it -> "its repair failed: " + it.why()));
    if (obstacle.isEmpty()) {
      request(request);
    }
    return obstacle;
  }

  private Optional<Pause> pause(Request request) {
    return Optional.ofNullable(pauses.get(request.repair().id()))
        .filter(it -> it.request().equals(request) && ticker.nanos() - it.untilNanos() < 0);
  }

  private void request(Request request) {
    Repair repair = request.repair();
    // A node that has lost its data again supersedes its own repair.
    boolean busy =
        running != null
            && (running.repair().equals(repair) || !running.repair().id().equals(repair.id()));
    if (pause(request).isPresent() || busy) {
      return;
    }
    running = request;
    CompletableFuture<Void> unused =
        changes
            .change(repair, request.elsewhere(), ticker.nanos() + REQUEST_TIME.toNanos())
            .thenAcceptAsync(outcome -> ended(request, outcome), setup.thread());
  }

  private void ended(Request request, Outcome outcome) {
    if (!request.equals(running)) {
      return;
    }
    Repair repair = request.repair();
    running = null;
    switch (outcome) {
      case Membership.Done _ ->
          LOG.atInfo()
              .addKeyValue("node", setup.identity().memberId())
              .log("{} has rejoined as incarnation {}", repair.id(), repair.incarnation());
      case Refused refused
          when refused.reason() != Reason.LIMIT_REACHED
              && refused.reason() != Reason.NOT_LEADER -> {
        Pause last = pauses.get(repair.id());
        Duration length =
            last == null || !last.request().equals(request)
                ? FIRST_PAUSE
                : Collections.min(List.of(last.length().multipliedBy(2), LONGEST_PAUSE));
        pauses.put(
            repair.id(),
            new Pause(request, length, ticker.nanos() + length.toNanos(), refused.message()));
        LOG.atWarn()
            .addKeyValue("node", setup.identity().memberId())
            .log(
                "cannot repair {}; retrying in {} s: {}",
                repair.id(),
                length.toSeconds(),
                refused.message());
      }
      case Refused _, Membership.Waiting _ -> {}
    }
  }

  @Override
  public String clusterName() {
    return setup.settings().clusterName();
  }

  @Override
  public Set<String> raftIds() {
    return setup.raft().cluster().raftIds();
  }

  @Override
  public CompletableFuture<Boolean> admitsFounder(String node, String dataId) {
    return CompletableFuture.supplyAsync(
        () -> {
          try {
            // A founder of an earlier release ran without asking.
            return setup.raft().peerCommits().getOrDefault(node, -1L) <= 0
                && setup.raft().cluster().raftId(node).equals(node)
                && setup.lifecycle().admitsFounder(node, dataId);
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
        },
        setup.thread());
  }

  @Override
  public synchronized Optional<String> objectionToSetAside(String node, boolean requested) {
    Optional<String> objection = obstacle(requested).or(() -> neededFor(node));
    if (objection.isEmpty()) {
      consent = new Consent(node, ticker.nanos() + CONSENT_TIME.toNanos());
    }
    return objection;
  }

  @Override
  public Optional<String> handOverToRejoin() throws InterruptedException {
    // In a dispute the successor's state would win, and no operator has chosen that one.
    Optional<String> objection = objectionToSetAside(setup.settings().selfId(), false);
    if (objection.isPresent()) {
      return objection;
    }
    setup.raft().resignation().handOver();
    release(setup.settings().selfId());
    return setup.raft().leadership().role() == Leadership.Role.LEADER
        ? Optional.of("no other node took over as leader. Check `stele cluster status`")
        : Optional.empty();
  }

  private synchronized void release(String node) {
    if (consent != null && consent.node().equals(node)) {
      consent = null;
    }
  }

  private Optional<String> neededFor(String node) {
    Consent last = consent;
    boolean busy =
        setup.raft().cluster().isChanging()
            || (last != null
                && !last.node().equals(node)
                && ticker.nanos() - last.untilNanos() < 0);
    return RepairRules.objection(node, setup.view().situation(), busy);
  }
}
