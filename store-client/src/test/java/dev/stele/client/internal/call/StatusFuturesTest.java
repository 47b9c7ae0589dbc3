// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.call;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.lang.ref.WeakReference;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

final class StatusFuturesTest {
  private final AtomicBoolean reached = new AtomicBoolean();
  private final StatusFutures<String> futures = new StatusFutures<>(reached::get, () -> "lost");
  private final List<String> called = new ArrayList<>();

  private CompletableFuture<String> polled() {
    CompletableFuture<String> future = futures.future();
    assertThat(future.isDone()).isFalse();
    return future;
  }

  @Test
  void readersSeeTheStatusBeforeItIsAnnouncedAndRunNoCallback() throws Exception {
    CompletableFuture<String> future = polled();
    CompletableFuture<?> unused = future.thenAccept(called::add);
    reached.set(true);
    assertThat(future.isDone()).isTrue();
    assertThat(List.of(future.getNow(""), future.join(), future.get(), future.get(0, SECONDS)))
        .containsOnly("lost");
    assertThat(futures.future().copy()).isCompletedWithValue("lost");
    assertThat(called).isEmpty();
    futures.announce(Runnable::run);
    assertThat(called).containsExactly("lost");
  }

  @Test
  void cancellingOneFutureLeavesTheOthers() {
    CompletableFuture<String> cancelled = polled();
    CompletableFuture<String> other = polled();
    cancelled.cancel(true);
    assertThat(other.isDone()).isFalse();
    reached.set(true);
    futures.announce(Runnable::run);
    assertThat(cancelled).isCancelled();
    assertThat(other).isCompletedWithValue("lost");
  }

  @Test
  @Tag("integration")
  @SuppressWarnings("FutureReturnValueIgnored") // only the status may keep these stages alive
  void pollingKeepsNoFutureAndLosesNoCallback() {
    WeakReference<Object> dropped = new WeakReference<>(polled());
    CompletableFuture.anyOf(polled(), polled()).thenRun(() -> called.add("any"));
    List<CompletableFuture<String>> old = new ArrayList<>(List.of(polled(), polled()));
    for (int i = 0; i < 1_000; i++) {
      polled();
    }
    old.remove(0).thenRun(() -> called.add("stage"));
    ClientFuture.completed("").runAfterBoth(old.remove(0), () -> called.add("both"));
    await()
        .atMost(30, SECONDS)
        .until(() -> {
          System.gc();
          return dropped.get() == null;
        });
    reached.set(true);
    futures.announce(Runnable::run);
    assertThat(called).containsExactlyInAnyOrder("any", "stage", "both");
  }
}
