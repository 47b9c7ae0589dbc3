// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.controller.Elector;
import dev.stele.client.controller.Leader;
import dev.stele.client.controller.Term;
import dev.stele.client.internal.background.ApplicationCode;
import dev.stele.client.internal.call.ClientFuture;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/** A {@link Campaign} that calls the leader callback once per term. */
final class DefaultElector implements Elector {
  /** The maximum time that closing waits: for work to drain, and then to react to the interrupt. */
  static final long CLOSE_NANOS = Campaign.DRAIN_NANOS + 2 * Campaign.HEED_NANOS;

  private final Campaign campaign;

  DefaultElector(Campaign campaign) {
    this.campaign = campaign;
  }

  @Override
  public ElectorStatus status() {
    return campaign.status();
  }

  @Override
  public void close() {
    await(stop(), CLOSE_NANOS);
  }

  /** As {@link #close}, without waiting. */
  CompletableFuture<?> stop() {
    return campaign.stop();
  }

  /** Waits for the end of work. An interrupt ends the wait and stays set. */
  static void await(CompletableFuture<?> stopped, long nanos) {
    try {
      stopped.get(nanos, TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (TimeoutException e) {
      // The campaign has logged it and stopped renewing the lease.
    } catch (ExecutionException e) {
      throw new IllegalStateException(e);
    }
  }

  /** Calls a leader for each term. Thread-safe. */
  static final class LeaderOffice implements Campaign.Office {
    private final Leader leader;
    private final WorkThreads threads;
    private WorkThreads.@Nullable Running running;

    LeaderOffice(Leader leader, WorkThreads threads) {
      this.leader = leader;
      this.threads = threads;
    }

    @Override
    public CompletableFuture<?> begin(Term term) {
      CompletableFuture<@Nullable Void> returned = new ClientFuture<>();
      WorkThreads.Running started = threads.start(() -> lead(term, returned));
      synchronized (this) {
        running = started;
      }
      return returned;
    }

    private void lead(Term term, CompletableFuture<@Nullable Void> returned) {
      Throwable failure = ApplicationCode.run(() -> leader.lead(term));
      if (failure == null) {
        returned.complete(null);
      } else {
        returned.completeExceptionally(failure);
      }
    }

    /** A leader has no other way to learn that its term ends, so it is always interrupted. */
    @Override
    public synchronized void end(boolean interrupt) {
      if (running != null) {
        running.interrupt();
      }
    }
  }
}
