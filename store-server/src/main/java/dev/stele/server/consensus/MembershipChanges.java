// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import dev.stele.server.consensus.ChangeCallers.Waiter;
import dev.stele.server.consensus.JoinSupervisor.Join;
import dev.stele.server.consensus.ratis.ClusterConfiguration;
import dev.stele.server.consensus.ratis.ClusterConfiguration.Arrival;
import dev.stele.server.consensus.ratis.Resignation;
import dev.stele.server.consensus.readindex.LeadershipConfirmer;
import dev.stele.server.core.model.Reason;
import dev.stele.server.lifecycle.MembershipPlan;
import dev.stele.server.lifecycle.MembershipPlan.Configure;
import dev.stele.server.lifecycle.MembershipPlan.Finished;
import dev.stele.server.lifecycle.MembershipPlan.HandOver;
import dev.stele.server.lifecycle.MembershipPlan.Readdress;
import dev.stele.server.lifecycle.MembershipPlan.Refuse;
import dev.stele.server.lifecycle.MembershipPlan.Situation;
import dev.stele.server.lifecycle.MembershipPlan.Step;
import dev.stele.server.lifecycle.MembershipPlan.Wait;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.Membership.Change;
import dev.stele.server.port.Membership.Done;
import dev.stele.server.port.Membership.Move;
import dev.stele.server.port.Membership.Outcome;
import dev.stele.server.port.Membership.Refused;
import dev.stele.server.port.Membership.Remove;
import dev.stele.server.port.Membership.Repair;
import dev.stele.server.port.Membership.Waiting;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.PeerQueries.ConfirmedIndex;
import dev.stele.server.port.RaftIds;
import dev.stele.server.port.Ticker;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.protocol.RaftClientReply;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Performs membership changes at the leader: one at a time, by the steps of {@link MembershipPlan}.
 * Only the configuration itself is stored, so after a leader failure the next leader continues from
 * it when the request is retried. Removing a node cancels the change that waits for it.
 */
final class MembershipChanges {
  /** The polling interval for a pending change. */
  static final long POLL_MILLIS = 50;

  /**
   * How long a change waits before it is rejected for a transient reason. A node that has just
   * started needs some time.
   */
  private static final Duration GRACE = Duration.ofSeconds(10);

  private static final Duration QUORUM_CHECK_TIMEOUT = Duration.ofSeconds(3);

  /** How long a leadership transfer is attempted. */
  private static final Duration TRANSFER_TIME = Duration.ofSeconds(30);

  private static final Logger LOG = LoggerFactory.getLogger(MembershipChanges.class);

  private final String self;
  private final Duration electionTimeout;
  private final ClusterConfiguration cluster;
  private final Leadership leadership;
  private final Resignation resignation;
  private final LeaderView view;
  private final LeadershipConfirmer confirmer;
  private final JoinCheck joinCheck;
  private final ChangeCallers callers;
  private final JoinSupervisor joins;
  private final ScheduledExecutorService thread;
  private final Ticker ticker;

  private @Nullable Attempts transfer;
  private CompletableFuture<RaftClientReply> configuring = CompletableFuture.completedFuture(null);

  MembershipChanges(MembershipParts parts) {
    this.self = parts.settings().selfId();
    this.electionTimeout = parts.settings().electionTimeoutMax();
    this.cluster = parts.raft().cluster();
    this.leadership = parts.raft().leadership();
    this.resignation = parts.raft().resignation();
    this.view = parts.view();
    this.confirmer = parts.confirmer();
    this.thread = parts.thread();
    this.ticker = parts.ticker();
    this.joinCheck =
        new JoinCheck(
            parts.settings().clusterName(),
            parts.identity(),
            parts.channels(),
            parts.raft()::meta,
            ticker);
    this.callers = new ChangeCallers(ticker);
    this.joins = new JoinSupervisor(parts, joinCheck, callers, () -> !configuring.isDone());
  }

  /** The first and the last attempt to transfer leadership for {@code change}. */
  private record Attempts(Change change, long firstNanos, long lastNanos) {}

  /** See {@link dev.stele.server.port.Membership#change}. Any thread. */
  CompletableFuture<Outcome> change(Change change, long deadlineNanos) {
    return change(change, Optional.empty(), deadlineNanos);
  }

