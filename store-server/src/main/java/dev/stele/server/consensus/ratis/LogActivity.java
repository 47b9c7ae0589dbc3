// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.port.Health;
import java.util.Arrays;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;

/**
 * What the thread that writes the Raft log is doing. That thread reports; any thread may read, and
 * never waits for the disk.
 */
final class LogActivity {
  /** The result of {@link #task} between two tasks. */
  static final long IDLE = 0;

  static final int SYNCS_KEPT = 15;
  static final int SYNCS_NEEDED = 5;

  private final AtomicLongArray syncNanos = new AtomicLongArray(SYNCS_KEPT);
  private final AtomicLong syncs = new AtomicLong();
  private final AtomicLong tasks = new AtomicLong();
  private volatile long task = IDLE;
  private volatile Runnable onTask = () -> {};

  void onTask(Runnable listener) {
    onTask = listener;
  }

  /** A task has begun: a write with its sync, a segment change, a truncation or a purge. */
  void began() {
    task = tasks.incrementAndGet();
    onTask.run();
  }

  void ended() {
    task = IDLE;
  }

  void synced(long nanos) {
    syncNanos.set((int) (syncs.get() % SYNCS_KEPT), nanos);
    syncs.incrementAndGet();
  }

  /** A number that identifies the running task, or {@link #IDLE}. */
  long task() {
    return task;
  }

  Optional<Health.Syncs> syncs() {
    int count = (int) Math.min(syncs.get(), SYNCS_KEPT);
    if (count < SYNCS_NEEDED) {
      return Optional.empty();
    }
    long[] millis = new long[count];
    Arrays.setAll(millis, i -> syncNanos.get(i) / 1_000_000);
    Arrays.sort(millis);
    return Optional.of(new Health.Syncs(millis[count / 4], millis[count / 2]));
  }
}
