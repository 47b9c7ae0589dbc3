// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import dev.stele.proto.peer.v1.BelongingResponse;
import dev.stele.server.common.WorkerThread;
import dev.stele.server.consensus.MembershipPlan.Configure;
import dev.stele.server.consensus.MembershipPlan.Finished;
import dev.stele.server.consensus.MembershipPlan.HandOver;
import dev.stele.server.consensus.MembershipPlan.Refuse;
import dev.stele.server.consensus.MembershipPlan.Situation;
import dev.stele.server.consensus.MembershipPlan.Step;
import dev.stele.server.consensus.MembershipPlan.Wait;
import dev.stele.server.consensus.ratis.ClusterConfiguration;
import dev.stele.server.consensus.ratis.ConsensusSettings;
import dev.stele.server.consensus.ratis.RaftDirectory;
import dev.stele.server.consensus.ratis.RatisNode;
import dev.stele.server.consensus.readindex.ConfirmationChannels;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.port.FaultPolicy;
import dev.stele.server.port.Introduction;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.Membership;
import dev.stele.server.port.Membership.Nodes;
import dev.stele.server.port.Membership.Refused;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.port.Ticker;
import io.grpc.Status;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import org.apache.ratis.protocol.RaftClientReply;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Changes which nodes the cluster has. The leader does it, step by step, one change at a time. Only
 * the configuration itself is stored. So when the leader is lost, the next one continues from there
 * once it is asked again.
 *
 * <p>One thread does all of it, and may block there for some seconds.
 */
public final class MembershipManager implements Membership, AutoCloseable {
  /** How often a change that waits is looked at. */
  private static final long LOOK_EVERY_MILLIS = 50;

  /**
   * How long a change waits before it is refused for a reason that may go away. A node that was
   * just started needs some time.
   */
  private static final Duration GRACE = Duration.ofSeconds(10);

  /** The same for a node that is joining already. */
  private static final Duration JOINING_GRACE = Duration.ofSeconds(30);

  private static final Logger LOG = LoggerFactory.getLogger(MembershipManager.class);

  private final ConsensusSettings settings;
  private final String self;
  private final RatisNode raft;
  private final ClusterConfiguration cluster;
  private final Leadership leadership;
  private final JoinCheck joinCheck;
  private final OwnMembership own;
  private final Ticker ticker;

  /** The longest one. A node that was silent for twice as long counts as dead. */
  private final Duration electionTimeout;

  private final Runnable reopen;
  private final AtomicBoolean leaving = new AtomicBoolean();
  private final ScheduledExecutorService thread;

  /** The change that somebody waits for; others are refused. */
  private @Nullable Change current;

  private int askers;
  private CompletableFuture<RaftClientReply> configuring = CompletableFuture.completedFuture(null);

  /**
   * @param faults told when Ratis ended, and not because this node was removed
   * @param reopen has the node close its parts and open them again; must not block
   */
  public MembershipManager(
      ConsensusSettings settings,
      PeerIdentity identity,
      RatisNode raft,
      ConfirmationChannels channels,
      Ticker ticker,
      FaultPolicy faults,
      Runnable reopen) {
    this.reopen = reopen;
    this.settings = settings;
    this.self = settings.selfId();
    this.raft = raft;
    this.cluster = raft.cluster();
    this.leadership = raft.leadership();
    this.joinCheck = new JoinCheck(settings.clusterName(), identity, channels, raft::meta, ticker);
    boolean belongs = settings.place() != ConsensusSettings.Place.NEWCOMER;
    this.own = new OwnMembership(self, belongs, raft, channels, ticker, faults);
    this.ticker = ticker;
    this.electionTimeout = settings.electionTimeoutMax();
    this.thread =
        Executors.newSingleThreadScheduledExecutor(WorkerThread.named("stele-membership-" + self));
  }

  /** The nodes of the cluster. */
  public Nodes roster() {
    return cluster;
  }

  /** Tells whether this node belongs to the cluster. */
  public OwnMembership ownMembership() {
    return own;
  }

  @Override
  public Members members() {
    return cluster.members();
  }

  @Override
  public boolean isNewcomer() {
    return own.isNewcomer();
  }

  @Override
  public Optional<NodeAddress> waitsAt() {
    return isNewcomer() ? Optional.of(settings.self()) : Optional.empty();
  }

