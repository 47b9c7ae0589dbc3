// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Notices that Ratis no longer writes its log. It runs that loop as one task of an executor, which
 * swallows an error and keeps the thread. Used by one thread of the node.
 */
final class LogWorkerCheck {
  private static final String WORKER = "SegmentedRaftLogWorker";

  private @Nullable Thread thread;

  /**
   * Checks the worker's thread.
   *
   * @throws IllegalStateException if it has left the loop
   */
  void run(String memberId) {
    if (thread == null) {
      String threadName = memberId + "-" + WORKER;
      ThreadGroup node = Thread.currentThread().getThreadGroup();
      Thread[] threads = new Thread[2 * node.activeCount()];
      thread =
          Arrays.stream(threads, 0, node.enumerate(threads))
              .filter(it -> it.getName().equals(threadName))
              .findAny()
              .orElse(null);
    }
    // The loop waits for work with a timeout, and an idle executor without one.
    if (thread != null && thread.getState() == Thread.State.WAITING && isIdle(thread)) {
      throw new IllegalStateException(
          "thread " + thread.getName() + " ended its work after an error");
    }
  }

  private static boolean isIdle(Thread worker) {
    return Arrays.stream(worker.getStackTrace())
        .anyMatch(frame -> frame.getMethodName().equals("getTask"));
  }
}
