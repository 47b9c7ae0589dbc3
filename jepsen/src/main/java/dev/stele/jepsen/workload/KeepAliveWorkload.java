// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.workload;

import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseOptions;
import dev.stele.client.LeaseState;
import dev.stele.client.error.SteleException;
import dev.stele.jepsen.history.Action;
import dev.stele.jepsen.workload.LeaseWorkloads.LeaseWorkload;
import dev.stele.jepsen.workload.Workers.Worker;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Contended leases that the client renews by itself, over its keep-alive stream. A holder records
 * each extension of its handle's remaining time as a renewal, so the checker finds any lease that
 * was granted to another process while the handle still reported it as held.
 */
final class KeepAliveWorkload implements Workload {
  private static final int LEASES = 3;
  private static final Duration TTL = Duration.ofSeconds(2);
  private static final Duration WAIT = Duration.ofSeconds(1);
  private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(25);

  /** A holder keeps its lease for up to this many TTLs. */
  private static final int LONGEST_HOLD = 2;

  private final KeySpace space;
  private volatile boolean renewed;

  KeepAliveWorkload(KeySpace space) {
    this.space = space;
  }

  @Override
  public void act(Worker worker) {
    String name = "k" + worker.random().nextInt(LEASES);
    LeaseOptions options =
        LeaseOptions.ttl(TTL).waitingUpTo(WAIT).holder("process-" + worker.number());
    long call = worker.now();
    LeaseHandle lease;
    try {
      lease = Worker.await(worker.client().leases().acquire(space.prefix() + name, options));
    } catch (SteleException failure) {
      worker.unwritten(call, new Action.Acquire(name, TTL.toNanos(), 0), failure);
      return;
    }
    worker.ok(call, new Action.Acquire(name, TTL.toNanos(), lease.token()), lease.token());
    LeaseWorkload.use(worker, space, name, SteleStore.held(lease.ref(), TTL));
    hold(worker, name, lease);
    if (lease.state() == LeaseState.LOST) {
      // The store may refuse this write, but must not accept it once the lease has a new holder.
      LeaseWorkload.use(worker, space, name, SteleStore.held(lease.ref(), TTL));
    } else {
      release(worker, name, lease);
    }
  }

  private void hold(Worker worker, String name, LeaseHandle lease) {
    long end = worker.now() + worker.random().nextLong(LONGEST_HOLD * TTL.toNanos());
    long safeUntil = lease.remaining().toNanos() + worker.now();
    while (worker.now() < end && lease.state() != LeaseState.LOST) {
      LockSupport.parkNanos(POLL_NANOS);
      // The time is read first, so that the sum is never later than the handle's deadline.
      long now = worker.now();
      long remaining = lease.remaining().toNanos();
      if (remaining > 0 && now + remaining > safeUntil + POLL_NANOS) {
        safeUntil = now + remaining;
        worker.ok(now, new Action.Renew(name, remaining, lease.token()), 0);
        renewed = true;
      }
    }
  }

  private static void release(Worker worker, String name, LeaseHandle lease) {
    Action release = new Action.Release(name, lease.token());
    long call = worker.now();
    try {
      worker.ok(call, release, Worker.await(lease.release()).revision());
    } catch (SteleException failure) {
      worker.unwritten(call, release, failure);
    }
  }

  /** A run without a single renewal has tested nothing. */
  @Override
  public void conclude(Worker worker) {
    if (!renewed) {
      throw new IllegalStateException("no lease was renewed over a keep-alive stream");
    }
  }
}
