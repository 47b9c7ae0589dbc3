// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.fact;

import dev.stele.cli.CliException;
import dev.stele.cli.Durations;
import dev.stele.cli.Require;
import dev.stele.client.StoreClient;
import dev.stele.client.Watch;
import dev.stele.client.WatchBatch;
import dev.stele.client.WatchBuilder;
import dev.stele.client.WatchEvent;
import dev.stele.client.WatchListener;
import dev.stele.client.WatchProgress;
import dev.stele.client.WatchState;
import java.time.Duration;
import java.util.function.Consumer;

/** Passes on the changes of some keys after a revision, on another thread, until it is closed. */
final class Replay implements AutoCloseable {
  private final Watch watch;
  private final Duration timeout;
  private long reached;
  private long activeNanos;

  Replay(
      StoreClient client,
      KeyScope scope,
      long after,
      Duration timeout,
      Consumer<WatchEvent> receiver) {
    this.timeout = timeout;
    reached = after;
    WatchListener listener =
        new WatchListener() {
          @Override
          public void onBatch(WatchBatch batch) {
            batch.events().forEach(receiver);
            advance(batch.partial() ? batch.revision() - 1 : batch.revision(), true);
          }

          @Override
          public void onProgress(WatchProgress notification) {
            advance(notification.revision(), false);
          }
        };
    watch =
        Require.valid("PREFIX", () -> client.watch(scope.selector()))
            .from(after + 1)
            .withPrevious()
            .progressEvery(WatchBuilder.MIN_PROGRESS.multipliedBy(10))
            .start(listener);
  }

  private synchronized void advance(long revision, boolean hasEvents) {
    if (hasEvents || revision > reached) {
      activeNanos = System.nanoTime();
      reached = Math.max(reached, revision);
      notifyAll();
    }
  }

  /** Waits as long as the watch makes progress, or is without a node for less than the timeout. */
  synchronized void await(long revision) throws InterruptedException {
    activeNanos = System.nanoTime();
    while (reached < revision) {
      if (watch.closed().isCompletedExceptionally()) {
        watch.closed().join();
      }
      if (watch.state() == WatchState.CATCHING_UP) {
        activeNanos = System.nanoTime();
      } else if (System.nanoTime() - activeNanos > timeout.toNanos()) {
        throw CliException.unavailable(
            "no node sent the history through revision "
                + revision
                + " within "
                + Durations.show(timeout)
                + watch.status().cause().map(cause -> ": " + cause.getMessage()).orElse(""));
      }
      long before = activeNanos;
      wait(WatchBuilder.MIN_PROGRESS.toMillis());
      if (activeNanos == before) {
        watch.requestProgress();
      }
    }
  }

  @Override
  public void close() {
    watch.close();
  }
}
