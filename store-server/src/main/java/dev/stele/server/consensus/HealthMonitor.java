// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import dev.stele.server.common.WorkerThread;
import dev.stele.server.consensus.ratis.RatisNode;
import dev.stele.server.port.Alarm;
import dev.stele.server.port.Alarms;
import dev.stele.server.port.FaultPolicy;
import dev.stele.server.port.Health;
import dev.stele.server.port.Ticker;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * Checks this node's health, and raises the alarms that follow from it. It has a thread of its own,
 * because every other periodic task can block on the disk. That thread sleeps while the node is
 * idle.
 */
final class HealthMonitor {
  /** Only matters if the thread that calls {@link #wakeIfNeeded} hangs. */
  private static final Duration IDLE_INTERVAL = Duration.ofSeconds(1);

  private final RatisNode raft;
  private final Supplier<Optional<String>> download;
  private final FaultPolicy faults;
  private final WorkerThread thread;
  private final Alarms alarms;
  private long checkedNanos = Ticker.SYSTEM.nanos();

  /**
   * @param download describes the current snapshot download, if there is one
   */
  HealthMonitor(
      String selfId,
      RatisNode raft,
      Supplier<Optional<String>> download,
      Alarms alarms,
      FaultPolicy faults) {
    this.alarms = alarms;
    this.raft = raft;
    this.download = download;
    this.faults = faults;
    this.thread =
        new WorkerThread(
            "stele-health-" + selfId, this::step, faults, "cannot check this node's health");
  }

  void start() {
    thread.start();
  }

  /** Resumes the checks when a task of the log begins. */
  void wake() {
    thread.wake();
  }

  /** Resumes the checks after a change that does not involve the log. */
  void wakeIfNeeded() {
    if (!isIdle()) {
      thread.wake();
    }
  }

  private boolean isIdle() {
    return raft.isIdle() && download.get().isEmpty() && raft.foreignPeer().isEmpty();
  }

  /** A wake-up never shortens the interval, because health counts samples as time. */
  private long step() {
    if (thread.rest(checkedNanos + RatisNode.HEALTH_EVERY.toNanos() - Ticker.SYSTEM.nanos())) {
      checkedNanos = Ticker.SYSTEM.nanos();
      return check() ? IDLE_INTERVAL.toNanos() : 0;
    }
    return 0;
  }

  /** Returns whether the node is idle. */
  private boolean check() {
    try {
      Health health = raft.checkHealth(download.get().isPresent());
      show(Alarm.STALLED, health.problem().filter(any -> health.stalled()));
      show(Alarm.LOG_DAMAGED, raft.logDamage());
      show(Alarm.FOREIGN_PEER, raft.foreignPeer());
      return isIdle();
    } catch (IOException | RuntimeException e) {
      if (!thread.isClosing() && !raft.closedItself()) {
        faults.fatal("cannot check this node's health", e);
      }
      return false;
    }
  }

  private void show(Alarm alarm, Optional<String> cause) {
    cause.ifPresentOrElse(why -> alarms.raise(alarm, why), () -> alarms.clear(alarm));
  }

  void close() {
    thread.close(Duration.ZERO);
  }
}