  /** The same, with {@link Waiter#elsewhere}. */
  CompletableFuture<Outcome> change(
      Change change, Optional<NodeAddress> elsewhere, long deadlineNanos) {
    Waiter waiter = new Waiter(change, elsewhere, deadlineNanos, ticker.nanos() + GRACE.toNanos());
    try {
      thread.execute(() -> begin(waiter));
    } catch (RejectedExecutionException e) {
      waiter.outcome.complete(stopping());
    }
    return waiter.outcome;
  }

  private void begin(Waiter waiter) {
    Optional<Outcome> outcome;
    try {
      outcome = settledAtOnce(waiter.change);
    } catch (RuntimeException e) {
      outcome = Optional.of(broken(e));
    }
    if (outcome.isPresent()) {
      waiter.outcome.complete(outcome.get());
    } else {
      callers.add(waiter);
      poll(waiter);
    }
  }

  private Optional<Outcome> settledAtOnce(Change change) {
    Optional<Join> joining = joins.current().filter(join -> join.node().id().equals(change.id()));
    if (change instanceof Repair repair) {
      return settledAtOnce(repair, joining);
    }
    if (change instanceof Remove && joining.isPresent()) {
      joins.cancel(
          "the membership change for %s was cancelled by its removal".formatted(change.id()));
    }
    return joins
        .afterFailure(change)
        .or(() ->
            callers
                .awaited()
                .filter(other -> !other.equals(change))
                .map(other ->
                    new Refused(
                        Reason.LIMIT_REACHED,
                        "id",
                        inProgress(other) + ". Retry when it has finished")));
  }

  /** A repair yields to other changes, except one that waits for the lost incarnation. */
  private Optional<Outcome> settledAtOnce(Repair repair, Optional<Join> joining) {
    String raftId = RaftIds.of(repair.id(), repair.incarnation());
    if (joining.filter(join -> !join.raftId().equals(raftId)).isPresent()) {
      joins.cancel(repair.id() + " has lost its data");
      return Optional.empty();
    }
    boolean idle =
        joins
            .current()
            .map(join -> join.change().equals(repair))
            .orElse(!callers.isBetweenRequests());
    return idle && callers.awaited().isEmpty()
        ? Optional.empty()
        : Optional.of(new Refused(Reason.LIMIT_REACHED, "id", "another change is in progress"));
  }

  private String inProgress(Change change) {
    String text = "a membership change for %s is in progress".formatted(change.id());
    return joins
        .current()
        .filter(any -> !(change instanceof Repair))
        .map(join -> "%s (`stele cluster remove %s` cancels it)".formatted(text, join.node().id()))
        .orElse(text);
  }

  private void poll(Waiter waiter) {
    if (waiter.outcome.isDone()) {
      return;
    }
    try {
      Optional<Outcome> outcome = advance(waiter);
      if (outcome.isPresent()) {
        waiter.outcome.complete(outcome.get());
      } else if (ticker.nanos() - waiter.deadlineNanos >= 0) {
        waiter.outcome.complete(waiter.last);
      } else {
        ScheduledFuture<?> unused =
            thread.schedule(() -> poll(waiter), POLL_MILLIS, TimeUnit.MILLISECONDS);
      }
    } catch (InterruptedException | RejectedExecutionException e) {
      waiter.outcome.complete(stopping());
    } catch (RuntimeException e) {
      waiter.outcome.complete(broken(e));
    }
  }

  /** Ratis may close at any time, because the node stops. The caller still gets an answer. */
  private Refused broken(RuntimeException e) {
    LOG.atWarn().addKeyValue("node", self).setCause(e).log("a membership change failed");
    return new Refused(Reason.NO_QUORUM, "", "the membership change failed: " + e);
  }

  /** Takes the next step of a change. Returns the outcome, or empty when the change has to wait. */
  private Optional<Outcome> advance(Waiter waiter) throws InterruptedException {
    Leadership.Standing standing = leadership.standing();
    if (standing.role() != Leadership.Role.LEADER) {
      return Optional.of(new Refused(Reason.NOT_LEADER, "", "this node is not the leader"));
    }
    if (!standing.ready()) {
      return later(waiter, "the leader is not ready yet", 0);
    }
    Situation now = view.situation();
    if (!configuring.isDone() || cluster.isChanging()) {
      Join adding = joins.current().orElse(null);
      return adding != null && !joins.isListed(adding)
          ? awaitAddition(waiter, adding, now)
          : later(waiter, "a membership change is in progress", 0);
    }
    Step step = next(waiter, now);
    Optional<NodeAddress> learner = promoted(waiter.change, step, now);
    if (learner.isPresent()
        && !joins
            .follow(waiter.change, learner.get(), cluster.raftId(learner.get().id()), true)
            .monitor()
            .isCaughtUp()) {
      return catchingUp(waiter, learner.get().id(), now);
    }
    return switch (step) {
      case Finished _ -> {
        joins.finished(waiter.change);
        yield Optional.of(new Done());
      }
      case Wait wait -> later(waiter, wait.why(), wait.lagEntries());
      case Refuse refuse ->
          refuse.mayPass() ? refusedAfterGrace(waiter, refuse.refusal(), 0) : refused(refuse);
      case HandOver handOver -> handOver(waiter, handOver);
      case Readdress move -> move(waiter, now, move.node());
      case Configure configure -> configure(waiter, now, configure);
    };
  }

