// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.common.WorkerThread;
import java.time.Duration;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import org.apache.ratis.protocol.RaftPeerId;

/** The ways in which this node gives up leadership. Any thread. */
public final class Resignation {
  private final ConsensusSettings settings;
  private final ClusterConfiguration cluster;
  private final LeadershipTransfer transfer;
  private final HealthRule health;
  private final BooleanSupplier isRunning;
  private final AtomicBoolean givingWay = new AtomicBoolean();
  private final ExecutorService resigning =
      Executors.newSingleThreadExecutor(WorkerThread.named("stele-resign"));

  Resignation(
      ConsensusSettings settings,
      ClusterConfiguration cluster,
      LeadershipTransfer transfer,
      HealthRule health,
      BooleanSupplier isRunning) {
    this.settings = settings;
    this.cluster = cluster;
    this.transfer = transfer;
    this.health = health;
    this.isRunning = isRunning;
  }

  /**
   * Transfers leadership to {@code successor} if this node is the leader; blocks for at most {@code
   * timeout}.
   *
   * @return whether the transfer succeeded
   */
  public boolean handOverTo(String successor, Duration timeout) throws InterruptedException {
    return isRunning.getAsBoolean()
        && transfer.to(RaftPeerId.valueOf(cluster.raftId(successor)), timeout);
  }

  /**
   * Transfers leadership if this node is the leader; blocks for at most the handover timeout in the
   * settings.
   */
  public void handOver() throws InterruptedException {
    if (isRunning.getAsBoolean()) {
      // Ratis refuses a transfer while a node is being added. The next leader resumes that.
      cluster.abortAddition();
      transfer.run(settings.handoverTimeout());
    }
  }

  /** See {@link dev.stele.server.port.Membership#resign}. */
  public void resign(String successor) {
    later(() -> yieldLeadership(RaftPeerId.valueOf(cluster.raftId(successor))));
  }

  /** Begins to {@link #handOver}, unless that is in progress. Never blocks. */
  public void giveWay() {
    if (givingWay.compareAndSet(false, true)) {
      later(() -> {
        try {
          handOver();
        } catch (InterruptedException e) {
          Thread.currentThread().interrupt();
        } finally {
          givingWay.set(false);
        }
      });
    }
  }

  private void later(Runnable step) {
    try {
      resigning.execute(step);
    } catch (RejectedExecutionException e) {
      if (!resigning.isShutdown()) {
        throw e;
      }
    }
  }

  private void yieldLeadership(RaftPeerId successor) {
    if (!health.health().stalled()) {
      health.resignedAsSlow();
    }
    try {
      if (!transfer.to(successor, settings.electionTimeoutMax().multipliedBy(2))) {
        transfer.stepDown();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** See {@link dev.stele.server.port.Leadership.Candidacy#renounce}. */
  public void renounce() throws InterruptedException {
    health.renounce();
    if (isRunning.getAsBoolean()) {
      transfer.orStepDown(settings.handoverTimeout());
    }
  }

  void close() {
    resigning.shutdownNow();
  }
}