  @Override
  public boolean comesTo(String groupId, String cluster) {
    boolean free = own.isNewcomer() && raft.meta().identity().isEmpty();
    if (!free || !cluster.equals(settings.clusterName())) {
      return false;
    }
    if (leaving.compareAndSet(false, true)) {
      thread.execute(() -> goOver(groupId));
    }
    return true;
  }

  private void goOver(String groupId) {
    try {
      RaftDirectory.note(settings.raftDirectory(), groupId);
      LOG.atInfo()
          .addKeyValue("node", self)
          .addKeyValue("group", groupId)
          .log("switching to the Raft group of a restored cluster, in order to join it");
      reopen.run();
    } catch (IOException e) {
      leaving.set(false);
      LOG.atWarn().addKeyValue("node", self).setCause(e).log("cannot switch to another Raft group");
    }
  }

  @Override
  public CompletableFuture<Outcome> change(Change change, long deadlineNanos) {
    Ask ask = new Ask(change, deadlineNanos, ticker.nanos() + GRACE.toNanos());
    try {
      thread.execute(() -> begin(ask));
    } catch (RejectedExecutionException e) {
      ask.outcome.complete(stopping());
    }
    return ask.outcome;
  }

  /** Ends without waiting for a change that is under way: Ratis completes it or drops it. */
  @Override
  public void close() {
    thread.shutdownNow();
  }

  /** One call that waits for a change. */
  private static final class Ask {
    final Change change;
    final long deadlineNanos;
    final CompletableFuture<Outcome> outcome = new CompletableFuture<>();
    long graceNanos;
    Waiting last = new Waiting("the membership change has not started", 0);

    Ask(Change change, long deadlineNanos, long graceNanos) {
      this.change = change;
      this.deadlineNanos = deadlineNanos;
      this.graceNanos = graceNanos;
    }
  }

  private void begin(Ask ask) {
    if (current != null && !current.equals(ask.change)) {
      ask.outcome.complete(
          new Refused(
              Reason.LIMIT_REACHED,
              "id",
              "a membership change for %s is in progress. Retry when it has finished"
                  .formatted(current.id())));
      return;
    }
    current = ask.change;
    askers++;
    CompletableFuture<Outcome> unused =
        ask.outcome.whenComplete(
            (outcome, never) -> {
              askers--;
              current = askers == 0 ? null : current;
            });
    look(ask);
  }

  private void look(Ask ask) {
    try {
      Optional<Outcome> outcome = advance(ask);
      if (outcome.isPresent()) {
        ask.outcome.complete(outcome.get());
      } else if (ticker.nanos() - ask.deadlineNanos >= 0) {
        ask.outcome.complete(ask.last);
      } else {
        ScheduledFuture<?> unused =
            thread.schedule(() -> look(ask), LOOK_EVERY_MILLIS, TimeUnit.MILLISECONDS);
      }
    } catch (InterruptedException | RejectedExecutionException e) {
      ask.outcome.complete(stopping());
    } catch (RuntimeException e) {
      // Ratis may close meanwhile because the node stops. Whatever it is, the caller gets an
      // answer.
      LOG.atWarn().addKeyValue("node", self).setCause(e).log("a membership change failed");
      ask.outcome.complete(new Refused(Reason.NO_QUORUM, "", "the membership change failed: " + e));
    }
  }

  /** Takes the next step of a change. Returns the outcome, or empty when the change has to wait. */
  private Optional<Outcome> advance(Ask ask) throws InterruptedException {
    Leadership.Standing standing = leadership.standing();
    if (standing.role() != Leadership.Role.LEADER) {
      return Optional.of(new Refused(Reason.NOT_LEADER, "", "this node is not the leader"));
    }
    if (!standing.ready()) {
      return later(ask, "the leader is not ready yet", 0);
    }
    Situation now = situation(standing);
    if (!configuring.isDone() || cluster.isChanging()) {
      long behind = now.behind().getOrDefault(ask.change.id(), 0L);
      return later(ask, "a membership change is in progress", behind);
    }
    Step step = MembershipPlan.next(ask.change, now);
    if (step instanceof Finished) {
      return Optional.of(new Done());
    }
    if (step instanceof Wait wait) {
      return later(ask, wait.why(), wait.lagEntries());
    }
    if (step instanceof Refuse refuse) {
      return refuse.mayPass() ? refusedAfterGrace(ask, refuse.refusal()) : refused(refuse);
    }
    if (step instanceof HandOver handOver) {
      return handOver(ask, handOver);
    }
    return configure(ask, now, (Configure) step);
  }