  private static Step next(Waiter waiter, Situation now) {
    return waiter.change instanceof Repair repair && waiter.elsewhere.isPresent()
        ? MembershipPlan.next(repair, waiter.elsewhere.get(), now)
        : MembershipPlan.next(waiter.change, now);
  }

  private Optional<Outcome> move(Waiter waiter, Situation now, NodeAddress node)
      throws InterruptedException {
    if (!now.hasQuorum()) {
      return later(waiter, "the leader has no quorum", 0);
    }
    // Followers could not forward to this node until it restarts. But a successor could not reach
    // a member that awaits its own restart, to which this node still has a connection.
    if (node.id().equals(self) && now.members().voters().size() > 1 && allRespond(now)) {
      resignation.handOver();
      if (!view.leads()) {
        return Optional.of(new Refused(Reason.NOT_LEADER, "", "this node is not the leader"));
      }
    }
    readdress(node, true);
    return later(waiter, "a membership change is in progress", 0);
  }

  private boolean allRespond(Situation now) {
    return cluster.nodes().stream()
        .filter(node -> !node.id().equals(self) && now.alive().contains(node.id()))
        .allMatch(joinCheck::responds);
  }

  /** Does nothing while another configuration is being written. For the membership thread. */
  void readdress(NodeAddress node, boolean supersedes) {
    if (configuring.isDone() && !cluster.isChanging()) {
      LOG.atInfo()
          .addKeyValue("node", self)
          .log("changing the addresses of {} to {} and {}", node.id(), node.api(), node.raft());
      await(new Move(node), cluster.readdress(node, supersedes));
    }
  }

  private void await(Change change, CompletableFuture<RaftClientReply> written) {
    configuring = written;
    CompletableFuture<RaftClientReply> unused =
        written.whenComplete((reply, thrown) -> {
          if (thrown != null || !reply.isSuccess()) {
            LOG.atWarn()
                .addKeyValue("node", self)
                .addKeyValue("change", change)
                .setCause(thrown != null ? thrown : reply.getException())
                .log("membership change {} failed", change);
          }
        });
  }

  private Optional<Outcome> awaitAddition(Waiter waiter, Join adding, Situation now) {
    if (waiter.elsewhere.isPresent()
        && adding.change().equals(waiter.change)
        && now.alive().contains(waiter.change.id())
        && !now.raftIds().contains(adding.raftId())) {
      joins.cancel(waiter.change.id() + " responds at its old address again");
      return Optional.empty();
    }
    return adding.node().id().equals(waiter.change.id())
        ? catchingUp(waiter, waiter.change.id(), now)
        : later(waiter, inProgress(adding.change()), 0);
  }

  private static Optional<Outcome> catchingUp(Waiter waiter, String id, Situation now) {
    return now.alive().contains(id)
        ? later(waiter, id + " is catching up", now.behind().getOrDefault(id, 0L))
        : later(waiter, id + " is not responding", 0);
  }

  /** The learner that {@code change} waits for, or is about to promote. */
  private static Optional<NodeAddress> promoted(Change change, Step step, Situation now) {
    boolean mayPromote =
        switch (step) {
          case Finished _, Refuse _ -> false;
          case Configure configure -> configure.newcomer().isEmpty();
          case Wait _, HandOver _, Readdress _ -> true;
        };
    return change instanceof Remove || change instanceof Move || !mayPromote
        ? Optional.empty()
        : now.members().learners().stream().filter(node -> node.id().equals(change.id())).findAny();
  }

  private static Optional<Outcome> refused(Refuse refuse) {
    return Optional.of(refuse.refusal());
  }

