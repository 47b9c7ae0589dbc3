// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import dev.stele.server.common.WorkerThread;
import dev.stele.server.consensus.ratis.ConsensusSettings;
import dev.stele.server.consensus.ratis.RaftDirectory;
import dev.stele.server.consensus.ratis.RatisNode;
import dev.stele.server.consensus.readindex.ConfirmationChannels;
import dev.stele.server.consensus.readindex.LeadershipConfirmer;
import dev.stele.server.lifecycle.Event;
import dev.stele.server.lifecycle.Lifecycle;
import dev.stele.server.port.Alarms;
import dev.stele.server.port.Membership;
import dev.stele.server.port.Moves;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.port.Ticker;
import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The port {@link Membership} of a node, and the thread on which its leader changes it. */
public final class MembershipManager implements Membership, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(MembershipManager.class);

  private final ConsensusSettings settings;
  private final Lifecycle lifecycle;
  private final RatisNode raft;

  private final MembershipChanges changes;
  private final Repairer repairer;
  private final MoveRecorder moves;
  private final OwnPlace place;
  private final Inquiry inquiry;
  private final ScheduledExecutorService thread;
  private final AtomicBoolean leaving = new AtomicBoolean();

  private volatile int leaderPriority;

  MembershipManager(
      ConsensusSettings settings,
      PeerIdentity identity,
      Lifecycle lifecycle,
      RatisNode raft,
      ConfirmationChannels channels,
      LeadershipConfirmer confirmer,
      Alarms alarms,
      Ticker ticker) {
    this.settings = settings;
    this.lifecycle = lifecycle;
    this.raft = raft;
    LeaderView view = new LeaderView(settings, raft);
    this.thread =
        Executors.newSingleThreadScheduledExecutor(
            WorkerThread.named("stele-membership-" + settings.selfId()));
    MembershipParts parts =
        new MembershipParts(
            settings, identity, lifecycle, raft, view, channels, confirmer, alarms, thread, ticker);
    this.changes = new MembershipChanges(parts);
    this.repairer = new Repairer(parts, changes);
    this.inquiry = new Inquiry(parts);
    this.moves = new MoveRecorder(parts, changes, repairer, inquiry);
    this.place = new OwnPlace(parts, moves);
  }

  OwnPlace place() {
    return place;
  }

  /** Called periodically; may block on the disk. */
  void maintain() {

    repairer.maintain();
    inquiry.maintain();
  }

  /** The part of {@link #maintain} that the first election waits for. On the same thread. */
  void inquire() {
    inquiry.maintain();
  }

  /** Sets this node's {@code node.leader-priority}. */
  public void leaderPriority(int priority) {
    leaderPriority = priority;
  }

  @Override
  public int leaderPriority() {
    return leaderPriority;
  }

  @Override
  public void resign(String successor) {
    raft.resignation().resign(successor);
  }

  @Override
  public Optional<Repairs> repairs() {
    return Optional.of(repairer);
  }

  @Override
  public Optional<Moves> moves() {
    return Optional.of(moves);
  }

  @Override
  public Members members() {
    return raft.cluster().members();
  }

  @Override
  public boolean isNewcomer() {
    return lifecycle.state().isNewcomer();
  }

  @Override
  public Optional<NodeAddress> waitsAt() {
    return isNewcomer() ? Optional.of(settings.self()) : Optional.empty();
  }

  @Override
  public boolean comesTo(String groupId, String cluster) {
    boolean free = isNewcomer() && raft.meta().identity().isEmpty();
    if (!free || !cluster.equals(settings.clusterName())) {
      return false;
    }
    if (leaving.compareAndSet(false, true)) {
      thread.execute(() -> switchGroup(groupId));
    }
    return true;
  }

  private void switchGroup(String groupId) {
    try {
      RaftDirectory.note(settings.raftDirectory(), groupId);
      LOG.atInfo()
          .addKeyValue("node", settings.selfId())
          .addKeyValue("group", groupId)
          .log("switching to the Raft group of a restored cluster, in order to join it");
      lifecycle.report(new Event.Reopen());
    } catch (IOException e) {
      leaving.set(false);
      LOG.atWarn()
          .addKeyValue("node", settings.selfId())
          .setCause(e)
          .log("cannot switch to another Raft group");
    }
  }

  @Override
  public CompletableFuture<Outcome> change(Change change, long deadlineNanos) {
    return changes.change(change, deadlineNanos);
  }

  /** Closes without waiting for a change in progress: Ratis completes it or drops it. */
  @Override
  public void close() {
    thread.shutdownNow();
  }
}
