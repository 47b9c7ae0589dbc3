// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import dev.stele.client.internal.transport.CallPipeline.TransportThread;
import io.grpc.SynchronizationContext;

/**
 * Runs tasks at once on the calling thread, but never one inside another. The test controls the
 * time.
 */
final class FakeLoop implements TransportThread {
  private final SynchronizationContext context =
      new SynchronizationContext((thread, fault) -> {
        throw new AssertionError(fault);
      });
  private final FakeScheduler time;

  FakeLoop(FakeScheduler time) {
    this.time = time;
  }

  @Override
  public void execute(Runnable task) {
    context.execute(task);
  }

  @Override
  public void schedule(long delayNanos, Runnable task) {
    time.scheduleUnnoticed(delayNanos, () -> context.execute(task));
  }
}