  /**
   * @param attemptNanos how long another attempt would block. The caller needs its answer in time
   */
  private Optional<Outcome> refusedAfterGrace(Waiter waiter, Refused refusal, long attemptNanos) {
    long now = ticker.nanos();
    return now - waiter.graceNanos >= 0 || now + attemptNanos - waiter.deadlineNanos >= 0
        ? Optional.of(refusal)
        : later(waiter, refusal.message(), 0);
  }

  private static Optional<Outcome> later(Waiter waiter, String why, long lagEntries) {
    waiter.last = new Waiting(why, lagEntries);
    return Optional.empty();
  }

  private Optional<Outcome> handOver(Waiter waiter, HandOver handOver) throws InterruptedException {
    String waiting = "no other node has taken over as leader yet";
    long firstNanos = ticker.nanos();
    if (transfer != null && transfer.change().equals(waiter.change)) {
      // Writes stall during an attempt, so leave an equally long gap between attempts.
      long restNanos = firstNanos - transfer.lastNanos() - electionTimeout.toNanos();
      if (restNanos < 0) {
        return later(waiter, waiting, 0);
      }
      firstNanos = restNanos < GRACE.toNanos() ? transfer.firstNanos() : firstNanos;
    }
    transfer = null;
    for (String successor : handOver.successors()) {
      if (resignation.handOverTo(successor, electionTimeout)) {
        LOG.atInfo()
            .addKeyValue("node", self)
            .addKeyValue("leader", successor)
            .log("transferred leadership to {}", successor);
        return Optional.of(new Refused(Reason.NOT_LEADER, "", successor + " is now the leader"));
      }
    }
    if (ticker.nanos() - firstNanos < TRANSFER_TIME.toNanos()) {
      transfer = new Attempts(waiter.change, firstNanos, ticker.nanos());
      return later(waiter, waiting, 0);
    }
    String why =
        "%s did not take over as leader within %s s. Check `stele cluster status` for lag and alarms"
            .formatted(String.join(", ", handOver.successors()), TRANSFER_TIME.toSeconds());
    return Optional.of(new Refused(Reason.UNSAFE_CHANGE, "id", why));
  }

  private Optional<Outcome> configure(Waiter waiter, Situation now, Configure step) {
    if (!now.hasQuorum()) {
      return later(waiter, "the leader has no quorum", 0);
    }
    Optional<Arrival> arrival = Optional.empty();
    if (step.newcomer().isPresent()) {
      NodeAddress node = step.newcomer().get();
      long beganNanos = ticker.nanos();
      JoinCheck.Verdict verdict = joinCheck.check(node, now);
      if (verdict.reopens()) {
        waiter.graceNanos = ticker.nanos() + JoinMonitor.SILENCE.toNanos();
      }
      if (verdict.objection().isPresent()) {
        return refusedAfterGrace(waiter, verdict.objection().get(), ticker.nanos() - beganNanos);
      }
      if (waiter.change instanceof Repair repair
          && !repair.incarnation().equals(verdict.incarnation())) {
        return Optional.of(
            new Refused(Reason.UNSAFE_CHANGE, "id", node.id() + " has lost its data again"));
      }
      if (waiter.change instanceof Repair && !confirmsQuorum()) {
        return later(waiter, "the leader has no quorum", 0);
      }
      arrival =
          Optional.of(
              new Arrival(RaftIds.of(node.id(), verdict.incarnation()), now.intent(waiter.change)));
    }

    LOG.atInfo()
        .addKeyValue("node", self)
        .addKeyValue("change", waiter.change)
        .addKeyValue("voters", step.voters())
        .addKeyValue("learners", step.learners())
        .log(
            "changing the membership to voters {} and learners {}", step.voters(), step.learners());
    await(waiter.change, cluster.configure(now, step, arrival));
    arrival.ifPresent(
        it -> joins.follow(waiter.change, step.newcomer().orElseThrow(), it.raftId(), false));
    return later(waiter, "a membership change is in progress", 0);
  }

  /**
   * A voter counts as alive for two election timeouts after its death. A repair in that time could
   * append a configuration that never commits, and that excludes the lost disk even if it returns.
   */
  private boolean confirmsQuorum() {
    return confirmer.confirm(ticker.nanos() + QUORUM_CHECK_TIMEOUT.toNanos()).join()
        instanceof ConfirmedIndex;
  }

  private static Refused stopping() {
    return new Refused(Reason.NOT_LEADER, "", "this node is stopping");
  }
}