  private Situation situation(Leadership.Standing standing) {
    ClusterConfiguration.Progress progress = cluster.progress();
    Set<String> alive = new HashSet<>(Set.of(self));
    progress
        .silentMillis()
        .forEach(
            (id, millis) -> {
              if (millis < 2 * electionTimeout.toMillis()) {
                alive.add(id);
              }
            });
    Map<String, Long> behind = new HashMap<>();
    progress
        .commits()
        .forEach((id, commit) -> behind.put(id, Math.max(0, standing.commitIndex() - commit)));
    return new Situation(self, cluster.members(), alive, behind, own.gone());
  }

  private static Optional<Outcome> refused(Refuse refuse) {
    return Optional.of(refuse.refusal());
  }

  private Optional<Outcome> refusedAfterGrace(Ask ask, Refused refusal) {
    long now = ticker.nanos();
    return now - ask.graceNanos >= 0 || now - ask.deadlineNanos >= 0
        ? Optional.of(refusal)
        : later(ask, refusal.message(), 0);
  }

  private static Optional<Outcome> later(Ask ask, String why, long lagEntries) {
    ask.last = new Waiting(why, lagEntries);
    return Optional.empty();
  }

  private Optional<Outcome> handOver(Ask ask, HandOver handOver) throws InterruptedException {
    for (String successor : handOver.successors()) {
      if (raft.handOverTo(successor, electionTimeout)) {
        LOG.atInfo()
            .addKeyValue("node", self)
            .addKeyValue("leader", successor)
            .log("transferred leadership to {}", successor);
        return Optional.of(new Refused(Reason.NOT_LEADER, "", successor + " is now the leader"));
      }
    }
    return later(ask, "no other node has taken over as leader yet", 0);
  }

  private Optional<Outcome> configure(Ask ask, Situation now, Configure step) {
    if (step.newcomer().isPresent()) {
      Optional<Refused> objection = joinCheck.objection(step.newcomer().get());
      if (objection.isPresent()) {
        return refusedAfterGrace(ask, objection.get());
      }
    }
    // A node that joins may copy a state and open again. It must not be refused for that.
    ask.graceNanos = ticker.nanos() + JOINING_GRACE.toNanos();
    LOG.atInfo()
        .addKeyValue("node", self)
        .addKeyValue("change", ask.change)
        .addKeyValue("voters", step.voters())
        .addKeyValue("learners", step.learners())
        .log(
            "changing the membership to voters {} and learners {}", step.voters(), step.learners());
    configuring =
        cluster.configure(now.members(), step.voters(), step.learners(), step.removed(now));
    CompletableFuture<RaftClientReply> unused =
        configuring.whenComplete(
            (reply, thrown) -> {
              if (thrown != null || !reply.isSuccess()) {
                LOG.atWarn()
                    .addKeyValue("node", self)
                    .addKeyValue("change", ask.change)
                    .setCause(thrown != null ? thrown : reply.getException())
                    .log("membership change {} failed", ask.change);
              }
            });
    return later(ask, "a membership change is in progress", 0);
  }

  private static Refused stopping() {
    return new Refused(Reason.NOT_LEADER, "", "this node is stopping");
  }

  /**
   * Checks that a node that is to be added is the right one, before the configuration names it.
   * Blocks.
   */
  static final class JoinCheck {
    private static final Duration PATIENCE = Duration.ofSeconds(1);

    private final String cluster;
    private final PeerIdentity identity;
    private final ConfirmationChannels channels;
    private final Supplier<StoreMeta> meta;
    private final Ticker ticker;

    /**
     * @param cluster its name
     */
    JoinCheck(
        String cluster,
        PeerIdentity identity,
        ConfirmationChannels channels,
        Supplier<StoreMeta> meta,
        Ticker ticker) {
      this.cluster = cluster;
      this.identity = identity;
      this.channels = channels;
      this.meta = meta;
      this.ticker = ticker;
    }

