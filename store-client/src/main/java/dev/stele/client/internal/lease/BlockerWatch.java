// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.lease;

import dev.stele.client.LeaseHandle;
import dev.stele.client.Watch;
import dev.stele.client.WatchBatch;
import dev.stele.client.WatchListener;
import dev.stele.client.WatchStatus;
import dev.stele.client.internal.background.BackgroundSteps;
import dev.stele.client.internal.call.ClientFuture;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/** Wakes a waiter when the {@link Blockers} that it watches no longer keep it out. */
final class BlockerWatch implements WatchListener, AutoCloseable {
  private final CompletableFuture<Boolean> chance = new ClientFuture<>();
  private final Set<String> left = new HashSet<>();
  private final int enough;
  private final BackgroundSteps steps;
  private final String step;
  private final Watch watch;

  /** Watches blockers that were listed at this revision. */
  BlockerWatch(TicketQueues queues, String queue, String step, Blockers blockers, long revision) {
    blockers.tickets().forEach(it -> left.add(Ticket.KIND + queue + it.id()));
    this.enough = blockers.enough();
    this.steps = queues.locks.steps;
    this.step = step;
    this.watch = queues.watch(blockers.range(queue)).from(revision + 1).deletesOnly().start(this);
  }

  /** Also completes when the waiter's lease is lost. */
  CompletableFuture<?> chance(LeaseHandle own) {
    CompletableFuture<?> lost = own.lost();
    CompletableFuture<?> unusedWake = lost.thenRun(() -> chance.complete(true));
    CompletableFuture<?> unusedEnd = chance.whenComplete((woken, failure) -> lost.cancel(false));
    return chance;
  }

  @Override
  public void onBatch(WatchBatch batch) {
    batch.events().forEach(deleted -> left.remove(deleted.key().text()));
    if (left.size() < enough) {
      chance.complete(true);
    }
  }

  @Override
  public void onStatus(WatchStatus status) {
    if (chance.isDone()) {
      return;
    }
    switch (status.state()) {
      case RECONNECTING -> status.cause().ifPresent(cause -> steps.failed(step, cause));
      case LIVE -> steps.succeeded(step);
      case FAILED -> chance.completeExceptionally(status.cause().orElseThrow());
      case COMPACTED, CLOSED -> chance.complete(true);
      case CONNECTING, CATCHING_UP -> {}
    }
  }

  @Override
  public void close() {
    chance.complete(true);
    watch.close();
  }
}
