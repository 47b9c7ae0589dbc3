// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.call;

import static java.util.concurrent.TimeUnit.HOURS;
import static java.util.concurrent.TimeUnit.NANOSECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.stele.client.Calls;
import dev.stele.client.internal.concurrent.BoundedWait;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** No way to wait runs other work on the waiting thread. */
@Tag("integration")
final class ClientFutureWaitTest {
  private ForkJoinPool pool = new ForkJoinPool(1);

  enum Wait {
    JOIN,
    GET,
    TIMED_GET,
    AWAIT,
    AWAIT_PLAIN_FUTURE,
    BOUNDED;

    void on(CompletableFuture<?> future) throws Exception {
      switch (this) {
        case JOIN -> future.join();
        case GET -> future.get();
        case TIMED_GET -> future.get(1, HOURS);
        case AWAIT, AWAIT_PLAIN_FUTURE -> Calls.await(future);
        case BOUNDED -> new BoundedWait(HOURS.toNanos(1)).step(future, Long.MAX_VALUE);
      }
    }
  }

  @AfterEach
  void stopThePool() {
    pool.shutdownNow();
  }

  /** Returns a future whose asynchronous stages run in the pool. */
  private CompletableFuture<Thread> future(Wait wait) {
    if (wait == Wait.AWAIT_PLAIN_FUTURE) {
      return new CompletableFuture<>() {
        @Override
        public Executor defaultExecutor() {
          return pool;
        }
      };
    }
    return new ClientFuture<>() {
      @Override
      public Executor defaultExecutor() {
        return pool;
      }
    };
  }

  private static void awaitParked(Thread thread) {
    await().atMost(30, SECONDS).until(() -> LockSupport.getBlocker(thread) != null);
  }

  @ParameterizedTest
  @EnumSource
  void queuedTaskRunsOnASpareThread(Wait wait) throws Exception {
    CompletableFuture<Thread> ranOn = future(wait);
    Future<Thread> waiter =
        pool.submit(() -> {
          wait.on(ranOn.completeAsync(Thread::currentThread));
          return Thread.currentThread();
        });
    assertThat(waiter.get(30, SECONDS)).isNotEqualTo(ranOn.join());
  }

  @ParameterizedTest
  @EnumSource
  void callbacksAreLeftToTheCompletingThread(Wait wait) throws Exception {
    CompletableFuture<Thread> future = future(wait);
    FutureTask<Boolean> waiting =
        new FutureTask<>(() -> {
          wait.on(future);
          return true;
        });
    // Callbacks run in reverse order: this one is still due when the wait ends.
    CompletableFuture<Thread> ranOn = future.thenApply(value -> Thread.currentThread());
    CompletableFuture<?> unused = future.thenRun(() -> await().until(waiting::isDone));
    Thread waiter = new Thread(waiting);
    waiter.start();
    awaitParked(waiter);
    future.complete(waiter);
    assertThat(ranOn).isCompletedWithValue(Thread.currentThread());
  }

  @Test
  void waitSucceedsInAPoolThatHasNoSpareThread() throws Exception {
    pool =
        new ForkJoinPool(
            1,
            ForkJoinPool.defaultForkJoinWorkerThreadFactory,
            null,
            false,
            1,
            1,
            1,
            null,
            1,
            HOURS);
    CompletableFuture<Thread> worker = new CompletableFuture<>();
    CompletableFuture<String> future = new ClientFuture<>();
    Future<String> waiter =
        pool.submit(() -> {
          worker.complete(Thread.currentThread());
          return future.join();
        });
    awaitParked(worker.get(30, SECONDS));
    future.complete("done");
    assertThat(waiter.get(30, SECONDS)).isEqualTo("done");
  }

  @Test
  void minimalStageLeadsToIndependentFuturesOfTheClient() {
    CompletableFuture<String> future = new ClientFuture<>();
    CompletionStage<String> stage = future.minimalCompletionStage();
    CompletableFuture<Integer> length = stage.thenApply(String::length).toCompletableFuture();
    assertThat(length).isInstanceOf(ClientFuture.class);
    assertThat(stage.toCompletableFuture()).isInstanceOf(ClientFuture.class);
    stage.toCompletableFuture().complete("other");
    assertThat(length).isNotDone();
    future.complete("ab");
    assertThat(length).isCompletedWithValue(2);
  }

  @Test
  void minimalStageFailsAsThatOfTheJdk() {
    for (CompletableFuture<?> future : List.of(new CompletableFuture<>(), new ClientFuture<>())) {
      future.cancel(true);
      assertThatThrownBy(future.minimalCompletionStage().toCompletableFuture()::join)
          .isInstanceOf(CompletionException.class)
          .hasCauseInstanceOf(CancellationException.class);
    }
  }

  @Test
  void waitsThatEndEarlyLeaveNothingBehind() {
    CompletableFuture<String> future = new ClientFuture<>();
    assertThatThrownBy(() -> future.get(1, NANOSECONDS)).isInstanceOf(TimeoutException.class);
    assertThatThrownBy(() -> future.get(Long.MIN_VALUE, HOURS))
        .isInstanceOf(TimeoutException.class);
    Thread.currentThread().interrupt();
    assertThatThrownBy(future::get).isInstanceOf(InterruptedException.class);
    assertThat(Thread.interrupted()).isFalse();
    assertThat(future.getNumberOfDependents()).isZero();
  }
}
