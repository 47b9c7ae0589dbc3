// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.StoreClient;
import dev.stele.client.controller.Elector;
import dev.stele.client.controller.Leader;
import dev.stele.client.controller.Problem;
import dev.stele.client.controller.Term;
import dev.stele.client.internal.background.ApplicationCode;
import dev.stele.client.internal.background.BackgroundSteps;
import dev.stele.client.internal.call.ClientFuture;
import dev.stele.client.internal.concurrent.Scheduler;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** A {@link Campaign} that calls the leader callback once per term. */
final class DefaultElector extends Component implements Elector {
  private static final long PROBE_NANOS = TimeUnit.SECONDS.toNanos(5);
  private static final String REACH = "reach the store";

  private final Campaign campaign;
  private final BackgroundSteps steps;

  DefaultElector(Campaign campaign, BackgroundSteps steps, WorkThreads threads, Closer closer) {
    super(closer, threads, null);
    this.campaign = campaign;
    this.steps = steps;
  }

  /**
   * A wait for a lease survives an outage, so without this it would look like a healthy standby.
   */
  void probeRegularly(StoreClient client, Scheduler time) {
    if (!isClosed()) {
      time.schedule(PROBE_NANOS, () -> probe(client, time));
    }
  }

  @SuppressWarnings("FutureReturnValueIgnored") // it never fails
  private void probe(StoreClient client, Scheduler time) {
    if (campaign.status().state() != ElectorState.CAMPAIGNING) {
      steps.forget(REACH);
      probeRegularly(client, time);
      return;
    }
    client
        .connectionStatus()
        .thenAccept(status -> {
          if (status.isConnected()) {
            steps.succeeded(REACH);
          } else if (!isClosed()) {
            steps.failed(REACH, status.problem().orElse(status.state().name()));
          }
          probeRegularly(client, time);
        });
  }

  @Override
  public ElectorStatus status() {
    ElectorStatus now = campaign.status();
    Optional<String> unreachable = steps.problems().stream().findFirst().map(Problem::toString);
    return now.state() == ElectorState.CAMPAIGNING && unreachable.isPresent()
        ? new ElectorStatus(now.state(), now.token(), unreachable)
        : now;
  }

  @Override
  Activity activity() {
    return campaign;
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