    /** Why {@code node} can't be added; empty when it can. */
    Optional<Refused> objection(NodeAddress node) {
      BelongingResponse answer;
      try {
        Optional<Refused> stranger = introduced(node);
        if (stranger.isPresent()) {
          return stranger;
        }
        answer = channels.belonging(node, cluster, ticker.nanos() + PATIENCE.toNanos()).join();
      } catch (CompletionException e) {
        return Optional.of(unreached(node, Status.fromThrowable(e)));
      }
      String own = meta.get().identity().map(ClusterIdentity::clusterId).orElse("");
      if (!answer.getClusterId().isEmpty() && !answer.getClusterId().equals(own)) {
        return refuse(
            "api",
            "%s has data from another cluster, %s. Start it with an empty node.data-dir"
                .formatted(node.id(), answer.getClusterId()));
      }
      return answer.getJoins() ? raftListens(node) : notWaiting(node);
    }

    /**
     * Has the process at the given address prove that it is {@code node} and knows the cluster's
     * secret, before this node tells it anything.
     */
    private Optional<Refused> introduced(NodeAddress node) {
      String challenge = Introduction.challenge();
      Optional<String> said =
          channels.introduction(node, challenge, ticker.nanos() + PATIENCE.toNanos()).join();
      if (said.isEmpty()) {
        return refuse(
            "api",
            "%s at %s runs an older release, or is not a Stele node. Upgrade it before you add it"
                .formatted(node.id(), node.api()));
      }
      if (said.get().equals(Introduction.NOT_WAITING)) {
        return notWaiting(node);
      }
      Optional<NodeAddress> proved =
          Introduction.read(said.get())
              .filter(
                  introduction ->
                      identity.secrets().stream()
                          .anyMatch(secret -> introduction.isProved(secret, challenge)))
              .map(Introduction::node);
      return proved.isEmpty()
          ? refuse(
              "api", "%s at %s has a different cluster.secret".formatted(node.id(), node.api()))
          : isMeant(node, proved.get());
    }

    /**
     * Compares the given id and addresses with the node's own: wrong ones would stay in the
     * configuration.
     */
    private static Optional<Refused> isMeant(NodeAddress node, NodeAddress proved) {
      if (!proved.id().equals(node.id())) {
        return refuse("id", "%s is the API address of %s".formatted(node.api(), proved.id()));
      }
      if (!proved.api().equals(node.api())) {
        return refuse("api", otherAddress(node.id(), proved.api(), node.api()));
      }
      return proved.raft().equals(node.raft())
          ? Optional.empty()
          : refuse("raft", otherAddress(node.id(), proved.raft(), node.raft()));
    }

    private static String otherAddress(String id, String own, String given) {
      return ("%s has the addresses %s in its own cluster.nodes, not %s. Correct that"
              + " setting or this request")
          .formatted(id, own, given);
    }

    private static Optional<Refused> notWaiting(NodeAddress node) {
      return refuse(
          "api",
          ("%s is not waiting to be added. Start it with cluster.join: true and an empty"
                  + " node.data-dir")
              .formatted(node.id()));
    }

    private static Refused unreached(NodeAddress node, Status status) {
      String why =
          switch (status.getCode()) {
            case UNAUTHENTICATED -> "has a different cluster.secret";
            case INVALID_ARGUMENT -> "has a different cluster.name";
            default -> "is unreachable (%s). Check that it is running".formatted(status.getCode());
          };
      return new Refused(
          Reason.INVALID_FIELD, "api", "%s at %s %s".formatted(node.id(), node.api(), why));
    }

    private static Optional<Refused> raftListens(NodeAddress node) {
      int colon = node.raft().lastIndexOf(':');
      String host = node.raft().substring(0, colon).replaceAll("[\\[\\]]", "");
      int port = Integer.parseInt(node.raft().substring(colon + 1));
      try (Socket socket = new Socket()) {
        socket.connect(new InetSocketAddress(host, port), (int) PATIENCE.toMillis());
        return Optional.empty();
      } catch (IOException e) {
        return refuse("raft", "cannot connect to %s (%s)".formatted(node.raft(), e.getMessage()));
      }
    }

    private static Optional<Refused> refuse(String field, String message) {
      return Optional.of(new Refused(Reason.INVALID_FIELD, field, message));
    }
  }
}
