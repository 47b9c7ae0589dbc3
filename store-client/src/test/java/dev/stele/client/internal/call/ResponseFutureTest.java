// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.call;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import java.time.Duration;
import java.util.Queue;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Each way to wait, with each way in which the wait can end. */
@Tag("integration")
final class ResponseFutureTest {
  private static final Duration LIMIT = Duration.ofSeconds(30);
  private final ResponseFuture<Thread> future = new ResponseFuture<>();
  private final Queue<Runnable> callbacks = new ConcurrentLinkedQueue<>();
  private final CompletableFuture<Object> outcome = new CompletableFuture<>();

  enum Wait {
    JOIN,
    GET,
    TIMED_GET
  }

  private Thread waiter(Wait wait) {
    Thread thread =
        new Thread(() -> {
          try {
            outcome.complete(
                switch (wait) {
                  case JOIN -> future.join();
                  case GET -> future.get();
                  case TIMED_GET -> future.get(1, TimeUnit.HOURS);
                });
          } catch (InterruptedException
              | ExecutionException
              | TimeoutException
              | RuntimeException e) {
            outcome.complete(e);
          }
        });
    thread.start();
    await().atMost(LIMIT).until(() -> LockSupport.getBlocker(thread) != null);
    return thread;
  }

  private void respond() {
    future.completeWith(() -> future.complete(Thread.currentThread()), callbacks::add);
  }

  private void respondThroughCallback() {
    respond();
    assertThat(future).isNotDone();
    callbacks.remove().run();
    assertThat(future).isCompleted();
  }

  @ParameterizedTest
  @EnumSource
  void waitingThreadCompletesTheFuture(Wait wait) {
    Thread thread = waiter(wait);
    respond();
    assertThat(outcome).succeedsWithin(LIMIT).isEqualTo(thread);
    assertThat(callbacks).isEmpty();
  }

  @ParameterizedTest
  @EnumSource
  void futureWithACallbackCompletesOnTheExecutor(Wait wait) {
    waiter(wait);
    CompletableFuture<Thread> derived = future.copy();
    respondThroughCallback();
    assertThat(derived).succeedsWithin(LIMIT);
    assertThat(outcome).succeedsWithin(LIMIT).isEqualTo(Thread.currentThread());
  }

  @ParameterizedTest
  @EnumSource
  void cancellationEndsTheWait(Wait wait) {
    waiter(wait);
    future.cancel(true);
    assertThat(outcome).succeedsWithin(LIMIT).isInstanceOf(CancellationException.class);
  }

  @ParameterizedTest
  @EnumSource(names = {"GET", "TIMED_GET"})
  void responseAfterAnInterruptIsDelivered(Wait wait) {
    waiter(wait).interrupt();
    assertThat(outcome).succeedsWithin(LIMIT).isInstanceOf(InterruptedException.class);
    respondThroughCallback();
  }

  @Test
  void responseAfterTimeoutsIsDelivered() {
    for (int i = 0; i < 3; i++) {
      assertThatThrownBy(() -> future.get(1, TimeUnit.NANOSECONDS))
          .isInstanceOf(TimeoutException.class);
    }
    assertThat(future.getNumberOfDependents()).isOne();
    respondThroughCallback();
  }
}
