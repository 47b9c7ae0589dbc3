// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import java.util.Arrays;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.apache.ratis.server.RaftServer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Stops a Ratis server in a bounded time, and leaves none of its threads behind. */
record RatisShutdown(RaftServer server, RaftServer.Division division) {
  private static final Logger LOG = LoggerFactory.getLogger(RatisShutdown.class);

  private static final long CLOSE_SECONDS = 20;

  void run() {
    FutureTask<Void> closed =
        new FutureTask<>(() -> {
          server.close();
          endRoleThreads();
          return null;
        });
    // Ratis waits here for its own threads, and one of them may be stuck in a failing disk.
    Thread closer = new Thread(closed, "stele-raft-close-" + server.getId());
    closer.setDaemon(true);
    try {
      closer.start();
    } catch (OutOfMemoryError noThread) {
      closed.run();
    }
    try {
      closed.get(CLOSE_SECONDS, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (ExecutionException | TimeoutException e) {
      LOG.atError()
          .addKeyValue("node", server.getId())
          .setCause(e)
          .log("Ratis did not shut down cleanly");
    }
  }

  /**
   * Ratis 3.3.0 closes without its lock, and stops the follower thread first. A node that becomes a
   * follower at that moment starts another thread, which would run forever and keep the node in
   * memory. And the thread of a stopped leader would sleep for the rest of an election timeout,
   * which delays the node's stop by as much.
   */
  private void endRoleThreads() {
    synchronized (division) {
      ThreadGroup group = division.getThreadGroup();
      // Threads that start meanwhile must not crowd it out.
      Thread[] threads = new Thread[2 * group.activeCount() + 8];
      Arrays.stream(threads, 0, group.enumerate(threads))
          .filter(thread -> thread.getName().matches(".*(FollowerState|LeaderStateImpl)"))
          .forEach(Thread::interrupt);
    }
  }
}
