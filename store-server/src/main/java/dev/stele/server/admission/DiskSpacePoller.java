// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.admission;

import dev.stele.server.common.WorkerThread;
import dev.stele.server.port.FaultPolicy;
import java.time.Duration;

/**
 * Polls a {@link DiskSpaceMonitor} on a dedicated thread, so that a hung disk blocks nothing else.
 */
public final class DiskSpacePoller implements AutoCloseable {
  /** Even at the network's full speed, far less than the reserve is written in this time. */
  static final Duration EVERY = Duration.ofMillis(250);

  private static final Duration EVERY_WHILE_AMPLE = Duration.ofSeconds(1);

  private final WorkerThread thread;

  private DiskSpacePoller(WorkerThread thread) {
    this.thread = thread;
  }

  /**
   * Checks once before returning, so that a node knows its free space before it serves, and then
   * polls on the thread.
   *
   * @param faults receives errors other than disk errors
   */
  public static DiskSpacePoller start(DiskSpaceMonitor watch, FaultPolicy faults) {
    watch.poll();
    WorkerThread thread =
        new WorkerThread("stele-disk", () -> poll(watch), faults, "cannot monitor free disk space");
    thread.start();
    return new DiskSpacePoller(thread);
  }

  private static long poll(DiskSpaceMonitor watch) {
    watch.poll();
    return (watch.isAmple() ? EVERY_WHILE_AMPLE : EVERY).toNanos();
  }

  /** Does not wait for a running check: the disk may never respond. */
  @Override
  public void close() {
    thread.close(Duration.ZERO);
  }
}
